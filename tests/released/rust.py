"""Reads the items of a Rust crate from its sources, without a compiler. Expands simple `macro_rules!` macros."""

import re
from dataclasses import dataclass, field
from itertools import takewhile

LITERAL = r"""b?r(#*)"[\s\S]*?"\2|b?"(?:[^"\\]|\\[\s\S])*"|b?'(?:[^'\\]|\\.[^']*)\'"""
TOKEN = re.compile(rf"\s+|//.*|/\*[\s\S]*?\*/|({LITERAL}|'?\w+|::|->|=>|.)")
CLOSERS = {"(": ")", "[": "]", "{": "}"}
KINDS = {"mod", "use", "struct", "enum", "trait", "fn", "const", "static", "type", "impl", "extern", "macro_rules"}
# The features that only tests and fuzzers enable. All others count as enabled.
OPTIONAL = ("test-utils", "fuzzing", "failpoints")


class Group(list):
    """The tokens between a pair of brackets."""

    def __init__(self, opener, tokens=()):
        super().__init__(tokens)
        self.opener = opener


def is_group(token, opener):
    return isinstance(token, Group) and token.opener == opener


def tokenize(source):
    stack = [Group("")]
    for token in filter(None, (match[1] for match in TOKEN.finditer(source))):
        if token in CLOSERS:
            stack.append(Group(token))
        elif token in CLOSERS.values():
            stack[-2].append(stack.pop())
        else:
            stack[-1].append(token)
    return stack[0]


def text(tokens):
    tokens = tokens[:-1] if len(tokens) > 2 and tokens[-1] == "," else tokens
    words = (t.opener + text(t) + CLOSERS[t.opener] if isinstance(t, Group) else t for t in tokens)
    return re.sub(r" ?(::|<) ?| (?=[,:;>])|(?<=&) |(?<=\w) (?=\()", r"\1", " ".join(words))


def split(tokens):
    """Splits at the commas outside of angle brackets."""
    parts, depth = [[]], 0
    for token in tokens:
        depth += (token == "<") - (token == ">")
        if token == "," and depth == 0:
            parts.append([])
        else:
            parts[-1].append(token)
    return [part for part in parts if part]


def attributes(tokens):
    """Returns the attributes at the start as text, and the other tokens."""
    found = []
    while tokens[:1] == ["#"]:
        end = 3 if tokens[1] == "!" else 2
        found.append(text(tokens[end - 1]))
        tokens = tokens[end:]
    return " ".join(found), tokens


def variables(tokens):
    return re.findall(r"\$ (\w+)", text(tokens))


def bind(pattern, tokens, at, follow=None):
    """Matches a macro's pattern. Returns the values of its variables and the next position, or None.

    A value is a list of tokens, or a tuple of values for a repetition.
    """
    values, index = {}, 0
    while index < len(pattern):
        token, rest = pattern[index], pattern[index + 1 :]
        if token == "$" and isinstance(rest[0], Group):
            separator = None if rest[1] in ("*", "+", "?") else rest[1]
            rounds = []
            while at < len(tokens) and (matched := bind(rest[0], tokens, at, separator)):
                rounds.append(matched[0])
                at = matched[1]
                if separator and tokens[at : at + 1] != [separator]:
                    break
                at += bool(separator)
            values |= {name: tuple(round[name] for round in rounds) for name in variables(rest[0])}
            index += 4 if separator else 3
            continue
        if at == len(tokens):
            return None
        end = at + 1
        if token == "$":
            if rest[2] in ("ty", "expr", "meta"):
                stop = rest[3] if len(rest) > 3 else follow
                end = tokens.index(stop, at) if stop in tokens[at:] else len(tokens)
            elif rest[2] == "ident" and not str(tokens[at]).isidentifier():
                return None
            values[rest[0]] = tokens[at:end]
            index += 3
        elif isinstance(token, Group):
            if not (matched := is_group(tokens[at], token.opener) and bind(token, tokens[at], 0)):
                return None
            values |= matched[0]
        elif token != tokens[at]:
            return None
        at, index = end, index + 1
    return values, at


def substitute(body, values):
    """Returns a macro's body with the values of its variables."""
    result, tokens = [], iter(body)
    for token in tokens:
        if token != "$":
            result.append(Group(token.opener, substitute(token, values)) if isinstance(token, Group) else token)
        elif isinstance(name := next(tokens), Group):
            separator = list(takewhile(lambda mark: mark not in ("*", "+", "?"), tokens))
            repeated = {key: values[key] for key in variables(name) if isinstance(values.get(key), tuple)}
            for number, round in enumerate(zip(*repeated.values())):
                result += separator * (number > 0) + substitute(name, values | dict(zip(repeated, round)))
        else:
            result += values.get(name, [name])
    return result


