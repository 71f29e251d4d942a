"""Adds the binaries in the directory PRALINE_WHEEL_OF to the wheel. That directory has the name of their system."""

import os
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface

# The oldest systems: the glibc of scripts/package.sh, and Rust's defaults for macOS.
PLATFORMS = {
    "linux-x64": "manylinux_2_28_x86_64",
    "linux-arm64": "manylinux_2_28_aarch64",
    "darwin-x64": "macosx_10_12_x86_64",
    "darwin-arm64": "macosx_11_0_arm64",
    "win32-x64": "win_amd64",
}


class Binaries(BuildHookInterface):  # type: ignore[type-arg]
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        directory = Path(os.environ.get("PRALINE_WHEEL_OF", ""))
        if directory.name not in PLATFORMS:
            raise ValueError(f"build with `scripts/package.sh wheels`, for one of {', '.join(PLATFORMS)}")
        program = "praline.exe" if directory.name.startswith("win32") else "praline"
        if not (directory / program).is_file():
            raise FileNotFoundError(directory / program)
        build_data["tag"] = f"py3-none-{PLATFORMS[directory.name]}"
        build_data["pure_python"] = False
        # As a script, the binary itself is the command: no Python stands between it and its signals.
        build_data["shared_scripts"] = {str(path): path.name for path in directory.glob("praline*")}
        build_data["extra_metadata"] = {str(path): path.name for path in Path(self.root).parents[1].glob("LICENSE-*")}
