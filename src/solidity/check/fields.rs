//! Names the word at an offset of ABI data, such as `orders[2].price`.

use alloy::{dyn_abi::Specifier as _, primitives::U256};
use alloy_json_abi::Param;

const WORD: usize = 32;
/// The limit on the values that a search visits, because offsets may point anywhere.
const VISITS_MAX: usize = 2_000;

/// Returns the name and the type of the value at an offset. A pointer, or a part of a string, has
/// none. `unnamed` names the parameter with an index.
pub(super) fn field_at(
    params: &[Param],
    data: &[u8],
    offset: usize,
    unnamed: impl Fn(usize) -> String,
) -> Option<(String, String)> {
    let mut search = Search {
        data,
        offset,
        room: VISITS_MAX,
    };
    let (index, path, kind) = search.sequence(params.iter(), 0)?;
    let name = Some(params[index].name.clone()).filter(|name| !name.is_empty());
    Some((name.unwrap_or_else(|| unnamed(index)) + &path, kind))
}

struct Search<'a> {
    data: &'a [u8],
    offset: usize,
    room: usize,
}

impl Search<'_> {
    fn size_at(&self, at: usize) -> Option<usize> {
        U256::from_be_slice(self.data.get(at..)?.get(..WORD)?)
            .try_into()
            .ok()
    }

    /// Searches the values whose heads begin at `start`, and adds the index of the one that
    /// matches.
    fn sequence<'p>(
        &mut self,
        params: impl Iterator<Item = &'p Param>,
        start: usize,
    ) -> Option<(usize, String, String)> {
        let mut head = start;
        for (index, param) in params.enumerate() {
            self.room = self.room.checked_sub(1)?;
            let kind = param.resolve().ok()?;
            let (at, words) = if kind.is_dynamic() {
                (start.checked_add(self.size_at(head)?)?, 1)
            } else {
                (head, kind.minimum_words())
            };
            if let Some((path, kind)) = self.value(param, at) {
                return Some((index, path, kind));
            }
            head = head.checked_add(words.checked_mul(WORD)?)?;
        }
        None
    }

    fn value(&mut self, param: &Param, at: usize) -> Option<(String, String)> {
        let distance = self.offset.checked_sub(at)?;
        let has_length = param.ty.ends_with("[]") || ["string", "bytes"].contains(&&*param.ty);
        if has_length && distance == 0 {
            return Some((".length".to_owned(), "uint256".to_owned()));
        }
        if let Some((item, count)) = param
            .ty
            .strip_suffix(']')
            .and_then(|rest| rest.rsplit_once('['))
        {
            let item = Param {
                ty: item.to_owned(),
                ..param.clone()
            };
            let (count, start) = if has_length {
                (self.size_at(at)?, at + WORD)
            } else {
                (count.parse().ok()?, at)
            };
            let kind = item.resolve().ok()?;
            let (index, path, kind) = if kind.is_dynamic() {
                self.sequence(std::iter::repeat_n(&item, count), start)?
            } else {
                let size = kind.minimum_words().checked_mul(WORD)?;
                let index = self
                    .offset
                    .checked_sub(start)?
                    .checked_div(size)
                    .filter(|index| *index < count)?;
                let (path, kind) = self.value(&item, start + index * size)?;
                (index, path, kind)
            };
            return Some((format!("[{index}]{path}"), kind));
        }
        if param.ty == "tuple" {
            let (index, path, kind) = self.sequence(param.components.iter(), at)?;
            return Some((format!(".{}{path}", param.components[index].name), kind));
        }
        (distance == 0).then(|| (String::new(), param.ty.clone()))
    }
}
