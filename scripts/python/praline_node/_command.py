"""Makes the command line of a node."""

import os
from collections.abc import Iterator, Mapping
from functools import cache
from importlib import metadata
from pathlib import Path

from ._errors import PralineError


def command(options: Mapping[str, object]) -> list[str]:
    flags = [flag for name, value in options.items() for flag in _flags(name, value)]
    return [os.environ.get("PRALINE_BINARY") or _installed(), *flags]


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
