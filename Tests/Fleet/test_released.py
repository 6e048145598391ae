# SPDX-License-Identifier: Apache-2.0
"""The hub opens the database of each release."""

import json
import sys
from pathlib import Path

from hub import Cluster, HubTest

sys.path.append(str(Path(__file__).parents[1] / "Released"))
from recordings import lacking, unpacked  # noqa: E402


class ReleasedDatabases(HubTest):
    def test_clusters_tokens_and_history_are_kept(self):
        for folder in unpacked("hub", self.directory):
            with self.subTest(folder.name):
                hub = self.start_hub(f"{folder.name}/hub")
                for path, answer in json.loads((folder / "answers.json").read_text()).items():
                    # The status of a cluster follows from the time since its last heartbeat.
                    ignored = ("status",) if path.count("/") < 2 and path.startswith("agents") else ()
                    self.assertEqual(lacking(answer, hub.admin("GET", path), ignored), [], path)

                tokens = json.loads((folder / "tokens.json").read_text())
                east, west = (
                    Cluster(hub, name, tokens[name], hub.admin("GET", f"agents/{name}")["id"])
                    for name in ("east", "west")
                )
                self.assertEqual((east.heartbeat(), west.heartbeat()), (204, 401))
                self.assertEqual(east.queue()["id"], east.answer()["id"])
                self.assertEqual(Cluster(hub, "north", tokens["unused"]).register(), 201)
                self.assertEqual(hub.admin("GET", "agents/north")["labels"], {"site": "unused"})
