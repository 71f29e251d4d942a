#!/usr/bin/env python3
"""Writes the compile-only tests in this directory from the sources of a release: `generate.py COMMIT`."""

import re
import subprocess
import sys
import tempfile
import textwrap
from itertools import groupby
from pathlib import Path

from record import read_record, recorded_paths
from rust import Group, attributes, is_group, read_crate, split, text

HERE = Path(__file__).resolve().parent
# The members in the order of their dependencies, by their directories below `src`.
NAMES = ("types", "chain", "consensus", "net", "replica", "upstream", "solidity", "rpc", "tab")
# These have no API of their own: what a member exports of them counts as that member's items.
PARTS = {f"chain/{part}": f"praline_chain_{part}" for part in ("hot", "core", "runs")}
PARTS["output"] = "praline_output"
MEMBERS = {name: f"praline_{name}" for name in NAMES}
MEMBERS |= {"simulator": "simulator", "praline": "praline"}
# The argument for a type parameter of each name.
ARGUMENTS = {"RT": "praline_net::Tokio"}

crates = {}
# What earlier releases have frozen. A hidden item is recorded only if its whole path is among
# these.
RECORDED = read_record(HERE)
# The items that have at least one path on which nothing is hidden.
documented = set()


def lookup(module, name, seen=()):
    """Returns the definitions that a name in a module stands for. Those of other projects are paths."""
    found = []
    for item in module.children:
        if item.name == name and item not in seen:
            found += resolve(module, item.tokens, (*seen, item)) if item.kind == "use" else [item]
    return found


def resolve(module, path, seen=()):
    starts = {"crate": module.root, "self": module, "super": module.parent}
    found = [starts[path[0]]] if path[0] in starts else lookup(module, path[0], seen)
    found = found or [crates.get(path[0], path[0])]
    for name in path[1:]:
        scope = next((item for item in found if isinstance(item, str) or item.kind == "mod"), None)
        if isinstance(scope, str):
            found = [f"{scope}::{name}"]
        elif scope:
            found = [scope.parent] if name == "super" else lookup(scope, name, seen)
    return found


def is_hidden(attribute_text: str) -> bool:
    return "doc(hidden)" in attribute_text


def exports(module, path, gate=(), is_in_hidden=False):
    """Yields the module's path, the gate, the name and the definition of each frozen path below a module."""
    modules, names = [], {}
    for item in module.children:
        if item.is_public and item.kind != "impl":
            for target in resolve(module, item.tokens, (item,)) if item.kind == "use" else [item]:
                hides = is_in_hidden or any(is_hidden(getattr(part, "attributes", "")) for part in (item, target))
                if not isinstance(target, str) and target.kind == "mod":
                    modules += [(item, target, hides)] * target.is_public
                elif hides and f"{path}::{item.name}" not in RECORDED:
                    continue
                elif item.name not in names or not item.gate:
                    names[item.name] = (path, gate or item.gate, item.name, target)
                    if not hides:
                        documented.add(target)
    yield from sorted(names.values(), key=lambda export: export[1:3])
    for item, target, hides in sorted(modules, key=lambda found: found[0].name):
        yield from exports(target, f"{path}::{item.name}", gate or item.gate, hides)


def descendants(module):
    for item in module.children:
        yield item
        if item.kind == "mod":
            yield from descendants(item)


def type_of(item, name):
    """Returns the type with arguments for its parameters."""
    if item.tokens[0] != "<":
        return name
    end = max(index for index, token in enumerate(item.tokens) if token == ">")
    parameters = [part[0] for part in split(item.tokens[1:end])]
    arguments = ["'_" if parameter[0] == "'" else ARGUMENTS.get(parameter, "()") for parameter in parameters]
    return f"{name}<{', '.join(arguments)}>"


def pattern(body, attribute_text, is_struct, is_frozen=lambda *_: True):
    """Returns the pattern of all frozen fields that other crates see; None for a struct without any."""
    fields = [attributes(part) for part in split(body)]
    visible = [field for field in fields if not is_struct or (field[1][0] == "pub" and not is_group(field[1][1], "("))]
    if body.opener == "(":
        return f"({', '.join('_' for _ in fields)})" if visible == fields else None
    named = [(tokens[tokens.index(":") - 1], field_attributes) for field_attributes, tokens in visible]
    names = [name for name, field_attributes in named if is_frozen(name, field_attributes)]
    if is_struct and not names:
        return None
    return f" {{ {', '.join(names + ['..'] * (len(names) < len(fields) or 'non_exhaustive' in attribute_text))} }}"


def qualified(tokens, module, paths):
    """Returns the tokens with each imported or defined name as a path that other crates can use."""
    result = []
    for index, token in enumerate(tokens):
        if isinstance(token, Group):
            token = Group(token.opener, qualified(token, module, paths))
        elif tokens[index + 1 : index + 2] == [":"] and is_group(tokens, "("):
            token = token if token == "self" else "_"
        elif tokens[index - 1 : index] != ["::"] and (token[0].isupper() or tokens[index + 1 : index + 2] == ["::"]):
            token = next((paths.get(target, target) for target in lookup(module, token)), ARGUMENTS.get(token, token))
        result.append(token)
    return result


