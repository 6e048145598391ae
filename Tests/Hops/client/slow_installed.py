# SPDX-License-Identifier: Apache-2.0
"""The installed client: from a git URL, and with a store on a cluster."""

import json
import shutil
import sys
from pathlib import Path

from cluster import ClusterTest
from support import BUILD, CHECKOUT

from client import test_tutorial


class GitTest(test_tutorial.InstalledTest):
    def test_pip_installs_the_typed_client_from_the_repository(self):
        # The checkout may belong to another user.
        self.write(".gitconfig", "[safe]\ndirectory = *\n")
        self.install(f"git+{CHECKOUT.as_uri()}")
        script = (
            "import hivemind_hops as h, importlib.metadata as m; h.login(); print('hops', m.version('hivemind-hops'))"
        )
        self.assertEqual(self.run_program(sys.executable, "-c", script), self.hops("--version"))
        self.assertTrue((self.directory / "site/hivemind_hops/py.typed").exists())


class ThreeNodeTest(ClusterTest, test_tutorial.InstalledTest):
    nodes = 3

    def test_ten_thousand_predictions_are_the_same_online_and_offline(self):
        self.install()
        self.run_program(CHECKOUT / "packaging/hops/build", BUILD, "--install", PREFIX=str(self.directory / "prefix"))
        del self.env["HOPS_PROGRAM"], self.env["HOPS_STORE"]
        self.env["PATH"] = f"{self.directory}/prefix/bin:/usr/bin:/bin"
        self.run_program("hivemind-hops", "setup", "--no-python")
        script = shutil.copy(Path(__file__).with_name("same_predictions.py"), self.directory)
        result = json.loads(self.run_program(sys.executable, script))
        self.assertEqual(len(result["online"]), 10_000)
        self.assertGreater(len(set(result["online"])), 100)
        self.assertEqual(sum(a != b for a, b in zip(result["online"], result["offline"], strict=True)), 0)
        tasks = self.hivemind_json("ps", "delays")["items"]
        self.assertEqual(len({task["node"] for task in tasks if task["ready"]}), 3)
