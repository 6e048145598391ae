# SPDX-License-Identifier: Apache-2.0
"""The commands of the model manager that take long or need a real container runtime."""

import signal
import subprocess
import sys
import tarfile
from pathlib import Path

from nodes import PROGRAMS, NodeTest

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


class Failures(ManagerTest):
    def test_a_preempted_model_returns_after_an_interrupt_and_a_failure(self):
        self.serve("busy")
        self.preempt("interrupt", 130, lambda install: install.send_signal(signal.SIGINT))
        self.preempt("failure", 6, lambda _: self.mllm("jobs cancel failure.install"))

    def test_rollout_status_reports_an_aborted_canary(self):
        self.serve("blue")
        self.mllm(f"models apply -f {self.definition('blue', 2)} --canary 1")
        self.mllm("app abort blue")
        self.mllm("rollout status blue", code=8)
