//! Defines the rows of the method tables, and converts the parameters of a call to the arguments of a function.

use crate::{
    context::{
        access::Access,
        call::{Call, RpcResult},
        session::Session,
        steps::{WITH_SEVERAL_WRITES, WriteAllowance},
    },
    protocol::{
        error::RpcError,
        params::{Argument, Params},
    },
};
use futures::future::BoxFuture;
use praline_chain::{
    Chain,
    load::{PART_BYTES, STEP_BYTES_MAX},
    view::View,
};
use praline_replica::api::ClusterStatus;
use std::{any::type_name, sync::Arc};

/// Defines a table of methods. A row has keywords for the permission (`read`, `sign`, `send`, `cheat`, `admin`,
/// `local`, ...) and for special properties, then the names, then the function:
///
/// ```text
/// read state "eth_getBalance" => balance;
/// cheat "anvil_setNonce" | "hardhat_setNonce" => set_nonce;
/// send secret "personal_sendTransaction" => personal_send;
/// ```
///
/// A method that takes a block declares how it handles blocks from before a fork (`state`, `body`, ...; see [`Reach`]).
///
/// The arguments of the function are the parameters, so the row does not repeat them:
///
/// ```text
/// async fn balance(call: Call, address: Address, block: Option<BlockId>) -> RpcResult
/// ```
macro_rules! methods {
    ($($($word:ident)+ $($name:literal)|+ => $function:expr;)*) => {
        &[$($crate::methods::table::Method::new(
            &[$($name),+],
            $crate::methods::table::parameters(&$function),
            |call, params| $crate::methods::table::start($function, call, params),
        )$(.$word())+),*]
    };
}
pub(crate) use methods;

/// Which other calls of a batch may run concurrently with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Concurrency {
    /// Reads.
    Reads,
    /// Calls that send transactions.
    Sends,
    /// Cheats that change one account. They run in order, and share a commit.
    AccountCheats,
    /// None.
    Alone,
}

/// How a method handles upstream blocks on a fork.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reach {
    /// It is always served locally.
    Own,
    /// It reads the state after the block given by a parameter. Served locally from the fork block on.
    State,
    /// It reads the block given by a parameter, or its transactions. Served locally after the fork block.
    Body,
    /// Its first parameter is the hash of a transaction.
    Mined,
    /// It searches the transactions and changes of accounts on both sides of the fork.
    Accounts,
    /// It searches traces on both sides.
    Traces,
    /// It lists the fees of blocks on both sides.
    Fees,
}

/// The secrets that the parameters of a method may have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Secrets {
    None,
    /// A provider's URL, with its key.
    Url,
    /// A passphrase, a private key, a token or a message to sign.
    Any,
}

/// A method, as its row in a table defines it; see [`methods!`].
#[derive(Clone, Copy, derive_more::Debug)]
#[debug("Method({})", names[0])]
pub(crate) struct Method {
    /// Its names. The first one is the main name.
    pub(crate) names: &'static [&'static str],
    /// The permission that it needs.
    pub(crate) access: Access,
    /// Which other calls of a batch may run concurrently with it.
    pub(crate) concurrency: Concurrency,
    /// What its parameters may have that is never shown.
    pub(crate) secrets: Secrets,
    /// Whether it drains the changes of the filter given by its first parameter.
    pub(crate) drains_filter: bool,
    /// Whether it changes only the memory of a node, and so works without a majority.
    is_unreplicated: bool,
    /// How it handles upstream blocks on a fork, or `None` if it takes no block.
    pub(crate) reach: Option<Reach>,
    /// The first characters of the values that it accepts in place of the parameter list.
    pub(crate) bare_starts: &'static [char],
    /// The parameters.
    pub(crate) parameters: &'static [Parameter],
    start: Start,
}

