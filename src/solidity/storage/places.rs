//! Finds the variables in a slot. The slot of a mapping's entry or of an array's item derives from
//! a hash, so the inputs of an execution's hashes lead back from the slot to a variable.

use super::{Encoding, Layout, Type, Variable, constants::hash, keys};
use crate::{Narrative, Value};
use alloy::primitives::{B256, Bytes, U256, uint};
use serde::Serialize;
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::LazyLock,
};

/// The inputs of hashes, by their results.
pub type Preimages = BTreeMap<B256, Vec<u8>>;

/// The limits on the steps of a path, and on the places that one search visits. An artifact is a
/// file from anywhere, so its types may contain themselves.
const DEPTH_MAX: usize = 32;
const VISITS_MAX: usize = 100;
const PER_SLOT_MAX: usize = 32;
/// A slot belongs to a hash if their distance has at most this many bits.
const REACH_BITS: usize = 64;
/// The limit on the hashes that are tried for constant keys, and the small numbers among those
/// keys.
const GUESSES_MAX: usize = 5_000;
const SMALL_KEYS: usize = 17;

const PROXY_SLOTS: [(U256, &str); 3] = uint!([
    (
        0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc_U256,
        "implementation"
    ),
    (
        0xb53127684a568b3173ae13b9f8a6016e243e63b6e8ee1178d6a717850b5d6103_U256,
        "admin"
    ),
    (
        0xa3f0ad74e5423aebfd80d3ef4346578335a9a72aeaee59ff6cb3582b35133d50_U256,
        "beacon"
    ),
]);

static RAW: LazyLock<Type> = LazyLock::new(|| Type::sized("", 32));
static ADDRESS: LazyLock<Type> = LazyLock::new(|| Type::sized("address", 20));
/// The type of 32 bytes of a long string.
static TEXT: LazyLock<Type> = LazyLock::new(|| Type::sized("string", 32));

/// A variable, or a member, an item or an entry of one.
#[derive(Clone, Debug, Serialize)]
pub struct Place<'a> {
    slot: U256,
    /// The number of bytes below it in its slot.
    offset: usize,
    #[serde(rename = "type")]
    pub(crate) kind: &'a Type,
    path: Vec<Step<'a>>,
    /// Whether it is a whole slot that belongs to no variable.
    #[serde(rename = "isBare", skip_serializing_if = "std::ops::Not::not")]
    pub(crate) is_bare: bool,
}

/// A part of a place's name.
#[derive(Clone, Debug, Serialize)]
#[serde(untagged)]
#[allow(missing_docs)]
pub enum Step<'a> {
    /// A variable's name, `.member` or `[3]`.
    Text(String),
    /// A key as it is hashed, with the slot of its mapping and the name of an equal constant.
    Key {
        key: Bytes,
        #[serde(rename = "type")]
        kind: &'a Type,
        mapping: U256,
        constant: Option<&'a str>,
    },
}

impl<'a> Place<'a> {
    /// Returns the places in a slot by the first layout that has any there, or else the bare slot.
    /// A library has no variables, so the layouts of its callers follow its own.
    pub fn all_at(
        slot: U256,
        layouts: impl IntoIterator<Item = &'a Layout>,
        preimages: &Preimages,
    ) -> Vec<Self> {
        let mut layouts = layouts.into_iter().peekable();
        let first = layouts.peek().copied();
        let mut found = layouts.map(|layout| layout.places_at(slot, preimages));
        found
            .find(|places| !places.is_empty())
            .unwrap_or_else(|| vec![Self::bare(slot, first)])
    }

    fn bare(slot: U256, layout: Option<&Layout>) -> Self {
        let constant = layout.and_then(|layout| layout.constant_name(slot));
        let (name, kind) = match PROXY_SLOTS.iter().find(|(known, _)| *known == slot) {
            Some((_, name)) => (format!("{name} (EIP-1967)"), &*ADDRESS),
            None if let Some(name) = constant => (name.to_owned(), &*RAW),
            None if slot < U256::from(10_000) => (format!("slot {slot}"), &*RAW),
            None => (format!("slot {slot:#066x}"), &*RAW),
        };
        Self {
            slot,
            offset: 0,
            kind,
            path: vec![Step::Text(name)],
            is_bare: true,
        }
    }

