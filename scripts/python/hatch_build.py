"""Adds the binaries in the directory PRALINE_WHEEL_OF to the wheel. That directory has the name of their system."""

import os
import re
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface
from hatchling.metadata.plugin.interface import MetadataHookInterface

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


class Links(MetadataHookInterface):
    """Links the package to the repository whose workflow builds it."""

    def update(self, metadata: dict[str, Any]) -> None:
        if repository := os.environ.get("GITHUB_REPOSITORY"):
            url = f"https://github.com/{repository}"
            metadata["urls"] = {"Source": url, "Documentation": f"{url}/blob/main/docs/python.md"}


class Binaries(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        directory = Path(os.environ.get("PRALINE_WHEEL_OF", ""))
        if directory.name not in PLATFORMS:
            raise ValueError(f"build with `scripts/package.sh wheels`, for one of {', '.join(PLATFORMS)}")
        program = "praline.exe" if directory.name.startswith("win32") else "praline"
        if not (directory / program).is_file():
            raise FileNotFoundError(directory / program)
        build_data["tag"] = f"py3-none-{platform_tag(directory)}"
        build_data["pure_python"] = False
        # As a script, the binary itself is the command: no Python stands between it and its signals.
        build_data["shared_scripts"] = {str(path): path.name for path in directory.glob("praline*")}
        build_data["extra_metadata"] = {str(path): path.name for path in directory.glob("LICENSE-*")}
