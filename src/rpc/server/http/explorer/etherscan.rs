//! Serves the module `contract` of Etherscan's API. Clients recognize its error messages by their text.

use super::{
    Fields, PUBLISH,
    found::{Found, find},
};
use crate::context::call::Call;
use serde_json::{Value, json};

const UNVERIFIED: &str = "Contract source code not verified";
const VERIFIED: &str = "Contract source code already verified";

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

/// Describes the contract whose address is in a field, if that is known.
async fn ask(
    call: &Call,
    address: Option<String>,
    describe: fn(&Found) -> Value,
) -> Result<Option<Value>, String> {
    let address = address.and_then(|text| text.parse().ok());
    let found = find(call, address.ok_or("Invalid Address format")?, describe).await;
    found.map_err(|error| error.message().to_owned())
}

async fn result(call: &Call, fields: &Fields<'_>) -> Result<Value, String> {
    let [module, action] = ["module", "action"].map(|name| fields.get(name).unwrap_or_default());
    match (module.as_str(), action.as_str()) {
        ("contract", "getabi") => {
            let text = ask(call, fields.get("address"), abi).await?;
            text.ok_or_else(|| UNVERIFIED.to_owned())
        }
        ("contract", "getsourcecode") => {
            let source = ask(call, fields.get("address"), source_code).await?;
            Ok(json!([source.unwrap_or_else(unverified)]))
        }
        ("contract", "verifysourcecode") => {
            let known = ask(call, fields.get("contractaddress"), |_| Value::Null).await?;
            Err(known.map_or(PUBLISH, |_| VERIFIED).to_owned())
        }
        ("contract", "checkverifystatus") => Err(PUBLISH.to_owned()),
        _ => Err(
            "of Etherscan's API this node has only `getabi` and `getsourcecode` of the module `contract`"
                .to_owned(),
        ),
    }
}

fn abi(found: &Found) -> Value {
    found.bundle.record.abi.to_string().into()
}

fn unverified() -> Value {
    json!({
        "SourceCode": "", "ABI": UNVERIFIED, "ContractName": "", "CompilerVersion": "", "OptimizationUsed": "",
        "Runs": "", "ConstructorArguments": "", "EVMVersion": "Default", "Library": "", "LicenseType": "Unknown",
        "Proxy": "0", "Implementation": "", "SwarmSource": "",
    })
}

fn source_code(found: &Found) -> Value {
    let (record, settings) = (&found.bundle.record, &found.metadata["settings"]);
    let optimizer = &settings["optimizer"];
    let license = found.metadata["sources"][found.path()]["license"].as_str();
    let mut entry = unverified();
    for (name, value) in [
        // Etherscan marks a standard input by a second pair of braces.
        ("SourceCode", format!("{{{}}}", found.input())),
        ("ABI", record.abi.to_string()),
        ("ContractName", record.name.clone()),
        ("ContractFileName", found.path().to_owned()),
        ("CompilerVersion", format!("v{}", found.compiler())),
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
