-- The tables of tests/live/merge.rs, and the procedures that fill them from a seed.
DROP DATABASE IF EXISTS `o'dd\"d``b`;
CREATE DATABASE `o'dd\"d``b` CHARACTER SET utf8mb4 COLLATE utf8mb4_general_ci;
USE `o'dd\"d``b`;

CREATE TABLE kinds (
    id INT AUTO_INCREMENT PRIMARY KEY, big BIGINT UNSIGNED, exact DECIMAL(65, 30), single FLOAT, twice DOUBLE, bits BIT(64),
    raw VARBINARY(40), fixed BINARY(6), large BLOB, `it's a \ "te``xt"; --` TEXT, latin VARCHAR(20) CHARACTER SET latin1,
    wide VARCHAR(20) CHARACTER SET utf16, padded CHAR(8), choice ENUM('2', '1', 'a''b'), flags SET('x', 'y', 'z'), day DATE,
    span TIME(6), local DATETIME(6), moment TIMESTAMP(6) NULL ON UPDATE CURRENT_TIMESTAMP(6), era YEAR, document JSON,
    place GEOMETRY, address INET6, hidden INT INVISIBLE, computed DOUBLE AS (single / 2) VIRTUAL, kept INT AS (hidden % 7) STORED
);
CREATE TABLE parent (code VARCHAR(10), n INT, email VARCHAR(40) UNIQUE, v INT, PRIMARY KEY (code, n));
CREATE TABLE child (id INT PRIMARY KEY, code VARCHAR(10), n INT, v INT, FOREIGN KEY (code, n) REFERENCES parent (code, n));
CREATE TABLE tree (id INT PRIMARY KEY, up INT, v INT, FOREIGN KEY (up) REFERENCES tree (id));
CREATE TABLE audited (id INT PRIMARY KEY, v INT);
CREATE TABLE detail (id INT PRIMARY KEY, audited INT, FOREIGN KEY (audited) REFERENCES audited (id));
CREATE TABLE no_key (v INT);
CREATE TABLE altered (id INT PRIMARY KEY, v INT);
CREATE TRIGGER counted AFTER INSERT ON audited FOR EACH ROW UPDATE tree SET v = v + 1 WHERE id = 1;

DELIMITER //
-- Returns a number below `count` that depends only on the seed and on the number of earlier calls.
CREATE FUNCTION pick(count INT) RETURNS INT NO SQL RETURN CRC32(MD5(CONCAT(@seed, ' ', @calls := @calls + 1))) % count //

CREATE PROCEDURE add_rows(seed INT, first INT) BEGIN
    DECLARE CONTINUE HANDLER FOR 1062, 1452 BEGIN END;
    SET @seed = seed, @calls = 0, sql_mode = 'NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES';
    FOR i IN 1..60 DO
        SET @id = first + pick(90), @hex = SHA2(pick(1000000), 256), @code = ELT(1 + pick(4), 'a', 'A', 'b', 'c'), @n = first + pick(40);
        SET @text = ELT(1 + pick(10), '', 'NULL', 'it''s', 'a\\b', '\\', 'x\ny\r\0', '"; DROP TABLE tree; -- ', 'é😀', 'end ', NULL);
        INSERT INTO kinds (
            id, big, exact, single, twice, bits, raw, fixed, large, `it's a \ "te``xt"; --`, latin, wide, padded, choice, flags, day,
            span, local, moment, era, document, place, address, hidden
        ) VALUES (
            IF(i = 1 AND seed % 3 = 2, 0, @id), CONV(LEFT(@hex, 16), 16, 10), CONCAT('-', REPEAT(pick(10), 35), '.', REPEAT(pick(10), 30)),
            (pick(100000) - 50000) / 7e0 * POW(10, pick(60) - 30), (pick(100000) - 50000) / 3e0 * POW(10, pick(600) - 300),
            UNHEX(RIGHT(@hex, 16)), UNHEX(LEFT(@hex, 2 * pick(20))), UNHEX(LEFT(@hex, 2 * pick(7))), IF(pick(3), REPEAT(UNHEX(@hex), pick(200)), NULL),
            @text, @text, ELT(1 + pick(2), @text, '慢'), @text, pick(4), pick(8), ELT(1 + pick(4), '0000-00-00', '2026-02-31', '9999-12-31', NULL),
            SEC_TO_TIME(pick(2000000) - 1000000 + 0.000001), '1000-01-01' + INTERVAL pick(2000000000) MINUTE + INTERVAL pick(999999) MICROSECOND,
            IF(pick(4), FROM_UNIXTIME(1 + pick(2000000000) + 0.123456), NULL), ELT(1 + pick(3), 0, 1901, 2155), JSON_OBJECT('key', @text),
            ST_GeomFromText(CONCAT('LINESTRING(0 0,', pick(1000) / 7e0, ' 1)'), pick(5000)), UNHEX(LEFT(@hex, 32)), pick(1000)
        );
        INSERT INTO parent VALUES (@code, @n, IF(pick(5), CONCAT(pick(120), '@example.com'), NULL), pick(1000));
        INSERT INTO child VALUES (@id, UPPER(@code), IF(pick(6), @n, NULL), pick(1000));
        INSERT INTO tree VALUES (first + 200 - i * 2 - seed % 2, IF(pick(4), first + 202 - i * 2 - seed % 2, NULL), pick(2));
        INSERT INTO audited VALUES (@id, pick(2));
        INSERT INTO detail VALUES (@id, @id);
    END FOR;
END //

CREATE PROCEDURE change_rows(seed INT) BEGIN
    SET @seed = seed, @calls = 0;
    FOR i IN 1..6 DO
        SET @id = pick(90);
        UPDATE kinds SET single = single * 1.0000002e0, moment = moment WHERE id = @id;
        UPDATE parent SET v = seed WHERE n = @id;
        DELETE FROM kinds WHERE id = @id + 1;
        DELETE FROM child WHERE id = @id;
    END FOR;
    EXECUTE IMMEDIATE CONCAT('ALTER TABLE altered ALTER v SET DEFAULT ', seed);
END //
DELIMITER ;
