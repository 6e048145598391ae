#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Measures jobs and the files of models, on a node of its own. Started by `Benchmarks/run jobs models`."""
import hashlib
import http.server
import json
import os
import subprocess
import sys
import threading
import time

from measuring import DIRECTORY, IMAGE, begin_table, in_turns, row, run, single_node

BYTES = int(float(os.environ.get("GIGABYTES", "5")) * 1e9)
MODEL, COMMIT, PORT = "team/large", "c0ffee", 5080


class Hub(http.server.BaseHTTPRequestHandler):
    """One model of one file, sent by the kernel."""

    protocol_version = "HTTP/1.1"
    path_of_file, digest = f"{DIRECTORY}/weights", ""

    def log_message(self, *_):
        pass

    def do_HEAD(self):
        self.do_GET()

    def do_GET(self):
        path = self.path.partition("?")[0]
        if path == f"/api/models/{MODEL}/revision/main":
            file = {"rfilename": "model.bin", "size": BYTES, "lfs": {"sha256": self.digest, "size": BYTES}}
            return self.reply(200, json.dumps({"id": MODEL, "sha": COMMIT, "siblings": [file]}).encode())
        if path != f"/{MODEL}/resolve/{COMMIT}/model.bin":
            return self.reply(404, b"")
        first, _, last = self.headers.get("Range", "bytes=0-").removeprefix("bytes=").partition("-")
        first, last = int(first), min(int(last or BYTES), BYTES - 1)
        self.send_response(206 if "Range" in self.headers else 200)
        self.send_header("Content-Range", f"bytes {first}-{last}/{BYTES}")
        self.send_header("Content-Length", str(last + 1 - first))
        self.end_headers()
        if self.command == "HEAD":
            return
        with open(self.path_of_file, "rb") as file:
            while first <= last:
                first += os.sendfile(self.connection.fileno(), file.fileno(), first, last + 1 - first)

    def reply(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def seconds(*words):
    began = time.monotonic()
    run(*words, stdin=subprocess.DEVNULL)
    return time.monotonic() - began


def jobs(node):
    node.import_image()
    ctr = ["ctr", "--address", f"{DIRECTORY}/d/containerd/containerd.sock", "--namespace", "hivemind-bench"]
    run(*ctr, "images", "import", f"{DIRECTORY}/image.tar")
    image = run(*ctr, "images", "ls", "-q").split()[0]
    times = in_turns({
        "ours": lambda: node.run("job", "run", "nothing", "--image", IMAGE, "--", "true") * 1000,
        "ctr": lambda: seconds(*ctr, "run", "--rm", image, "nothing", "true") * 1000})
    row("`job run … -- true`, to its end", "ms", times["ours"], ("ctr run --rm", times["ctr"]), "< 250")


def models(node):
    digest, block = hashlib.sha256(), os.urandom(1 << 20)
    with open(Hub.path_of_file, "wb") as file:
        for start in range(0, BYTES, len(block)):
            some = block[:min(len(block), BYTES - start)]
            digest.update(some)
            file.write(some)
    Hub.digest = digest.hexdigest()
    server = http.server.ThreadingHTTPServer(("127.0.0.1", PORT), Hub)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    url, before = f"http://127.0.0.1:{PORT}", node.peak()
    source, copy = f"{url}/{MODEL}/resolve/{COMMIT}/model.bin", f"{DIRECTORY}/copy"
    peers = {
        "curl": f"curl -sSf -o {copy} {source}",
        "curl, checked and synced": f"curl -sSf {source} | tee {copy} | openssl sha256 | grep {Hub.digest} && sync {copy}"}
    ours, theirs = [], {name: [] for name in peers}
    # The hub's own file is not to reach the disk in somebody's turn.
    run("sync", Hub.path_of_file)
    for number in range(3):
        for name, line in peers.items():
            theirs[name].append(BYTES / 1e6 / seconds("sh", "-c", line))
            os.unlink(copy)
        ours.append(BYTES / 1e6 / node.run("model", "install", MODEL, "--name", f"m{number}", "--endpoint", url))
        node.run("model", "uninstall", f"m{number}", "--yes")
    for name in peers:
        row(f"files of a model, {BYTES / 1e9:.3g} GB from loopback", "MB/s", ours, (name, theirs[name]),
            "≥ 0.9" if name == "curl" else "")
    row("memory of the daemon, how much more at most", "MB", [node.peak() - before])


def main():
    with single_node() as node:
        begin_table()
        for word in sys.argv[1:] or ["jobs", "models"]:
            {"jobs": jobs, "models": models}[word](node)


if __name__ == "__main__":
    main()
