# SPDX-License-Identifier: Apache-2.0
"""Runs a deployment as local processes: supervisor.py DIRECTORY

`hops` writes desired.json, and removes it to stop the deployment. This program writes state.json. It owns the
listening socket and shares it with the instances, so a rollout or a crash refuses no connection.
"""

from __future__ import annotations

import contextlib
import ctypes
import json
import os
import secrets
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

LOG_BYTES_MAX = 10 << 20
STOP_SECONDS = 30
PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None)


def log(text: str) -> None:
    with contextlib.suppress(OSError):
        os.write(1, f"{time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime())} {text}\n".encode(errors="replace"))


def die_with_parent() -> None:
    LIBC.prctl(PR_SET_PDEATHSIG, int(signal.SIGKILL))


class Instance:
    def __init__(self, desired: dict[str, Any], listener: socket.socket, store: dict[str, str]) -> None:
        self.is_ready, self.error, self.kill_at = False, "", float("inf")
        self.work = Path(tempfile.mkdtemp(dir="work")).resolve()
        (self.work / "release.json").write_text(json.dumps(desired["release"]))
        self.report, writer = os.pipe()
        command = [desired["python"], "-B", "model_runner.py", str(self.work / "release.json")]
        try:
            self.process = subprocess.Popen(
                [*command, str(listener.fileno()), str(writer)],
                env={**os.environ, "HOPS_STORE": "", **desired["environment"], **store, "TMPDIR": str(self.work)},
                pass_fds=[listener.fileno(), writer],
                preexec_fn=die_with_parent,
                start_new_session=True,
            )
        finally:
            os.close(writer)

    def poll(self) -> bool:
        """Updates `is_ready` and `error`, and returns whether the process runs."""
        status = self.process.poll()
        if not self.is_ready and not self.error and select.select([self.report], [], [], 0)[0]:
            text = os.read(self.report, 4096).decode(errors="replace")
            self.is_ready, self.error = text == "ready", "" if text == "ready" else text
        if time.monotonic() > self.kill_at:
            self.process.kill()
        if status is not None:
            self.is_ready, self.error = False, self.error or f"the predictor exited with status {status}"
        return status is None

    def stop(self) -> None:
        self.kill_at = time.monotonic() + (STOP_SECONDS if self.is_ready else 0)
        self.process.terminate()

    def remove(self) -> None:
        # The predictor may have started processes of its own.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)
        os.close(self.report)
        shutil.rmtree(self.work, ignore_errors=True)


class LocalStore:
    """`hops serve` for a store in a directory, so that instances use the same HTTP API as on a cluster."""

    def __init__(self, command: list[str]) -> None:
        self.command, self.key, self.address = command, secrets.token_hex(24), "127.0.0.1:0"
        self.start()

    def start(self) -> None:
        self.process = subprocess.Popen(
            [*self.command, "--listen", self.address],
            env={**os.environ, "HOPS_READ_KEY": self.key},
            stdout=subprocess.PIPE,
            preexec_fn=die_with_parent,
        )
        assert self.process.stdout
        line = self.process.stdout.readline() if select.select([self.process.stdout], [], [], 120)[0] else b""
        if b"http://" not in line:
            self.process.kill()
            raise OSError("the store did not start")
        self.address = line.decode().split("http://")[1].split()[0]


