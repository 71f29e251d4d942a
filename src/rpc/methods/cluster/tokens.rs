//! `cluster_createToken` and related methods: bearer tokens that grant a role.

use crate::{
    context::call::{Call, RpcResult},
    methods::table::{Method, methods},
    protocol::{
        error::RpcError,
        format::{Json, List, Object, write_text},
        params::{Argument, Fields, Input},
    },
};
use praline_chain::{
    catalogue::{CatalogueChange, Scope},
    command::{Extension, Write},
    tokens::{self, Role, Token, TokenChange},
};

pub(super) const METHODS: &[Method] = methods![
    tokens "cluster_createToken" => create;
    tokens beside_reads "cluster_tokens" => list;
    tokens "cluster_revokeToken" => revoke;
    tokens "cluster_resumeToken" => resume;
];

/// The parameter of `cluster_createToken`: `{name, role, only}`.
#[derive(Debug)]
struct NewToken {
    name: String,
    role: Role,
    only: Option<Scope>,
}

impl Argument for NewToken {
    fn read(json: Input<'_>) -> Result<Self, String> {
        let fields = Fields::parse(json)?;
        let text = |key| {
            let value: Option<String> = fields.get(&[key])?;
            value.ok_or_else(|| {
                format!("`{key}` is missing; write {{\"name\": \"ci\", \"role\": \"cheat\"}}")
            })
        };
        let only = match fields.raw(&["only"]) {
            Some(json) if json.starts_with('"') => Some(vec![fields.need("only")?]),
            _ => fields.get(&["only"])?,
        };
        Ok(Self {
            name: text("name")?,
            role: text("role")?.parse()?,
            only: only.map(Scope::new).transpose()?,
        })
    }
}

/// Rejects token methods on another chain: requests are checked against the main chain, so its tokens have no effect.
fn refuse_branch(call: &Call) -> Result<(), RpcError> {
    if call.branch.is_none() && call.named.is_none() {
        return Ok(());
    }
    Err(RpcError::server(
        "tokens belong to the cluster; call the URL of the main chain",
    ))
}

/// Returns `{name, role, token}`. Only the token's hash leaves this node, so no later call can show it.
async fn create(call: Call, NewToken { name, role, only }: NewToken) -> RpcResult {
    refuse_branch(&call)?;
    tokens::check_name(&name).map_err(RpcError::invalid_params)?;
    if call.node.settings.anonymous.is_none() {
        return Err(RpcError::server(
            "a token restricts nobody while clients can leave it out; restart every node with \
             `--anonymous ROLE`, which is none, read, send, or cheat to keep the chain open",
        ));
    }
    let secret = tokens::secret(call.random().await?);
    let token = Token::new(name.clone(), role, &secret);
    match only {
        Some(_) if role == Role::Admin => {
            return Err(RpcError::invalid_params(
                "an admin reaches the whole cluster; choose the role `cheat` for some chains",
            ));
        }
        Some(scope) => {
            call.write(Extension::Catalogue(
                CatalogueChange::Token(token, scope).into(),
            ))
            .await?
        }
        None => call.write(Write::Token(TokenChange::Create(token))).await?,
    };
    Ok(Json::object(|o| {
        o.text("name", &name);
        o.text("role", role.name());
        o.text("token", &secret);
    }))
}

/// Returns `[{name, role}]`, sorted by name. A token for some chains has `only`, and one from a
/// backup may be `suspended`.
async fn list(call: Call) -> RpcResult {
    refuse_branch(&call)?;
    let chain = call.chain().await?;
    Ok(Json::build(|out| {
        List::write(out, |list| {
            for token in chain.tokens().iter() {
                Object::write(list.next(), |o| {
                    o.text("name", &token.name);
                    o.text("role", token.role.name());
                    if chain.is_suspended(&token.name) {
                        o.bool("suspended", true);
                    }
                    if let Some(scope) = chain.catalogue().scope(&token.name) {
                        o.list("only", |list| {
                            scope
                                .patterns()
                                .iter()
                                .for_each(|pattern| write_text(list.next(), pattern));
                        });
                    }
                });
            }
        });
    }))
}

async fn revoke(call: Call, name: String) -> RpcResult {
    refuse_branch(&call)?;
    tokens::check_name(&name).map_err(RpcError::invalid_params)?;
    call.write(Write::Token(TokenChange::Revoke(name))).await?;
    Ok(Json::raw("true"))
}

/// Makes a token valid again after a restore has suspended it.
async fn resume(call: Call, name: String) -> RpcResult {
    refuse_branch(&call)?;
    tokens::check_name(&name).map_err(RpcError::invalid_params)?;
    call.write(Extension::ResumeToken(name)).await?;
    Ok(Json::raw("true"))
}
