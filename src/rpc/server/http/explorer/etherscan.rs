//! Serves the module `contract` of Etherscan's API. Clients recognize its error messages by their text.

use super::{
    Fields, PUBLISH,
    found::{Place, describe},
};
use crate::context::call::Call;
use alloy::primitives::hex;
use serde_json::{Value, json};

const UNVERIFIED: &str = "Contract source code not verified";
const VERIFIED: &str = "Contract source code already verified";
/// Etherscan's limit on the addresses of `getcontractcreation`.
const CREATIONS_MAX: usize = 5;

/// Returns an error in Etherscan's form.
pub(super) fn failure(message: &str) -> Value {
    json!({"status": "0", "message": "NOTOK", "result": message})
}

/// Responds to a request. `chainid` and `apikey` are ignored: the path names the chain and holds the token.
pub(super) async fn respond(call: &Call, fields: &Fields<'_>) -> Value {
    match result(call, fields).await {
        Ok(result) => json!({"status": "1", "message": "OK", "result": result}),
        Err(message) => failure(&message),
    }
}

/// Describes the address in a field.
async fn ask<T: Send + 'static>(
    call: &Call,
    address: Option<String>,
    write: fn(&Place) -> T,
) -> Result<T, String> {
    let address = address.and_then(|text| text.parse().ok());
    let described = describe(call, address.ok_or("Invalid Address format")?, write).await;
    described.map_err(|error| error.message().to_owned())
}

async fn result(call: &Call, fields: &Fields<'_>) -> Result<Value, String> {
    let [module, action] = ["module", "action"].map(|name| fields.get(name).unwrap_or_default());
    match (module.as_str(), action.as_str()) {
        ("contract", "getabi") => {
            let text = ask(call, fields.get("address"), abi).await?;
            text.ok_or_else(|| UNVERIFIED.to_owned())
        }
        ("contract", "getsourcecode") => {
            Ok(json!([ask(call, fields.get("address"), source_code).await?]))
        }
        ("contract", "getcontractcreation") => creations(call, &fields.get("contractaddresses").unwrap_or_default()).await,
        ("contract", "verifysourcecode") => {
            let is_known = ask(call, fields.get("contractaddress"), |place| place.found.is_some()).await?;
            Err(if is_known { VERIFIED } else { PUBLISH }.to_owned())
        }
        ("contract", "checkverifystatus") => Err(PUBLISH.to_owned()),
        _ => Err(
            "of Etherscan's API this node has only `getabi`, `getsourcecode` and `getcontractcreation` of the module `contract`"
                .to_owned(),
        ),
    }
}

fn abi(place: &Place) -> Option<Value> {
    Some(place.found.as_ref()?.bundle.record.abi.to_string().into())
}

async fn creations(call: &Call, addresses: &str) -> Result<Value, String> {
    if addresses.split(',').count() > CREATIONS_MAX {
        return Err(format!(
            "Maximum {CREATIONS_MAX} contract addresses per request"
        ));
    }
    let mut all = Vec::new();
    for address in addresses.split(',') {
        let creation = ask(call, Some(address.to_owned()), |place| {
            place.creation.clone()
        })
        .await?;
        all.extend(creation.map(|creation| json!({
            "contractAddress": address.to_ascii_lowercase(), "contractCreator": creation.sender, "txHash": creation.transaction,
            "blockNumber": creation.block.to_string(), "timestamp": creation.timestamp.to_string(),
            "contractFactory": creation.factory.map_or_default(hex::encode_prefixed),
            "creationBytecode": creation.code.as_ref().map_or_default(hex::encode_prefixed),
        })));
    }
    if all.is_empty() {
        Err("No data found".to_owned())
    } else {
        Ok(all.into())
    }
}

fn unverified() -> Value {
    json!({
        "SourceCode": "", "ABI": UNVERIFIED, "ContractName": "", "CompilerVersion": "", "OptimizationUsed": "",
        "Runs": "", "ConstructorArguments": "", "EVMVersion": "Default", "Library": "", "LicenseType": "Unknown",
        "Proxy": "0", "Implementation": "", "SwarmSource": "",
    })
}

fn source_code(place: &Place) -> Value {
    let mut entry = unverified();
    if let Some(proxy) = &place.proxy {
        (entry["Proxy"], entry["Implementation"]) = ("1".into(), json!(proxy.implementation));
    }
    let Some(found) = &place.found else {
        return entry;
    };
    let (record, settings) = (&found.bundle.record, &found.metadata["settings"]);
    let optimizer = &settings["optimizer"];
    let license = found.metadata["sources"][found.path()]["license"].as_str();
    // Etherscan marks a standard input by a second pair of braces.
    let input = found
        .bundle
        .sources()
        .next()
        .map(|_| format!("{{{}}}", found.input()));
    let version = Some(found.compiler()).filter(|version| !version.is_empty());
    for (name, value) in [
        ("SourceCode", input.unwrap_or_default()),
        (
            "ConstructorArguments",
            place.arguments().map_or_default(hex::encode),
        ),
        ("ABI", record.abi.to_string()),
        ("ContractName", record.name.clone()),
        ("ContractFileName", found.path().to_owned()),
        (
            "CompilerVersion",
            version.map_or_default(|version| format!("v{version}")),
        ),
        (
            "OptimizationUsed",
            u8::from(optimizer["enabled"] == true).to_string(),
        ),
        ("Runs", optimizer["runs"].as_u64().unwrap_or(0).to_string()),
        (
            "EVMVersion",
            settings["evmVersion"]
                .as_str()
                .unwrap_or("Default")
                .to_owned(),
        ),
        ("LicenseType", license.unwrap_or("Unknown").to_owned()),
    ] {
        entry[name] = value.into();
    }
    entry
}
