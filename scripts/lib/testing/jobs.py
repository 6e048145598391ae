# SPDX-License-Identifier: Apache-2.0
"""Runs parts or classes as child processes, several at a time. No test is ever repeated."""

import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from . import results, supervisor
from .parts import Part, part_name
from .results import Result

# The time that a terminated part has to remove its nodes.
GRACE_SECONDS = 30
MEMORY_SAMPLE_SECONDS = 3


@dataclass(frozen=True)
class Command:
    """`env` sets variables, or removes those that are None. With `test`, the whole command counts as that test."""

    words: list[str]
    env: dict[str, str | None] = field(default_factory=dict)
    test: str | None = None

    def environment(self) -> dict[str, str]:
        return {name: value for name, value in {**os.environ, **self.env}.items() if value is not None}


@dataclass(frozen=True)
class Plan:
    """The commands of a part, which run one after the other, and the number of its tests if that is known."""

    part: Part
    commands: list[Command]
    expected: int | None = None


@dataclass(frozen=True)
class Rules:
    """`next_job` chooses among the pending jobs, given the running ones. `supervises` uses supervisor.py."""

    next_job: Callable[[list[Part], list[Part]], Part | None]
    limit_seconds: Callable[[Part], float]
    supervises: bool
    samples_memory: bool
    requires_programs: bool
    prints_output: bool


class Job:
    """A running part. It writes to a file, not a pipe, so that a process that a test leaves behind cannot block it."""

    def __init__(self, plan: Plan, rules: Rules, out: Path) -> None:
        self.plan: Plan = plan
        self.rules: Rules = rules
        self.log: Path = out / results.log_name(plan.part.name)
        self.commands: list[Command] = list(plan.commands)
        self.problems: list[str] = []
        self.exits: list[str] = []
        self.started: float = time.monotonic()
        self.kill_at: float | None = None
        self.printed: int = 0
        self.cpu_seconds: float = 0
        self.megabytes: int = 0
        self.sample_at: float = self.started + 1
        self.log.write_bytes(b"")
        self.start_command()

    def start_command(self) -> None:
        self.command: Command = self.commands.pop(0)
        self.command_started: float = time.monotonic()
        self.command_offset: int = self.log.stat().st_size
        env = self.command.environment()
        prefix = [sys.executable, "-B", supervisor.__file__] * self.rules.supervises
        with self.log.open("ab") as log:
            self.process: subprocess.Popen[bytes] = subprocess.Popen(
                prefix + self.command.words, env=env, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )

    def stop(self, reason: str) -> None:
        if self.kill_at is None:
            self.problems.append(reason)
            self.commands.clear()
            self.kill_at = time.monotonic() + GRACE_SECONDS + supervisor.CLEAN_UP_SECONDS * self.rules.supervises
            self.process.terminate()

    def end_command(self, code: int) -> None:
        if code and self.kill_at is None:
            ending = f"exited with code {code}" if code > 0 else f"ended by {signal.Signals(-code).name}"
            self.exits.append(f"{Path(self.command.words[0]).name} {ending}; see out/{self.log.name}")
        if test := self.command.test:
            output = self.log.read_bytes()[self.command_offset :].decode(errors="replace").splitlines()
            lines = [f'✘ Test "{test}" recorded an issue:', *output[-10:]] if code else []
            outcome = f'✘ Test "{test}" failed' if code else f'✔ Test "{test}" passed'
            lines.append(f"{outcome} after {time.monotonic() - self.command_started:.3f} seconds.")
            with self.log.open("a", encoding="utf-8") as log:
                print(*lines, sep="\n", file=log)

    def print_output(self) -> None:
        with self.log.open("rb") as log:
            log.seek(self.printed)
            self.printed += sys.stdout.buffer.write(log.read())
        sys.stdout.buffer.flush()

    def exit_code(self) -> int | None:
        """Like Popen.poll, but also counts the CPU time of the command and of the children that it waited for."""
        if self.process.returncode is None:
            pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
            if pid:
                self.cpu_seconds += usage.ru_utime + usage.ru_stime
                self.megabytes = max(self.megabytes, usage.ru_maxrss >> 10)
                self.process.returncode = os.waitstatus_to_exitcode(status)
        return self.process.returncode

    def poll(self) -> Result | None:
        """Returns the result once the last command has ended."""
        now = time.monotonic()
        if now > self.started + (limit := self.rules.limit_seconds(self.plan.part)):
            self.stop(f"the tests did not end within {limit / 60:.0f} minutes")
        if self.rules.samples_memory and now > self.sample_at:
            self.megabytes = max(self.megabytes, supervisor.megabytes_below(self.process.pid))
            self.sample_at = now + MEMORY_SAMPLE_SECONDS
        if self.kill_at is not None and now > self.kill_at:
            self.process.kill()
        code = self.exit_code()
        if code is not None:
            self.end_command(code)
        if self.rules.prints_output:
            self.print_output()
        if code is None:
            return None
        if self.commands:
            self.start_command()
            return None
        text = self.log.read_text(encoding="utf-8", errors="replace")
        result = results.parse(self.plan.part.name, text, self.plan.expected, self.rules.requires_programs)
        result.seconds = now - self.started
        result.cpu_seconds = self.cpu_seconds
        result.megabytes = self.megabytes
        # A failed test explains an exit code, unless the run also broke off.
        is_explained = result.failed and not result.problems
        result.problems = self.problems + ([] if is_explained else self.exits) + result.problems
        return result


def run(plans: list[Plan], rules: Rules, out: Path, on_result: Callable[[Result], None]) -> None:
    """SIGINT and SIGTERM stop the running parts. The parts that did not start count as one failure."""
    pending = {plan.part: plan for plan in plans}
    running: list[Job] = []
    signals: list[int] = []
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _: signals.append(received))
    while running or (pending and not signals):
        while not signals and (part := rules.next_job(list(pending), [job.plan.part for job in running])):
            running.append(Job(pending.pop(part), rules, out))
        time.sleep(0.1)
        for job in list(running):
            if signals:
                job.stop("the run was interrupted")
            if result := job.poll():
                running.remove(job)
                on_result(result)
    if pending:
        names = " ".join(dict.fromkeys(part_name(part.name) for part in pending))
        on_result(Result("not started", problems=[f"the run was interrupted before these parts: {names}"]))
