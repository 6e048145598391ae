# SPDX-License-Identifier: Apache-2.0
"""The commands of the model manager that take long or need a real container runtime."""

import json
import signal
import subprocess
import sys
import tarfile
from pathlib import Path

from nodes import PROGRAMS, NodeTest
from ssh_server import Machine

from models.model_hub import EMBEDDING, standard_models
from models.test_mllm import ManagerTest

SERVE = "import signal; from models import model_hub; hub = model_hub.ModelHub(); print(hub.url, flush=True); signal.pause()"


class Export(NodeTest):
    def test_weights_are_exported_as_a_tar_file_and_into_a_directory(self):
        node = self.network().node().start()
        # The hub listens on loopback, so it runs in the node's network namespace.
        command = [*node.enter, sys.executable, "-B", "-c", SERVE]
        hub = self.enterContext(
            subprocess.Popen(command, cwd=Path(__file__).parents[1], stdout=subprocess.PIPE, text=True)
        )
        self.addCleanup(hub.kill)
        node.env["HF_ENDPOINT"] = hub.stdout.readline().strip()
        mllm = node.directory / "mllm"
        mllm.symlink_to(PROGRAMS / "hivemind")
        node.run(mllm, "weights", "install", EMBEDDING)
        node.run(mllm, "weights", "export", "tiny-embed")
        node.run(mllm, "weights", "export", "tiny-embed", code=7)
        node.run(mllm, "weights", "rsync", "tiny-embed", "copy")
        with tarfile.open(node.directory / "tiny-embed.tar") as archive:
            archived = {Path(item.name).name: archive.extractfile(item).read() for item in archive if item.isfile()}
        for name, content in standard_models()[EMBEDDING]["files"].items():
            self.assertEqual((archived[name], (node.directory / "copy" / name).read_bytes()), (content, content))

        machine = self.keep(Machine(node=node))
        node.run(mllm, "weights", "rsync", "tiny-embed", "edge:/run/it's new/$HOME", env=machine.env)
        copied = machine.sh("cd /run/it*/'$HOME' && sha256sum *")
        self.assertEqual(copied, node.run("sh", "-c", "cd copy && LC_ALL=C sha256sum *").stdout)
        refused = node.run(mllm, "weights", "rsync", "tiny-embed", "hmt-guest@edge:/etc/new", env=machine.env, code=1)
        self.assertIn("cannot unpack the model on `hmt-guest@edge`", refused.stderr)
        node.run(mllm, "weights", "rsync", "tiny-embed", "a b:/run", env=machine.env, code=2)


class Backups(NodeTest):
    def test_a_backup_with_a_target_is_restored_through_the_api(self):
        old, new = self.node(), self.node()
        mllm, target = old.directory / "mllm", old.directory / "target"
        mllm.symlink_to(PROGRAMS / "hivemind")
        old.cli("secret", "set", "hub-token", stdin="value")
        done = old.run(mllm, "backup", "run", "--to", target, "--init", "-o", "json")
        old.stop()
        code = json.loads(done.stdout)["recovery_code"]
        new.run(
            mllm, "backup", "restore", "--from", target, "--recovery-code-file", "-", "--yes", "--force", stdin=code
        )
        self.assertIn("hub-token", [item["name"] for item in new.json("secret", "ls")["items"]])


class Failures(ManagerTest):
    def test_a_preempted_model_returns_after_an_interrupt_and_a_failure(self):
        self.serve("busy")
        self.preempt("interrupt", 130, lambda install: install.send_signal(signal.SIGINT))
        self.preempt("failure", 6, lambda _: self.mllm("jobs cancel failure.install"))

    def test_rollout_status_reports_an_aborted_canary(self):
        self.serve("blue")
        self.mllm(f"models apply -f {self.definition('blue', 2)} --canary 1")
        self.mllm("rollout abort blue")
        self.mllm("rollout status blue", code=8)
