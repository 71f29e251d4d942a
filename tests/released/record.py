"""Reads which whole paths the tests in this directory have recorded."""

import re
from pathlib import Path

STATEMENT = re.compile(r"use ([\w:]+)::\{(.*?)\};|(fields|variants|items|provided)!\((\w+)(?:<.*?>)?: (.*?)\);", re.DOTALL)


def recorded_paths(source: str) -> set[str]:
    """Returns the paths of the items in a test, and of their fields, variants and methods."""
    paths, module = set(), ""
    for used_module, names, macro, owner, members in STATEMENT.findall(source):
        if used_module:
            module = used_module
            paths |= {f"{module}::{name}" for name in re.findall(r"\w+", names)}
            continue

        if macro == "variants":
            # A variant's fields are recorded together with it.
            members = re.sub(r"\{.*?\}", "", members, flags=re.DOTALL)
        paths |= {f"{module}::{owner}::{name}" for name in re.findall(r"\b[^\W_]\w*", members)}
    return paths


def read_record(directory: Path) -> set[str]:
    """Returns the paths in all generated tests of a directory."""
    tests = (path for path in directory.glob("*.rs") if path.name != "lib.rs")
    return {recorded for path in tests for recorded in recorded_paths(path.read_text())}
