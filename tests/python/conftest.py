"""A compiled project, ways to run pytest in it, and the counts for scripts/test.sh."""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
GUIDE = (ROOT / "docs/python.md").read_text()


def pytest_terminal_summary(terminalreporter):
    passed, failed, errors, skipped = (
        terminalreporter.stats.get(outcome, []) for outcome in ("passed", "failed", "error", "skipped")
    )
    with open(os.environ.get("PRALINE_COUNTS", os.devnull), "a") as counts:
        print("wheel", len(passed), len(failed + errors), len(skipped), file=counts)
    with open(os.environ.get("PRALINE_SKIPS", os.devnull), "a") as skips:
        skips.writelines(f"{report.nodeid}: {report.longrepr[2]}\n" for report in skipped)


@pytest.fixture(scope="session")
def guide():
    return GUIDE


@pytest.fixture(scope="session")
def compiled(tmp_path_factory):
    """A project of Foundry with the guide's files: its blocks of code that begin with a file's name."""
    project = tmp_path_factory.mktemp("compiled")
    (project / "src").mkdir()
    for text, name in re.findall(r"^```\w+\n((?://|#) (\S+\.\w+)\n.*?)^```", GUIDE, re.MULTILINE | re.DOTALL):
        (project / name).write_text(text)
    sources = {"src/Vault.sol": {"content": (project / "src/Vault.sol").read_text()}}
    # This source is no part of the project, so the node knows nothing of its contract.
    sources["Reverter.sol"] = {"content": (ROOT / "tests/contracts/Reverter.sol").read_text()}
    settings = {"evmVersion": "cancun", "outputSelection": {"*": {"*": ["abi", "metadata", "evm"]}}}
    request = json.dumps({"language": "Solidity", "sources": sources, "settings": settings})
    solc = "fs.writeFileSync(process.argv[1], require('solc').compile(fs.readFileSync(0, 'utf8')))"
    subprocess.run(
        ["node", "-e", solc, project / "solc.json"], input=request.encode(), cwd=ROOT / "tests/clients", check=True
    )
    output = json.loads((project / "solc.json").read_text())
    for source, file in ("src/Vault.sol", "out/Vault.sol/Vault.json"), ("Reverter.sol", "Reverter.json"):
        contract = output["contracts"][source][Path(source).stem]
        artifact = {
            "abi": contract["abi"],
            "metadata": json.loads(contract["metadata"]),
            "id": output["sources"][source]["id"],
        }
        for kind in "bytecode", "deployedBytecode":
            code = contract["evm"][kind]
            artifact[kind] = {"object": "0x" + code["object"], "sourceMap": code["sourceMap"]}
        (project / file).parent.mkdir(parents=True, exist_ok=True)
        (project / file).write_text(json.dumps(artifact))
    return project


@pytest.fixture
def project(compiled, tmp_path):
    return shutil.copytree(compiled, tmp_path / "project")


@pytest.fixture
def python(project):
    """Runs Python in the project, checks its exit code, and returns its output."""

    def run(*arguments, code=0, **variables):
        environment = {**os.environ, "COLUMNS": "80", **variables}
        command = [sys.executable, *arguments]
        ended = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True, check=False)
        assert ended.returncode == code, ended.stdout + ended.stderr
        return ended.stdout + ended.stderr

    return run


@pytest.fixture
def deploy(compiled):
    def deploy(w3, file):
        artifact = json.loads((compiled / file).read_text())
        sent = w3.eth.contract(abi=artifact["abi"], bytecode=artifact["bytecode"]["object"]).constructor().transact()
        return w3.eth.contract(w3.eth.get_transaction_receipt(sent)["contractAddress"], abi=artifact["abi"])

    return deploy
