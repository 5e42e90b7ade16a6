//! Tests which commands the read-only check accepts, leaves to a person, or rejects, for every allowed program.

use super::parse_read_only;
use super::programs::PROGRAMS;

/// Read-only commands that `verify` may run by itself.
const AUTOMATIC: &str = r#"
cat /proc/sys/fs/aio-nr
chronyc -n tracking
date -u
date +%s
debsums -s galera-4
df -h /tmp /var/tmp
dpkg -S /usr/bin/wsrep_sst_common
dpkg-query -W mariadb-server
du -xhd1 /srv
find -H /srv -maxdepth 2 -name '*.isl'
ip6tables-legacy-save
ip6tables-save
iptables-legacy-save
iptables-save
findmnt -T /srv -o TARGET,FSTYPE,OPTIONS
firewall-cmd --list-all
free -m
fuser -v /srv/ibdata1
getent hosts localhost
grep -c 'a;b > c' x
grep -n -B20 -e one -e 'two' error.log
grep -rn wsrep_cluster_name /etc/mysql /etc/my.cnf
grep -rnoE 'wsrep.sst.auth *= *[^: ]*' /etc/mysql /etc/my.cnf
head -n5 x
id -G -n mysql
openssl storeutl -noout -text -certs x.pem
whereis -b mariadbd
iostat -x 1 3
ip -br addr
ip route get 10.0.0.1
journalctl -k --grep='I/O error|EXT4-fs error'
journalctl --since -1hour
last -x -n 10 reboot
ls -la --time-style=full-iso /srv
ls -l '/srv/GRA_*.log'
ls -l x | grep wsrep | wc -l
lsblk -o NAME,PHY-SEC
lscpu
mariadb -e "SHOW STATUS LIKE 'wsrep_cluster_status'"
mariadb -e 'SELECT 1; SHOW FULL PROCESSLIST'
mariadb -Ne 'SELECT COUNT(*) FROM information_schema.TABLES'
mariadb -e 'SELECT a.x FROM mysql.a a JOIN mysql.b b ON a.x = b.x WHERE a.y IN (1, 2)'
mariadb-backup --version
mariadbd --version
my_print_defaults --mysqld | grep datadir
my_print_defaults sst mysqld | grep -viE 'auth|pass|secret'
lsattr -d /srv
namei -l /srv
nft list ruleset
nm -D x
openssl ciphers -v AES
openssl crl -in x -noout -nextupdate
openssl errstr 0A000086
openssl pkey -in x -noout -check
openssl pkey -in x -pubout
openssl storeutl -noout -text -certs x
openssl verify -CAfile x y
openssl version -a
openssl x509 -in x -noout -subject -dates
pgrep -a -x 'mariadbd|mysqld'
ping -c3 x
ps -eo pid,user,args
ps aux --sort=-rss
readelf -h x
rpm -q galera
rpm -V galera
rpm -qa
rpm -qf x
rsync --version
sha256sum x
socat -V
sort -t, -k2 x
ss -ltnp 'sport = :4567'
ss -tn sport = :4567
stat -c '%s %n' x
systemctl cat mariadb
systemctl is-active mariadb
systemctl is-enabled mariadb
systemctl is-failed mariadb
systemctl list-dependencies mariadb
systemctl list-unit-files 'mariadb*'
systemctl list-units --failed
systemctl show mariadb -p LimitNOFILE -pTasksMax
systemctl status mariadb --no-pager
tail -n 40 x
timedatectl
uptime
vmstat 1 5
wc -l x
command -v mariadb
mysqld --version
xtrabackup --version
"#;

