"""What `scripts/package.sh wheels` and `scripts/pack.sh` build, as pip installs it."""

import os
import re
import shlex
import subprocess
import sys
from importlib import metadata
from pathlib import Path

import praline_node
import pytest

INSTALL = ["-m", "pip", "install", "--no-index", "--no-deps", "--no-compile", "--find-links", os.environ["WHEELS"]]
PLATFORMS = {
    "linux-x64": "manylinux_2_28_x86_64",
    "linux-arm64": "manylinux_2_28_aarch64",
    "darwin-x64": "macosx_13_0_x86_64",
    "darwin-arm64": "macosx_15_0_arm64",
    "win32-x64": "win_amd64",
}


@pytest.mark.parametrize("command", ["praline", "praline-node"])
def test_the_command_has_the_version_of_the_package(command):
    printed = subprocess.check_output([Path(sys.executable).with_name(command), "--version"], text=True)
    assert printed.replace("-rc.", "rc") == f"praline {metadata.version('praline-node')}\n"


def test_the_package_is_installed_with_types_and_licences():
    assert Path(praline_node.__file__).is_relative_to(sys.prefix)
    files = {file.name: file for file in metadata.files("praline-node")}
    assert {"py.typed", "LICENSE-MIT", "LICENSE-APACHE"} <= files.keys()
    assert "the real notices" in files["LICENSE-THIRD-PARTY"].read_text()


def test_the_package_links_to_its_guide():
    links = metadata.metadata("praline-node").get_all("Project-URL")
    assert "Documentation, https://github.com/example/praline/blob/main/docs/python.md" in links


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux has glibc")
def test_the_tag_names_the_glibc_that_the_binary_needs():
    headers = subprocess.check_output(["objdump", "-p", Path(sys.executable).with_name("praline")], text=True)
    needed = max(28, *map(int, re.findall(r"GLIBC_2\.(\d+)", headers)))
    assert f"manylinux_2_{needed}_" in metadata.distribution("praline-node").read_text("WHEEL")


@pytest.mark.parametrize("system", [system for system in PLATFORMS if system != os.environ["SYSTEM"]])
def test_pip_picks_the_binaries_of_a_system(python, project, system):
    python(*INSTALL, "--target", "installed", "--platform", PLATFORMS[system], "praline-node")
    suffix = ".exe" if system.startswith("win32") else ""
    found = {file.name: file.read_text() for file in (project / "installed/bin").iterdir()}
    assert "praline_node.__main__" in found.pop("praline-node")
    assert found == {name + suffix: f"{name} for {system}\n" for name in ("praline", "praline-simulator")}


def test_an_installation_in_a_directory_runs_its_own_binary(python, project):
    python(*INSTALL, "--target", "installed", "praline-node")
    program = (
        "import praline_node, psutil; p = praline_node.PralineProvider(); print(psutil.Process().children()[0].exe())"
    )
    assert python("-c", program, PYTHONPATH="installed", PATH="") == f"{project}/installed/bin/praline\n"


def test_only_a_local_wheel_is_private(python, project):
    pack = [Path(__file__).parents[2] / "scripts/pack.sh", "python", "--out", project / "my packages"]
    printed = subprocess.check_output(pack, env=os.environ | {"PRALINE_BUILT": Path(sys.executable).parent}, text=True)
    python("-m", *shlex.split(re.search("pip install .*", printed)[0]), "--no-deps", "--target", "installed")
    (local,) = metadata.distributions(path=[str(project / "installed")])
    assert "Private :: Do Not Upload" in local.metadata.get_all("Classifier")
    assert metadata.metadata("praline-node").get_all("Classifier") == ["Framework :: Pytest", "Typing :: Typed"]
    assert subprocess.check_output([project / "installed/bin/praline", "--version"]).startswith(b"praline ")
