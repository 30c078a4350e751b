"""What a process has used, seen from outside, so that measuring gives it no work. It needs Linux."""
import os
import re
import subprocess
import time
from pathlib import Path


def cpu_seconds(pid: int) -> float:
    """With all threads and ended children. /proc counts in ticks of 10 ms, too coarse for an idle node's own time."""
    ticks_of_children = sum(map(int, Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[13:15]))
    clock = ~pid << 3 | 2  # what clock_getcpuclockid(3) returns; Python lacks that function
    return time.clock_gettime(clock) + ticks_of_children / os.sysconf("SC_CLK_TCK")


def resident_bytes(pid: int) -> int:
    return int(Path(f"/proc/{pid}/statm").read_text().split()[1]) * os.sysconf("SC_PAGE_SIZE")


def written_bytes(pid: int) -> int:
    """What the process has written to files on a disk, in whole pages."""
    return int(Path(f"/proc/{pid}/io").read_text().split("\nwrite_bytes:")[1].split()[0])


def sent_bytes(pids: list[int]) -> dict[tuple[int, str], int]:
    """What each open TCP connection has sent, without TCP's and IP's headers. The key is a process id and addresses.

    /proc/PID/io cannot tell: it counts writes to files, and leaves out send() and sendmsg().
    """
    listed = subprocess.run(["ss", "--tcp", "--info", "--numeric", "--processes", "--no-header", "--oneline",
                             "state", "established"], check=True, capture_output=True, text=True).stdout
    found = {}
    for line in listed.splitlines():
        owner, sent = re.search(r"pid=(\d+)", line), re.search(r"bytes_sent:(\d+)", line)
        if owner and sent and int(owner[1]) in pids:
            found[int(owner[1]), " ".join(line.split()[2:4])] = int(sent[1])
    return found
