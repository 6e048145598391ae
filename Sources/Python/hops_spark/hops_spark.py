# SPDX-License-Identifier: Apache-2.0
"""Runs one join on Spark.

It reads the job (`master`, `sql`, `files`, `output` and optional `settings`) from standard input, and writes
`output`/reply.json.
"""

from __future__ import annotations

import contextlib
import http.server
import importlib
import importlib.util
import json
import os
import secrets
import shutil
import socket
import socketserver
import sys
import threading
import time
import urllib.parse
from pathlib import Path
from typing import Any

EXECUTOR_WAIT_SECONDS = 600
SETTINGS = {
    "spark.sql.session.timeZone": "UTC",
    "spark.sql.variable.substitute": "false",
    "spark.sql.catalogImplementation": "in-memory",
    "spark.sql.parquet.datetimeRebaseModeInRead": "CORRECTED",
    "spark.sql.parquet.datetimeRebaseModeInWrite": "CORRECTED",
    "spark.ui.enabled": "false",
    "spark.ui.showConsoleProgress": "false",
    "spark.log.level": "WARN",
}
# The JVM's optimising compiler costs more than it saves in a process that handles little data.
QUICK_JVM = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"
SMALL_INPUT_BYTES = 16 << 20
SMALL_INPUT_SETTINGS = {
    "spark.driver.defaultJavaOptions": QUICK_JVM,
    "spark.executor.defaultJavaOptions": QUICK_JVM,
    "spark.sql.shuffle.partitions": "4",
    "spark.sql.adaptive.enabled": "false",
    "spark.sql.codegen.wholeStage": "false",
    "spark.locality.wait": "0",
}


class JobError(Exception):
    def __init__(self, message: str, hint: str) -> None:
        super().__init__(message)
        self.hint = hint


class FileRequest(http.server.BaseHTTPRequestHandler):
    """The part of WebHDFS that Spark needs for Parquet. With it, executors need no file system in common with hops."""

    server: FileServer
    protocol_version = "HTTP/1.1"
    timeout = 600

    def log_message(self, *_: Any) -> None:
        pass

    def answer(self) -> None:
        url = urllib.parse.urlsplit(self.path)
        self.query = dict(urllib.parse.parse_qsl(url.query))
        try:
            path = self.server.resolve(urllib.parse.unquote(url.path).removeprefix("/webhdfs/v1"))
            self.perform(self.query.get("op", ""), path)
        except (ConnectionError, TimeoutError):
            # A reader closes its connection to seek.
            self.close_connection = True
        except (OSError, ValueError) as error:
            self.close_connection = True
            status, kind = (
                (404, "FileNotFoundException") if isinstance(error, FileNotFoundError) else (403, "IOException")
            )
            details = {"exception": kind, "javaClassName": f"java.io.{kind}", "message": str(error)}
            self.reply({"RemoteException": details}, status)

    do_GET = do_PUT = do_DELETE = answer  # noqa: N815

    def perform(self, operation: str, path: Path) -> None:
        if operation in ("OPEN", "CREATE") and "data" not in self.query:
            self.reply(None, 307, Location=f"http://{self.headers['Host']}{self.path}&data=true")
        elif operation == "OPEN":
            self.send_file(path)
        elif operation == "CREATE":
            self.receive_file(path)
        elif operation == "GETFILESTATUS":
            self.reply({"FileStatus": file_status(path, "")})
        elif operation == "LISTSTATUS":
            entries = {child.name: child for child in path.iterdir()} if path.is_dir() else {"": path}
            self.reply({"FileStatuses": {"FileStatus": [file_status(child, name) for name, child in entries.items()]}})
        elif operation == "GETFILEBLOCKLOCATIONS":
            self.reply({"BlockLocations": {"BlockLocation": []}})
        elif operation == "MKDIRS":
            path.mkdir(parents=True, exist_ok=True)
            self.reply({"boolean": True})
        elif operation == "RENAME":
            path.rename(self.server.resolve(self.query.get("destination", "")))
            self.reply({"boolean": True})
        elif operation == "DELETE":
            shutil.rmtree(path) if path.is_dir() else path.unlink(missing_ok=True)
            self.reply({"boolean": True})
        else:
            raise ValueError(f"operation {operation} is not supported")

    def reply(self, body: Any, status: int = 200, length: int = 0, **headers: str) -> None:
        data = b"" if body is None else json.dumps(body).encode()
        self.send_response(status)
        # There is no Content-Type: the Hadoop client in pyspark lacks the classes to parse one.
        for name, value in {"Content-Length": length or len(data), **headers}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(data)

    def send_file(self, path: Path) -> None:
        offset, size = int(self.query.get("offset", 0)), path.stat().st_size
        length = max(0, min(size - offset, int(self.query.get("length", size))))
        with path.open("rb") as file:
            self.reply(None, length=length)
            if length:
                self.connection.sendfile(file, offset, length)

    def receive_file(self, path: Path) -> None:
        path.parent.mkdir(parents=True, exist_ok=True)
        # The inputs are links to the files of the store, so an existing file is never opened for writing.
        path.unlink(missing_ok=True)
        with path.open("xb") as file:
            copy_bytes(self.rfile, file, int(self.headers.get("Content-Length", 0)))
            while "Transfer-Encoding" in self.headers:
                size = int(self.rfile.readline(100), 16)
                copy_bytes(self.rfile, file, size)
                self.rfile.readline(100)
                if size == 0:
                    break
        self.reply(None, 201)