/// Reads the parameters and calls the function.
type Start = fn(Call, &Params<'_>) -> Result<BoxFuture<'static, RpcResult>, RpcError>;

/// The keywords of a row. Later keywords override earlier ones.
impl Method {
    /// Creates a read-only method.
    pub(crate) const fn new(
        names: &'static [&'static str],
        parameters: &'static [Parameter],
        start: Start,
    ) -> Self {
        Self {
            names,
            access: Access::Read,
            concurrency: Concurrency::Reads,
            secrets: Secrets::None,
            drains_filter: false,
            is_unreplicated: false,
            reach: None,
            bare_starts: &[],
            parameters,
            start,
        }
    }

    /// Marks a read-only method.
    pub(crate) const fn read(self) -> Self {
        self.needs(Access::Read, Concurrency::Reads)
    }

    /// Marks a method that signs with an unlocked account.
    pub(crate) const fn sign(self) -> Self {
        self.needs(Access::Sign, Concurrency::Reads)
    }

    /// Marks a method that signs a transaction with an unlocked account, and sends it.
    pub(crate) const fn send(self) -> Self {
        self.needs(Access::Sign, Concurrency::Sends)
    }

    /// Marks a method that sends a transaction which its client has signed.
    pub(crate) const fn send_raw(self) -> Self {
        self.needs(Access::Send, Concurrency::Sends)
    }

    /// Marks a method that shows the names and interfaces of the user's contracts.
    pub(crate) const fn names(self) -> Self {
        self.needs(Access::Names, Concurrency::Reads)
    }

    /// Marks a method that manages tokens. Its parameters are secret, because a user may pass a token in place of its
    /// name.
    pub(crate) const fn tokens(self) -> Self {
        self.needs(Access::Tokens, Concurrency::Alone).secret()
    }

    /// Marks a method that changes the chain other than through transactions.
    pub(crate) const fn cheat(self) -> Self {
        self.needs(Access::Cheat, Concurrency::Alone)
    }

    /// Marks a method that changes the cluster, or receives a private key.
    pub(crate) const fn admin(self) -> Self {
        self.needs(Access::Admin, Concurrency::Alone)
    }

    /// Marks a method that returns private keys.
    pub(crate) const fn local(self) -> Self {
        self.needs(Access::Secret, Concurrency::Reads)
    }

    /// Marks a method whose only write is one cheat that changes an account.
    pub(crate) const fn account(self) -> Self {
        self.needs(self.access, Concurrency::AccountCheats)
    }

    /// Lets no other call of a batch run concurrently.
    pub(crate) const fn alone(self) -> Self {
        self.needs(self.access, Concurrency::Alone)
    }

    /// Lets reads of a batch run concurrently.
    pub(crate) const fn beside_reads(self) -> Self {
        self.needs(self.access, Concurrency::Reads)
    }

    /// Lets sent transactions of a batch run concurrently.
    pub(crate) const fn beside_sends(self) -> Self {
        self.needs(self.access, Concurrency::Sends)
    }

    /// Marks a method whose parameters may be secret.
    pub(crate) const fn secret(mut self) -> Self {
        self.secrets = Secrets::Any;
        self
    }

    /// Marks a method whose only secret parameter is a provider's URL.
    pub(crate) const fn secret_url(mut self) -> Self {
        self.secrets = Secrets::Url;
        self
    }

    /// Marks a method that changes only the memory of a node.
    pub(crate) const fn unreplicated(mut self) -> Self {
        self.is_unreplicated = true;
        self
    }

    /// Marks a method that drains the changes of a filter.
    pub(crate) const fn drains(mut self) -> Self {
        self.drains_filter = true;
        self
    }

    /// Accepts an object in place of the parameter list as the first parameter.
    pub(crate) const fn object(mut self) -> Self {
        self.bare_starts = &['{'];
        self
    }

    /// Accepts a positive number in place of the parameter list as the first parameter.
    pub(crate) const fn number(mut self) -> Self {
        self.bare_starts = &['1', '2', '3', '4', '5', '6', '7', '8', '9'];
        self
    }

    /// See [`Reach::Own`].
    pub(crate) const fn own(self) -> Self {
        self.reaches(Reach::Own)
    }

    /// See [`Reach::State`].
    pub(crate) const fn state(self) -> Self {
        self.reaches(Reach::State)
    }

    /// See [`Reach::Body`].
    pub(crate) const fn body(self) -> Self {
        self.reaches(Reach::Body)
    }

    /// See [`Reach::Mined`].
    pub(crate) const fn mined(self) -> Self {
        self.reaches(Reach::Mined)
    }

    /// See [`Reach::Accounts`].
    pub(crate) const fn accounts(self) -> Self {
        self.reaches(Reach::Accounts)
    }

    /// See [`Reach::Traces`].
    pub(crate) const fn traces(self) -> Self {
        self.reaches(Reach::Traces)
    }

    /// See [`Reach::Fees`].
    pub(crate) const fn fees(self) -> Self {
        self.reaches(Reach::Fees)
    }

    const fn reaches(mut self, reach: Reach) -> Self {
        self.reach = Some(reach);
        self
    }

    const fn needs(mut self, access: Access, concurrency: Concurrency) -> Self {
        self.access = access;
        self.concurrency = concurrency;
        self
    }
}

