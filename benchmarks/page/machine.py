"""Describes the machine, and says how busy it is. It reads /proc, so it needs Linux."""
import os
import platform
import re
import subprocess
import time
from pathlib import Path


def first_line(*command: str | Path) -> str:
    try:
        return subprocess.run(command, capture_output=True, text=True, timeout=10, check=True).stdout.splitlines()[0]
    except (OSError, subprocess.SubprocessError, IndexError):
        return "unknown"


def find(pattern: str, file: str | Path) -> str:
    try:
        found = re.search(pattern, Path(file).read_text(), re.MULTILINE)
    except OSError:
        found = None
    return found[1] if found else "unknown"


def busy_cores(seconds: float) -> float:
    """How many cores work during the next seconds. Unlike the load average, this forgets a build that has ended."""
    def busy_seconds() -> float:
        user, nice, system, _, _, irq, softirq = map(int, find(r"^cpu +(.*)", "/proc/stat").split()[:7])
        return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")
    before = busy_seconds()
    time.sleep(seconds)
    return (busy_seconds() - before) / seconds


def package_versions(packages: dict[str, str]) -> str:
    """`packages` has the name to show for each Debian package."""
    def version(package: str) -> str:
        return re.sub(r"^\d+:|[-+~].*", "", first_line("dpkg-query", "-W", "-f=${Version}", package))
    return ", ".join(f"{name} {version(package)}" for package, name in packages.items())


def describe(programs: Path, data: Path) -> str:
    """`programs` is a build folder of CMake, and `data` is on the disk that is measured."""
    cache = programs / "CMakeCache.txt"
    compiler = re.sub(r" \(.*\)", "", first_line(find(r"^CMAKE_CXX_COMPILER:\w+=(.*)", cache), "--version"))
    build_type = find(r"^CMAKE_BUILD_TYPE:\w+=(.*)", cache).upper()
    flags = find(rf"^CMAKE_CXX_FLAGS_{build_type}:\w+=(.*)", cache)
    processor = find(r"^model name\s*: (.*)", "/proc/cpuinfo")
    kind = "A virtual machine" if "hypervisor" in find(r"^flags\s*: (.*)", "/proc/cpuinfo") else "A machine"
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    disk = first_line("findmnt", "-n", "-o", "FSTYPE", "-T", data)
    system = find(r'^PRETTY_NAME="(.*)"', "/etc/os-release")
    commit = first_line("git", "-C", programs, "rev-parse", "--short", "HEAD")
    return (f"- {kind} with {os.cpu_count()} cores ({processor}), {memory:.0f} GiB of memory, and {disk}.\n"
            f"- {system}, Linux {platform.release().split('-')[0]}, {package_versions({'libsqlite3-0': 'SQLite'})}.\n"
            f"- dunlin at commit {commit}, compiled by {compiler} with `{flags}`.")
