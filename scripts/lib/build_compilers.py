# SPDX-License-Identifier: Apache-2.0
"""Puts the scripts in compilers/ between SwiftPM and the compilers, and reports the CPU time that they record."""

import json
import re
import shutil
import subprocess
from collections import defaultdict
from pathlib import Path

SCRIPTS = Path(__file__).resolve().parent / "compilers"
NAMES = ("swiftc", "clang")
# Bash writes the decimal separator of the user's locale.
CPU_LINE = re.compile(r"^(\S+) (\d+[.,]\d+) (\d+[.,]\d+)$", re.M)


def toolchain_folder() -> Path:
    target = json.loads(subprocess.check_output(["swiftc", "-print-target-info"]))
    return Path(target["paths"]["runtimeResourcePath"]).parent.parent


def script_lines() -> list[str]:
    """The scripts without their comments, for the key of the cache."""
    lines = [line for name in NAMES for line in (SCRIPTS / name).read_text().splitlines()]
    return [line for line in lines if not line.lstrip().startswith("#")]


def install(folder: Path) -> dict[str, str]:
    """Copies the scripts to `folder`, because SwiftPM compiles everything again when the compiler's path changes.

    Returns the environment variables that make SwiftPM use them.
    """
    shutil.copytree(SCRIPTS, folder, dirs_exist_ok=True)
    # Clang rejects a precompiled header after an update of the system's headers, so no build reuses one.
    for header in folder.glob("*.pch"):
        header.unlink()
    (folder / "cpu.log").write_text("")
    programs = toolchain_folder() / "bin"
    return {
        "SWIFT_EXEC": str(folder / "swiftc"),
        "CC": str(folder / "clang"),
        "HIVEMIND_SWIFTC": str(programs / "swiftc"),
        "HIVEMIND_CLANG": shutil.which("clang", path=programs) or "clang",
        "HIVEMIND_HEADERS": str(folder),
        "HIVEMIND_CPU_LOG": str(folder / "cpu.log"),
        # Huge pages for the compiler's heap.
        "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1",
    }


def cpu_by_module(log: str, total_seconds: float) -> list[tuple[str, float]]:
    """CPU seconds, the most first. SwiftPM's own time is the part of the total that no compiler recorded."""
    seconds: dict[str, float] = defaultdict(float)
    for module, *times in CPU_LINE.findall(log):
        seconds[module] += sum(float(time.replace(",", ".")) for time in times)
    seconds["SwiftPM"] = max(0, total_seconds - sum(seconds.values()))
    return sorted(seconds.items(), key=lambda row: row[1], reverse=True)
