# SPDX-License-Identifier: Apache-2.0
"""The containers of the Spark app. The first argument is the role:

master, worker  Spark's standalone cluster
history         Spark's history server; it also receives the event logs of drivers
driver          receives joins with their files, and starts hops_spark.py for each
submit          runs spark-submit with the other arguments
"""

from __future__ import annotations

import contextlib
import hmac
import importlib.util
import json
import os
import re
import signal
import socket
import socketserver
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Any

import hops_spark

APP_MASTER = "spark://master:7077"
DRIVER_PORT = 7070
EVENTS_HOST, EVENTS_PORT = "history.spark", 7071
EVENTS_DIRECTORY = Path("/data/events")
EVENTS_INTERVAL_SECONDS = 10
IN_PROGRESS = ".inprogress"
USER_ID = 65534
# A worker's web UI shows the logs of executors, so they must not contain the secret path of a join's files.
LOG_SETTINGS = """
rootLogger.level = info
rootLogger.appenderRef.console.ref = console
appender.console.type = Console
appender.console.name = console
appender.console.target = SYSTEM_ERR
appender.console.layout.type = PatternLayout
appender.console.layout.alwaysWriteExceptions = false
appender.console.layout.pattern = %d{ISO8601} %p %c{1}: %replace{%m%n%ex}{(:[0-9]+/(webhdfs/v1/)?)[0-9a-f]+/}{$1.../}
logger.jetty.name = org.sparkproject.jetty
logger.jetty.level = warn
logger.parquet.name = org.apache.parquet
logger.parquet.level = error
"""
SECRET = os.environ.pop("HOPS_SPARK_SECRET", "")
# This key crosses the network, so it must not reveal the secret.
EVENTS_KEY = hmac.new(SECRET.encode(), b"event logs", "sha256").hexdigest()


class Server(socketserver.ThreadingTCPServer):
    allow_reuse_address = True
    daemon_threads = True


class EventLogs:
    """A driver writes its event log to a local directory, so it keeps running while the history server is down."""

    def __init__(self, directory: Path) -> None:
        directory.mkdir(exist_ok=True)
        self.directory = directory

    def paths(self) -> list[Path]:
        return sorted(path for path in self.directory.iterdir() if path.is_file() and not path.name.startswith("."))

    def send(self) -> None:
        """Sends the bytes that the history server lacks."""
        for path in self.paths():
            try:
                with path.open("rb") as file, socket.create_connection((EVENTS_HOST, EVENTS_PORT), 20) as connection:
                    size, replies = os.fstat(file.fileno()).st_size, connection.makefile("rb")
                    request = {"key": EVENTS_KEY, "name": path.name, "size": size}
                    connection.sendall(json.dumps(request).encode() + b"\n")
                    if (offset := int(replies.readline())) < size:
                        connection.sendfile(file, offset, size - offset)
                    int(replies.readline())
                if not path.name.endswith(IN_PROGRESS):
                    path.unlink()
            except FileNotFoundError:
                pass  # Spark renames a log when its application ends.
            except (OSError, ValueError) as error:
                print(f"hops: cannot send the event log to the history server: {error}", file=sys.stderr)


class EventLogRequest(socketserver.StreamRequestHandler):
    """Appends to one event log. It answers with the log's size before and after."""

    timeout = 60

    def handle(self) -> None:
        request = json.loads(self.rfile.readline(1000))
        name = request["name"].removesuffix(IN_PROGRESS)
        if not hmac.compare_digest(request["key"], EVENTS_KEY) or not re.fullmatch(r"\w[\w.-]*", name):
            return
        path = EVENTS_DIRECTORY / (name + IN_PROGRESS)
        with path.open("ab") as file:
            self.wfile.write(b"%d\n" % file.tell())
            hops_spark.copy_bytes(self.rfile, file, request["size"] - file.tell())
        path.rename(EVENTS_DIRECTORY / request["name"])
        self.wfile.write(b"%d\n" % request["size"])


class DriverRequest(socketserver.StreamRequestHandler):
    """One job. AppDriver.swift describes the protocol."""

    timeout = 300
    # A job takes all cores of the workers, so a second driver would only use memory while it waits.
    turn = threading.Lock()

    def handle(self) -> None:
        line = self.rfile.readline(64 << 20)
        if not line:
            return  # The health check sends nothing.
        request = json.loads(line)
        with tempfile.TemporaryDirectory(prefix="job-", ignore_cleanup_errors=True) as directory:
            files = [f"{directory}/{index}" for index in range(len(request["sizes"]))]
            for path, size in zip(files, request["sizes"]):
                with open(path, "wb") as file:
                    hops_spark.copy_bytes(self.rfile, file, size)
            while not self.turn.acquire(timeout=1):
                self.wfile.write(b"\n")
            try:
                reply = self.run({"master": APP_MASTER, "sql": request["sql"], "files": files, "output": directory})
            finally:
                self.turn.release()
            self.wfile.write(json.dumps(reply).encode() + b"\n")
            for name in reply.get("files", {}):
                with open(f"{directory}/{name}", "rb") as result:
                    self.connection.sendfile(result)

    def run(self, job: dict[str, Any]) -> Any:
        path, reply = Path(job["output"], "job.json"), Path(job["output"], "reply.json")
        events = EventLogs(Path(job["output"], "events"))
        path.write_text(json.dumps(job | {"settings": {"spark.eventLog.dir": events.directory.as_uri()}}))
        with path.open() as file:
            process = subprocess.Popen([sys.executable, hops_spark.__file__], stdin=file, start_new_session=True)
        try:
            while process.poll() is None:
                # This fails once hops has gone, which ends the job.
                self.wfile.write(b"\n")
                time.sleep(1)
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()
            # As the container's first process, this one inherits the JVM, which would stay a zombie.
            with contextlib.suppress(ChildProcessError):
                while True:
                    os.waitpid(-process.pid, 0)
            print("hops: the join has ended", file=sys.stderr)
            # Not earlier: the event log contains the secret path of the files.
            events.send()
        return (
            json.loads(reply.read_text())
            if reply.exists()
            else {"error": f"its driver exited with code {process.returncode}"}
        )


