/* A panic aborts, and without symbols a backtrace tells nothing. */
SECTIONS { /DISCARD/ : { *(.eh_frame .gcc_except_table*) } } INSERT AFTER .text;
