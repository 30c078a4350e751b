"""The process of one side. It reads calls as lines of JSON, [name, arguments...], and prints each result."""

import ctypes
import json
import sys


class Calls:
    def each(self, name: str, arguments: list[object]) -> None:
        call = getattr(self, name)
        for one in arguments:
            call(one)

    def syncs(self) -> int:
        """See syncs.c."""
        return int(ctypes.CDLL(None).counted_syncs())

    def serve(self) -> None:
        for line in sys.stdin:
            name, *arguments = json.loads(line)
            print(json.dumps(getattr(self, name)(*arguments)), flush=True)
