# SPDX-License-Identifier: Apache-2.0
"""Runs the program `hops`."""

import contextlib
import json
import os
import select
import shutil
import subprocess
import sys
import tempfile
import weakref
from collections.abc import Mapping
from typing import IO, Any

from .errors import HopsError, warn, with_arguments

ERROR_CODES = {
    2: "invalid",
    3: "unreachable",
    4: "unauthenticated",
    5: "denied",
    6: "notFound",
    7: "conflict",
    10: "timedOut",
}
START_SECONDS = 300
IDLE_WORKERS_MAX = 8
INSTALL_HINT = "install the package hivemind-hops of the same version as this client, or set HOPS_PROGRAM to its path"


class Worker:
    """A process that answers each line of JSON with one. It ends with this object."""

    def __init__(self, process: "subprocess.Popen[bytes]", log: IO[bytes]) -> None:
        self._process, self._log, self._owner = process, log, os.getpid()
        weakref.finalize(self, log.close)
        self._stop = weakref.finalize(self, stop_session, process, self._owner)

    def is_usable(self) -> bool:
        return self._owner == os.getpid() and self._process.poll() is None

    def ask(self, request: bytes) -> dict[str, Any]:
        assert self._process.stdin and self._process.stdout
        try:
            with contextlib.suppress(BrokenPipeError):
                self._process.stdin.write(request + b"\n")
                self._process.stdin.flush()
            line = self._process.stdout.readline()
            if not line.endswith(b"\n"):
                self._process.wait()
                self._log.seek(0)
                raise failure(self._process.returncode, self._log.read())
        except BaseException:
            self._stop()
            raise
        return dict(json.loads(line))


class Program:
    """`hops` with the settings of one login. Later changes of the environment do not affect it."""

    def __init__(self, store: str | None, host: str | None, project: str | None, api_key: str | None) -> None:
        # Hopsworks also installs a program `hops`.
        found = shutil.which("hivemind-hops") or shutil.which("hops")
        self.path: str | None = os.environ.get("HOPS_PROGRAM") or found
        # Functions and models need the packages of this Python.
        self.environment: dict[str, str] = {"HOPS_PYTHON": sys.executable, **os.environ}
        if host:
            self.environment.pop("HOPS_STORE", None)
        elif store:
            self.environment.pop("HOPS_HOST", None)
        elif self.environment.get("HOPS_STORE") and self.environment.get("HOPS_HOST"):
            hint = "remove one of them, or choose with `store` or `host`"
            raise HopsError("invalid", "HOPS_STORE and HOPS_HOST are both set", hint)
        if store := store or self.environment.get("HOPS_STORE"):
            store = os.path.abspath(os.path.expanduser(store))
        given = {"HOPS_STORE": store, "HOPS_HOST": host, "HOPS_PROJECT": project, "HOPS_API_KEY": api_key}
        self.environment |= {name: value for name, value in given.items() if value}
        self._idle: dict[tuple[str, ...], list[Worker]] = {}

    def close(self) -> None:
        self._idle.clear()

    def ask(self, *words: str, request: bytes) -> Any:
        """Sends a line to a command that answers each line. Its process stays for the next call."""
        idle, worker = self._idle.setdefault(words, []), None
        with contextlib.suppress(IndexError):
            while not (worker := idle.pop()).is_usable():
                worker = None
        if not worker:
            log = tempfile.TemporaryFile()
            worker = Worker(self._start(list(words), log, is_detached=True), log)
        answer = worker.ask(request)
        if len(idle) < IDLE_WORKERS_MAX:
            idle.append(worker)
        if error := answer.get("error"):
            raise HopsError(error["code"], error["message"], error.get("hint"))
        return answer["reply"]

    def run(self, *words: str, arguments: Mapping[str, str] | None = None) -> Any:
        """Returns the command's JSON. Each command of `hops` has its own deadlines. `arguments` rename its flags."""
        with self._start([*words, "--json"], subprocess.PIPE, is_detached=False) as process:
            output, errors = process.communicate()
        lines = errors.decode(errors="replace").splitlines()
        warnings = [line.removeprefix("warning: ") for line in lines if line.startswith("warning: ")]
        warn(with_arguments(text, arguments) if arguments else text for text in warnings)
        if process.returncode:
            error = failure(process.returncode, errors)
            raise error.naming(arguments) if arguments else error
        return json.loads(output)

    def start_session(self, owner: object) -> tuple[dict[str, Any], "weakref.finalize[Any, Any]"]:
        """Returns the store's address, and a function that ends the session. It also ends with `owner`."""
        with tempfile.TemporaryFile() as log:
            # Ctrl-C in a notebook or a shell must interrupt only the running call.
            process = self._start(["client-session"], log, is_detached=True)
            stop = weakref.finalize(owner, stop_session, process, os.getpid())
            assert process.stdout
            output = select.poll()
            output.register(process.stdout, select.POLLIN)
            line = process.stdout.readline() if output.poll(START_SECONDS * 1000) else b""
            if line.startswith(b"{"):
                return json.loads(line), stop
            stop()
            log.seek(0)
            errors = log.read()
        if b"client-session" in errors or b"error: " not in errors:
            raise HopsError("failed", f"`{self.path}` cannot open a session for the Python client", INSTALL_HINT)
        raise failure(process.returncode, errors)

    def _start(self, words: list[str], errors: int | IO[bytes], is_detached: bool) -> "subprocess.Popen[bytes]":
        if not self.path:
            raise HopsError("failed", "the program `hops` is not in PATH", INSTALL_HINT)
        try:
            return subprocess.Popen(
                [self.path, *words],
                env=self.environment,
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=errors,
                start_new_session=is_detached,
            )
        except OSError as error:
            raise HopsError("failed", f"cannot run `{self.path}`: {error.strerror}", INSTALL_HINT) from None


def stop_session(process: "subprocess.Popen[bytes]", parent: int) -> None:
    # A forked worker shares the session of its parent.
    if os.getpid() == parent:
        with contextlib.suppress(BrokenPipeError), process:
            process.terminate()
            try:
                process.wait(10)
            except subprocess.TimeoutExpired:
                process.kill()


def failure(exit_code: int, errors: bytes) -> HopsError:
    text = "\n" + errors.decode(errors="replace").strip()
    message, _, hint = text.split("\nerror: ", 1)[-1].partition("\nhint: ")
    message = message.strip() or f"`hops` exited with code {exit_code}"
    return HopsError(ERROR_CODES.get(exit_code, "failed"), message, hint or None)
