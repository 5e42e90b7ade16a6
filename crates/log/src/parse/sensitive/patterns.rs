//! Finds names, SQL statements, row values and passwords in a log line by matching known message formats.
//!
//! A literal prefilter selects the regular expressions to run on each line. The result is a list of byte ranges.

use std::sync::{LazyLock, OnceLock};

use aho_corasick::{AhoCorasick, AhoCorasickKind};
use regex::bytes::Regex;

use super::allowlist::{is_system_schema, is_vendor_domain};
use super::secret_end::{Unquoted, secret_end};
use super::span::{NameKind, SensitiveSpan, SpanKind};

/// Known message formats, as pairs of trigger literals and a regular expression.
///
/// Triggers are lowercase, separated by `|` and matched ignoring case; every line in the format contains at least one.
/// The name of a capture group says what it holds. A trailing digit only keeps group names unique. A password at the end of
/// a match is extended to [`secret_end`].
///
/// Results are cached by the `shape` module, which must know each pattern that distinguishes between numbers.
const PATTERNS: &[(&str, &str)] = &[
    // Accounts and connections
    ("'@'", r"'(?<user>[^']*)'@'(?<host>[^']*)'"),
    ("`@`", r"`(?<user>[^`]*)`@`(?<host>[^`]*)`"),
    ("] @ ", r"(?<user>[^\s\[\]]+)\[(?<user2>[^\]]*)\] @ (?<host>[^\s\[]*) ?\[(?<host2>[^\]]*)\]"),
    ("user: '", r"user: '(?<user>[^'@]+)(?:@(?<host>[^']*))?'"),
    ("host: '", r"host: '(?<host>[^']+)'"),
    ("db: '", r"db: '(?<schema>[^']+)'"),
    ("user '", r"(?i:(?:^|[^-a-z])(?:user|definer|account)) '(?<user>[^'@]+)'"),
    (" (user ", r"onnection [0-9]+ \(user (?<user>[^\s,)]+)"),
    ("role '", r"(?i:(?:^|[^-a-z])(?:role|rolename:)) ?'(?<user>[^'@]+)'"),
    (" entry '", r"entry '(?<user>[^'@ |]*)[@|](?<host>[^' ]*)(?: (?<user2>[^'@ ]+)@(?<host2>[^' ]+))?'"),
    (" from user ", r"from user (?<user>[^\s'.<]+)"),
    ("server host: ", r"host: (?<host>[^,\s]+), user: (?<user>[^,]+), password:"),
    ("with user:", r"user:(?<user>[^\s@]+)@(?<host>\S+)"),
    (", user: ", r"host: (?<host>[^,\s']+), user: (?<user>[^,\s']+), thread"),
    ("query id ", r"query id [0-9]+ (?<host>[^\s]+)(?: (?<host2>[0-9a-fA-F]*[.:][0-9a-fA-F.:]+))? (?<user>[^\s]+)"),
    (
        "event scheduler: [",
        r"Scheduler: \[(?<user>[^\]@]+)@(?<host>[^\]]+)\]\.?\[?(?<schema>[^\].]+)\.(?<name>[^\]\s]+)\]?",
    ),
    ("master '", r"master '(?<user>[^'@]+)@(?<host>[^':]+)"),
    (", master", r"master:? (?<host>[^\s:']+):[0-9]+"),
    // Passwords without a key; those after a key are found by the `secrets` module
    (
        "identified ",
        r#"(?i)identified\s+(?:by|(?:with|via)\s+\S+\s+(?:by|as|using))\s+(?:password\s+)?\\*['"](?<password>.)"#,
    ),
    ("password(", r#"(?i)password\(\\*['"](?<password>[^'"]|['"][^)])"#),
    (
        "-p",
        r#"(?:mysql|mariadb|mysqldump|mysqladmin|mariabackup|xtrabackup)\b[^\n]* -p(?:['"](?<password>\S)|(?<password2>[^\s'"-]))"#,
    ),
    (" -u", r#"(?:^|[\s/'])(?:mysql|mariadb)(?:-?admin|-?dump)?(?: [^|\n]*)? -u ?['"]?(?<user>[^\s'"]+)"#),
    (" -h", r#"(?:^|[\s/'])(?:mysql|mariadb)(?:-?admin|-?dump)?(?: [^|\n]*)? -h ?['"]?(?<host>[^\s'"]+)"#),
    // The encryption key of an SST, as wsrep_sst_mariabackup passes it to openssl.
    (
        "openssl|sshpass",
        r#"(?:openssl'? enc[^|\n]* -[kK] |-pass(?:in|out)? ['"]?pass:|sshpass -p ?)['"]?(?<password>\S)"#,
    ),
    ("curl", r#"curl\b[^|\n]* (?:-u|--user) ?['"]?(?<user>[^\s:'"]+):['"]?(?<password>\S)"#),
    ("bearer |basic ", r#"(?i)(?:authorization['"]?: *['"]?basic|\bbearer) (?<password>[^\s'"]+)"#),
    // A joiner's address, with the common name of its certificate and the secret that authenticates its donor.
    ("@", r"(?:[|'>](?<host>[^\s|'>:@/]+) ?)?:(?<password>[^\s:@'/]+)@(?:\[[^\]]+\]|(?<host2>[^\s:/']+)):[0-9]+/"),
    (
        "@tcp(",
        r#"(?<user>[^\s:'"=]+):(?<password>\S+|[^\s:][^:]*)@tcp\((?<host>[^:)]+)[^)]*\)(?:/(?<schema>[^\s?'"]+))?"#,
    ),
    ("password is generated", r"password is generated for (?<user>[^\s@]+)@(?<host>[^\s:]+): (?<password>\S+)"),
    (
        "://",
        r#"://(?<user>[^\s:/@'"]*):(?<password>\S+)@(?<host>[^\s:/@'"\[\]]+)(?::[0-9]+)?(?:/(?<schema>[^\s/?'"]+))?"#,
    ),
    ("://", r#"://(?<user>[^\s:/@'"]+)@(?<host>[^\s:/@'"\[\]]+)"#),
    ("pcs|ipmitool|fence_", r#"\b(?:pcs|ipmitool|fence_\w+)\b[^|\n]* -[pP] ['"]?(?<password>\S)"#),
    ("admin", r#"(?:mysql|mariadb-)admin(?: [^|\n]*)? (?:old-)?password ['"]?(?<password>\S)"#),
    // The site's own arguments of `wsrep_notify_cmd`, which precede those of the server (`sql/wsrep_notify.cc`).
    (
        " --status ",
        r#"(?:with error: |to execute: |to read from: |command failed: [^"]*"|posix_spawnp\()\S+ +(?<password>\S.*) --status \w"#,
    ),
    (
        "notify_cmd|notify-cmd",
        r#"(?i)^[\s|#]*(?:loose[-_])?wsrep[-_]notify[-_]cmd(?:\s*=|\t| +\|)\s*['"]?[^\s'"|]+ +(?<password>[^\s|].*?)['"]?[\s|]*$"#,
    ),
    // A parameter of a Pacemaker resource, as it is added to the CIB or changed in it.
    ("nvpair", r#"(?i)nvpair[^>]*(?:passw|secret|token)[^>]*?(?: value="(?<password>[^"]+)|@value=(?<password2>.+))"#),
    // The path of a webhook is its token. That of another URL can hold one too, unless it is as short as a probe's.
    ("://", r#"(?i)https?://(?:[^\s/'"]*hook[^\s/'"]*/|[^\s'"]*?/(?:\w*hook\w*/|services/|bot))(?<password>[^\s'"]+)"#),
    ("https://", r#"https://(?<host>[^\s:/@,;'"?()\[\]]+)(?::[0-9]+)?/(?<value>[^\s'"]+)"#),
    ("http://", r#"http://(?<host>[^\s:/@,;'"?()\[\]]+)(?::[0-9]+)?/(?<value>[^\s'"]*[/?][^\s'"]+)"#),
    // These options hold statements, which end with their line.
    ("init_|init-", r#"(?i)\binit[-_](?:connect|slave|replica|command)(?:\s*=|\t| +\|)\s*(?<value>[^\s|].*?)[\s|]*$"#),
    // Network file systems and object stores. An export is replaced together with its server, because its path alone may
    // also be a local one.
    (":/", r"^(?<folder>(?<host>[\w.-]+):/(?:[^\s/]\S*)?)(?:\s*$|\s+(?:\w+\s+)?[0-9-])"),
    ("nfs|mount", r#"(?:^|[\s'"=(])(?<folder>(?:(?<host>[\w.-]+)|\[[0-9a-fA-F:]+\]):/[^\s/'",;:)][^\s'",;:)]*)"#),
    (":/", r#"(?:^|[\s'"=(])(?<folder>[\w-]+(?:\.[\w-]+){2,}:/[^\s/'",;:)][^\s'",;:)]*)"#),
    ("nfs: |lockd: ", r"(?i)(?:nfs|lockd): server (?<host>[^\s,:]+)"),
    ("//", r"^(?<folder>//(?<host>[\w.-]+)/\S+)\s+(?:\w+\s+)?[0-9-]"),
    (
        "://",
        r#"\b(?:s[0-9]a?|gs|gcs|swift|oss|az|abfss?|wasbs?|nfs|smb)://(?<folder>(?<folder2>[^\s/'",;]+)[^\s'",;]*)"#,
    ),
    (
        "bucket",
        r#"(?i)(?:bucket(?:[-_]?name)?(?:['"]?\s*[=:\t|]\s*['"]?| ['"])|--[\w-]*bucket )(?<folder>[a-z0-9][\w.-]*)"#,
    ),
    // LDAP and Kerberos
    ("ldap", r#"(?i)\bldaps?://(?<host>[^\s:/,'"\[]+)"#),
    ("cn=|ou=|dc=", r#"(?i)\b(?<subject>(?:(?:uid|cn|ou|dc|o)=[^,='"]+, ?)+(?-i:cn|ou|dc|o|c)=[\w.-]+)"#),
    ("uid=|cn=|accountname=", r#"(?:\buid|\bcn|sAMAccountName)=(?<user>[A-Za-z][^,='"()]*)[,)]"#),
    ("@", r"(?:^|[^\w./-])(?<user>[\w.$-]+)(?:/(?<host>[\w.-]+))?@(?<host2>[A-Z][A-Z0-9-]+(?:\.[A-Z0-9-]+)*)\b"),
    ("principal", r#"(?i)principal(?:[-_ ]name)?(?:\s*[=\t|]\s*['"]?|:? ['"])(?<user>[^\s'"|]+)"#),
    ("realm", r#"(?i)realm(?:\s*=\s*['"]?|:? ['"])(?<host>[\w.-]+)"#),
    // The logins that systemd records
    ("session |slice ", r"(?:Session \w+ of [Uu]ser|User Slice of(?: UID [0-9]+)?) ?(?<user>[\w-]+(?:\.[\w-]+)*)?"),
    ("for user ", r"session (?:opened|closed) for user (?<user>[^\s(]+)(?:\S* by (?<user2>[^\s(]+))?"),
    // Settings and connection strings
    (
        "user",
        r#"(?i)(?:^|[^a-z])(?:[a-z]+[-_])*user(?:name)?\s?=\s?['"]?(?<user>[^\s'",;=)@]+)(?:@(?<host>[^\s'",;)]+))?"#,
    ),
    ("host", r#"(?i)(?:^|[^a-z])(?:[a-z]+[-_])*host(?:name)?\s?=\s?['"]?(?<host>[^\s'",;:=)]+)"#),
    (
        "database|schema|db",
        r#"(?i)(?:^|[^a-z])(?:[a-z]+[-_])*(?:database|schema|db(?:name)?)\s?=\s?['"]?(?<schema>[^\s'",;=)]+)"#,
    ),
    ("table", r#"(?i)-table\s?=\s?['"]?(?<schema>[^\s'",;=).]+)\.(?<table>[^\s'",;=)]+)"#),
    // Command lines
    ("--host", r"--host[ =]+'?(?<host>[^\s':]+)"),
    ("--user", r"--user[ =]+'?(?<user>[^\s':]+)"),
    ("--address", r"--address[ =]+'?(?<host>[^\s':/]+)"),
    ("node_name|node-name", r#"(?i)wsrep[-_]node[-_]name['"]?\s*[= ]\s*['"]?(?<node>[^\s'";]+)"#),
    ("cluster_name|cluster-name", r#"(?i)wsrep[-_]cluster[-_]name['"]?\s*[= ]\s*['"]?(?<cluster>[^\s'";]+)"#),
    ("sst_donor|sst-donor", r#"(?i)wsrep[-_]sst[-_]donor['"]?\s*[= ]\s*['"]?(?<hosts>[^\s'";]*[^\s'";.])"#),
    ("node_name|node-name", r#"(?i)wsrep[-_]node[-_]name\s*=\s*['"](?<node>[^'"]+)['"]"#),
    ("cluster_name|cluster-name", r#"(?i)wsrep[-_]cluster[-_]name\s*=\s*['"](?<cluster>[^'"]+)['"]"#),
    ("tcp:|tcp4:|tcp6:|-connect:", r"(?i)\b(?:tcp[46]?|openssl-connect):(?<host>[^\s:/,'\[]+):[0-9]"),
    ("commonname=", r"commonname='?(?<host>[^\s,']+)"),
    (
        "[entrypoint]",
        r"(?:Creating|Giving) (?:database (?<schema>\S+)\s*$|user (?<user>\S+)(?: access to schema (?<schema2>\S+))?)",
    ),
    // Nodes and clusters
    (" (", r"\b[0-9]+\.[0-9]+ \((?<node>[^()]+)\)"),
    ("member ", r"Member -?[0-9]+(?:\.[0-9]+)? ?\((?<node>[^()]+)\)"),
    (" from ", r"(?:got state msg: [0-9a-f-]+|from) -?[0-9]+ \((?<node>[^()]+)\)"),
    ("server ", r"Server (?<node>.+?) (?:connected to cluster|synced with)"),
    ("state transfer from '", r"state transfer from '(?<hosts>[^']+)'"),
    ("-", r"^\s*-?[0-9]+: [0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}, (?<node>.+?)\s*$"),
    ("group", r"(?i)group:? '(?<cluster>[^']+)'"),
    ("peer '", r"peer '(?<hosts>[^']+)'"),
    ("gcomm://", r"gcomm://(?<hosts>[^\s'?;]+)"),
    // Hosts
    ("://", r"\b(?:tcp|ssl|udp|http|https)://(?<host>[^\s:/,;'?()\[\]]+)"),
    // A bare `gcomm://` bootstraps a new cluster. Hosts after it are matched by a separate pattern.
    (
        "addr",
        r#"[-_]addr(?:ess)?\s*(?:=|is set to|:)\s*['"]?(?:gcomm:|(?:(?:tcp|ssl|udp)://)?(?<host>[^\s;:'"/\[\]]+))"#,
    ),
    // An rsync, ssh or database account.
    ("@", r#"(?:^|[\s'"=(,])(?<user>[A-Za-z_][A-Za-z0-9_.-]*)@(?<host>[A-Za-z0-9][A-Za-z0-9_.-]*)(?:[:\s'"),;]|$)"#),
    ("getaddrinfo", r#"getaddrinfo\("(?<host>[^"]+)""#),
    ("dns:", r"(?i)\bDNS:(?<host>[^\s,;'\x22]+)"),
    ("host", r#"(?i)host(?:name| name)?:? ['"](?<host>[^'"\s]+)['"]"#),
    ("hostname: ", r"(?i)hostname: (?<host>[^\s,]+)"),
    ("invalid host: ", r"invalid host: (?<host>\S+)"),
    ("resolve ", r"(?i)resolve (?:host |address )?'?(?<host>[^\s':]+)'?[:,]"),
    ("failed to connect to ", r"failed to connect to (?<host>[^\s(]+) \("),
    ("joiner at ", r"joiner at (?<host>\S+)"),
    ("linux ", r"\bLinux (?<host>[^\s]+) [0-9]+\.[0-9]+\.[0-9]+"),
    (".err", r"/(?<host>[^/\s']+)\.err\b"),
    (".pid", r"/(?<host>[^/\s']+)\.pid\b"),
    ("-bin.", r"(?<host>[^/\s'`]+?)(?:-relay)?-bin\.[0-9i]"),
    ("crash using ", r"crash using (?:\S*/)?(?<host>[^/\s]+)-bin\b"),
    (" from ", r"(?:connect|access on module \S+|rsync to \S+) from (?<host>[^\s(]+) \("),
    // Rows, tables, statements
    (" entry '", r"' entry '(?<schema>[^'@ ]+) [^'@ ]*@"),
    (
        "duplicate entry '",
        r"(?i)duplicate entry '(?<value>.*?)' for key '?(?:(?<table>[^'.\s;,]+)\.)?(?<name>[^'\s;,]+)",
    ),
    // A fragment of a statement
    ("near '", r"(?i)\bnear '(?<value>.*?)' at line [0-9]"),
    ("value: '", r"(?i)value:? '(?<value>.*?)' (?:for|in)\b"),
    // Errors 1292, 1366, 1300, 1411 and 1525
    (
        " value: '| string: '",
        r"(?i)(?:incorrect|invalid) [^:']+ (?:value|string): '(?<value>.*?)(?:' for (?:column|function)\b|'' on query|'[,;.]? (?:error_code|internal \S+ error code|gtid )|'?$)",
    ),
    // Error 1526 has no quotes.
    ("no partition for value ", r"no partition for value (?<value>[^\s',;]+)"),
    // A value that continues on the next line, or whose line was truncated
    ("duplicate entry '|to use near '", r"(?i)(?:duplicate entry|to use near) '(?<value>(?:[^']|'[^ ])+)$"),
    ("record in '", r"find record in '(?<table>[^']+)'"),
    ("column '", r"(?i)column '(?<name>[^']+)'"),
    ("key '", r"(?i)(?:key|index|constraint|field) '(?<name>[^']+)'"),
    ("on table ", r"on table (?<schema>[^\s.;,'`]+)\.(?<table>[^\s;,'`]+?)(?:[.;,]?\s|[.;,]?$)"),
    ("table ", r"(?i)table:? (?<schema>[A-Za-z0-9_$@-]+)/(?<table>[A-Za-z0-9_$@#-]+)"),
    ("table", r"(?i)table(?:space)?:? +'(?:\./)?(?:(?<schema>[^'./]+)[./])?(?<table>[^'/]+?)(?:\.[a-zA-Z]{3})?'"),
    ("database", r"(?i)database:? '(?:\./)?(?<schema>[^'/]+)/?'"),
    ("schema: ", r"schema: +(?<schema>[^\s,()]+)"),
    ("`.`", r"`(?<schema>[^`]+)`\.`(?<table>[^`]+)`(?:\.`(?<name>[^`]+)`)?"),
    ("`.", r"`(?<schema>[^`']+)`\.(?<table>[^`'\s]+)"),
    ("references `", r"(?i)references `(?<table>[^`]+)`"),
    ("table `", r"(?i)table `(?<table>[^`.]+)`"),
    ("`", r"`(?<name>[^`'\s]+)`"),
    (
        ".ibd|.frm|.ibz|.isl|.cfg|.par|.trg|.trn|.myd|.myi|.mad|.mai|.csv|.csm|.arz|.new|.qp|.pmap",
        r"(?:^|[\s'/])(?<schema>[^\s'/.]+)/(?<table>[^\s'/]+?)\.(?:ibd|frm|ibz|isl|cfg|par|TRG|TRN|MYD|MYI|MAD|MAI|CSV|CSM|ARZ|new|qp|pmap)\b",
    ),
    ("/db.opt", r"(?<schema>[^\s'/]+)/db\.opt"),
    // Output of the server_audit plugin, in its own file or in syslog
    (
        ",query|connect,|,read,|,write,|,create,|,alter,|,rename,|,drop,",
        r"(?:(?:^|[\s:])[0-9]{8} [0-9:]{8},|auditing: ?)(?<host>[^,]*),(?<user>[^,]*),(?<host2>[^,]*),[0-9]+,[0-9]+,[A-Z_]+,(?<schema>[^,]*),(?<sql>.*?)(?:,[0-9]+)?$",
    ),
    ("query (", r"(?i)^[^a-z]*query \((?:0x[0-9a-f]+|[0-9a-f]+|\(nil\)|nil)\): ?(?<sql>.*)$"),
    ("sql", r"(?i)(?:^\s*|, |wsrep_err \S+ )sql:? (?<sql>.+?)(?:\s*$|, rcode)"),
    // Only a quote followed by known server text ends the statement; any other quote may be part of it.
    (
        "query|statement",
        r"(?i)\b(?:query|statement):? '(?:(?<sql>.+)'[,.;]? (?:internal \S+ error code|error_code|gtid|for|has|was|at)\b|(?<sql2>.+?)'?\s*$)",
    ),
    ("query|statement", r"(?i)\b(?:query|statement): (?<sql>[^'\s].*?)(?: has been aborted|\s*$)"),
    (
        "query ",
        r"(?i)\bquery (?<sql>(?:select|insert|update|delete|replace|create|alter|drop|truncate|call|load|grant|set|with)\s.*)$",
    ),
    ("to execute ", r"execute query (?<sql>.+): "),
    // Certificates: `/C=DE/O=Firm`, `C = DE, O = "Firm, Inc."`, `CN=db1+UID=7`, and fields without a short name
    (
        "=",
        r#"\b(?:CN|C|OU|O|L|ST|DC|SN|GN|UID|title|street|surname|givenName|serialNumber|postalCode|emailAddress|[a-z]+(?:Name|Address)|(?:OID\.)?[0-2](?:\.[0-9]+){2,})\s?=\s?(?:"(?<subject>[^"]+)"|(?<subject2>[^\s,/'"+()=;](?:\\.|[^,/'"+()=;\\])*?)\s*(?:[,/'"+();]|\\['"]|\\$|\s(?:is|was|has|does|error|failed|not)\b|$))"#,
    ),
];

struct CompiledPattern {
    regex: Regex,
    /// The index of each named capture group and the kind of value that it holds.
    groups: Vec<(usize, SpanKind)>,
}

/// Finds the patterns that may match a line by searching for all trigger literals at once.
struct PatternPrefilter {
    triggers: AhoCorasick,
    /// For each trigger literal, the index of its entry in `PATTERNS`.
    pattern_by_trigger: Vec<usize>,
}

/// The prefilter for all patterns. A failure to build it panics on purpose, because names would otherwise be printed
/// unredacted.
static PREFILTER: LazyLock<PatternPrefilter> = LazyLock::new(|| {
    let triggers = PATTERNS
        .iter()
        .enumerate()
        .flat_map(|(pattern_index, (texts, _))| texts.split('|').map(move |text| (pattern_index, text)));
    let (pattern_by_trigger, texts): (Vec<usize>, Vec<&str>) = triggers.unzip();
    PatternPrefilter {
        triggers: AhoCorasick::builder()
            .ascii_case_insensitive(true)
            .kind(Some(AhoCorasickKind::DFA))
            .build(texts)
            .expect("triggers are a few short texts"),
        pattern_by_trigger,
    }
});

/// Returns the pattern at `index`, compiling it on first use.
fn compiled_pattern(index: usize) -> &'static CompiledPattern {
    static CACHE: [OnceLock<CompiledPattern>; PATTERNS.len()] = [const { OnceLock::new() }; PATTERNS.len()];
    CACHE[index].get_or_init(|| compile_pattern(PATTERNS[index].1))
}

/// Returns whether the line matches a pattern that captures a password or an SQL statement. `lower` is the line in
/// lowercase.
pub(super) fn may_contain_secret(line: &str, lower: &str) -> bool {
    /// Each trigger of such a pattern, with the index of that pattern.
    static TRIGGERS: LazyLock<Vec<(&str, usize)>> = LazyLock::new(|| {
        let mut found = Vec::new();
        for (index, (triggers, expression)) in PATTERNS.iter().enumerate() {
            if expression.contains("<password") || expression.contains("<sql") {
                found.extend(triggers.split('|').map(|trigger| (trigger, index)));
            }
        }
        found
    });
    TRIGGERS
        .iter()
        .any(|&(trigger, index)| lower.contains(trigger) && compiled_pattern(index).regex.is_match(line.as_bytes()))
}

fn compile_pattern(expression: &str) -> CompiledPattern {
    let regex = Regex::new(&format!("(?-u){expression}")).expect("a form of the table is an expression");
    let names = regex.capture_names().enumerate();
    let groups = names.filter_map(|(number, name)| Some((number, span_kind_for_group(name?)))).collect();
    CompiledPattern { regex, groups }
}

/// Maps the name of a capture group to the kind of value that it holds. Panics on an unknown name, which is a bug in
/// `PATTERNS`.
fn span_kind_for_group(group: &str) -> SpanKind {
    SpanKind::Named(match group.trim_end_matches(|c: char| c.is_ascii_digit()) {
        "sql" => return SpanKind::Sql,
        "value" => return SpanKind::Value,
        "password" => return SpanKind::Password,
        "hosts" => return SpanKind::HostList,
        "node" => NameKind::Node,
        "cluster" => NameKind::Cluster,
        "host" => NameKind::Host,
        "user" => NameKind::User,
        "schema" => NameKind::Schema,
        "table" => NameKind::Table,
        "name" => NameKind::ColumnOrKey,
        "folder" => NameKind::Directory,
        "subject" => NameKind::CertSubject,
        other => panic!("a group of the table is called {other}"),
    })
}

/// Returns the spans that the patterns find in a line, as two lists: the sensitive spans, and the spans of matches that
/// refer to a system schema or a vendor domain.
pub(super) fn find_spans(line: &[u8]) -> (Vec<SensitiveSpan>, Vec<SensitiveSpan>) {
    let mut is_triggered = [false; PATTERNS.len()];
    let (mut spans, mut generic_spans) = (Vec::new(), Vec::new());
    for hit in PREFILTER.triggers.find_overlapping_iter(line) {
        is_triggered[PREFILTER.pattern_by_trigger[hit.pattern().as_usize()]] = true;
    }
    for pattern in (0..PATTERNS.len()).filter(|&index| is_triggered[index]).map(compiled_pattern) {
        let mut password_end = 0;
        for captures in pattern.regex.captures_iter(line) {
            let groups = pattern.groups.iter().filter_map(|(group, kind)| Some((captures.get(*group)?, *kind)));
            let match_spans = groups.map(|(text, kind)| SensitiveSpan { start: text.start(), end: text.end(), kind });
            let mut match_spans: Vec<SensitiveSpan> = match_spans.collect();
            if let Some(last) = match_spans.last_mut()
                && last.kind == SpanKind::Password
                && last.end == captures.get_match().end()
            {
                // A match inside the previous password would only examine the same text again.
                if last.start < password_end {
                    continue;
                }
                password_end = last.end.max(secret_end(line, last.start, Unquoted::Word));
                last.end = password_end;
            }
            let is_generic_match = match_spans.iter().any(|span| is_generic(line, *span));
            if is_generic_match { &mut generic_spans } else { &mut spans }.extend(match_spans);
        }
    }
    (spans, generic_spans)
}

/// Returns whether a span holds a system schema or a vendor's host name.
fn is_generic(line: &[u8], span: SensitiveSpan) -> bool {
    let value = &line[span.start..span.end];
    match span.kind {
        SpanKind::Named(NameKind::Schema) => is_system_schema(value),
        SpanKind::Named(NameKind::Host) => std::str::from_utf8(value).is_ok_and(is_vendor_domain),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_pattern_compiles_with_known_groups() {
        for (triggers, expression) in PATTERNS {
            let pattern = compile_pattern(expression);
            assert_eq!(pattern.regex.capture_names().flatten().count(), pattern.groups.len(), "{expression}");
            assert_eq!(triggers.to_lowercase(), *triggers, "triggers are written in lower case");
            assert!(triggers.split('|').all(|trigger| !trigger.is_empty()), "{triggers}");
        }
    }
}