impl Method {
    /// Returns whether the method changes a chain or its cluster through the log.
    pub(crate) fn writes(&self) -> bool {
        self.concurrency != Concurrency::Reads
            && !self.is_unreplicated
            && !matches!(self.access, Access::Read | Access::Names)
    }

    /// Returns whether a repetition needs the first result from the log. That of a transaction or of an account cheat
    /// follows from the outcome of its write, and a filter keeps its own last delivery.
    pub(crate) fn keeps_result(&self) -> bool {
        self.concurrency == Concurrency::Alone
            && !self.is_unreplicated
            && !self.drains_filter
            && self.access != Access::Names
    }

    /// Returns the right to write that one call of this method has.
    pub(crate) fn allowance(&self) -> Option<Arc<WriteAllowance>> {
        self.writes()
            .then(|| Arc::new(WriteAllowance::of(self.names[0])))
    }

    /// Returns the size of the largest entry that a call can write to the log.
    pub(crate) fn entry_bytes_max(&self) -> usize {
        // A load estimates its entries once it has read the dump.
        if !self.writes() || self.names[0] == "anvil_loadState" {
            0
        } else if WITH_SEVERAL_WRITES.contains(&self.names[0]) {
            PART_BYTES
        } else {
            STEP_BYTES_MAX
        }
    }

    /// Calls the method with the JSON text of its parameters.
    pub(crate) async fn call(&self, call: Call, params: Option<&str>) -> RpcResult {
        let quota = Arc::clone(&call.caller.quota);
        let (running, _lists) = {
            let mut budget = quota.budget();
            budget.conventions = call.node.conventions;
            let params = Params::parse_or_bare(params, self.bare_starts, &budget)?;
            ((self.start)(call, &params)?, quota.reserve_lists(&budget)?)
        };
        running.await
    }
}

/// Describes a parameter, for the manual's table and the tests of invalid input.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Parameter {
    /// Returns the name of the Rust type.
    pub(crate) type_name: fn() -> &'static str,
    /// Whether the parameter is optional.
    pub(crate) is_optional: bool,
}

impl Parameter {
    /// Returns whether the parameter has this type.
    pub(crate) fn is<T>(&self) -> bool {
        (self.type_name)() == type_name::<T>()
    }
}

/// An argument from the parameters of a call: any [`Argument`], or an `Option` of one for an optional parameter.
pub(crate) trait FromParam: Sized + Send + 'static {
    /// The description of the parameter.
    const PARAMETER: Parameter;

    /// Reads the parameter at a position.
    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError>;
}

