//! Tests that a cluster loses nothing and stays available under load, crashes and changes of its members.

mod certificates;
mod clock_steps;
mod crashes;
mod damage;
mod endurance;
mod faults;
mod guarantees;
mod heartbeats;
mod identity;
mod machines;
mod majority;
mod membership;
mod namespaces;
pub(crate) mod one_url;
mod races;
mod stalls;
mod writes;