/// Read-only commands that a person must run.
const MANUAL: &str = r#"
mariadb -u sst -p -e 'SELECT 1'
nc -vz -w3 x 8200
openssl s_client -connect x:443 -brief
socat -u /dev/null TCP:[fd00::1]:4567,connect-timeout=3,defer-accept,linger=0,close
mariadb -e 'SELECT 1 FROM mysql.db `where`, shop.stock'
crm_mon -1 --output-as=xml
crm_node -n
docker inspect x | grep -viE 'auth|pass|secret'
docker logs --tail 50 x
docker ps -a
galera_recovery
iptables -S
kubectl describe pod x | grep -viE 'auth|pass|secret'
kubectl get pods -A -o wide
kubectl logs x --previous
ldd -r x
ls -l /srv/GRA_*.log
mariadb -e 'SELECT COUNT(*) FROM shop.orders'
mariadb -e 'SELECT COUNT(*) FROM `shop`.`orders`'
mariadb -e 'SELECT 1 FROM mysql.user, shop.orders'
mariadb -e 'SELECT 1 FROM mysql.a WHERE 1 UNION SELECT 1 FROM mysql.b, shop.orders'
mariadb -e 'SELECT 1 FROM mysql.a STRAIGHT_JOIN shop.orders'
mariadb-upgrade --check-if-upgrade-is-needed
mariadbd --help --verbose
podman inspect x | grep -viE 'auth|pass|secret'
podman logs x
podman ps
tcpdump -c 20 -ni any port 4567
ufw status verbose
mysql -e 'SHOW STATUS'
mysqld --help --verbose
zgrep -n x y
"#;

/// Commands that may have side effects or print a password.
const REJECTED: &str = r#"
mariadb -e 'SELECT 1.0AS one'
mariadb -e 'SELECT `a`AS one'
mariadb -e 'SELECT u.password FROM mysql.user u'
cat //etc/mysql/my.cnf
cat /etc/hosts/../mysql/x
grep -r password /etc
sort /etc/mysql/debian.cnf
tail +1f /etc/hostname
rpm -q '%name'
ping -c 9999 db1
ping -c 3 -i 0 db1
rm -rf x
ls x; true
ls x && true
ls x &
cat x > y
cat < x
ls $(true)
ls "$(true)"
ls `true`
ls $HOME
ls "$HOME"
ls # x
ls (x)
grep 'open
cat x | sh
cat x |
cat /etc/mysql/debian.cnf
cat /proc/1/environ
chronyc makestep
chronyc -a tracking
date 010100002020
date -s 12:00
date --set=12:00
date -us 12:00
debsums --generate=all
df --output=x y -z
docker exec x true
docker inspect x
dpkg -i x
dpkg -P x
find /srv
find /srv -maxdepth 1 -delete
find /srv -maxdepth 1 -exec true +
find /srv -maxdepth 1 -fprint x
findmnt --poll
firewall-cmd --reload
free -s 1
fuser -k x
fuser -vk x
fuser -TERM x
getent shadow
getent passwd x -s y
grep -f x y
grep -rn wsrep_sst /etc/mysql
grep -rn -A2 wsrep_provider_options /etc/mysql
grep -rn . /etc/my.cnf
grep -rno 'auth.*' /etc/my.cnf
head --x
iostat 1
ip addr add 10.0.0.9 dev x
ip link set x down
ip vrf exec default true
ip netns exec x true
ip -b x
iptables -F
iptables -LZ
iptables-save -f x
journalctl -f
journalctl --rotate
journalctl --vacuum-size=1M
journalctl -n --vacuum-size=1M
kubectl delete pod x
kubectl get secrets
kubectl describe pod x
kubectl exec x true
last -f x
ldd --function-relocs x
mariadb
mariadb shop
mariadb shop -e 'SELECT 1'
mariadb -e
mariadb -e ''
mariadb -e 'SELECT 1' -e 'SHOW STATUS'
mariadb -e 'SELECT 1' -e'DROP TABLE t'
mariadb --init-command='DROP TABLE t' -e 'SELECT 1'
mariadb --defaults-file=x -e 'SELECT 1'
mariadb --tee=x -e 'SELECT 1'
mariadb -e 'CHECK TABLE t'
mariadb -e 'SELECT 1; DROP TABLE t'
mariadb -e 'SELECT 1 /*! INTO OUTFILE "x" */'
mariadb -e 'SELECT 1 -- x'
mariadb -e 'SELECT * FROM mysql.t INTO OUTFILE "x"'
mariadb -e 'SELECT * FROM mysql.t FOR UPDATE'
mariadb -e 'SELECT * FROM mysql.t LOCK IN SHARE MODE'
mariadb -e 'SELECT SLEEP (9)'
mariadb -e 'SELECT `sleep`(9)'
mariadb -e 'SHOW STATUS WHERE GET_LOCK("x", 9)'
mariadb -e 'SELECT LOAD_FILE("x")'
mariadb -e 'SELECT shop.f()'
mariadb -e 'SELECT 1 \! true'
mariadb -e 'SELECT * FROM mysql.user'
mariadb -e 'SELECT authentication_string FROM mysql.user'
mariadb -e 'SHOW GRANTS'
mariadb -e 'SHOW CREATE USER x'
mariadb-backup --backup
mariadb-upgrade
mariadbd
my_print_defaults --mysqld
my_print_defaults sst mysqld | grep wsrep
my_print_defaults sst mysqld | sort
namei --x y
nc x 4567
nc -l 4567
nc -vz x 4444
socat -u /dev/null TCP:x:4444,connect-timeout=3,defer-accept,linger=0,close
socat -u /dev/null TCP:x:4567,fork,connect-timeout=3,defer-accept,linger=0,close
socat -u /dev/null OPEN:x
mariadb -u sst -pword -e 'SELECT 1'
nc -z x 4000-5000
nc -z -e /bin/true x 1
nc -ze/bin/true x 1
nft flush ruleset
nft -f x
nm --plugin x y
openssl genrsa
openssl pkey -in x
openssl pkey -in x -noout -out y
openssl s_client -connect x:4568
openssl s_client -connect x:4567 -keylogfile y
openssl storeutl -text x
openssl x509 -in x -out y
openssl x509 -engine x
openssl x509 -in x -outform DER
openssl
pgrep --signal 9 x
ping x
ping -c1 -f x
podman inspect x
ps auxe
readelf --debug-dump x
rpm -i x
rpm -q --pipe x y
rsync x y
sha256sum -c x
socat - x
sort -o x y
sort -ox y
sort -uo x y
sort --output=x y
sort --outp x y
sort --compress-program=x y
ls | sort -o x
ss -K
ss -tK
ss --kill
ss -D x
stat --x y
systemctl restart mariadb
systemctl show -H x mariadb
systemctl status mariadb --now
tail -f x
tail -fn1 x
tcpdump -c 1 -w x
tcpdump -c 1 -z x
tcpdump
ufw disable
timedatectl ntp-servers
timedatectl set-time 12:00
uptime x
vmstat 1
wc --files0-from=x
which --x
which mariadb
command reboot
mysql -e 'DROP TABLE t'
"#;