def shapes(item, name, paths, methods):
    """Yields the statements that compile only while a type or a trait keeps its shape."""

    def is_frozen(member: str, attribute_text: str) -> bool:
        return (item in documented and not is_hidden(attribute_text)) or f"{paths[item]}::{member}" in RECORDED

    body = next((token for token in reversed(item.tokens) if isinstance(token, Group)), None)
    if item.kind == "struct" and body and (fields := pattern(body, item.attributes, True, is_frozen)):
        yield f"fields!({type_of(item, name)}: {fields.strip()});"
    if item.kind == "enum":
        variants = [
            variant + (pattern(rest[0], attribute_text, False) if rest and rest[0] != "=" else "")
            for attribute_text, (variant, *rest) in map(attributes, split(body))
            if is_frozen(variant, attribute_text)
        ]
        is_open = "non_exhaustive" in item.attributes or len(variants) < len(split(body))
        yield f"variants!({type_of(item, name)}: {', '.join(variants)}{'; _' * is_open});"
    members = methods.get(item, [])
    if item.kind == "trait":
        required = [child for child in item.children if child.kind == "type" or is_declaration(child)]
        members = [child for child in item.children if child not in required]
        yield f"impl<Base: {type_of(item, name)}> {type_of(item, name)} for Stub<Base> {{"
        for child in required:
            signature = "" if child.kind == "type" else text(qualified(child.tokens[:-1], item.parent, paths))
            ending = " { loop {} }" if child.kind == "fn" else f" = Base::{child.name};"
            yield f"    {'async ' * child.attributes.endswith('async')}{child.kind} {child.name}{signature}{ending}"
        yield "}"
    members = [member for member in members if is_frozen(member.name, member.attributes)]
    # The arguments of a generic function cannot be inferred without a call.
    plain = [member.name for member in members if member.tokens[0] != "<" and "impl" not in text(member.tokens[:1])]
    if plain:
        yield f"{'provided' if item.kind == 'trait' else 'items'}!({type_of(item, name)}: {' '.join(plain)});"


def is_declaration(item):
    return item.tokens[-1] == ";" and (item.kind == "fn" or "=" not in item.tokens)


def inherent_items():
    """Returns the public functions and constants of each type."""
    methods = {}
    for block in (item for crate in crates.values() for item in descendants(crate) if item.kind == "impl"):
        header = text(block.tokens[:-1])
        # Other parameters would need arguments that meet the bounds of this block.
        if match := re.fullmatch(r"(?:<(?:RT: \w+|'\w+)> ?)?(\w+)(?:<(?:RT|'\w+)>)?", header):
            for target in lookup(block.parent, match[1]):
                methods.setdefault(target, []).extend(child for child in block.children if child.is_public)
    return methods


def test_of(crate, paths, methods):
    """Yields the lines of a crate's test: a block for each of its public modules."""
    for (path, gate), group in groupby(exports(crate, crate.name), key=lambda export: export[:2]):
        group = [export[2:] for export in group]
        lines = [f"use {path}::{{{', '.join(name for name, _ in group)}}};"]
        for name, item in group:
            if paths.get(item) == f"{path}::{name}":
                lines += shapes(item, name, paths, methods)
        # Cargo.toml enables the features of all other crates.
        if gate[:1] == ("praline",):
            yield f'#[cfg(feature = "{gate[1]}")]'
        if len(lines) == 1:
            yield f"const _: () = {{ {lines[0]} }};"
        else:
            yield from ["const _: () = {", *(f"    {line}" for line in lines), "};"]


def wrapped(line):
    indent = " " * (len(line) - len(line.lstrip()) + 4)
    return textwrap.fill(line, 120, subsequent_indent=indent, break_long_words=False, break_on_hyphens=False)


def read_release(commit):
    macros = {}
    with tempfile.TemporaryDirectory() as directory:
        archive = subprocess.check_output(["git", "archive", commit, "src"], cwd=HERE.parent.parent)
        subprocess.run(["tar", "-xC", directory], input=archive, check=True)
        for member, name in (MEMBERS | PARTS).items():
            path = Path(directory, "src", member, "lib.rs")
            # The second pass knows the macros that are defined after their first use.
            for _ in range(2 * path.exists()):
                crates[name] = read_crate(name, path, macros)


def main(commit):
    read_release(commit)
    paths, methods = {}, inherent_items()
    for crate in (crate for name, crate in crates.items() if name not in PARTS.values()):
        for path, _, name, item in exports(crate, crate.name):
            if not isinstance(item, str) and (item.root is crate or item.root.name in PARTS.values()):
                paths.setdefault(item, f"{path}::{name}")

    tests = {}
    for member, name in MEMBERS.items():
        if name in crates:
            lines = [f"// The public paths and shapes of `{name}` at {commit}. Written by generate.py.", ""]
            lines += map(wrapped, test_of(crates[name], paths, methods))
            tests[HERE / f"{member}.rs"] = "\n".join(lines) + "\n"

    if lost := RECORDED.difference(*map(recorded_paths, tests.values())):
        sys.exit(f"The record would lose these paths, so nothing was written: {', '.join(sorted(lost))}")
    for path, source in tests.items():
        path.write_text(source)


if __name__ == "__main__":
    main(sys.argv[1])
