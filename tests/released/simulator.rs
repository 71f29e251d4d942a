// The public paths and shapes of `simulator` at 04101697. Written by generate.py.

const _: () = {
    use simulator::{Condition, Conditions, ManualFault, Report, STEPS, Settings, Simulation, parse_steps, run, shrink};
    variants!(Condition: Kill, PowerLoss, PowerLossInWrite, Freeze, Cut, Isolation, Split, Reset, SlowLink, FullDisk,
        BadReads, SlowDisk, Wipe, BitFlip, Clock, Transfer, Checkpoint, Grow, LeaderReturn, Remove, HaltedLeader,
        LostLog, LostChain, Restore, ForeignFolder, Latecomer, InterruptedChange, InterruptedTransfer, Work, LateStart,
        FirstMembers, Timings, LeavingClients, AllWrites, Fork, Contracts, Amsterdam, LongMine, MinorityDown,
        LateLeader, OldCopy, OldMajority, AnsweredInTime);
    items!(Condition: ALL name);
    items!(Conditions: has is_certain);
    fields!(Report: { settings, nodes, digest, events, simulated, operations, entries, snapshots, faults, violation,
        trace });
    fields!(Settings: { seed, steps, only, conditions, orders, keep_trace });
    items!(Settings: new command);
    items!(Simulation: new advance add_fault view settings);
};
