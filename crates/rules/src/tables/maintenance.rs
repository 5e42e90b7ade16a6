//! Looks up a release in `rules/tables/release_dates.tsv` and `known_defects.tsv`.
//!
//! Both tables end at their date. They can show that a release is old, but never that it is current or free of a defect.

use std::fmt;
use std::sync::LazyLock;

use chrono::NaiveDate;
use galera_rca_log::parse::version::Version;
use serde::{Deserialize, Serialize};
use strum::EnumString;

use super::read::table_text;

static RELEASES: LazyLock<Table<ReleaseRow>> =
    LazyLock::new(|| Table::parse(table_text("rules/tables/release_dates.tsv"), ReleaseRow::parse));

static DEFECTS: LazyLock<Table<KnownDefect>> =
    LazyLock::new(|| Table::parse(table_text("rules/tables/known_defects.tsv"), KnownDefect::parse));

struct Table<Row> {
    date: NaiveDate,
    rows: Vec<Row>,
}

impl<Row> Table<Row> {
    /// Parses a built-in table. Panics if it is invalid, which the tests rule out.
    fn parse(text: &'static str, parse_row: fn(&[&'static str]) -> Option<Row>) -> Self {
        let date = text.lines().find_map(|line| line.strip_prefix("# date: ")?.parse().ok());
        let lines = text.lines().filter(|line| !line.starts_with('#')).skip(1);
        let rows = lines.map(|line| parse_row(&Vec::from_iter(line.split('\t'))).ok_or(line));
        Self {
            date: date.expect("the table states its date"),
            rows: rows.collect::<Result<_, _>>().expect("valid rows"),
        }
    }
}

/// A product with its own version numbers and tickets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, EnumString, Deserialize, Serialize)]
#[strum(serialize_all = "kebab-case")]
#[serde(rename_all = "kebab-case")]
pub enum Product {
    Mariadb,
    /// Percona XtraDB Cluster.
    Pxc,
    /// Codership's build of MySQL.
    MysqlWsrep,
    /// The provider.
    Galera,
}

#[derive(Clone, Copy, PartialEq, Eq, EnumString)]
#[strum(serialize_all = "kebab-case")]
enum ReleaseFlag {
    #[strum(serialize = "-")]
    None,
    Withdrawn,
    GaleraSecurityFix,
    /// Only third parties have named the release.
    Unconfirmed,
    LastOfSeries,
}

struct ReleaseRow {
    release: ProductRelease,
    end_of_life: Option<NaiveDate>,
    flag: ReleaseFlag,
}

impl ReleaseRow {
    fn parse(cells: &[&str]) -> Option<Self> {
        let [product, version, _date, end_of_life, flag] = *cells else { return None };
        let release = ProductRelease { product: product.parse().ok()?, version: Version::parse(version)? };
        let end_of_life = if end_of_life == "-" { None } else { Some(end_of_life.parse().ok()?) };
        Some(Self { release, end_of_life, flag: flag.parse().ok()? })
    }
}

/// What suggests a defect.
#[derive(Clone, Copy, Debug)]
pub enum DefectSignature {
    /// A part of a log line.
    Message(&'static str),
    /// A demangled function near the top of the stack.
    Frame(&'static str),
}

/// A ticket of a vendor that has been fixed.
#[derive(Debug)]
pub struct KnownDefect {
    pub ticket: &'static str,
    pub signature: DefectSignature,
    /// The signature also occurs without a defect.
    pub has_other_causes: bool,
    /// The vendor calls the releases fixed or planned.
    pub may_be_planned: bool,
    product: Product,
    /// The first release of each series that has the fix.
    fixed_in: Vec<Version>,
}

impl KnownDefect {
    fn parse(cells: &[&'static str]) -> Option<Self> {
        let [ticket, product, _kind, signature_type, signature, matching, fixed_in, source] = *cells else {
            return None;
        };
        Some(Self {
            ticket,
            signature: match signature_type {
                "message" => DefectSignature::Message(signature),
                "frame" => DefectSignature::Frame(signature),
                _ => return None,
            },
            has_other_causes: matching == "other-causes",
            may_be_planned: source == "bug-digest",
            product: product.parse().ok()?,
            fixed_in: fixed_in.split(' ').map(Version::parse).collect::<Option<_>>()?,
        })
    }
}

/// One release of a server or of the provider.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProductRelease {
    pub product: Product,
    pub version: Version,
}

impl ProductRelease {
    /// Parses a server version as it is logged, such as `10.11.19-MariaDB-log` or `8.0.36-28.1`.
    pub fn of_server(text: &str) -> Option<Self> {
        let version = Version::parse(text)?;
        let build = text.split('-').nth(1).filter(|build| build.split('.').all(|part| part.parse::<u32>().is_ok()));
        let product = match build.map(Version::parse) {
            _ if text.contains("MariaDB") || version.0 >= 10 => Product::Mariadb,
            // Codership appends the wsrep API version and its patch number. Percona rebuilds a release at most twice.
            None | Some(Some(Version(25 | 26, 3.., _))) => Product::MysqlWsrep,
            Some(_) => Product::Pxc,
        };
        Some(Self { product, version })
    }

    fn series_rows(self) -> impl Iterator<Item = &'static ReleaseRow> {
        let series = (self.product, self.version.series());
        RELEASES.rows.iter().filter(move |row| (row.release.product, row.release.version.series()) == series)
    }

    /// Returns the number of later releases of the series that the table has. There may be more.
    pub fn later_releases(self) -> usize {
        self.series_rows()
            .filter(|row| row.release.version > self.version && row.flag != ReleaseFlag::Unconfirmed)
            .count()
    }

    /// Returns whether the vendor has removed the release, or says not to use it.
    pub fn is_withdrawn(self) -> bool {
        self.series_rows().any(|row| row.release == self && row.flag == ReleaseFlag::Withdrawn)
    }

    /// Returns the end of life of the community series, if that precedes the date of the table or `today`.
    pub fn unmaintained_since(self, today: Option<NaiveDate>) -> Option<NaiveDate> {
        self.series_rows().find_map(|row| row.end_of_life).filter(|end| Some(*end) < today.max(Some(RELEASES.date)))
    }

    /// Returns the defects of the product that a later release of the same series has fixed, each with that release.
    pub fn later_fixes(self) -> impl Iterator<Item = (&'static KnownDefect, Version)> {
        DEFECTS.rows.iter().filter(move |defect| defect.product == self.product).filter_map(move |defect| {
            let fix = defect.fixed_in.iter().find(|fix| fix.series() == self.version.series())?;
            (self.version < *fix).then_some((defect, *fix))
        })
    }
}

impl Product {
    /// Returns whether it is a server that has the programs and the statements of MySQL.
    pub fn is_mysql(self) -> bool {
        matches!(self, Self::Pxc | Self::MysqlWsrep)
    }
}

impl fmt::Display for Product {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(match self {
            Self::Mariadb => "MariaDB",
            Self::Pxc => "PXC",
            Self::MysqlWsrep => "MySQL",
            Self::Galera => "Galera",
        })
    }
}

impl fmt::Display for ProductRelease {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{} {}", self.product, self.version)
    }
}

/// Returns the date up to which both tables were compiled.
pub fn table_date() -> NaiveDate {
    RELEASES.date.min(DEFECTS.date)
}
