# SPDX-License-Identifier: Apache-2.0
"""The loss of a whole cluster, for the tests and the benchmark of `cluster restore`."""

import copy
import hashlib
import re
import shutil
import sys
from datetime import datetime

from assembled_images import busybox_image
from nodes import CHECKOUT, run

FILES_IMAGE = "disasters.test/files:1"
KEYS = "test\nsesame\n"
# It serves its volume. With WRITE it also adds numbered files, whose content a later container cannot repeat.
FILES_PROGRAM = b"""#!/bin/sh
trap exit TERM
mkdir -p /data/files
httpd -p 8080 -h /data
n=$(ls /data/files | wc -l)
while sleep 0.2; do
    [ -n "$WRITE" ] || continue
    n=$((n + 1))
    cat /proc/sys/kernel/random/uuid > /data/next && mv /data/next /data/files/$n
done
"""


def import_files_image(node):
    """Only this node has the image, and no registry."""
    archive = busybox_image(node.directory / "files.tar", FILES_IMAGE, files={"serve": FILES_PROGRAM}, Cmd=["/serve"])
    node.cli("image", "import", archive)


def recovery_code(cluster):
    return re.search(r"recovery code.*\n +(\S+)", cluster.init_output)[1]


def restore_command(node, target, code, server=None):
    """The words of `cluster restore`, with the code and the keys in files of that node."""
    (node.directory / "code").write_text(f"{code}\n")
    (node.directory / "keys").write_text(KEYS)
    flags = ["--credentials-file", "keys", "--endpoint", endpoint(server)] if server else []
    return ["cluster", "restore", "--from", target, "--recovery-code-file", "code", "--yes", *flags]


def endpoint(server):
    return f"http://{server.address}:8333"


def successor(cluster, *names):
    """A new, empty cluster in the same network. Removing `cluster` removes it too."""
    new = copy.copy(cluster)
    new.nodes = []
    return new.form([new.new_node(name=name) for name in names])


def stop_machines(nodes):
    """Kills all daemons, and then their containers."""
    for node in nodes:
        node.kill()
    for node in nodes:
        scope = ["--data-dir", node.directory, "--netns", f"/run/netns/{node.netns}", "--quiet"]
        run(sys.executable, CHECKOUT / "scripts/sweep", *scope, code=None)


def delete_data(nodes):
    for node in nodes:
        shutil.rmtree(node.data)


def volume_path(nodes, name, namespace="default"):
    (path,) = [path for node in nodes if (path := node.data / "volumes" / namespace / name / "data").is_dir()]
    return path


def items(report):
    """The items of the JSON of `cluster restore`, by kind and name."""
    return {(item["kind"], item["name"]): item for item in report["items"]}


def seconds(time):
    return datetime.fromisoformat(time).timestamp()


class Objects:
    """The objects in the bucket of `databases.bucket_server`."""

    def __init__(self, server):
        self.server = server

    def request(self, path, *flags, content=b""):
        sign = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "test:sesame", "--noproxy", "*"]
        sign += ["-H", f"x-amz-content-sha256: {hashlib.sha256(content).hexdigest()}"]
        return self.server.run("curl", "-sSf", "-m", "30", *sign, *flags, f"{endpoint(self.server)}/backups{path}")

    def list(self):
        """The ETag of each object."""
        text = self.request("?list-type=2&max-keys=10000").stdout
        assert "<IsTruncated>true" not in text
        entries = re.findall(r"<Contents>(.*?)</Contents>", text, re.S)
        return {re.search("<Key>(.*?)<", entry)[1]: re.search("<ETag>(.*?)<", entry)[1] for entry in entries}

    def spoil(self, prefix, delete=False):
        """Overwrites or deletes the objects with this prefix. Returns a function that puts them back."""
        saved = {
            name: self.server.directory / name.replace("/", "_") for name in self.list() if name.startswith(prefix)
        }
        assert saved, f"no object starts with {prefix}"
        for name, path in saved.items():
            self.request(f"/{name}", "-o", path)
            if delete:
                self.request(f"/{name}", "-X", "DELETE")
            else:
                path.with_suffix(".zeros").write_bytes(bytes(path.stat().st_size))
                self.put(name, path.with_suffix(".zeros"))
        return lambda: [self.put(name, path) for name, path in saved.items()]

    def put(self, name, path):
        flags = ["-X", "PUT", "-H", "Content-Type: application/octet-stream", "--data-binary", f"@{path}"]
        self.request(f"/{name}", *flags, content=path.read_bytes())
