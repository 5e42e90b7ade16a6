//! The allowlist of read-only programs, with the options and operands permitted for each.

/// One permitted way to invoke a program.
pub(crate) struct AllowedProgram {
    /// The program name, followed by its subcommand if it has one.
    pub name: &'static str,
    /// The permitted options, separated by spaces. `-n` is a flag. `-k:` and `--key=` take a value in the same or the
    /// next word. `--color[=]` takes an optional value in the same word. A leading `!` marks a mandatory option.
    pub options: &'static str,
    /// The permitted forms of the operands, separated by `|`. A lowercase word matches itself, an uppercase word
    /// matches any word, and a word ending in `...` matches any number of words.
    pub operands: &'static str,
    /// The reason why `verify` leaves the command to a person. Empty if `verify` may run it.
    pub manual_reason: &'static str,
}

/// Defines an invocation that `verify` may run by itself.
const fn automatic(name: &'static str, options: &'static str, operands: &'static str) -> AllowedProgram {
    AllowedProgram { name, options, operands, manual_reason: "" }
}

/// Defines a read-only invocation that a person must run, for the given reason.
const fn manual(
    name: &'static str,
    options: &'static str,
    operands: &'static str,
    manual_reason: &'static str,
) -> AllowedProgram {
    AllowedProgram { name, options, operands, manual_reason }
}

const CONNECTS: &str = "it connects to a port";

const GREP_OPTIONS: &str =
    "-a -b -c -E -F -h -H -i -I -l -L -n -o -P -q -r -R -s -v -w -x -z -e: -m: -A: -B: -C: --include= --exclude=";
const X509_OPTIONS: &str = "!-in: -inform: -noout -subject -issuer -dates -startdate -enddate -serial -text -fingerprint \
    -sha1 -sha256 -modulus -pubkey -ext: -purpose -checkend: -nameopt: -hash -email";
const KUBECTL_OPTIONS: &str = "-A --all-namespaces -n: --namespace= -l: --selector= -o: --sort-by= --field-selector= --show-labels \
    --previous -p -c: --container= --tail= --since= --timestamps";
/// The resource kinds that may be queried. Secrets are excluded because `kubectl` would print them.
const KUBECTL_RESOURCES: &str = "pod NAME...|pods NAME...|node NAME...|nodes NAME...|events|endpoints NAME...|pvc NAME...|pv NAME...\
    |service NAME...|services NAME...|statefulset NAME...|statefulsets NAME...|volumeattachments";
const QUERIES_OTHER_SYSTEM: &str = "it queries another system";

