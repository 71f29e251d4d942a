//! Lets an adapter read and change the parameters and the result of a call.
//!
//! A parameter that cannot be read counts as absent here, so that the method itself reports it.

use crate::{
    context::call::{Call, RpcResult},
    methods::{
        forked,
        table::{Method, Parameter},
    },
    protocol::{
        error::RpcError,
        format::{Json, Object},
        params::{Argument, Fields, Input, Params},
    },
};
use alloy::{eips::BlockId, rpc::types::state::StateOverride};
use futures::future::BoxFuture;
use serde_json::Value;
use std::borrow::Cow;

/// A call on its way to its method.
#[derive(Clone)]
pub(super) struct Exchange<'a> {
    pub(super) call: Call,
    pub(super) method: &'a Method,
    params: Option<Cow<'a, str>>,
}

impl<'a> Exchange<'a> {
    pub(super) fn new(method: &'a Method, call: Call, params: Option<&'a str>) -> Self {
        let params = params.map(Cow::Borrowed);
        Self {
            call,
            method,
            params,
        }
    }

    fn read<T>(&self, index: usize, read: impl FnOnce(Input<'_>) -> Option<T>) -> Option<T> {
        let budget = self.call.budget();
        read(
            Params::parse(self.params.as_deref(), &budget)
                .ok()?
                .input(index)?,
        )
    }

    /// Returns the parameter at a position.
    pub(super) fn param<T: Argument>(&self, index: usize) -> Option<T> {
        self.read(index, |json| T::read(json).ok())
    }

    /// Returns whether the parameter at a position is a JSON array.
    pub(super) fn is_list(&self, index: usize) -> bool {
        self.read(index, |json| Some(json.text.starts_with('['))) == Some(true)
    }

    /// Returns a field of the first parameter.
    pub(super) fn field<T: Argument>(&self, name: &str) -> Option<T> {
        self.read(0, |json| Fields::parse(json).ok()?.get(&[name]).ok()?)
    }

    /// Returns whether the first parameter has one of these fields.
    pub(super) fn has_field(&self, names: &[&str]) -> bool {
        self.read(0, |json| Fields::parse(json).ok()?.raw(names).map(drop))
            .is_some()
    }

    /// Returns the number of the block that the call names, and that of the newest block.
    pub(super) fn block_and_head(&self) -> Option<(u64, u64)> {
        let index = self
            .method
            .parameters
            .iter()
            .position(Parameter::is::<BlockId>);
        let head = self.call.backend.local().head().header.number;
        Some((self.param(index.unwrap_or(1))?, head))
    }

    /// Returns whether a call's overrides give an account both a whole storage and single slots.
    pub(super) fn overrides_storage_twice(&self) -> bool {
        let overrides = self.param::<StateOverride>(2).unwrap_or_default();
        overrides
            .values()
            .any(|account| account.state.is_some() && account.state_diff.is_some())
    }

    /// Replaces the parameter at a position, or adds it.
    pub(super) fn set_param(&mut self, index: usize, value: &Json) {
        let (budget, value) = (
            self.call.budget(),
            String::from_utf8_lossy(value.as_bytes()),
        );
        let Ok(params) = Params::parse(self.params.as_deref(), &budget) else {
            return;
        };
        let count = params.len().max(index + 1);
        let mut texts: Vec<_> = (0..count)
            .map(|at| params.raw(at).unwrap_or("null"))
            .collect();
        texts[index] = &value;
        self.params = Some(format!("[{}]", texts.join(",")).into());
    }

    /// Replaces a field of the first parameter, or adds it. `null` counts as absent.
    pub(super) fn set_field(&mut self, name: &str, value: &Json) {
        let changed = self.read(0, |json| {
            let fields = Fields::parse(json).ok()?;
            // Keys are written without escapes, and no method knows one that needs them.
            let is_kept = |key: &str| {
                !key.eq_ignore_ascii_case(name)
                    && key.bytes().all(|byte| byte.is_ascii_alphanumeric())
            };
            Some(Json::object(|object: &mut Object<'_>| {
                for (key, old) in fields.iter().filter(|(key, _)| is_kept(key)) {
                    object.key(key).extend_from_slice(old.text.as_bytes());
                }
                object.key(name).extend_from_slice(value.as_bytes());
            }))
        });
        if let Some(changed) = changed {
            self.set_param(0, &changed);
        }
    }

    /// Runs Praline's own method.
    pub(super) fn pass(&self) -> BoxFuture<'_, RpcResult> {
        Box::pin(forked::run(
            self.method,
            self.call.clone(),
            self.params.as_deref(),
        ))
    }

    /// Runs another of Praline's methods with the same parameters.
    pub(super) async fn pass_to(&self, name: &'static str) -> RpcResult {
        let method = crate::methods::all().find(|method| method.names.contains(&name));
        let mut other = self.clone();
        other.method = method.ok_or_else(|| RpcError::method_not_found(name))?;
        other.call.method = name;
        other.pass().await
    }

    /// Runs Praline's own method, and puts other JSON in place of its result.
    pub(super) async fn answer(self, json: &'static str) -> RpcResult {
        self.pass().await.map(|_| Json::raw(json))
    }

    /// Runs a method that signs a transaction, and returns only the transaction's encoding.
    pub(super) async fn signed_bytes(self) -> RpcResult {
        self.edit_result(|signed| *signed = signed["raw"].take())
            .await
    }

    /// Runs Praline's own method, and changes its result unless that is `null`.
    pub(super) async fn edit_result(&self, edit: impl FnOnce(&mut Value)) -> RpcResult {
        let result = serde_json::from_slice(self.pass().await?.as_bytes());
        let mut value: Value = result.map_err(|error| RpcError::internal(error.to_string()))?;
        if !value.is_null() {
            edit(&mut value);
        }
        Ok(Json::raw(value.to_string()))
    }
}
