"""Runs a pytest suite by turns on eth-tester and Praline, and prints a table of its CPU time.

`scripts/bench.sh --pytest` prepares the Python environment and starts this script.
"""

import json
import os
import resource
import subprocess
import sys
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory

ROOT = Path(__file__).parents[2]
BASELINE = "web3.EthereumTesterProvider"
PROVIDERS = [BASELINE, "praline_node.PralineProvider", "praline_node.tester.EthereumTesterProvider"]


def compile_token(artifact: Path) -> None:
    sources = {"Token.sol": {"content": (ROOT / "tests/contracts/Token.sol").read_text()}}
    settings = {"evmVersion": "cancun", "outputSelection": {"*": {"*": ["abi", "evm.bytecode"]}}}
    request = json.dumps({"language": "Solidity", "sources": sources, "settings": settings})

    solc = "console.log(require('solc').compile(fs.readFileSync(0, 'utf8')))"
    output = subprocess.check_output(["node", "-e", solc], input=request, text=True, cwd=ROOT / "tests/clients")
    artifact.write_text(json.dumps(json.loads(output)["contracts"]["Token.sol"]["Token"]))


def children_cpu_seconds() -> float:
    """The sum includes the nodes, because pytest waits for each of them before it exits."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def suite_cpu_seconds(provider: str, artifact: Path) -> float:
    suite = Path(__file__).with_name("test_token.py")
    command = [sys.executable, "-m", "pytest", "--quiet", "-p", "no:cacheprovider", str(suite)]
    variables = {**os.environ, "PROVIDER_CLASS": provider, "TOKEN_ARTIFACT": str(artifact)}

    before = children_cpu_seconds()
    subprocess.run(command, cwd=artifact.parent, env=variables, stdout=sys.stderr, check=True)
    return children_cpu_seconds() - before


def main(rounds: int) -> None:
    seconds: dict[str, list[float]] = {provider: [] for provider in PROVIDERS}
    with TemporaryDirectory() as directory:
        artifact = Path(directory, "Token.json")
        compile_token(artifact)
        for _ in range(rounds):
            for provider in PROVIDERS:
                seconds[provider].append(suite_cpu_seconds(provider, artifact))

    print("| provider | median CPU time, s | range, s | ratio |\n| --- | --: | --: | --: |")
    for provider, times in seconds.items():
        ratio = median(times) / median(seconds[BASELINE])
        print(f"| `{provider}` | {median(times):.1f} | {min(times):.1f} to {max(times):.1f} | {ratio:.2f} |")


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 3)
