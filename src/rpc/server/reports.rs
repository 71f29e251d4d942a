//! Gives the program the reports of coverage and gas at its end.

use super::RpcServer;
use crate::{
    context::{Context, host::blocking},
    debugger::meter::{Occasion, with_gaps},
};
use praline_solidity::{Coverage, GasRow, GasUsage};
use std::sync::Arc;

/// The measurements of a server. While this value exists they outlive the server, also for the other members.
#[derive(Debug)]
pub struct Reports(Arc<Context>);

impl RpcServer {
    /// Returns the measurements, if the server makes any.
    pub fn reports(&self) -> Option<Reports> {
        let context = self.urls.main.context();
        context.node.debugger.meter()?;
        Some(Reports(Arc::clone(context)))
    }
}

impl Reports {
    /// Returns the coverage of all members in lcov's format with its warnings, if it is measured.
    pub async fn lcov(&self) -> Option<(String, Vec<String>)> {
        let node = &self.0.node;
        let meter = self.0.node.debugger.meter()?;
        let sum = meter.sum::<Coverage>(Occasion::End, false).await?;
        let contracts = Arc::clone(&node.debugger.contracts);
        let scope = meter.scope(None, None).ok()?;
        let write = move || {
            let report = sum.report(&contracts.listed_project(), &scope);
            (report.lcov(), with_gaps(sum.warnings, report.gaps))
        };
        blocking(&*node.host, write).await
    }

    /// Returns the gas of all members with its warnings, if it is measured.
    pub async fn gas(&self) -> Option<(Vec<GasRow>, Vec<String>)> {
        let node = &self.0.node;
        let meter = self.0.node.debugger.meter()?;
        let sum = meter.sum::<GasUsage>(Occasion::End, false).await?;
        let contracts = Arc::clone(&node.debugger.contracts);
        let scope = meter.scope(None, None).ok()?;
        let write = move || {
            let (rows, gaps) = sum.rows(&contracts.project(), &scope);
            (rows, with_gaps(sum.warnings, gaps))
        };
        blocking(&*node.host, write).await
    }
}