    /// Gives a bare slot of a code the keys that were hashed for it, as in `slot 4[Account 0]`.
    #[must_use]
    pub(crate) fn with_keys(mut self, code: &[u8], preimages: &Preimages) -> Self {
        if !self.is_bare || !self.kind.label.is_empty() {
            return self;
        }

        let entries = keys::entries(self.slot, code, preimages);
        if let Some(outermost) = entries.first() {
            self.path = Self::bare(outermost.mapping, None).path;
        }
        for entry in entries {
            self.path.push(Step::Key {
                key: B256::from(entry.key).into(),
                kind: entry.key_type(),
                mapping: entry.mapping,
                constant: None,
            });
            if entry.offset > 0 {
                self.path.push(Step::Text(format!("+{}", entry.offset)));
            }
        }
        self
    }

    fn part(&self, step: Step<'a>, slot: U256, offset: usize, kind: &'a Type) -> Self {
        let path = self.path.iter().cloned().chain([step]).collect();
        Self {
            slot,
            offset,
            kind,
            path,
            is_bare: false,
        }
    }

    fn spare_bits(&self) -> usize {
        256 - 8 * self
            .kind
            .number_of_bytes
            .saturating_to::<usize>()
            .clamp(1, 32)
    }

    /// Returns its bits in its slot.
    pub fn mask(&self) -> U256 {
        U256::MAX >> self.spare_bits() << (8 * self.offset)
    }

    /// Returns its value as the stack holds it. That of a string is its length.
    pub(crate) fn value_in(&self, word: U256) -> U256 {
        let (value, spare) = ((word & self.mask()) >> (8 * self.offset), self.spare_bits());
        match self.kind.abi_type() {
            _ if self.kind.encoding == Encoding::Bytes && word.bit(0) => word >> 1,
            _ if self.kind.encoding == Encoding::Bytes => U256::from(word.byte(0) / 2),
            kind if kind.starts_with("int") => (value << spare).arithmetic_shr(spare),
            kind if kind.starts_with("bytes") => value << spare,
            _ => value,
        }
    }

    /// Returns whether it is a string or `bytes`.
    pub(crate) fn is_text(&self) -> bool {
        self.kind.encoding == Encoding::Bytes
    }
}

