"""Adds the binaries to the wheel.

A release takes them from the directory PRALINE_WHEEL_OF, which has the name of their system. Without that variable, as
in `pip install` from a git URL, the wheel is only for this machine. Its binary is then taken from the directory
PRALINE_BUILT, or built by cargo with the profile PRALINE_PROFILE, which is `dev` by default.
"""

import json
import os
import re
import shutil
import subprocess
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface
from packaging.tags import platform_tags

WORKSPACE = Path(__file__).resolve().parents[2]
# The oldest systems: the glibc of scripts/package.sh, and Rust's defaults for macOS.
PLATFORMS = {
    "linux-x64": "manylinux_2_28_x86_64",
    "linux-arm64": "manylinux_2_28_aarch64",
    "darwin-x64": "macosx_10_12_x86_64",
    "darwin-arm64": "macosx_11_0_arm64",
    "win32-x64": "win_amd64",
}


def platform_tag(directory: Path) -> str:
    """Returns the wheel's platform. Binaries from PRALINE_BUILT may need a newer glibc than released ones."""
    binaries = (path.read_bytes() for path in directory.glob("praline*"))
    needed = [int(minor) for binary in binaries for minor in re.findall(rb"GLIBC_2\.(\d+)\0", binary)]
    return PLATFORMS[directory.name].replace("manylinux_2_28", f"manylinux_2_{max([28, *needed])}")


def released_binaries(directory: Path) -> list[Path]:
    """Returns the binaries that scripts/package.sh has built for one system."""
    if directory.name not in PLATFORMS:
        raise ValueError(f"build with `scripts/package.sh wheels`, for one of {', '.join(PLATFORMS)}")
    program = "praline.exe" if directory.name.startswith("win32") else "praline"
    if not (directory / program).is_file():
        raise FileNotFoundError(directory / program)
    return list(directory.glob("praline*"))


def local_binary() -> Path:
    """Returns the binary for a wheel that stays on this machine, and builds it if necessary."""
    if built := os.environ.get("PRALINE_BUILT"):
        return Path(built, "praline.exe" if os.name == "nt" else "praline").resolve(strict=True)
    if not shutil.which("cargo"):
        raise FileNotFoundError("cargo was not found. Building Praline from source needs Rust, a C compiler and Perl.")
    profile = os.environ.get("PRALINE_PROFILE") or "dev"
    flags = ["--locked", "--bin=praline", f"--profile={profile}", "--message-format=json-render-diagnostics"]
    messages = map(json.loads, subprocess.check_output(["cargo", "build", *flags], cwd=WORKSPACE).splitlines())
    return next(Path(message["executable"]) for message in messages if message.get("executable"))


class Metadata(MetadataHookInterface):
    """Marks a local wheel as private, and links a release to the repository whose workflow builds it."""

    def update(self, metadata: dict[str, Any]) -> None:
        metadata["classifiers"] = ["Framework :: Pytest", "Typing :: Typed"]
        if "PRALINE_WHEEL_OF" not in os.environ:
            # PyPI refuses a package with this classifier. A local wheel lacks the licence notices of its libraries.
            metadata["classifiers"].append("Private :: Do Not Upload")
        elif repository := os.environ.get("GITHUB_REPOSITORY"):
            url = f"https://github.com/{repository}"
            metadata["urls"] = {"Source": url, "Documentation": f"{url}/blob/main/docs/python.md"}


class Binaries(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if "PRALINE_WHEEL_OF" in os.environ:
            directory = Path(os.environ["PRALINE_WHEEL_OF"])
            binaries, platform = released_binaries(directory), platform_tag(directory)
        else:
            directory = WORKSPACE
            binaries, platform = [local_binary()], next(platform_tags())
        build_data["tag"] = f"py3-none-{platform}"
        build_data["pure_python"] = False
        # As a script, the binary itself is the command: no Python stands between it and its signals.
        build_data["shared_scripts"] = {str(path): path.name for path in binaries}
        build_data["extra_metadata"] = {str(path): path.name for path in directory.glob("LICENSE-*")}
