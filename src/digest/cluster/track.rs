//! The events of one log that make its story: states, views, transfers, votes, starts and ends.
//!
//! Gossip is left out: it is counted as bursts, and a story needs only what came of it. Links between nodes come and
//! go by the thousand when a network is bad, so they are kept apart, folded, and can't displace the story.

use std::collections::VecDeque;
use std::sync::LazyLock;

use chrono::NaiveDateTime;

use super::clock::Anchor;
use super::hash::{HashSet, fingerprint};
use super::process::Spot;
use super::shared::{Queue, Shared};
use crate::log::parse::event::Event;
use crate::log::parse::stamp::Stamp;
use crate::log::parse::trigger::TRIGGERS;
use crate::log::parse::vocabulary::ViewStatus;
use crate::log::sort::Sort as _;

/// What is kept of a log's story: the latest events. Each takes some 400 bytes.
#[derive(Clone, Copy, Debug, Default)]
pub struct Room {
    pub events: usize,
    /// Events of links between two nodes.
    pub links: usize,
}

/// For the story that a diagnosis tells along: less than a megabyte per log.
pub const FOR_DIAGNOSIS: Room = Room { events: 1_500, links: 0 };

/// For a timeline, which is all story.
pub const FOR_TIMELINE: Room = Room { events: 20_000, links: 5_000 };

/// A link event that an equal one precedes among so many is counted with that one.
const LINKS_BACK: usize = 32;

/// Seconds of silence after which an equal link event begins anew.
const LINK_SILENCE: i64 = 60;

/// A longer message does not wait as text.
const LONGEST_WAITING: usize = 2 << 10;

/// Anchors kept per log: the latest ones.
const MOST_ANCHORS: usize = 2_000;

/// Kinds that are not part of the story.
const LEFT_OUT: &[&str] = &[
    "relay-on",
    "relay-off",
    "node-state",
    "flow-interval",
    "provider-options",
    "state-exchange",
    "status-change",
    "own-uuid",
    "own-address",
    "backup-program",
    "sst-tls-files",
    "channel-failed",
    "tls-failed",
    "call-failed",
    "exited",
];

/// Kinds that are told of links between two nodes.
const LINKS: &[&str] = &[
    "connect-failed",
    "connection-established",
    "reconnecting",
    "forgetting",
    "peer-timeout",
    "group-mismatch",
    "identity-changed",
];

/// An event with its place and time.
#[derive(Clone, Debug)]
pub struct Tracked {
    /// Index of the file in its log.
    pub file: usize,
    /// 1-based.
    pub line: u64,
    /// Number of the server process in its log, from the log's beginning.
    pub process: usize,
    pub time: Option<Stamp>,
    /// In the time of the cluster: UTC where the zone is known, corrected where the clock was wrong.
    pub at: Option<NaiveDateTime>,
    pub event: Event,
    /// How often it was seen, 1 but for links.
    pub count: u64,
    /// When it was last seen.
    pub last: Option<Stamp>,
}

/// The story of one log.
#[derive(Clone, Debug, Default)]
pub struct Track {
    pub events: Queue<Tracked>,
    /// The [`Event::number`] of each of them: most who ask want a few kinds, and need not touch the rest.
    kinds: VecDeque<u8>,
    /// What became of links to other nodes; `at` is not corrected here.
    links: Queue<Tracked>,
    /// Older events that are no longer kept.
    pub forgotten: u64,
    /// Later than all `events`, until [`Track::finish`]: the older ones, and the latest.
    waiting: [Messages; 2],
    anchors: Shared<VecDeque<Anchor>>,
    names: Shared<HashSet<u64>>,
}

/// Events as the messages that gave them. Of a long log nearly all are forgotten, which costs nothing in this form.
#[derive(Clone, Debug, Default)]
struct Messages {
    text: Vec<u8>,
    all: Vec<Waiting>,
}

#[derive(Clone, Copy, Debug)]
struct Waiting {
    spot: Spot,
    process: usize,
    /// Index into [`TRIGGERS`].
    trigger: u32,
    /// Of its message.
    length: u32,
}

impl Tracked {
    fn new(event: Event, process: usize, Spot { file, line, time }: Spot) -> Self {
        Self { file, line, process, time, at: time.map(|time| time.instant()), event, count: 1, last: time }
    }
}