/// The allowlist, in alphabetical order. It excludes anything that writes, listens on a port, kills processes, starts
/// other programs, never exits, or prints private keys.
pub(crate) const PROGRAMS: &[AllowedProgram] = &[
    automatic("cat", "-A -n -s", "FILE..."),
    automatic("chronyc", "-n -h:", "tracking|sources|sourcestats"),
    automatic("command -v", "", "NAME..."),
    manual("crm_mon", "-1 -A -f -r --include= --output-as=", "", QUERIES_OTHER_SYSTEM),
    manual("crm_node", "!-n", "", QUERIES_OTHER_SYSTEM),
    automatic("date", "-u -R -I[=] --utc", "|+FORMAT"),
    automatic("debsums", "-a -c -s", "PACKAGE..."),
    automatic("df", "-a -h -i -k -l -m -P -T -t: -x: --total", "FILE..."),
    manual("docker inspect", "-f: --format= --type=", "NAME...", QUERIES_OTHER_SYSTEM),
    manual("docker logs", "-n: --tail= --since= --until= -t", "NAME", QUERIES_OTHER_SYSTEM),
    manual("docker ps", "-a -f: --filter= --no-trunc", "", QUERIES_OTHER_SYSTEM),
    automatic("dpkg", "-l -L -s -S -V", "NAME..."),
    automatic("dpkg-query", "!-W -f:", "NAME..."),
    automatic("du", "-a -b -c -h -k -m -s -x -d: --apparent-size --exclude= --max-depth=", "FILE..."),
    automatic("find", "-H -L !-maxdepth: -mindepth: -name: -printf: -type:", "FILE..."),
    automatic("findmnt", "-D -l -n -o: -O: -s -t: -T:", "FILE..."),
    automatic("firewall-cmd", "--list-all --list-ports --list-services --permanent --state --zone=", ""),
    automatic("free", "-b -g -h -k -m -t -w", ""),
    automatic("fuser", "-a -m -u -v", "FILE..."),
    manual("galera_recovery", "", "", "it starts a server"),
    automatic("getent", "", "ahosts NAME|group NAME...|hosts NAME...|passwd NAME...|services NAME..."),
    automatic("grep", GREP_OPTIONS, "WORD..."),
    automatic("head", "-c: -n: -q -v", "FILE..."),
    automatic("id", "-G -n", "USER"),
    automatic("iostat", "-c -d -h -k -m -t -x -y -z", "|SECONDS COUNT"),
    automatic(
        "ip",
        "-4 -6 -br -brief -d -j -o -s",
        "addr|address|link|neigh|route|addr show NAME...|address show NAME...|link show NAME...|maddress show NAME...\
         |neigh show NAME...|route show NAME...|route get ADDRESS",
    ),
    automatic("ip6tables-legacy-save", "", ""),
    automatic("ip6tables-save", "", ""),
    manual("iptables", "-L -n -S -t: -v", "|CHAIN", "it takes a lock"),
    automatic("iptables-legacy-save", "", ""),
    automatic("iptables-save", "", ""),
    automatic(
        "journalctl",
        "-k -q -r -x -b --all --boot[=] --list-boots -F: -g: --grep= -n: --lines= -o: --output= -p: --priority= -t: -u: --unit= --no-pager --since= \
         --until= --identifier= --output-fields=",
        "FIELD...",
    ),
    manual("kubectl describe", KUBECTL_OPTIONS, KUBECTL_RESOURCES, QUERIES_OTHER_SYSTEM),
    manual("kubectl get", KUBECTL_OPTIONS, KUBECTL_RESOURCES, QUERIES_OTHER_SYSTEM),
    manual("kubectl logs", KUBECTL_OPTIONS, "NAME", QUERIES_OTHER_SYSTEM),
    automatic("last", "-a -F -i -n: -w -x", "NAME..."),
    manual("ldd", "-d -r -u -v", "FILE...", "it may run the file"),
    automatic("ls", "-1 -a -A -c -d -F -h -i -l -L -n -p -r -R -s -S -t -u -Z --time-style=", "FILE..."),
    automatic("lsattr", "!-d", "FILE..."),
    automatic("lsblk", "-a -b -d -f -m -o: -p", "FILE..."),
    automatic("lscpu", "", ""),
    automatic("mariadb", "!-e: -B -E -N -t --batch --skip-column-names --table --vertical", ""),
    manual("mariadb", "!-e: !-p !-u:", "", "it asks for a password"),
    automatic("mariadb-backup --version", "", ""),
    manual("mariadb-upgrade --check-if-upgrade-is-needed", "", "", "it logs in as an administrator"),
    manual("mariadbd --help", "--verbose", "", "it loads the server's plugins"),
    automatic("mariadbd --version", "", ""),
    automatic("my_print_defaults", "--mariadbd --mysqld", "GROUP..."),
    manual("mysql", "!-e:", "", "its run time cannot be limited"),
    manual("mysqld --help", "--verbose", "", "it loads the server's plugins"),
    automatic("mysqld --version", "", ""),
    automatic("namei", "-l -m -o -v -x", "FILE..."),
    manual("nc", "!-z -4 -6 -n -v -w:", "HOST PORT", CONNECTS),
    automatic("nft", "-a -n", "list ruleset|list tables"),
    automatic("nm", "-C -D -g -u", "FILE..."),
    automatic("openssl ciphers", "-s -stdname -tls1_2 -tls1_3 -v -V", "|CIPHERS"),
    automatic("openssl crl", "!-in: -inform: -CAfile: -issuer -lastupdate -nextupdate -noout -text", ""),
    automatic("openssl errstr", "", "CODE..."),
    // Without `-noout` or `-pubout`, the private key would be printed.
    automatic("openssl pkey", "!-in: !-noout -check -inform:", ""),
    automatic("openssl pkey", "!-in: !-pubout -inform:", ""),
    manual(
        "openssl s_client",
        "-brief -CAfile: -cert: -cert_chain: -cipher: -connect: -host: -key: -port: -servername: -showcerts -tls1_2 -tls1_3 -verify_return_error",
        "",
        CONNECTS,
    ),
    // Without `-certs`, a private key in the file would be printed.
    automatic("openssl storeutl", "!-certs -noout -text", "FILE"),
    automatic(
        "openssl verify",
        "-CAfile: -CApath: -partial_chain -purpose: -show_chain -untrusted: -verbose -x509_strict",
        "FILE...",
    ),
    automatic("openssl version", "-a -d -v", ""),
    automatic("openssl x509", X509_OPTIONS, ""),
    automatic("pgrep", "-a -c -f -l -n -o -u: -x", "PATTERN"),
    automatic("ping", "!-c: -4 -6 -i: -M: -n -q -s: -W:", "HOST"),
    manual("podman inspect", "-f: --format= --type=", "NAME...", QUERIES_OTHER_SYSTEM),
    manual("podman logs", "-n --tail= --since= --until= -t", "NAME", QUERIES_OTHER_SYSTEM),
    manual("podman ps", "-a -f: --filter= --no-trunc", "", QUERIES_OTHER_SYSTEM),
    automatic("ps", "-A -C: -e -f -L -o: -p: -u: --no-headers --sort=", "|aux"),
    automatic("readelf", "-d -h -l -s -S -V -W", "FILE..."),
    // `-i` is allowed only after `-q`, because `rpm -i` installs a package.
    automatic("rpm -V", "", "NAME..."),
    automatic("rpm -q", "-a -f -i -l", "NAME..."),
    automatic("rpm -qa", "--queryformat=", "NAME..."),
    automatic("rpm -qf", "", "FILE..."),
    automatic("rsync --version", "", ""),
    automatic("sha256sum", "-b", "FILE..."),
    automatic("socat -V", "", ""),
    manual("socat -u /dev/null", "", "ADDRESS", CONNECTS),
    automatic("sort", "-b -d -f -g -h -i -M -n -r -R -s -u -V -k: -t:", "FILE..."),
    automatic("ss", "-4 -6 -a -e -H -i -l -m -n -o -O -p -s -t -u -x", "FILTER..."),
    automatic("stat", "-c: -f -L -t --format=", "FILE..."),
    automatic("systemctl cat", "--no-pager", "UNIT..."),
    automatic("systemctl is-active", "", "UNIT..."),
    automatic("systemctl is-enabled", "", "UNIT..."),
    automatic("systemctl is-failed", "", "UNIT..."),
    automatic("systemctl list-dependencies", "--all --no-pager --reverse", "UNIT..."),
    automatic("systemctl list-unit-files", "--no-pager --state= --type=", "UNIT..."),
    automatic("systemctl list-units", "--all --failed --no-pager --state= --type=", "UNIT..."),
    automatic("systemctl show", "-p: --no-pager --property= --value", "UNIT..."),
    automatic("systemctl status", "-l -n: --full --lines= --no-pager", "UNIT..."),
    automatic("tail", "-c: -n: -q -v", "FILE..."),
    manual("tcpdump", "!-c: -e -i: -n -q -s: -t -v", "FILTER...", "it captures network traffic"),
    automatic("timedatectl", "", "|show|status|timesync-status"),
    manual("ufw status", "", "|numbered|verbose", "it takes a lock"),
    automatic("uptime", "-p -s", ""),
    automatic("vmstat", "-S: -t -w", "|SECONDS COUNT"),
    automatic("wc", "-c -l -L -m -w", "FILE..."),
    automatic("whereis", "!-b", "NAME..."),
    automatic("xtrabackup --version", "", ""),
    manual("zgrep", GREP_OPTIONS, "WORD...", "it is a shell script"),
];
