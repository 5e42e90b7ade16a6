//! Looks up the account under which a client is run.

use std::collections::BTreeSet;
use std::fs::Metadata;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::file;

/// A user account on this host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SystemUser {
    pub name: String,
    pub uid: u32,
    /// The ID of the user's primary group.
    pub primary_gid: u32,
    /// The IDs of all the user's groups, including the primary one.
    pub groups: BTreeSet<u32>,
}

impl SystemUser {
    /// Looks up a user by name or numeric ID in `/etc/passwd` and `/etc/group`. Other name services are not consulted.
    pub fn find(user: &str) -> Option<Self> {
        let text = |path: &str| file::read(Path::new(path)).map(String::from_utf8_lossy_owned);
        Self::parse(user, &text("/etc/passwd").ok()?, &text("/etc/group").unwrap_or_default())
    }

    fn parse(user: &str, passwd_text: &str, group_text: &str) -> Option<Self> {
        let mut fields = passwd_text.lines().map(|line| line.split(':').collect::<Vec<_>>());
        let entry = fields.find(|fields| fields.len() > 3 && (fields[0] == user || fields[2] == user))?;
        let primary_gid = entry[3].parse().ok()?;
        let mut gids = BTreeSet::from([primary_gid]);
        for line in group_text.lines() {
            let fields: Vec<&str> = line.split(':').collect();
            if fields.len() > 3 && fields[3].split(',').any(|member| member == entry[0]) {
                gids.extend(fields[2].parse::<u32>());
            }
        }
        Some(Self { name: entry[0].to_owned(), uid: entry[2].parse().ok()?, primary_gid, groups: gids })
    }

    /// Returns the owner of a file. An ID without an account, such as that of a container's user, is named `user N`.
    pub(crate) fn owner_of(metadata: &Metadata) -> Self {
        let (uid, primary_gid) = (metadata.uid(), metadata.gid());
        let nameless = || Self { name: format!("user {uid}"), uid, primary_gid, groups: BTreeSet::from([primary_gid]) };
        Self::find(&uid.to_string()).unwrap_or_else(nameless)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_is_parsed_with_all_groups() {
        let users = "root:x:0:0::/root:/bin/sh\nmysql:x:104:110::/nonexistent:/bin/false\n";
        let groups = "mysql:x:110:\nssl-cert:x:112:postgres,mysql\nadm:x:4:syslog\n";
        let user = SystemUser::parse("mysql", users, groups).expect("a user");
        assert_eq!(
            user,
            SystemUser { name: "mysql".into(), uid: 104, primary_gid: 110, groups: BTreeSet::from([110, 112]) }
        );
        assert_eq!(SystemUser::parse("104", users, groups), Some(user));
        assert_eq!(SystemUser::parse("nobody", users, groups), None);
    }
}
