"""The command `praline-node`, which `uvx` and `pipx run` look for. It runs `praline`."""

import os
import signal
import subprocess
import sys

from ._command import program
from ._errors import PralineError


def main() -> None:
    try:
        arguments = [program(), *sys.argv[1:]]
        if sys.platform == "win32":
            # Windows cannot replace a process. Ctrl-C reaches the node, too, which decides when to end.
            signal.signal(signal.SIGINT, lambda *_: None)
            sys.exit(subprocess.call(arguments))
        os.execvp(arguments[0], arguments)
    except (OSError, PralineError) as error:
        sys.exit(f"cannot run praline: {error}")


if __name__ == "__main__":
    main()
