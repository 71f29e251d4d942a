"""Makes the command line and the environment of a node."""

import os
from collections.abc import Collection, Iterator, Mapping
from functools import cache
from importlib import metadata
from pathlib import Path

from ._errors import PralineError

# Every user can read a command line, so these keywords become environment variables. Some have several names.
SECRETS = {
    name: f"PRALINE_{names[0].upper()}"
    for names in [
        ("account", "wallet.accounts"),
        ("mnemonic", "wallet.mnemonic"),
        ("seed", "wallet.seed"),
        ("mnemonic_seed_unsafe",),
        ("fork_url", "rpc_url", "fork", "fork.url"),
        ("fork_header", "fork_headers"),
        ("fork_username", "fork.username"),
        ("fork_password", "fork.password"),
        ("fork_sources",),
        ("networks",),
        ("rpc_endpoint",),
    ]
    for name in names
}
# The node refuses two of these as flags, but lets one win among variables.
MNEMONIC_SOURCES = ("mnemonic", "mnemonic_random", "mnemonic_seed_unsafe", "seed", "deterministic")


def program() -> str:
    return os.environ.get("PRALINE_BINARY") or _installed()


def command(options: Mapping[str, object], inherited: Collection[str] | None) -> tuple[list[str], dict[str, str]]:
    """Returns arguments and environment. `inherited` limits the PRALINE_ variables of this process that apply."""
    flags = {name: list(_flags(name, value)) for name, value in options.items()}
    sources = [name for name in MNEMONIC_SOURCES if flags.get(name)]
    if len(sources) > 1:
        raise PralineError(f"`{sources[0]}` cannot be used with `{sources[1]}`")

    def applies(setting: str) -> bool:
        return (inherited is None or setting in inherited) and not (sources and setting.lower() in MNEMONIC_SOURCES)

    arguments = [program()]
    environment = {
        name: value
        for name, value in os.environ.items()
        if not name.startswith("PRALINE_") or applies(name.removeprefix("PRALINE_"))
    }
    variables = {}
    for name, words in flags.items():
        if name in SECRETS and words and options[name] is not True:
            variables[SECRETS[name]] = ",".join(word.partition("=")[2] for word in words)
        else:
            arguments += words
    # The node then treats their keys as test keys, unlike those that it inherits.
    return arguments, environment | variables | {"PRALINE_OPTION_VARIABLES": ",".join(variables)}


def _flags(name: str, value: object) -> Iterator[str]:
    flag = "--" + name.replace("_", "-")
    if value is True:
        yield flag
    elif isinstance(value, list | tuple):
        for item in value:
            yield from _flags(name, item)
    elif name == "networks" and isinstance(value, Mapping):
        yield from (f"{flag}={network}={url}" for network, url in value.items())
    elif isinstance(value, bytes):
        yield f"{flag}=0x{bytes(value).hex()}"
    elif value is not None and value is not False:
        if not isinstance(value, str | int | float | os.PathLike):
            raise TypeError(f"`{name}` takes a text, number, path, bool or a list of them, not {type(value).__name__}")
        yield f"{flag}={value}"


@cache
def _installed() -> str:
    name = "praline.exe" if os.name == "nt" else "praline"
    packages = Path(__file__).parent.parent
    owners = metadata.distributions(name="praline-node", path=[str(packages)])
    recorded = [Path(file.locate()) for owner in owners for file in owner.files or [] if file.name == name]
    # `pip install --target` moves the scripts after it has recorded them.
    for path in [packages / "bin" / name, *recorded]:
        if path.is_file():
            return os.path.normpath(path)
    raise PralineError(f"`{name}` is missing: install the wheel of praline-node, or name a binary in PRALINE_BINARY")
