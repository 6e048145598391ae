# SPDX-License-Identifier: Apache-2.0
"""Repositories behind real git servers, for the tests of `app source`."""

import base64
import http.server
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading

from nodes import NodeTest, eventually, free_port, run, temporary_directory

# Without HOME, git reads no global configuration. Never set GIT_CONFIG_GLOBAL=/dev/null: Gitea would replace that file.
GIT_ENV = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
LFS_POINTER = f"version https://git-lfs.github.com/spec/v1\noid sha256:{'0' * 64}\nsize 120000\n"


def compose(image="web:1", top=None, **keys):
    web = {"image": image, "restart": "always", **keys}
    return {"compose.yaml": json.dumps({"services": {"web": web}, **(top or {})}, indent=1)}


class Repository:
    """A working copy, and the bare repository that it pushes to. `git daemon` serves that at `url`."""

    def __init__(self, address="127.0.0.1"):
        self.directory, self.address, self.port, self.servers = temporary_directory(), address, free_port(), []
        # The `Authorization` header and the reply of each HTTP request.
        self.exchanges = []
        self.work, self.bare = self.directory / "work", self.directory / "shop.git"
        self.url, self.remote = f"git://{address}:{self.port}/shop.git", self.bare
        self.work.mkdir()
        self.git("init", "--template=", "-b", "main")
        self.git("init", "--template=", "--bare", self.bare)
        self.start()

    def start(self):
        flags = [f"--listen={self.address}", f"--port={self.port}", f"--base-path={self.directory}"]
        command = [f"{self.git('--exec-path')}/git-daemon", "--export-all", "--reuseaddr", *flags]
        self.daemon = subprocess.Popen(command, env=GIT_ENV, stderr=subprocess.DEVNULL)
        eventually(lambda: not socket.create_connection((self.address, self.port)).close(), "git daemon")

    def stop(self):
        self.daemon.kill()
        self.daemon.wait()

    def remove(self):
        self.stop()
        for server in self.servers:
            server.shutdown()
            server.server_close()
        shutil.rmtree(self.directory, ignore_errors=True)

    def git(self, *words, **options):
        user = ["-c", "user.name=Ana", "-c", "user.email=ana@example.com"]
        return run("git", *user, *words, cwd=self.work, env=GIT_ENV, **options).stdout.strip()

    def push(self, files, *flags, branch="main"):
        """Commits the files with the flags of `git commit`, and returns the commit."""
        for name, text in files.items():
            (self.work / name).parent.mkdir(parents=True, exist_ok=True)
            (self.work / name).write_text(text)
        self.git("add", "--all")
        self.git("commit", "--allow-empty", "-m", "Change the shop", *flags)
        self.git("push", "--force", self.remote, f"HEAD:refs/heads/{branch}")
        return self.git("rev-parse", "HEAD")

    def link(self, path, url, commit):
        """Adds a submodule to the next commit."""
        (self.work / path).mkdir(parents=True, exist_ok=True)
        self.git("config", "-f", ".gitmodules", f"submodule.{path}.path", path)
        self.git("config", "-f", ".gitmodules", f"submodule.{path}.url", url)
        self.git("update-index", "--add", "--cacheinfo", f"160000,{commit},{path}")

    def serve_http(self, login=None, tls=False, static=False, redirect=None):
        """Serves `git http-backend`, or only the files, and returns the URL. The certificate is in `directory/ca.pem`."""
        root, exchanges = self.directory, self.exchanges

        class Handler(http.server.SimpleHTTPRequestHandler):
            def do_GET(self):
                if redirect:
                    location = redirect.removesuffix("/shop.git") + self.path
                    return self.wfile.write(f"HTTP/1.0 302 Found\r\nLocation: {location}\r\n\r\n".encode())
                if static:
                    self.directory = str(root)
                    return super().do_GET()
                if login and self.headers["Authorization"] != f"Basic {base64.b64encode(login.encode()).decode()}":
                    return self.wfile.write(b'HTTP/1.0 401 No\r\nWWW-Authenticate: Basic realm="git"\r\n\r\n')
                path, _, query = self.path.partition("?")
                env = GIT_ENV | {"GIT_PROJECT_ROOT": str(root), "GIT_HTTP_EXPORT_ALL": "1", "PATH_INFO": path}
                env |= {"QUERY_STRING": query, "REQUEST_METHOD": self.command}
                env |= {"CONTENT_TYPE": self.headers.get("Content-Type", "")}
                env |= {"HTTP_GIT_PROTOCOL": self.headers.get("Git-Protocol", "")}
                env |= {"HTTP_CONTENT_ENCODING": self.headers.get("Content-Encoding", "")}
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                reply = subprocess.run(["git", "http-backend"], input=body, env=env, capture_output=True).stdout
                exchanges.append((self.headers["Authorization"], reply))
                length = len(reply.partition(b"\r\n\r\n")[2])
                return self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Length: %d\r\n" % length + reply)

            def do_POST(self):
                self.do_GET()

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer((self.address, 0), Handler)
        if tls:
            flags = (
                "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=git -keyout key.pem -out ca.pem"
            )
            run("openssl", *flags.split(), "-addext", f"subjectAltName=IP:{self.address}", cwd=root)
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(root / "ca.pem", root / "key.pem")
            server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.servers.append(server)
        return f"{'https' if tls else 'http'}://{self.address}:{server.server_port}/shop.git"


class SourceTest(NodeTest):
    """Each test has its own repository and app on the node `self.one`."""

    address, count = "127.0.0.1", 0

    def setUp(self):
        SourceTest.count += 1
        self.app, self.repo = f"shop{SourceTest.count}", self.keep(Repository(self.address))
        self.addCleanup(lambda: self.one.http("DELETE", f"/v1/apps/{self.app}/source"))

    def source(self, verb, *flags, **options):
        return self.one.cli("app", "source", verb, self.app, *flags, **options)

    def set(self, *flags, url=None, interval="1s", **options):
        return self.source("set", "--git", url or self.repo.url, "--every", interval, *flags, **options)

    def view(self):
        return self.one.api("GET", f"/v1/apps/{self.app}/source")

    def until(self, condition):
        def look():
            assert condition(view := self.view()), view
            return view

        return eventually(look, "the source")

    def deployed(self, commit):
        return self.until(lambda view: (view["state"], view.get("commit")) == ("synced", commit))

    def failed(self, text):
        return self.until(lambda view: text in json.dumps(view.get("error")))["error"]

    def spec(self, app=None, namespace="default"):
        return self.one.api("GET", f"/v1/apps/{app or self.app}?namespace={namespace}")["services"][0]["spec"]

    def why(self):
        return " ".join(self.one.cli("why", self.app).stdout.split())

    def history(self):
        return self.one.api("GET", f"/v1/apps/{self.app}/releases")["items"]
