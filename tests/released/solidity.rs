// The public paths and shapes of `praline_solidity` at 04101697. Written by generate.py.

const _: () = {
    use praline_solidity::{Accounts, Argument, Artifact, ArtifactError, Artifacts, BranchCoverage, Bundle, Cause,
        Compiled, ContractNames, Coverage, CoverageReport, Creation, DEFAULT_LIMIT, Decoded, Decoder, Directories,
        FILE_BYTES_MAX, FileCoverage, FoundryConfig, FunctionCoverage, Gap, GapKind, GasRow, GasUsage, INCLUDED,
        Identity, Index, LineCoverage, Listed, Location, Narrative, Profile, ProfileNode, Project, ProxyKind,
        Publication, Record, Scope, SourceFile, Sources, StackFrame, StackTrace, StatementCoverage, Unit, UnknownCode,
        Unreadable, Value, check_included, explain, hardhat_config, locate, profile, project_around};
    impl<Base: Accounts> Accounts for Stub<Base> {
        fn code(&self, _: alloy::primitives::Address) -> alloy::primitives::Bytes { loop {} }
        fn storage(&self, _: alloy::primitives::Address, _: alloy::primitives::U256) -> alloy::primitives::U256 { loop
            {} }
        fn call(&self, _: alloy::primitives::Address, _: &[u8]) -> Option<alloy::primitives::Bytes> { loop {} }
    }
    provided!(Accounts: mocked);
    fields!(Argument: { param, value, .. });
    fields!(Artifact: { path, name, source, abi, bytecode, storage_layout, .. });
    variants!(ArtifactError: Unknown(_), Read { path, source }, TooLarge { path, bytes, limit }, Parse { path, source },
        NoSourceMap(_); _);
    items!(Artifacts: sources new root list read);
    fields!(BranchCoverage: { line, block, branch, hits, .. });
    fields!(Bundle: { record, texts, is_complete, edited, .. });
    items!(Bundle: SOURCES_BYTES_MAX add_source sources);
    variants!(Cause: Reason(_), Panic(_), CustomError { name, arguments }, UnknownError(_), NoReason,
        UnknownSelector(_), NotPayable { value, is_fallback }, InvalidArguments, NoCode(_), InvalidReturnData { address,
        has_code, bytes }, OutOfGas, CodeTooLarge, Halt(_), FailedItems; _);
    items!(Cause: of_revert of_halt kind hardhat_message);
    fields!(Compiled: { name, source, .. });
    items!(Compiled: abi_json has_code creation_bytes is_of_vyper bundle storage_layout source_texts);
    items!(ContractNames: read is_empty contract function);
    items!(Coverage: report_within add merge is_empty bytes report);
    fields!(CoverageReport: { files, builds, gaps, .. });
    items!(CoverageReport: lcov text_of);
    fields!(Creation: { name, address, arguments, .. });
    fields!(Decoded: { name, arguments, results, .. });
    items!(Decoder<'_>: new supply announce is_mocked contract identity unit creation call failure event);
    items!(Directories: new is_project survey list read sources index listed_index find_new);
    fields!(FileCoverage: { path, hash, lines, functions, branches, statements, undecided_statements,
        undecided_branches, .. });
    items!(FoundryConfig: read read_file env_problem problem variable endpoints);
    fields!(FunctionCoverage: { name, line, hits, .. });
    fields!(Gap: { kind, message, lines, .. });
    variants!(GapKind: UnknownCode, UnfitMap, EditedSource, UnreadableArtifact, NotSolidity, Other; _);
    fields!(GasRow: { contract, source, function, calls, min, median, max, .. });
    items!(GasUsage: add merge bytes rows rows_within);
    fields!(Identity: { name, own_name, proxy, code_hash, .. });
    items!(Index: new contracts unreadable shareable unloaded has_code_of has_more_of find find_all);
    fields!(LineCoverage: { line, hits, .. });
    fields!(Listed: { path, modified_ms, .. });
    fields!(Location: { path, line, excerpt, excerpt_start, .. });
    items!(Narrative<'_>: of_tree row new with_units headline failure);
    fields!(Profile: { gas_used, intrinsic, floor, refund, is_truncated, nodes, .. });
    fields!(ProfileNode: { depth, kind, contract, function, address, selector, declaration, has_failed, count, gas,
        own_gas, .. });
    items!(Project: new announce contract contract_at contracts is_private all declaring);
    variants!(ProxyKind: Slot, Beacon, Clone, Delegation; _);
    items!(ProxyKind: name);
    fields!(Publication: { contracts, sources, .. });
    items!(Publication: add);
    fields!(Record: { name, source, abi, bytecode, deployed_bytecode, source_map, deployed_source_map, storage_layout,
        metadata, sources, paths, signatures, is_live, .. });
    items!(Record: fault encode);
    items!(Scope: including excluding warnings);
    fields!(SourceFile: { id, hash, .. });
    fields!(Sources: { creation, runtime, texts, .. });
    fields!(StackFrame: { contract, function, location, address, is_mocked, .. });
    fields!(StackTrace: { cause, data, frames, check, .. });
    items!(StackTrace: message);
    fields!(StatementCoverage: { start, end, line, hits, .. });
    fields!(Unit: { symbol, decimals, .. });
    items!(UnknownCode: add merge gap);
    fields!(Unreadable: { path, source, reason, .. });
    variants!(Value: Bool(_), Number(_), Address(_), Bytes(_), Text(_), List(_));
};
const _: () = {
    use praline_solidity::call_tree::{Assignment, CallTree, Code, Doubt, InternalCall, Param, Read, Round, Row, Slot,
        Subject, call_tree};
    fields!(Assignment<'_>: { line, round, slot, .. });
    fields!(CallTree<'_>: { rows, sources, dependencies, enums, preimages, is_truncated, knows_sources, .. });
    fields!(Code: { source, lines, executed, failed_line, rounds, no_locals, .. });
    variants!(Doubt: Reference, Reshaped, Merged, TooLate, Unreadable; _);
    fields!(InternalCall<'_>: { contract, name, is_modifier, arguments, results, twins, .. });
    fields!(Read<'_>: { address, slot, word, places, .. });
    fields!(Round: { lines, statement, number, parent, executed, .. });
    fields!(Row<'_>: { depth, subject, gas, has_failed, is_undone, line, code, round, assignments, places, reads, .. });
    fields!(Slot<'_>: { name, kind, param, value, .. });
    variants!(Subject<'_>: Call(_, _), Function(_), Effect(_, _));
};
const _: () = {
    use praline_solidity::check::{Check, CheckedValue, Origin, Surroundings, Writer};
    fields!(Check: { statement, values, is_truncated });
    items!(Check: bytes);
    fields!(CheckedValue: { name, text, word, origin, note, is_input });
    variants!(Origin: Argument, Message, Block, Account, Call, FailedCall(_), Storage { address, slot, writer },
        Transient, Computed);
    fields!(Surroundings<'_, '_>: { names, writer });
    variants!(Writer: Execution, Transaction { block, hash, to, input }, Cheat(_), Dump, Pruned(_), Fork, Genesis,
        NeverSet);
    items!(Writer: parts);
};
const _: () = {
    use praline_solidity::storage::{Layout, Place, Preimages, Step, Type};
    items!(Layout: bounded);
    items!(Place<'_>: mask);
    variants!(Step<'_>: Text(_), Key { key, kind, mapping, constant });
};
