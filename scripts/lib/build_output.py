# SPDX-License-Identifier: Apache-2.0
"""Turns SwiftPM's output into progress, errors and warnings."""

import re
import time
from pathlib import Path
from typing import TextIO

from build_estimate import BuildEstimate

STEP = re.compile(r"\[(\d+)/(\d+)\] (\w+) ?(\S*)")
WARNING = re.compile(r"^((?:Sources/|Tests/|Package\.swift)[^:]*):\d+:\d+: warning:")
CHATTER = re.compile(
    r"(Fetch|Comput|Creating working copy|Working copy|Updat|Building for|Build of|Build complete|Compiling plugin"
    r"|Planning build|Removing|remark:|\[\d+/\d+\]|$"
    # Warnings about the manifests of dependencies, which we cannot fix.
    r"|warning: 'swift-[\w-]+':| +\.build[\w-]*/checkouts/)"
)
# Seconds between two lines of progress in a log.
LOG_INTERVAL = 60


class BuildOutput:
    def __init__(self, mirror: Path, stream: TextIO) -> None:
        self._prefix = f"{mirror}/"
        self._stream = stream
        self._is_terminal = stream.isatty()
        self._started = self._logged = time.monotonic()
        self._has_open_line = False
        self.estimate: BuildEstimate | None = None
        # Relative to the checkout.
        self.warned_files: set[str] = set()

    @property
    def elapsed(self) -> str:
        minutes, seconds = divmod(round(time.monotonic() - self._started), 60)
        return f"{minutes} min {seconds} s" if minutes else f"{seconds} s"

    def take(self, line: str) -> None:
        # Editors must open the checkout's file, not the copy.
        line = line.rstrip("\n").replace(self._prefix, "")
        if step := STEP.match(line):
            # SwiftPM's total grows during a build, so it does not show how much is left.
            left = self.estimate.minutes_left((time.monotonic() - self._started) / 60) if self.estimate else None
            stage = f"step {step[1]} of {step[2]}" if left is None else f"about {max(1, round(left))} min left"
            self._progress(f"build: {stage} after {self.elapsed}: {step[3]} {step[4]}".rstrip())
        elif not CHATTER.match(line):
            if warning := WARNING.match(line):
                self.warned_files.add(warning[1])
            self.print(line)

    def print(self, line: str) -> None:
        self.end_line()
        print(line, file=self._stream, flush=True)

    def end_line(self) -> None:
        if self._has_open_line:
            self._stream.write("\r\x1b[K")
            self._has_open_line = False

    def _progress(self, line: str) -> None:
        if self._is_terminal:
            print(f"\r\x1b[K{line[:79]}", end="", file=self._stream, flush=True)
            self._has_open_line = True
        elif time.monotonic() - self._logged >= LOG_INTERVAL:
            self._logged = time.monotonic()
            self.print(line)
