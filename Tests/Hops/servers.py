# SPDX-License-Identifier: Apache-2.0
"""Starts real PostgreSQL, MariaDB, MySQL, S3 and Valkey servers on loopback (`scripts/setup connectors`)."""

import contextlib
import http.client
import json
import os
import shutil
import socket
import socketserver
import subprocess
import tempfile
import threading
import urllib.parse
import urllib.request
from pathlib import Path

from support import CACHE, CHECKOUT, free_port, wait_until

PASSWORD = "s3cret 'pa\\ss,&=@/"


def program(name):
    folders = [*sorted(Path("/usr/lib/postgresql").glob("*/bin"), reverse=True), "/usr/sbin", "/usr/bin"]
    folders += [CACHE / "connector-tools/bin", CACHE / "backup-tools/bin"]
    path = shutil.which(name, path=":".join(map(str, folders)))
    if not path:
        raise AssertionError(f"{name} is missing; run scripts/setup connectors")
    return path


@contextlib.contextmanager
def relay(port, host="127.0.0.1"):
    """Forwards connections to a port on loopback. `sent` has the bytes that the clients sent."""

    def copy(source, target, record):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                record.extend(data)
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def forward(client, _, server):
        with socket.create_connection(("127.0.0.1", port)) as upstream:
            threading.Thread(target=copy, args=(client, upstream, server.sent), daemon=True).start()
            copy(upstream, client, bytearray())

    with socketserver.ThreadingTCPServer((host, 0), forward) as server:
        server.sent, server.daemon_threads = bytearray(), True
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server
        finally:
            server.shutdown()


class Server:
    """A context manager. Subclasses define `prepare`, which returns the command, and `ping`."""

    def __enter__(self):
        with contextlib.ExitStack() as stack:
            self.directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="hops-server-")))
            self.log = self.directory / "log"
            # The databases do not run as root.
            self.as_user = {"cwd": self.directory}
            if os.geteuid() == 0 and isinstance(self, Database):
                shutil.chown(self.directory, "nobody")
                self.as_user["user"] = "nobody"
            self.port = free_port()
            self.command = [str(word) for word in self.prepare()]
            self.process = None
            stack.callback(self.stop)
            self.start()
            self.cleanup = stack.pop_all()
        return self

    def __exit__(self, *error):
        self.cleanup.close()

    def start(self):
        with self.log.open("a") as log:
            self.process = subprocess.Popen(self.command, stdout=log, stderr=log, **self.as_user)

        def answers():
            assert self.process.poll() is None, self.log.read_text()
            with contextlib.suppress(OSError, AssertionError):
                self.ping()
                return True
            return False

        wait_until(answers, f"{self.command[0]} answers", seconds=180)

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def restart(self, command):
        self.stop()
        self.command = command
        self.start()

    def run(self, *command, stdin=""):
        words = [str(word) for word in command]
        result = subprocess.run(
            words, input=stdin, capture_output=True, text=True, timeout=300, check=False, **self.as_user
        )
        assert result.returncode == 0, result.stderr
        return result.stdout.strip()


class Database(Server):
    def certificate(self, name):
        """Creates NAME.key and a self-signed NAME.pem for localhost."""
        key, certificate = self.directory / f"{name}.key", self.directory / f"{name}.pem"
        options = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=localhost".split()
        self.run("openssl", *options, "-addext", "subjectAltName=DNS:localhost", "-keyout", key, "-out", certificate)
        return certificate, key


class Postgres(Database):
    def prepare(self):
        data = self.directory / "data"
        self.run(program("initdb"), "-N", "-U", "admin", "-E", "UTF8", "--auth-host=scram-sha-256", data)
        self.ca, key = self.certificate("server")
        settings = ["listen_addresses=127.0.0.1", "fsync=off", "log_statement=all", "timezone=Asia/Tokyo", "ssl=on"]
        settings += [f"ssl_cert_file={self.ca}", f"ssl_key_file={key}", "datestyle=German"]
        return [program("postgres"), "-D", data, "-p", self.port, "-k", self.directory, *(f"--{s}" for s in settings)]

    def ping(self):
        self.sql("SELECT 1", "postgres")

    def stop(self):
        if self.process:
            # SIGQUIT also ends the child processes and frees the shared memory.
            self.process.send_signal(3)
            self.process.wait()

    def sql(self, text, database="shop"):
        options = ["-XAtq", "-v", "ON_ERROR_STOP=1", "-U", "admin", "-h", self.directory, "-p", self.port]
        return self.run(program("psql"), *options, database, stdin=text)