class FileServer(http.server.ThreadingHTTPServer):
    """Serves one directory below a secret path."""

    request_queue_size = 256

    def __init__(self, address: str, directory: Path) -> None:
        super().__init__((address, 0), FileRequest)
        self.directory, self.token = directory, secrets.token_hex(16)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_bind(self) -> None:
        # The inherited method looks the address up in DNS.
        socketserver.TCPServer.server_bind(self)

    def resolve(self, path: str) -> Path:
        token, *parts = path.lstrip("/").split("/")
        if not secrets.compare_digest(token.encode(), self.token.encode()) or ".." in parts:
            raise PermissionError("invalid path")
        return self.directory.joinpath(*parts)


def file_status(path: Path, name: str) -> dict[str, Any]:
    kind, length = ("DIRECTORY", 0) if path.is_dir() else ("FILE", path.stat().st_size)
    owner = {"owner": "hops", "group": "hops", "permission": "777", "accessTime": 0, "modificationTime": 0}
    return {"pathSuffix": name, "type": kind, "length": length, "blockSize": 128 << 20, "replication": 1, **owner}


def copy_bytes(source: Any, target: Any, count: int) -> None:
    while count > 0:
        chunk = source.read(min(count, 1 << 20))
        if not chunk:
            raise ConnectionError("the connection was closed")
        target.write(chunk)
        count -= len(chunk)


def own_address(master: str) -> str:
    """The address at which executors reach this process. Spark itself tries a missing master for a minute."""
    if not master.startswith("spark://"):
        return "127.0.0.1"
    for server in master.removeprefix("spark://").split(","):
        host, _, port = server.rpartition(":")
        with contextlib.suppress(OSError, ValueError), socket.create_connection((host, int(port)), 20) as connection:
            return str(connection.getsockname()[0])
    raise JobError(f"cannot connect to the master {master}", "check that it is running, and check HOPS_SPARK_MASTER")


def start_session(master: str, address: str, directory: Path, settings: dict[str, str]) -> Any:
    if not importlib.util.find_spec("pyspark"):
        raise JobError("pyspark is not installed", f"run `{sys.executable} -m pip install pyspark`, or set HOPS_PYTHON")
    if not shutil.which(os.environ["JAVA_HOME"] + "/bin/java" if os.environ.get("JAVA_HOME") else "java"):
        raise JobError("cannot find Java", "install it with `apt install default-jre-headless`, or set JAVA_HOME")
    os.environ.update(SPARK_LOCAL_IP=address, SPARK_LOCAL_HOSTNAME=address, PYSPARK_PYTHON=sys.executable)
    # Spark's temporary files must go away with the job, even if it is killed.
    os.environ.setdefault("SPARK_LOCAL_DIRS", str(directory))
    os.environ.setdefault("SPARK_LAUNCHER_OPTS", QUICK_JVM)
    os.chdir(directory)
    builder = importlib.import_module("pyspark.sql").SparkSession.builder
    session = builder.master(master).appName("hops").config(map=settings).getOrCreate()
    # `hops spark logs` looks for this line.
    print(f"hops: started with app ID {session.sparkContext.applicationId}", file=sys.stderr, flush=True)
    deadline = time.monotonic() + EXECUTOR_WAIT_SECONDS
    while master.startswith("spark://") and len(session.sparkContext._jsc.sc().statusTracker().getExecutorInfos()) < 2:
        if time.monotonic() > deadline:
            session.stop()
            raise JobError("no worker started an executor", "check that the workers have free cores and memory")
        time.sleep(0.5)
    return session


def join(job: dict[str, Any]) -> dict[str, int]:
    """Returns the sizes of the result's files, by their paths relative to the output directory."""
    output = Path(job["output"])
    for name in ("shared", "spark"):
        (output / name).mkdir()
    address = os.environ.get("SPARK_LOCAL_IP") or own_address(job["master"])
    is_small = sum(map(os.path.getsize, job["files"])) < SMALL_INPUT_BYTES
    settings = SETTINGS | (SMALL_INPUT_SETTINGS if is_small else {}) | job.get("settings", {})
    session = start_session(job["master"], address, output / "spark", settings)
    try:
        server = FileServer(address, output / "shared")
        url = f"webhdfs://{address}:{server.server_address[1]}/{server.token}"
        for index, path in enumerate(job["files"]):
            (server.directory / f"{index}.parquet").symlink_to(path)
            session.read.parquet(f"{url}/{index}.parquet").createOrReplaceTempView(f"file_{index}")
        session.sql(job["sql"]).write.parquet(f"{url}/result")
    finally:
        session.stop()
    return {str(path.relative_to(output)): path.stat().st_size for path in output.glob("shared/result/*.parquet")}


def run() -> None:
    job = json.load(sys.stdin.buffer)
    reply: dict[str, Any]
    try:
        reply = {"files": join(job)}
    except Exception as error:
        print(error, file=sys.stderr)
        lines = [line for line in str(error).splitlines() if line.strip() and not line.startswith("\t")]
        reply = {"error": " ".join(lines[:3])[:1000] or repr(error), "hint": getattr(error, "hint", None)}
    Path(job["output"], "reply.json").write_text(json.dumps(reply))


if __name__ == "__main__":
    run()
