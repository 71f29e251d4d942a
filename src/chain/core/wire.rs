//! Serde forms of Ethereum's own objects inside postcard: byte strings of RLP or JSON.

use alloy::primitives::Bytes;
use serde::{Deserialize as _, Deserializer, Serialize as _, Serializer, de::Error as _};

/// A value as a byte string of RLP.
pub(crate) mod rlp {
    use super::*;
    use alloy_rlp::{Decodable, Encodable};

    pub(crate) fn serialize<T: Encodable, S: Serializer>(
        value: &T,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        Bytes::from(alloy_rlp::encode(value)).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, T: Decodable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        let bytes = Bytes::deserialize(deserializer)?;
        T::decode(&mut &bytes[..]).map_err(D::Error::custom)
    }
}

/// An optional value as an optional byte string of RLP.
pub(crate) mod optional_rlp {
    use super::*;
    use alloy_rlp::{Decodable, Encodable};

    // serde gives the field's own type.
    #[allow(clippy::ref_option)]
    pub(crate) fn serialize<T: Encodable, S: Serializer>(
        value: &Option<T>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let bytes = value.as_ref().map(alloy_rlp::encode);
        bytes.map(Bytes::from).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, T: Decodable, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<T>, D::Error> {
        let bytes = Option::<Bytes>::deserialize(deserializer)?;
        let value = bytes.map(|bytes| T::decode(&mut &bytes[..]));
        value.transpose().map_err(D::Error::custom)
    }
}

/// A value as a byte string of JSON, for types whose serde form is not made for postcard.
pub(crate) mod json {
    use super::*;
    use serde::{Serialize, de::DeserializeOwned, ser::Error as _};

    pub(crate) fn serialize<T: Serialize, S: Serializer>(
        value: &T,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let text = serde_json::to_vec(value).map_err(S::Error::custom)?;
        Bytes::from(text).serialize(serializer)
    }

    pub(crate) fn deserialize<'de, T: DeserializeOwned, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        let text = Bytes::deserialize(deserializer)?;
        serde_json::from_slice(&text).map_err(D::Error::custom)
    }
}
