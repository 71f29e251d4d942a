"""Sums the coverage of several nodes, and shows it as `praline coverage` does."""

import json
from collections.abc import Collection, Iterator
from typing import Any

from ._connection import Connections
from ._node import Node

# The fields that name an item of each kind.
KINDS = {"lines": ("line",), "functions": ("line", "name"), "branches": ("line", "block", "branch")}

# Hits by path, kind and item. An undecided item has `None`.
Items = dict[tuple[Any, ...], int | None]
Files = dict[str, dict[str, Items]]


class Coverage:
    def __init__(self) -> None:
        self.files: Files = {}
        self.warnings: set[str] = set()

    def add_node(self, node: Node) -> None:
        connections = Connections(node.url, node.owner_secret, node.ipc)
        try:
            response = json.loads(connections.exchange(b'{"jsonrpc": "2.0", "id": 0, "method": "cluster_coverage"}'))
        except OSError as error:
            response = {"error": {"message": node.last_words() or error}}
        connections.close()
        if "error" in response:
            self.warnings.add(f"the counts of a node are missing: {response['error']['message']}")
        elif report := response["result"]:
            gaps = [gap["message"] for gap in report["gaps"]]
            self.add({file["path"]: _items_of(file) for file in report["files"]}, report["warnings"] + gaps)

    def add(self, files: Files, warnings: Collection[str]) -> None:
        self.warnings.update(warnings)
        for path, kinds in files.items():
            earlier = self.files.get(path)
            self.files[path] = {kind: _sum(earlier[kind], kinds[kind]) for kind in KINDS} if earlier else kinds

    def table(self) -> Iterator[str]:
        rows = [["FILE", *map(str.upper, KINDS), "UNDECIDED LINES"]]
        groups = [(path, [kinds]) for path, kinds in sorted(self.files.items())]
        for name, files in [*groups, ("total", list(self.files.values()))]:
            counts = {kind: [hits for file in files for hits in file[kind].values()] for kind in KINDS}
            rows.append([name, *map(_share, counts.values()), str(counts["lines"].count(None))])
        if rows[-1][-1] == "0":
            rows = [row[:-1] for row in rows]
        widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
        for name, *cells in rows:
            yield "  ".join([name.ljust(widths[0]), *map(str.rjust, cells, widths[1:], strict=True)])

    def lcov(self) -> Iterator[str]:
        for path, kinds in sorted(self.files.items()):
            lines, functions, branches = ({it: kinds[kind][it] or 0 for it in sorted(kinds[kind])} for kind in KINDS)
            ran = {line for (line,), hits in lines.items() if hits}
            # lcov rejects a line that ran without any of its branches, as when its condition has reverted.
            rejected = ran - {line for (line, *_), hits in branches.items() if hits}
            branches = {item: hits for item, hits in branches.items() if item[0] not in rejected}
            if not lines:
                continue
            yield f"SF:{path}"
            yield from (f"FN:{line},{name}" for line, name in functions)
            yield from (f"FNDA:{hits},{name}" for (_, name), hits in functions.items())
            for (line, block, branch), hits in branches.items():
                yield f"BRDA:{line},{block},{branch},{hits if line in ran else '-'}"
            yield from (f"DA:{line},{hits}" for (line,), hits in lines.items())
            for prefix, items in ("FN", functions), ("BR", branches), ("L", lines):
                yield f"{prefix}F:{len(items)}\n{prefix}H:{sum(map(bool, items.values()))}"
            yield "end_of_record"


def _items_of(file: dict[str, Any]) -> dict[str, Items]:
    return {
        kind: {tuple(map(item.get, key)): None if item.get("undecided") else item["hits"] for item in file[kind]}
        for kind, key in KINDS.items()
    }


def _sum(one: Items, other: Items) -> Items:
    """An item that may have run at one node was not missed. With `--skip-undecided`, that node lacks it."""
    sums: Items = {}
    for item in one | other:
        counts = [part[item] for part in (one, other) if item in part]
        hits = sum(filter(None, counts))
        if hits or (item in one and item in other):
            sums[item] = hits or (None if None in counts else 0)
    return sums


def _share(hits: list[int | None]) -> str:
    covered = sum(map(bool, hits))
    # Rounded down, so that only all is 100 %.
    return f"{covered * 1000 // len(hits) / 10} % ({covered}/{len(hits)})" if hits else "-"
