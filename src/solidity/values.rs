//! Decodes ABI values within a limit, and formats them.
//!
//! Offsets may point to the same bytes many times, so a short input can describe gigabytes. alloy's decoder stops only
//! at 1 GiB. This module follows the offsets itself, and leaves single words to alloy.

use alloy::{
    dyn_abi::{DynSolType, DynSolValue, Specifier as _},
    primitives::{Address, B256, U256, hex},
};
use alloy_json_abi::Param;

const WORD: usize = 32;
/// The limit on the decoded size of one call, result, error or event, bytes. Each value counts as at least a word.
const DECODED_BYTES_MAX: usize = 2 << 20;
/// The limits on the items of a list and on the bytes or characters of a value in a [brief](Notation::Brief) text.
const BRIEF_ITEMS_MAX: usize = 8;
const BRIEF_LENGTH_MAX: usize = 100;

/// A decoded value with its parameter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Argument {
    /// The name and the type.
    pub param: Param,
    /// The value.
    pub value: Value,
}

/// A value of the ABI.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Value {
    /// A `bool`.
    Bool(bool),
    /// An integer, in decimal digits.
    Number(String),
    /// An address.
    Address(Address),
    /// Bytes of a fixed or dynamic length, or a function.
    Bytes(Vec<u8>),
    /// A `string`.
    Text(String),
    /// The items of an array, or the fields of a struct.
    List(Vec<Value>),
}

/// Decodes the values of parameters.
pub(crate) fn decode(params: &[Param], data: &[u8]) -> Option<Vec<Argument>> {
    let types: Vec<_> = (params.iter().map(|param| param.resolve().ok())).collect::<Option<_>>()?;
    let mut reader = Reader {
        left: DECODED_BYTES_MAX,
    };
    let values = reader.sequence(types.iter(), data)?;
    let pairs = params.iter().cloned().zip(values);
    Some((pairs.map(|(param, value)| Argument { param, value })).collect())
}

/// Decodes an indexed parameter of an event. A value that is not one word appears in its topic only as a hash.
pub(crate) fn decode_topic(mut param: Param, topic: B256) -> Option<Argument> {
    let value = word_value(&param.resolve().ok()?, topic.as_slice()).unwrap_or_else(|| {
        "bytes32".clone_into(&mut param.ty);
        (param.components, param.internal_type) = (Vec::new(), None);
        Value::Bytes(topic.to_vec())
    });
    Some(Argument { param, value })
}

/// Decodes the value that begins `data`, within `room` bytes. A given `length` is not in the data.
pub(crate) fn decode_at(
    kind: &DynSolType,
    data: &[u8],
    length: Option<usize>,
    room: &mut usize,
) -> Option<Value> {
    let mut reader = Reader { left: *room };
    let value = match length {
        Some(length) => reader.with_length(kind, data, length),
        None => reader.value(kind, data),
    };
    *room = reader.left;
    value
}

struct Reader {
    /// The remaining part of the limit.
    left: usize,
}

impl Reader {
    fn spend(&mut self, bytes: usize) -> Option<()> {
        self.left = self.left.checked_sub(bytes)?;
        Some(())
    }

    /// Reads values whose heads begin `data`.
    fn sequence<'a>(
        &mut self,
        types: impl Iterator<Item = &'a DynSolType>,
        data: &[u8],
    ) -> Option<Vec<Value>> {
        let (mut values, mut head) = (Vec::new(), 0_usize);
        for kind in types {
            let (start, words) = if kind.is_dynamic() {
                (size(data.get(head..)?)?, 1)
            } else {
                (head, kind.minimum_words())
            };
            values.push(self.value(kind, data.get(start..)?)?);
            head = head.checked_add(words.checked_mul(WORD)?)?;
        }
        Some(values)
    }

    /// Reads the content of a dynamic array, of bytes or of a string.
    fn with_length(&mut self, kind: &DynSolType, data: &[u8], length: usize) -> Option<Value> {
        if let DynSolType::Array(item) = kind {
            return self
                .sequence(std::iter::repeat_n(&**item, length), data)
                .map(Value::List);
        }
        let bytes = data.get(..length)?;
        self.spend(length)?;
        Some(match kind {
            DynSolType::String => Value::Text(String::from_utf8_lossy(bytes).into_owned()),
            _ => Value::Bytes(bytes.to_vec()),
        })
    }

    fn value(&mut self, kind: &DynSolType, data: &[u8]) -> Option<Value> {
        self.spend(WORD)?;
        let items = match kind {
            DynSolType::Bytes | DynSolType::String | DynSolType::Array(_) => {
                return self.with_length(kind, data.get(WORD..)?, size(data)?);
            }
            DynSolType::FixedArray(item, count) => {
                self.sequence(std::iter::repeat_n(&**item, *count), data)
            }
            DynSolType::Tuple(tuple) | DynSolType::CustomStruct { tuple, .. } => {
                self.sequence(tuple.iter(), data)
            }
            _ => return word_value(kind, data.get(..WORD)?),
        };
        items.map(Value::List)
    }
}