impl Track {
    /// Remembers a moment that other logs have too.
    #[inline(always)]
    pub fn note_anchor_of(&mut self, event: &Event, time: Option<Stamp>) {
        let Some((name, time)) = anchor_name(event).zip(time) else { return };
        if self.anchors.back().is_some_and(|last| last.name == name) || self.names.contains(&name) {
            return;
        }
        if self.anchors.len() >= MOST_ANCHORS
            && let Some(oldest) = self.anchors.pop_front()
        {
            self.names.remove(&oldest.name);
        }
        self.names.insert(name);
        self.anchors.push_back(Anchor { name, time: time.instant() });
    }

    /// Takes in an event, in order; where there is no room, the oldest are forgotten. One that is kept is taken away.
    /// `message` is the trigger and the text that gave it.
    #[inline(always)]
    pub fn note(&mut self, event: &mut Event, message: Option<(u32, &[u8])>, process: usize, spot: Spot, room: Room) {
        /// By [`Event::number`].
        static SORTED: LazyLock<Vec<(bool, bool)>> = LazyLock::new(|| {
            Event::KINDS.iter().map(|(kind, _)| (LINKS.contains(kind), LEFT_OUT.contains(kind))).collect()
        });
        let (link, is_left_out) = SORTED[event.number()];
        let most = if link { room.links } else { room.events };
        if most == 0 || is_left_out || (link && self.repeats(event, spot.time)) {
            return;
        }
        let is_full = self.events.len() >= most || !self.waiting[1].all.is_empty();
        match message.filter(|(_, text)| !link && is_full && text.len() <= LONGEST_WAITING) {
            Some((trigger, text)) => {
                self.wait(Waiting { spot, process, trigger, length: text.len() as u32 }, text, most)
            }
            None => self.keep(event, process, spot, link, room),
        }
    }

    #[inline(never)]
    fn keep(&mut self, event: &mut Event, process: usize, spot: Spot, link: bool, room: Room) {
        let tracked = Tracked::new(std::mem::replace(event, Event::NonPrimary), process, spot);
        if link {
            self.links.push(tracked);
            self.forgotten += self.links.keep(room.links) as u64;
        } else {
            self.finish(room);
            self.push(tracked, room);
        }
    }

    fn push(&mut self, tracked: Tracked, room: Room) {
        self.kinds.push_back(tracked.event.number() as u8);
        self.events.push(tracked);
        self.forget_beyond(room.events);
    }

    fn forget_beyond(&mut self, most: usize) {
        let over = self.events.keep(most);
        self.kinds.drain(..over);
        self.forgotten += over as u64;
    }

    /// The events of these kinds, each with its place among all.
    pub fn of_kinds(&self, kinds: &[&str]) -> Vec<(usize, &Tracked)> {
        let wanted: Vec<bool> = Event::KINDS.iter().map(|(kind, _)| kinds.contains(kind)).collect();
        debug_assert_eq!(wanted.iter().filter(|is| **is).count(), kinds.len(), "{kinds:?}");
        let places = self.kinds.iter().enumerate().filter(|(_, kind)| wanted[usize::from(**kind)]);
        places.map(|(place, _)| (place, &self.events[place])).collect()
    }

    #[inline(always)]
    fn wait(&mut self, one: Waiting, text: &[u8], most: usize) {
        if self.waiting[1].all.len() >= most {
            self.forget_beyond(0);
            self.waiting.swap(0, 1);
            self.forgotten += self.waiting[1].all.drain(..).len() as u64;
            self.waiting[1].text.clear();
        }
        let latest = &mut self.waiting[1];
        latest.all.push(one);
        latest.text.extend_from_slice(text);
    }

    /// Makes events of the messages that wait. More may come after it.
    pub fn finish(&mut self, room: Room) {
        if self.waiting[1].all.is_empty() {
            return;
        }
        for Messages { text, all } in std::mem::take(&mut self.waiting) {
            let mut rest = text.as_slice();
            for Waiting { spot, process, trigger, length } in all {
                let message = rest.split_off(..length as usize).unwrap_or_default();
                if let Some(event) = (TRIGGERS[trigger as usize].parse)(message) {
                    self.push(Tracked::new(event, process, spot), room);
                }
            }
        }
    }