class Supervisor:
    def __init__(self) -> None:
        self.listener: socket.socket | None = None
        self.local_store: LocalStore | None = None
        self.current: dict[str, Any] | None = None
        self.serving: list[Instance] = []
        self.leaving: list[Instance] = []
        self.restart_at, self.is_stopping = 0.0, False
        self.state: dict[str, Any] = json.loads(Path("state.json").read_bytes())
        self.saved = ""

    def desired(self) -> dict[str, Any] | None:
        """None means stop. That is also the case when the store was deleted."""
        try:
            return None if self.is_stopping else dict(json.loads(Path("desired.json").read_bytes()))
        except FileNotFoundError:
            return None

    def run(self) -> None:
        signal.signal(signal.SIGTERM, lambda *_: setattr(self, "is_stopping", True))
        shutil.rmtree("work", ignore_errors=True)
        os.mkdir("work")
        while desired := self.desired():
            if desired["attempt"] != self.state.get("attempt"):
                self.roll_out(desired)
                if not self.current:
                    break
            self.tick(0.2)
        self.retire(self.serving)
        self.serving, self.current = [], None
        while self.leaving:
            self.tick(0.05)
        self.save()

    def start(self, desired: dict[str, Any], listener: socket.socket) -> Instance:
        if not desired.get("storeCommand"):
            return Instance(desired, listener, {})
        store = self.local_store = self.local_store or LocalStore(desired["storeCommand"])
        return Instance(desired, listener, {"HOPS_HOST": f"http://{store.address}", "HOPS_API_KEY": store.key})

    def listen(self, port: int | None) -> socket.socket:
        if self.listener and port in (None, self.listener.getsockname()[1]):
            return self.listener
        # Without --port, the deployment keeps the port of its last run if that is free.
        with contextlib.suppress(OSError):
            return socket.create_server(("127.0.0.1", port or self.state.get("port", 0)), backlog=1024)
        return socket.create_server(("127.0.0.1", port or 0), backlog=1024)

    def roll_out(self, desired: dict[str, Any]) -> None:
        """The running instances stop only when all new ones are ready."""
        self.state.update(attempt=desired["attempt"], isRolling=True, error=None)
        fresh: list[Instance] = []
        deadline = time.monotonic() + desired["timeoutSeconds"]
        try:
            listener = self.listen(desired.get("port"))
            for _ in range(desired["instances"]):
                fresh.append(self.start(desired, listener))
            while not all(instance.is_ready for instance in fresh):
                self.tick(0.05)
                for instance in fresh:
                    instance.poll()
                    if instance.error:
                        raise OSError(instance.error)
                if self.desired() != desired:
                    raise OSError("another command stopped or changed the deployment")
                if time.monotonic() > deadline:
                    raise OSError(f"the model did not load within {desired['timeoutSeconds']} seconds")
        except OSError as error:
            self.retire(fresh)
            self.state["error"] = str(error)
            log(f"revision {desired['revision']} failed to start: {error}")
        else:
            self.retire(self.serving)
            self.current, self.serving, self.listener = desired, fresh, listener
            self.state.update(revision=desired["revision"], port=listener.getsockname()[1])
        while self.leaving:
            self.tick(0.05)
        self.state["isRolling"] = False

    def retire(self, instances: list[Instance]) -> None:
        for instance in instances:
            instance.stop()
        self.leaving += instances

    def tick(self, seconds: float) -> None:
        """Replaces processes that have exited, and saves the state."""
        for instances in (self.serving, self.leaving):
            for instance in [instance for instance in instances if not instance.poll()]:
                instances.remove(instance)
                instance.remove()
                if instances is self.serving:
                    log(f"{instance.error}; starting a new instance")
        try:
            if self.current and self.listener and time.monotonic() > self.restart_at:
                self.restart_at = time.monotonic() + 2
                if self.local_store and self.local_store.process.poll() is not None:
                    self.local_store.start()
                while len(self.serving) < self.current["instances"]:
                    self.serving.append(self.start(self.current, self.listener))
            if os.fstat(1).st_size > LOG_BYTES_MAX:
                try:
                    shutil.copyfile("log", "log.1")
                finally:
                    os.truncate(1, 0)
        except OSError as error:
            log(f"error: {error}")
        self.save()
        time.sleep(seconds)

    def save(self) -> None:
        text = json.dumps({**self.state, "ready": sum(instance.is_ready for instance in self.serving)})
        # The model keeps serving on a full disk, and the next tick tries again.
        with contextlib.suppress(OSError):
            if text != self.saved:
                Path("state.new").write_text(text)
                os.replace("state.new", "state.json")
                self.saved = text


if __name__ == "__main__":
    os.chdir(sys.argv[1])
    Supervisor().run()