/// Reads a length or an offset.
fn size(data: &[u8]) -> Option<usize> {
    U256::from_be_slice(data.get(..WORD)?).try_into().ok()
}

/// Returns `None` for a type that is not a single word.
fn word_value(kind: &DynSolType, word: &[u8]) -> Option<Value> {
    if kind.is_dynamic() || kind.nesting_depth() > 0 {
        return None;
    }
    Some(match kind.abi_decode(word).ok()? {
        DynSolValue::Bool(value) => Value::Bool(value),
        DynSolValue::Int(number, _) => Value::Number(number.to_string()),
        DynSolValue::Uint(number, _) => Value::Number(number.to_string()),
        DynSolValue::Address(address) => Value::Address(address),
        DynSolValue::Function(function) => Value::Bytes(function.to_vec()),
        DynSolValue::FixedBytes(word, length) => Value::Bytes(word[..length].to_vec()),
        _ => return None,
    })
}

/// The style of a value's text. Control characters are always escaped, because the text reaches terminals.
#[derive(Clone, Copy)]
pub(crate) enum Notation<'a> {
    /// Hardhat's, which test suites compare: a struct is a list.
    Hardhat,
    /// The same, with the names of parameters and fields.
    Named,
    /// The same, with the names of those addresses that have one.
    Labelled(&'a dyn Fn(Address) -> Option<String>),
    /// With names, also for addresses, and with long values cut.
    Brief(&'a dyn Fn(Address) -> String),
}

impl Notation<'_> {
    /// Formats arguments, separated by commas.
    pub(crate) fn list(self, arguments: &[Argument]) -> String {
        let fields = arguments.iter();
        let texts = fields.map(|argument| self.field(&argument.param, &argument.value));
        texts.collect::<Vec<_>>().join(", ")
    }

    fn field(self, param: &Param, value: &Value) -> String {
        let text = self.value(&param.ty, &param.components, value);
        if matches!(self, Self::Hardhat) || param.name.is_empty() {
            text
        } else {
            format!("{}: {text}", param.name)
        }
    }

    /// Formats a value of the type `kind`. `fields` are those of its struct, or of the structs in its array.
    pub(crate) fn value(self, kind: &str, fields: &[Param], value: &Value) -> String {
        let is_brief = matches!(self, Self::Brief(_));
        match (value, self) {
            (Value::Bool(value), _) => value.to_string(),
            (Value::Number(digits), _) => digits.clone(),
            (Value::Address(address), Self::Brief(name)) => name(*address),
            (Value::Address(address), Self::Labelled(name)) if let Some(name) = name(*address) => {
                name
            }
            (Value::Address(address), _) => format!("\"{address}\""),
            (Value::Bytes(bytes), _) if is_brief && bytes.len() > BRIEF_LENGTH_MAX => {
                format!("0x{}… ({} bytes)", hex::encode(&bytes[..WORD]), bytes.len())
            }
            (Value::Bytes(bytes), _) if is_brief => hex::encode_prefixed(bytes),
            (Value::Bytes(bytes), _) => format!("\"0x{}\"", hex::encode(bytes)),
            (Value::Text(text), _) => match text.char_indices().nth(BRIEF_LENGTH_MAX) {
                Some((end, _)) if is_brief => format!("{:?}…", &text[..end]),
                _ => format!("{text:?}"),
            },
            (Value::List(items), _) => self.items(kind, fields, items),
        }
    }

    fn items(self, kind: &str, fields: &[Param], items: &[Value]) -> String {
        let array = kind.rsplit_once('[').filter(|_| kind.ends_with(']'));
        let Some((item, _)) = array else {
            let unnamed = Param::default();
            let params = fields.iter().chain(std::iter::repeat(&unnamed));
            let texts: Vec<_> = (params.zip(items))
                .map(|(param, value)| self.field(param, value))
                .collect();
            let is_named =
                !matches!(self, Self::Hardhat) && fields.iter().any(|field| !field.name.is_empty());
            let [open, close] = if is_named { ['{', '}'] } else { ['[', ']'] };
            return format!("{open}{}{close}", texts.join(", "));
        };
        let shown = match self {
            Self::Brief(_) => items.len().min(BRIEF_ITEMS_MAX),
            _ => items.len(),
        };
        let mut texts: Vec<_> = (items[..shown].iter())
            .map(|value| self.value(item, fields, value))
            .collect();
        if shown < items.len() {
            texts.push(format!("… {} more", items.len() - shown));
        }
        format!("[{}]", texts.join(", "))
    }
}
