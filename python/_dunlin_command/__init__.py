"""The command `dunlin`: starts the program that the build has put into this folder.

This is a package of its own, so that a command does not wait for `import dunlin`.
"""

import os
import signal
import sys

MISSING = """\
dunlin: this command was not built, because CLI11 2.1 was missing when pip compiled the package.
Install CLI11 and OpenSSL 3 (on Debian: apt-get install libcli11-dev libssl-dev; on macOS: brew install cli11 openssl@3).
Then repeat your `pip install`
with --force-reinstall --no-cache-dir. The Python package works without the command."""


def _is_compiled_program(path: str) -> bool:
    """A script may be this command again."""
    try:
        with open(path, "rb") as file:
            return file.read(2) != b"#!" and os.access(path, os.X_OK)
    except OSError:
        return False


def main() -> None:
    # Without a program of its own, this command must not hide one that was installed with CMake.
    for folder in [os.path.dirname(__file__), *filter(os.path.isabs, os.get_exec_path())]:
        program = os.path.join(folder, "dunlin")
        if _is_compiled_program(program):
            for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them, and the program would inherit that
                signal.signal(number, signal.SIG_DFL)
            os.execv(program, [program, *sys.argv[1:]])
    sys.exit(MISSING)