impl Layout {
    /// Returns the places in a slot.
    fn places_at(&self, slot: U256, preimages: &Preimages) -> Vec<Place<'_>> {
        let found = self.find(slot, &[preimages], 0);
        if !found.is_empty()
            || slot.bit_len() <= REACH_BITS
            || PROXY_SLOTS.iter().any(|(known, _)| *known == slot)
        {
            return found;
        }
        let guessed = self.constant_hashes.get_or_init(|| self.guess_hashes());
        self.find(slot, &[preimages, guessed], 0)
    }

    fn type_of(&self, id: Option<&String>) -> Option<&Type> {
        self.types.get(id?)
    }

    /// Returns a member of a struct, or without a struct a variable.
    fn member<'a>(&'a self, owner: Option<&Place<'a>>, member: &Variable) -> Option<Place<'a>> {
        let (kind, offset) = (self.types.get(&member.kind)?, usize::from(member.offset));
        let (slot, label) = (member.slot, &member.label);
        Some(match owner {
            Some(owner) => owner.part(
                Step::Text(format!(".{label}")),
                owner.slot + slot,
                offset,
                kind,
            ),
            None => Place {
                slot,
                offset,
                kind,
                path: vec![Step::Text(label.clone())],
                is_bare: false,
            },
        })
    }

    fn members_at<'a>(&'a self, owner: Option<&Place<'a>>, slot: U256) -> Vec<Place<'a>> {
        let (members, start) = owner.map_or((&self.storage, U256::ZERO), |owner| {
            (&owner.kind.members, owner.slot)
        });
        let near = members.iter().filter(|member| {
            self.types
                .get(&member.kind)
                .is_some_and(|kind| slot - start - member.slot < kind.slots())
        });
        near.take(PER_SLOT_MAX)
            .filter_map(|member| self.member(owner, member))
            .collect()
    }

    /// Returns the items in a slot of an array whose items begin at `start`.
    fn items_at<'a>(&'a self, array: &Place<'a>, start: U256, slot: U256) -> Vec<Place<'a>> {
        let Some(kind) = self.type_of(array.kind.base.as_ref()) else {
            return Vec::new();
        };
        let digits = array
            .kind
            .label
            .rsplit(['[', ']'])
            .nth(1)
            .filter(|digits| !digits.is_empty());
        let length = digits
            .and_then(|digits| digits.parse().ok())
            .unwrap_or(U256::MAX);
        let row = (slot - start) / kind.slots();
        let items = (0..kind.per_slot()).filter_map(|column| {
            let index = row * U256::from(kind.per_slot()) + U256::from(column);
            let offset = column * kind.number_of_bytes.saturating_to::<usize>();
            let step = Step::Text(format!("[{index}]"));
            (index < length).then(|| array.part(step, start + row * kind.slots(), offset, kind))
        });
        items.collect()
    }

    fn entry<'a>(&'a self, mapping: &Place<'a>, key: &[u8], slot: U256) -> Option<Place<'a>> {
        let kind = self.type_of(mapping.kind.key.as_ref()).unwrap_or(&RAW);
        let word = U256::try_from_be_slice(key).filter(|_| key.len() == 32);
        let is_of_roles = matches!(&mapping.path[..], [Step::Text(name)] if name == "_roles");
        let constant = match word {
            _ if kind.encoding == Encoding::Bytes => None,
            Some(U256::ZERO) if is_of_roles => {
                (kind.label == "bytes32").then_some("DEFAULT_ADMIN_ROLE")
            }
            word => self.constant_name(word?),
        };
        let key = Bytes::copy_from_slice(key);
        let step = Step::Key {
            key,
            kind,
            mapping: mapping.slot,
            constant,
        };
        Some(mapping.part(step, slot, 0, self.type_of(mapping.kind.value.as_ref())?))
    }

    fn find(&self, slot: U256, hashes: &[&Preimages], depth: usize) -> Vec<Place<'_>> {
        let (mut waiting, mut found) = (self.members_at(None, slot), Vec::new());
        if waiting.is_empty() && depth < DEPTH_MAX {
            waiting = self.behind_hash(slot, hashes, depth).unwrap_or_default();
        }
        for _ in 0..VISITS_MAX {
            let Some(place) = waiting.pop() else { break };
            if slot - place.slot >= place.kind.slots() || place.path.len() > DEPTH_MAX {
                continue;
            }
            if !place.kind.members.is_empty() {
                waiting.extend(self.members_at(Some(&place), slot));
            } else if place.kind.base.is_some() && place.kind.encoding == Encoding::Inplace {
                waiting.extend(self.items_at(&place, place.slot, slot));
            } else {
                found.push(place);
            }
        }
        found.truncate(PER_SLOT_MAX);
        found.reverse();
        found
    }

    /// Returns the entry or the items that contain a slot.
    fn behind_hash(
        &self,
        slot: U256,
        hashes: &[&Preimages],
        depth: usize,
    ) -> Option<Vec<Place<'_>>> {
        let below = hashes
            .iter()
            .filter_map(|all| all.range(..=B256::from(slot)).next_back());
        let (start, input) = below.max()?;
        let start = Some(U256::from_be_bytes(start.0))
            .filter(|start| (slot - start).bit_len() <= REACH_BITS)?;
        let (key, parent) = input.split_last_chunk::<32>()?;
        let parent = self
            .find(U256::from_be_bytes(*parent), hashes, depth + 1)
            .pop()?;
        Some(match parent.kind.encoding {
            Encoding::Mapping => vec![self.entry(&parent, key, start)?],
            Encoding::DynamicArray if key.is_empty() => self.items_at(&parent, start, slot),
            Encoding::Bytes if key.is_empty() => {
                let first = 32 * (slot - start).to::<u128>();
                let kind = if parent.kind.label == "string" {
                    &TEXT
                } else {
                    &RAW
                };
                vec![parent.part(
                    Step::Text(format!("[{first}:{}]", first + 32)),
                    slot,
                    0,
                    kind,
                )]
            }
            _ => return None,
        })
    }

    /// The optimizer hashes constant slots and keys at compile time, so no execution shows them.
    fn guess_hashes(&self) -> Preimages {
        let mut keys: BTreeSet<_> = (0..SMALL_KEYS).map(U256::from).collect();
        keys.extend(self.constants.keys().chain(&self.likely_keys));
        let mut hashes = Preimages::new();
        let mut add = |words: &[U256]| {
            let input: Vec<_> = words.iter().flat_map(U256::to_be_bytes::<32>).collect();
            let slot = hash(&input);
            hashes.insert(slot.into(), input);
            slot
        };
        let variables = self
            .storage
            .iter()
            .map(|variable| (variable.slot, Some(&variable.kind)));
        let (mut waiting, mut count): (VecDeque<_>, _) = (variables.collect(), 0);
        while let Some((mut slot, id)) = waiting.pop_front() {
            count += 1;
            let Some(kind) = self.type_of(id) else {
                continue;
            };
            if matches!(kind.encoding, Encoding::DynamicArray | Encoding::Bytes) {
                slot = add(&[slot]);
            }
            if count + waiting.len() > GUESSES_MAX {
                continue;
            }
            if kind.encoding == Encoding::Mapping {
                waiting.extend(
                    keys.iter()
                        .map(|key| (add(&[*key, slot]), kind.value.as_ref())),
                );
            } else if let Some(item) = self.type_of(kind.base.as_ref()) {
                let slots = (0..SMALL_KEYS).map(|index| slot + U256::from(index) * item.slots());
                waiting.extend(slots.map(|slot| (slot, kind.base.as_ref())));
            }
            waiting.extend(
                kind.members
                    .iter()
                    .map(|member| (slot + member.slot, Some(&member.kind))),
            );
        }
        hashes
    }
}