@dataclass(eq=False)
class Item:
    """An item of a module or an `impl`. `tokens` follow its name; `gate` is the optional feature that it needs."""

    kind: str
    name: str
    is_public: bool = True
    gate: tuple = ()
    attributes: str = ""
    tokens: list = field(default_factory=list)
    parent: "Item" = None
    children: list = field(default_factory=list)

    @property
    def root(self):
        return self.parent.root if self.parent else self


def gate_of(attribute_text, crate):
    """Returns `(crate, feature)` for an item behind an optional feature, None for one of tests, and else `()`."""
    for condition in re.findall(r"\bcfg\((\S+(?: [^()]*\)+)?)", attribute_text):
        feature = next((name for name in OPTIONAL if f'"{name}"' in condition), None)
        if feature and not condition.startswith("not"):
            return (crate, feature)
        if condition.startswith(("test)", "all(test")):
            return None
    return ()


def imports(tokens, prefix=()):
    """Yields the name and the path of each import of a `use`."""
    for part in split(tokens):
        path = [*prefix, *(token for token in part if token != "::")]
        if isinstance(path[-1], Group):
            yield from imports(path[-1], path[:-1])
        else:
            alias = path[-1] if path[-2:-1] == ["as"] else None
            path = path[:-2] if alias else path
            path = path[:-1] if path[-1] == "self" else path
            yield alias or path[-1], path


def parse(parent, tokens, directory, macros, outer_gate=()):
    """Adds the items among the tokens to `parent`. `directory` has the files of its modules."""
    while tokens:
        attribute_text, tokens = attributes(tokens)
        if not tokens:
            return
        is_public = tokens[0] == "pub" and not is_group(tokens[1], "(")
        # What the parts of `chain` hide is only between them.
        is_public &= not (parent.root.name.startswith("praline_chain_") and "doc(hidden)" in attribute_text)
        first = next(i for i, t in enumerate(tokens) if isinstance(t, str) and (t in KINDS or t in ("!", ";")))
        first += tokens[first] == "const" and tokens[first + 1] == "fn"
        kind = tokens[first]
        has_block = kind not in ("use", "const", "static", "type")
        end = next(i for i, t in enumerate(tokens) if t == ";" or (has_block and is_group(t, "{")))
        head, rest, tokens = tokens[:first], tokens[first + 1 : end + 1], tokens[end + 1 :]
        gate = gate_of(attribute_text, parent.root.name)
        # A module with a `path` is the private code for one operating system.
        if gate is None or kind in (";", "extern") or (kind == "mod" and "path =" in attribute_text):
            continue
        gate = gate or outer_gate
        if kind == "use":
            for name, path in imports(rest[:-1]):
                parent.children.append(Item(kind, name, is_public, gate, attribute_text, path, parent))
        elif kind == "macro_rules":
            macros[rest[1]] = rest[2]
            if "macro_export" in attribute_text:
                parent.root.children.append(Item("macro", rest[1], parent=parent.root))
        elif kind == "!" and head[-1].startswith("if_"):
            parse(parent, rest[0], directory, macros, (head[0], head[-1][3:].replace("_", "-")))
        elif kind == "!":
            rule = macros.get(head[-1]) if head[-1] != "feature_gate" else None
            if rule:
                parse(parent, substitute(rule[2], bind(rule[0], rest[0], 0)[0]), directory, macros, gate)
        else:
            name, rest = ("", rest) if kind == "impl" else (rest[0], rest[1:])
            item = Item(kind, name, is_public, gate, f"{attribute_text} {text(head)}", rest, parent)
            parent.children.append(item)
            if kind == "mod" and rest == [";"]:
                path = directory / f"{name}.rs"
                rest = [tokenize((path if path.exists() else directory / name / "mod.rs").read_text())]
            if kind in ("mod", "impl", "trait"):
                parse(item, rest[-1], directory / name, macros, gate)
            # jsonrpsee replaces the trait with one for clients, whose methods all have a body.
            if "rpc(client" in attribute_text:
                item.kind, item.name = "generated", f"{name}Client"


def read_crate(name, path, macros):
    """Returns the root module of the crate whose `lib.rs` is at `path`. `macros` collects the macros of all crates."""
    crate = Item("mod", name)
    parse(crate, tokenize(path.read_text()), path.parent, macros)
    return crate
