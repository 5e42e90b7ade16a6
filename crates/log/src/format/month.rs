//! Reads the name of a month as `journalctl` prints it in any locale.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use chrono::{Datelike, NaiveDate};

/// Limits the name of a month in UTF-8, with the spaces that pad it.
const MAX_NAME_BYTES: usize = 72;

/// Lists the abbreviated months of these locales.
macro_rules! month_names {
    ($($locale:ident)*) => { [$(pure_rust_locales::$locale::LC_TIME::ABMON),*] };
}

/// The crate cannot list its locales. The others have no name that these lack.
const NAMES_BY_LOCALE: &[&[&str]] = &month_names! {
    POSIX
    aa_DJ af_ZA agr_PE ak_GH am_ET an_ES anp_IN ar_AE ar_DZ ar_IQ ar_MA ar_SA as_IN ast_ES ayc_PE az_AZ az_IR be_BY
    be_BY_latin bem_ZM bg_BG bho_IN bi_VU bn_BD bo_CN br_FR brx_IN byn_ER ca_ES ce_RU chr_US cmn_TW crh_UA cs_CZ
    csb_PL cv_RU cy_GB da_DK de_AT doi_IN dsb_DE dv_MV el_CY eo es_AR et_EE eu_ES fa_IR ff_SN fi_FI fil_PH fo_FO
    fr_BE fr_FR fur_IT fy_DE ga_IE gd_GB gez_ER gl_ES gu_IN gv_GB ha_NG he_IL hi_IN hne_IN hr_HR hsb_DE ht_HT hu_HU
    hy_AM ig_NG ik_CA is_IS it_CH iu_CA ka_GE kab_DZ kk_KZ km_KH kn_IN ko_KR kok_IN ks_IN ks_IN_devanagari ku_TR
    kw_GB lb_LU lg_UG li_NL lij_IT ln_CD lo_LA lt_LT lv_LV lzh_TW mai_IN mfe_MU mg_MG mhr_RU mi_NZ miq_NI mjw_IN
    mk_MK ml_IN mn_MN mni_IN mnw_MM mr_IN ms_MY mt_MT my_MM nan_TW_latin nb_NO ne_NP niu_NU nl_AW nr_ZA nso_ZA oc_FR
    om_ET or_IN os_RU pa_IN pa_PK pap_AW pl_PL ps_AF pt_BR quz_PE raj_IN ro_RO rw_RW sah_RU sc_IT sd_IN
    sd_IN_devanagari se_NO sgs_LT shn_MM shs_CA si_LK sl_SI so_DJ sq_AL sr_ME ss_ZA st_ZA szl_PL ta_IN ta_LK tcy_IN
    te_IN th_TH ti_ER tk_TM tn_ZA to_TO tr_TR ts_ZA tt_RU tt_RU_iqtelif ug_CN uk_UA unm_US ur_IN uz_UZ ve_ZA vi_VN
    wa_BE wae_CH wo_SN xh_ZA yi_US yo_NG yuw_PG zh_SG zu_ZA
};

static MONTHS_BY_NAME: LazyLock<BTreeMap<&str, Months>> = LazyLock::new(|| {
    let mut by_name = BTreeMap::new();
    for names in NAMES_BY_LOCALE {
        for (name, month) in names.iter().zip(1..) {
            // Some locales pad a name on the left. Any other indent is a margin.
            for spelling in [name.trim(), name.trim_end()] {
                by_name.entry(spelling).or_insert(Months(0)).0 |= Months::only(month).0;
            }
        }
    }
    by_name
});

/// The months that a name can stand for, with one bit for each. `lis` is October in Croatian, and November in Polish.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Months(u16);

impl Months {
    const ALL: Self = Self(0b1_1111_1111_1110);

    pub(super) const fn only(month: u32) -> Self {
        Self(1 << month)
    }

    /// Returns the dates with this `day` in these months of `year`.
    pub(super) fn dates(self, year: i32, day: u32) -> impl Iterator<Item = NaiveDate> {
        let months = (1..=12).filter(move |month| self.0 & Self::only(*month).0 != 0);
        months.filter_map(move |month| NaiveDate::from_ymd_opt(year, month, day))
    }

    /// Returns `date` in the one of these months that is nearest to the day and month of `reference`.
    pub(super) fn nearest(self, date: NaiveDate, reference: impl FnOnce() -> Option<NaiveDate>) -> NaiveDate {
        if self.0.count_ones() == 1 {
            return date;
        }
        let Some(reference) = reference() else { return date };
        let distance = |other: &NaiveDate| {
            let days = other.ordinal().abs_diff(reference.ordinal());
            days.min(366 - days)
        };
        self.dates(date.year(), date.day()).min_by_key(distance).unwrap_or(date)
    }
}

/// Splits a line such as `déc. 26 17:11:25 …` before the space that precedes its day, and returns what the start can mean.
/// Any single word can be a month, because a locale may have another encoding or another spelling than in the table.
pub(super) fn parse(line: &[u8]) -> Option<(Months, &[u8])> {
    let is_day_and_hour =
        |text: &[u8; 7]| matches!(text, [b' ', b' ' | b'0'..=b'3', b'0'..=b'9', b' ', b'0'..=b'2', _, b':']);
    let (name, rest) = line.split_at(line.array_windows().take(MAX_NAME_BYTES).position(is_day_and_hour)?);

    if let Some(months) = str::from_utf8(name).ok().and_then(|name| MONTHS_BY_NAME.get(name.trim_end())) {
        return Some((*months, rest));
    }
    let word = name.trim_ascii_end().trim_suffix(b".");
    let is_word = word.len() >= 3 && word.iter().all(|byte| byte.is_ascii_alphabetic() || !byte.is_ascii());
    is_word.then_some((Months::ALL, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_of_each_locale_can_mean_its_month() {
        for (name, month) in NAMES_BY_LOCALE.iter().flat_map(|names| names.iter().zip(1..)) {
            let line = format!("{name} 26 17:11:25 db1 systemd[1]: Started");
            let (months, rest) = parse(line.as_bytes()).unwrap_or_else(|| panic!("{line}"));
            assert!(months.dates(2026, 26).any(|date| date.month() == month), "{line}");
            assert!(rest.starts_with(b" 26 "), "{line}");
        }
    }

    #[test]
    fn prefix_before_a_month_is_no_part_of_its_name() {
        for prefix in ["> ", "syslog:", "db1 | ", "Tue "] {
            assert_eq!(parse(format!("{prefix}Dez 26 17:11:25 db1 systemd[1]: Started").as_bytes()), None);
        }
    }
}