impl<T: Argument + Send + 'static> FromParam for T {
    const PARAMETER: Parameter = Parameter {
        type_name: type_name::<T>,
        is_optional: false,
    };

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        params.required(index)
    }
}

impl<T: Argument + Send + 'static> FromParam for Option<T> {
    const PARAMETER: Parameter = Parameter {
        type_name: type_name::<T>,
        is_optional: true,
    };

    fn from_param(params: &Params<'_>, index: usize) -> Result<Self, RpcError> {
        params.optional(index)
    }
}

/// The first argument of a function: the [`Call`], or the part of it that the function needs.
pub(crate) trait FromCall: Sized + Send + 'static {
    /// Gets the value from the call.
    fn from_call(call: Call) -> impl Future<Output = Result<Self, RpcError>> + Send;
}

impl FromCall for Call {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        Ok(call)
    }
}

/// Provides the newest chain.
impl FromCall for Arc<Chain> {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        call.chain().await
    }
}

/// Provides the newest chain with its history.
impl FromCall for View {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        call.view().await
    }
}

/// Provides this node's view of the cluster.
impl FromCall for ClusterStatus {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        Ok(call.backend.status())
    }
}

/// Provides the subscriptions of a connection that supports them.
impl FromCall for Arc<Session> {
    async fn from_call(call: Call) -> Result<Self, RpcError> {
        let session = call.caller.session;
        session.ok_or_else(RpcError::notifications_not_supported)
    }
}

/// A function that implements a method. `A` are the types of its arguments.
#[diagnostic::on_unimplemented(
    message = "this function cannot implement a method",
    note = "it must look like `async fn balance(call: Call, address: Address, block: Option<BlockId>) -> RpcResult`: \
            first a type with `FromCall`, then types with `Argument`, or an `Option` of one"
)]
pub(crate) trait Handler<A>: Copy {
    /// The descriptions of the parameters.
    const PARAMETERS: &'static [Parameter];

    /// Reads the parameters and calls the function.
    fn start(
        self,
        call: Call,
        params: &Params<'_>,
    ) -> Result<BoxFuture<'static, RpcResult>, RpcError>;
}

/// Returns the parameters of a function.
pub(crate) const fn parameters<A, H: Handler<A>>(_function: &H) -> &'static [Parameter] {
    H::PARAMETERS
}

/// Reads the parameters and calls the function.
pub(crate) fn start<A, H: Handler<A>>(
    function: H,
    call: Call,
    params: &Params<'_>,
) -> Result<BoxFuture<'static, RpcResult>, RpcError> {
    function.start(call, params)
}

/// Implements [`Handler`] for functions with a number of parameters.
macro_rules! handler {
    ($($name:ident: $type:ident = $index:literal),*) => {
        impl<F, C, R, $($type),*> Handler<(C, $($type,)*)> for F
        where
            F: Fn(C, $($type),*) -> R + Copy + Send + 'static,
            R: Future<Output = RpcResult> + Send + 'static,
            C: FromCall,
            $($type: FromParam,)*
        {
            const PARAMETERS: &'static [Parameter] = &[$($type::PARAMETER),*];

            fn start(
                self,
                call: Call,
                params: &Params<'_>,
            ) -> Result<BoxFuture<'static, RpcResult>, RpcError> {
                params.at_most(<Self as Handler<(C, $($type,)*)>>::PARAMETERS.len())?;
                $(let $name = $type::from_param(params, $index)?;)*
                Ok(Box::pin(async move {
                    let subject = C::from_call(call).await?;
                    self(subject, $($name),*).await
                }))
            }
        }
    };
}

handler!();
handler!(a: P0 = 0);
handler!(a: P0 = 0, b: P1 = 1);
handler!(a: P0 = 0, b: P1 = 1, c: P2 = 2);
handler!(a: P0 = 0, b: P1 = 1, c: P2 = 2, d: P3 = 3);
handler!(a: P0 = 0, b: P1 = 1, c: P2 = 2, d: P3 = 3, e: P4 = 4);