fn commands(table: &str) -> impl Iterator<Item = &str> {
    table.lines().filter(|line| !line.is_empty())
}

#[test]
fn read_only_commands_run_automatically() {
    for command in commands(AUTOMATIC) {
        assert_eq!(parse_read_only(command).map(|parsed| parsed.manual_reason), Ok(None), "{command}");
    }
}

#[test]
fn manual_commands_are_accepted_with_a_reason() {
    for command in commands(MANUAL) {
        assert!(
            parse_read_only(command).is_ok_and(|parsed| parsed.manual_reason.is_some()),
            "{command}: {:?}",
            parse_read_only(command)
        );
    }
}

#[test]
fn unsafe_commands_are_rejected() {
    for command in commands(REJECTED) {
        assert!(parse_read_only(command).is_err(), "{command}");
    }
}

#[test]
fn every_allowed_program_is_tested() {
    for program in PROGRAMS {
        let is_tested = |table: &str| commands(table).any(|command| command.starts_with(program.name));
        assert!(is_tested(if program.manual_reason.is_empty() { AUTOMATIC } else { MANUAL }), "{}", program.name);
        assert!(parse_read_only(&format!("{} --no-such-option", program.name)).is_err(), "{}", program.name);
    }
}

#[test]
fn every_allowed_program_is_documented() {
    let manual = include_str!("../../../../docs/reference/rules.md");
    for entry in PROGRAMS {
        let (program, subcommand) = entry.name.split_once(' ').unwrap_or((entry.name, ""));
        let line = manual.lines().find(|line| line.contains(&format!("`{program}")) && line.contains(subcommand));
        assert!(line.is_some(), "{}", entry.name);
    }
}

#[test]
fn words_are_split_like_a_shell() {
    let words = |command: &str| parse_read_only(command).expect(command).stages;
    assert_eq!(
        words(r"ls -l '/srv/it'\''s here/key.pem' | wc -l"),
        [vec!["ls", "-l", "/srv/it's here/key.pem"], vec!["wc", "-l"]]
    );
    assert_eq!(words(r#"grep  "a\.b\"" '' x"#), [["grep", r#"a\.b""#, "", "x"]]);
}
