# SPDX-License-Identifier: Apache-2.0
"""Dev clusters for tests. Their nodes have no route to the outside, so they cannot try a registry."""

import atexit
import functools
import itertools
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from support import BUILD, CHECKOUT, HopsTest, free_subnet

HIVEMIND = BUILD / "hivemind"
NUMBERS = itertools.count(1)


class DevCluster:
    """A running `hivemind dev cluster`. Each of its `nodes` has a `name`, `socket`, `address` and `netns`."""

    def __init__(self, count):
        # scripts/sweep --tests finds these prefixes, should the run be killed.
        self.directory = Path(tempfile.mkdtemp(prefix="hmt-hops-"))
        atexit.register(self.down)
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
        options = ["--nodes", count, "--prefix", f"tdev-{os.urandom(3).hex()}", "--network", free_subnet()]
        result = self.dev_cluster("up", *options, "-o", "json")
        if result.returncode != 0:
            raise AssertionError(f"the dev cluster did not start: {result.stderr}")
        self.nodes = json.loads(result.stdout)["nodes"]

    def dev_cluster(self, *arguments):
        command = [HIVEMIND, "dev", "cluster", *map(str, arguments), "--dir", self.directory / "dev"]
        environment = {"PATH": os.environ["PATH"], "HOME": str(self.directory)}
        return subprocess.run(command, env=environment, capture_output=True, text=True, timeout=300, check=False)

    def down(self):
        if not self.directory.exists():
            return
        if self.dev_cluster("down").returncode != 0:
            for node in (self.directory / "dev").glob("[0-9]*"):
                subprocess.run([CHECKOUT / "scripts/sweep", "--data-dir", node, "--delete-data"], check=False)
        shutil.rmtree(self.directory, ignore_errors=True)

    def log_tails(self):
        logs = sorted((self.directory / "dev").glob("*.log"))
        return "\n".join(f"--- {log.name}\n{log.read_text(errors='replace')[-2000:]}" for log in logs)


@functools.cache
def shared_cluster(count):
    """Starts a cluster on first use. It runs until the test run ends."""
    return DevCluster(count)


class ClusterTest(HopsTest):
    """Each test has its own `namespace` on a shared `cluster`. Its apps and volumes are deleted afterwards."""

    nodes = 1

    def setUp(self):
        super().setUp()
        self.cluster = shared_cluster(self.nodes)
        self.namespace = f"test-{next(NUMBERS)}"
        self.scope = {"HIVEMIND_SOCKET": self.cluster.nodes[0]["socket"], "HIVEMIND_NAMESPACE": self.namespace}
        self.env |= self.scope
        self.addCleanup(self.delete_everything)

    def hivemind(self, *arguments, stdin="", check=True, timeout=600):
        """Runs `hivemind` in the test's namespace and returns standard output."""
        command = [HIVEMIND, *map(str, arguments)]
        options = {"env": self.env, "cwd": self.directory, "input": stdin, "timeout": timeout}
        result = subprocess.run(command, capture_output=True, text=True, check=False, **options)
        if check and result.returncode != 0:
            self.fail(f"hivemind {arguments}: {result.stderr}\n{self.cluster.log_tails()}")
        return result.stdout

    def hivemind_json(self, *arguments):
        return json.loads(self.hivemind(*arguments, "-o", "json"))

    def setup_store(self, *arguments):
        """Runs `hops setup`. Later commands of the test use the store on the cluster."""
        self.env.pop("HOPS_STORE", None)
        self.env.pop("HOPS_HOST", None)
        return self.json("setup", *arguments, timeout=900)

    def delete_everything(self):
        # A test may have changed these, and without them `hivemind` would use this machine's own daemon.
        self.env |= self.scope
        for noun in ("app", "volume"):
            for item in self.hivemind_json(noun, "ls")["items"]:
                self.hivemind(noun, "delete", item["name"], "--yes", check=False)