def configure() -> None:
    """Writes Spark's settings and sets its environment variables."""
    settings = {
        "spark.authenticate": "true",
        "spark.authenticate.secret": SECRET,
        "spark.master.rest.enabled": "false",
        "spark.ui.killEnabled": "false",
        # The master's name stays valid when it moves to another node; its address does not.
        "spark.worker.preferConfiguredMasterAddress": "true",
        "spark.worker.cleanup.enabled": "true",
        "spark.executor.memory": os.environ.get("SPARK_WORKER_MEMORY", "1g"),
        "spark.eventLog.enabled": "true",
        "spark.eventLog.dir": "file:///tmp/spark-events",
        "spark.eventLog.rolling.enabled": "false",
        "spark.history.fs.logDirectory": EVENTS_DIRECTORY.as_uri(),
        "spark.history.fs.update.interval": "3s",
        "spark.history.fs.cleaner.enabled": "true",
        "spark.history.fs.cleaner.interval": "1h",
        "spark.history.fs.cleaner.maxNum": "1000",
        "spark.history.retainedApplications": "10",
    }
    directory = Path("/tmp/spark-conf")
    directory.mkdir(mode=0o700, exist_ok=True)
    (directory / "spark-defaults.conf").write_text("".join(f"{name} {value}\n" for name, value in settings.items()))
    (directory / "log4j2.properties").write_text(LOG_SETTINGS)
    package = importlib.util.find_spec("pyspark")
    os.environ.update(
        SPARK_HOME=os.path.dirname(str(package and package.origin)),
        SPARK_CONF_DIR=str(directory),
        SPARK_LOCAL_HOSTNAME=socket.gethostbyname(socket.gethostname()),
        SPARK_WORKER_DIR="/tmp/spark-work",
        SPARK_LAUNCHER_OPTS=hops_spark.QUICK_JVM,
        SPARK_DAEMON_JAVA_OPTS=hops_spark.QUICK_JVM,
    )


def start(program: str, *arguments: str) -> subprocess.Popen[bytes]:
    """Starts one of Spark's scripts, and passes SIGTERM on to it."""
    process = subprocess.Popen(["bash", f"{os.environ['SPARK_HOME']}/bin/{program}", *arguments])
    signal.signal(signal.SIGTERM, lambda *_: process.terminate())
    return process


def submit(arguments: list[str]) -> int:
    events, announced = EventLogs(Path("/tmp/spark-events")), set()
    process = start("spark-submit", *arguments)
    due = time.monotonic() + EVENTS_INTERVAL_SECONDS
    while True:
        with contextlib.suppress(subprocess.TimeoutExpired):
            process.wait(1)
        for app in (path.name.partition(".")[0] for path in events.paths()):
            if app not in announced:
                announced.add(app)
                print(f"hops: started with app ID {app}", file=sys.stderr)
        if process.returncode is not None:
            events.send()
            return process.returncode
        if time.monotonic() > due:
            events.send()
            due = time.monotonic() + EVENTS_INTERVAL_SECONDS


def main(role: str, *arguments: str) -> int:
    if role == "history":
        # A new volume belongs to root.
        EVENTS_DIRECTORY.mkdir(exist_ok=True)
        os.chown(EVENTS_DIRECTORY, USER_ID, USER_ID)
        os.setgroups([])
        os.setgid(USER_ID)
        os.setuid(USER_ID)
        threading.Thread(target=Server(("", EVENTS_PORT), EventLogRequest).serve_forever, daemon=True).start()
    configure()
    if role == "submit":
        return submit(list(arguments))
    if role == "driver":
        signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
        Server(("127.0.0.1", DRIVER_PORT), DriverRequest).serve_forever()
    daemons = {
        "master": ["master.Master"],
        "worker": ["worker.Worker", APP_MASTER],
        "history": ["history.HistoryServer"],
    }
    name, *options = daemons[role]
    return start("spark-class", f"org.apache.spark.deploy.{name}", *options).wait()


if __name__ == "__main__":
    status = main(*sys.argv[1:])
    sys.exit(128 - status if status < 0 else status)