impl Narrative<'_> {
    /// Returns a name such as `members[Account 1].paid`.
    pub fn place_name(&self, place: &Place<'_>) -> String {
        let steps = place.path.iter().map(|step| match step {
            Step::Text(text) => text.clone(),
            Step::Key {
                constant: Some(name),
                ..
            } => format!("[{name}]"),
            Step::Key { key, kind, .. } if kind.encoding == Encoding::Bytes => {
                format!("[{}]", self.bytes_text(kind, key))
            }
            Step::Key { key, kind, .. } => {
                format!("[{}]", self.typed_text(kind, U256::from_be_slice(key)))
            }
        });
        let is_array = place.kind.encoding == Encoding::DynamicArray;
        if place.is_bare && place.kind.label.is_empty() && place.slot.bit_len() <= REACH_BITS {
            return format!("slot {:#x}", place.slot);
        }
        crate::printable(
            &steps
                .chain(is_array.then(|| ".length".to_owned()))
                .collect::<String>(),
        )
    }

    /// Returns the value that a place has in a word.
    pub fn place_value(&self, place: &Place<'_>, word: U256) -> String {
        let (value, bytes) = (place.value_in(word), word.to_be_bytes::<32>());
        match bytes.get(..value.saturating_to()).filter(|_| !word.bit(0)) {
            // A short string shares its slot with its length.
            Some(short) if place.is_text() => self.bytes_text(place.kind, short),
            None if place.is_text() => format!("{value} bytes"),
            _ if place.kind.label == "string" => {
                self.bytes_text(place.kind, &bytes[..32 - word.trailing_zeros() / 8])
            }
            _ => self.typed_text(place.kind, value),
        }
    }

    fn typed_text(&self, kind: &Type, value: U256) -> String {
        kind.choice(value)
            .unwrap_or_else(|| self.word_text(kind.abi_type(), value))
    }

    fn bytes_text(&self, kind: &Type, bytes: &[u8]) -> String {
        let value = match str::from_utf8(bytes) {
            Ok(text) if kind.label == "string" => Value::Text(text.to_owned()),
            _ => Value::Bytes(bytes.to_vec()),
        };
        self.value_text("", &value)
    }
}
