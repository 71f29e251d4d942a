//! Tests that a cluster loses nothing and stays available under load, crashes and changes of its members.

mod certificates;
mod clock_steps;
mod crashes;
pub(crate) mod damage;
mod endurance;
mod faults;
mod heartbeats;
mod heavy_work;
mod identity;
mod load;
mod majority;
mod membership;
mod namespaces;
mod writes;