class MariaDB(Database):
    def prepare(self):
        common = ["--no-defaults", f"--datadir={self.directory}/data", "--innodb-log-file-size=4M"]
        self.run(program("mariadb-install-db"), *common, "--auth-root-authentication-method=normal", "--skip-test-db")
        self.client = program("mariadb")
        return [program("mariadbd"), *common, *self.settings()]

    def settings(self):
        self.ca, key = self.certificate("server")
        settings = ["bind-address=127.0.0.1", f"port={self.port}", f"socket={self.directory}/socket", "general-log"]
        settings += [f"general-log-file={self.directory}/queries", "default-time-zone=+09:00", "skip-name-resolve"]
        settings += [f"ssl-cert={self.ca}", f"ssl-key={key}", "character-set-server=utf8mb4"]
        return [f"--{setting}" for setting in settings]

    def ping(self):
        self.sql("SELECT 1", "mysql")

    def sql(self, text, database="shop"):
        options = ["--no-defaults", "-NB", "-uroot", "--default-character-set=utf8mb4", "-S", self.directory / "socket"]
        return self.run(self.client, *options, database, stdin=text)


class MySQL(MariaDB):
    def prepare(self):
        # It is installed in the cache, which only this user can read.
        self.as_user.pop("user", None)
        server, self.client = CACHE / "mysql/bin/mysqld", CACHE / "mysql/bin/mysql"
        assert server.exists(), f"{server} is missing; run scripts/setup connectors"
        common = ["--no-defaults", f"--datadir={self.directory}/data", "--innodb-redo-log-capacity=8M", "--user=root"]
        self.run(server, *common, "--initialize-insecure")
        # As in MariaDB, the server may write files, and functions may write rows. Only hops prevents it.
        return [server, *common, *self.settings(), "--mysqlx=OFF", "--secure-file-priv=", "--skip-log-bin"]


class S3(Server):
    access_key, secret_key = "reader-id", "s3cret/key+0"

    def prepare(self):
        keys = [{"accessKey": self.access_key, "secretKey": self.secret_key}]
        users = {"identities": [{"name": "reader", "actions": ["Read", "List"], "credentials": keys}]}
        (self.directory / "users.json").write_text(json.dumps(users))
        names = [f"{part}.port{kind}" for part in ("s3", "filer", "master", "volume") for kind in ("", ".grpc")]
        ports = {name: free_port() for name in names}
        self.filer = ports["filer.port"]
        self.endpoint = f"http://127.0.0.1:{self.port}"
        settings = [f"{name}={port}" for name, port in ports.items()]
        settings += ["ip=127.0.0.1", "ip.bind=127.0.0.1", f"dir={self.directory}", "s3", "s3.config=users.json"]
        settings += ["master.telemetry=false", "master.volumeSizeLimitMB=64", "volume.max=64", "s3.port.iceberg=0"]
        settings += [f"{part}.localSocket={self.directory}/{part}.sock" for part in ("s3", "filer")]
        strict = [CHECKOUT / "Tests/Harness/strict_s3.py", f"--port={self.port}"]
        return [*strict, program("weed"), "server", *(f"-{setting}" for setting in settings)]

    def ping(self):
        # The proxy listens before SeaweedFS does, and closes the connection until then.
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=10)) as client:
            client.request("GET", "/")
            client.getresponse()
        self.put("ping", b"x")

    def put(self, key, content):
        """Writes an object of the bucket `lake`."""
        url = f"http://127.0.0.1:{self.filer}/buckets/lake/{urllib.parse.quote(key)}"
        request = urllib.request.Request(url, content, {"Content-Type": "application/octet-stream"}, method="PUT")
        urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60).close()


class Valkey(Server):
    def prepare(self):
        self.url = f"valkey://127.0.0.1:{self.port}"
        settings = ["--bind", "127.0.0.1", "--port", self.port, "--save", "", "--requirepass", PASSWORD]
        return [program("valkey-server"), *settings]

    def ping(self):
        assert self.call("PING") == "PONG"

    def call(self, *words):
        """Runs a command whose reply is a status, a number, a text or a flat list."""

        def encode(command):
            return f"*{len(command)}\r\n" + "".join(f"${len(str(word).encode())}\r\n{word}\r\n" for word in command)

        def read():
            line = stream.readline().decode().strip()
            assert line[:1] in ("+", ":", "$", "*"), line
            if line[0] == "*":
                return [read() for _ in range(int(line[1:]))]
            return stream.read(int(line[1:]) + 2)[:-2].decode() if line[0] == "$" else line[1:]

        with socket.create_connection(("127.0.0.1", self.port), timeout=60) as link, link.makefile("rb") as stream:
            link.sendall((encode(["AUTH", PASSWORD]) + encode(words)).encode())
            read()
            return read()