    /// Counts a link event with an equal one of late, if there is one.
    fn repeats(&mut self, event: &Event, time: Option<Stamp>) -> bool {
        let equal = |known: &Tracked| {
            let silence = known.last.zip(time).map(|(last, now)| (now.instant() - last.instant()).num_seconds().abs());
            known.event.kind() == event.kind()
                && ["peer", "reason", "peer_group"].iter().all(|name| known.event.field(name) == event.field(name))
                && silence.is_none_or(|seconds| seconds <= LINK_SILENCE)
        };
        let Some(index) = (0..self.links.len()).rev().take(LINKS_BACK).find(|index| equal(&self.links[*index])) else {
            return false;
        };
        let known = &mut self.links[index];
        known.count += 1;
        known.last = time;
        true
    }

    /// The story with its links, in the order of the log.
    pub fn in_order(&self) -> Vec<&Tracked> {
        let mut all: Vec<&Tracked> = self.events.iter().chain(self.links.iter()).collect();
        all.order_by_key(|tracked| (tracked.file, tracked.line));
        all
    }

    /// The moments that other logs may have too, in order; each name once, at its first time.
    pub fn anchors(&self) -> Vec<&Anchor> {
        self.anchors.iter().collect()
    }

    /// Makes copies of it cheap.
    pub fn share(&mut self) {
        self.events.share();
        self.links.share();
        self.anchors.share();
        self.names.share();
    }
}

/// What an event is called on every node that takes part in it; `None` if it has no such name.
#[inline(always)]
fn anchor_name(event: &Event) -> Option<u64> {
    match event {
        Event::StateExchange { uuid: Some(uuid), .. } => Some(fingerprint(uuid)),
        Event::GcommView { status: ViewStatus::Primary, id: Some(id), seq: Some(seq), .. } => {
            Some(fingerprint((id, seq)))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn stamp(second: i64) -> Option<Stamp> {
        let time = NaiveDateTime::default() + chrono::TimeDelta::seconds(second);
        Some(Stamp { time, offset: None })
    }

    fn timeout(peer: usize) -> Event {
        Event::PeerTimeout { peer: format!("peer{peer}").as_str().into(), address: "".into(), period: "PT3S".into() }
    }

    fn note(track: &mut Track, mut event: Event, line: u64, second: i64) {
        track.note(&mut event, None, 0, Spot { file: 0, line, time: stamp(second) }, FOR_TIMELINE);
    }

    proptest::proptest! {
        #[test]
        fn messages_that_wait_give_the_same_story(steps in proptest::collection::vec(0..30_u8, 0..120)) {
            let room = Room { events: 5, links: 0 };
            let (mut at_once, mut later) = (Track::default(), Track::default());
            for (step, line) in steps.into_iter().zip(1..) {
                let shift = format!("Shifting JOINED -> SYNCED (TO: {line}){}", " ".repeat(if step == 0 { 3_000 } else { 0 }));
                let text = if step % 3 == 1 { "gcomm: connected" } else { &shift };
                let trigger = TRIGGERS.iter().position(|one| text.starts_with(one.literal)).expect("it has one");
                let event = || (TRIGGERS[trigger].parse)(text.as_bytes()).expect("an event");
                let spot = Spot { file: 0, line, time: stamp(step.into()) };
                at_once.note(&mut event(), None, 0, spot, room);
                later.note(&mut event(), Some((trigger as u32, text.as_bytes())), 0, spot, room);
                if step == 1 {
                    later.finish(room);
                }
            }
            later.finish(room);
            let told = |track: &Track| format!("{:?}", (track.in_order(), track.forgotten, track.of_kinds(&["shift"])));
            assert_eq!(told(&later), told(&at_once));
            let shifts = later.events.iter().filter(|one| one.event.kind() == "shift");
            assert!(shifts.map(|one| one.line).eq(later.of_kinds(&["shift"]).iter().map(|(_, one)| one.line)));
        }
    }

    #[test]
    fn links_are_folded_and_do_not_displace_the_story() {
        let mut track = Track::default();
        note(&mut track, Event::Connected, 1, 0);
        for second in 0..50 {
            note(&mut track, timeout(1), 2 + 2 * second as u64, second);
            note(&mut track, timeout(2), 3 + 2 * second as u64, second);
        }
        note(&mut track, timeout(1), 200, 500);
        let counts: Vec<u64> = track.in_order().iter().map(|tracked| tracked.count).collect();
        assert_eq!(counts, [1, 50, 50, 1]);

        for peer in 0..3 * FOR_TIMELINE.links {
            note(&mut track, timeout(peer), 300 + peer as u64, 600);
        }
        assert_eq!(track.links.len(), FOR_TIMELINE.links);
        assert_eq!(track.in_order().first().map(|tracked| tracked.event.kind()), Some("connected"));
    }
}
