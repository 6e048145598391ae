# SPDX-License-Identifier: Apache-2.0
"""A host path keeps its service on one node of a cluster, and backups leave out previews."""

import json

from disasters import FILES_IMAGE, delete_data, import_files_image, restore_command, stop_machines
from git_servers import Repository
from nodes import NodeTest, eventually


class HostPaths(NodeTest):
    def test_a_service_stays_with_its_path_until_it_is_marked_as_shared(self):
        nodes = self.cluster(3, "--min-healthy", "0s")
        one, home = nodes[0], nodes[2].name
        flags = ["--image", "web:1", "--volume", f"{one.directory}:/data"]

        def places():
            return [task["node"] for task in one.json("ps", "shop")["items"] if task["state"] == "running"]

        one.cli("deploy", "shop", *flags, "--constraint", f"node.hostname=={home}")
        for command in (["deploy", "shop", *flags], ["restart", "shop"], ["stop", "shop"], ["start", "shop"]):
            one.cli(*command)
        one.cli("app", "rename", "shop", "store")
        one.cli("app", "rm", "store", "--yes")
        one.cli("deploy", "shop", *flags)
        one.cli("app", "scale", "shop", "2")
        self.assertEqual(places(), [home, home])

        one.cli("stop", "shop")
        one.cli("node", "cordon", home)
        one.cli("start", "shop", "--no-wait")
        eventually(lambda: f"is on node `{home}`" in " ".join(one.cli("why", "app", "shop", code=None).stdout.split()))
        one.cli("app", "update", "shop", "--label", "hivemind.shared-host-paths=true")
        self.assertEqual(sorted(places()), [nodes[0].name, nodes[1].name])


class Previews(NodeTest):
    def test_a_preview_is_left_out_and_is_deployed_again_after_a_restore(self):
        network = self.network()
        old, new = (network.node("--min-healthy", "0s", name=name).start() for name in ("old", "new"))
        repository, target = self.keep(Repository(network.gateway)), old.directory / "target"
        import_files_image(old)
        web = {"image": FILES_IMAGE, "volumes": ["data:/data"], "ports": ["8080"]}
        files = {"compose.yaml": json.dumps({"services": {"web": web}, "volumes": {"data": {}}})}
        repository.push(files)
        repository.push({"note": "new"}, branch="cart")
        old.cli("app", "source", "set", "shop", "--git", repository.url, "--preview-domain", "preview.test")

        def previews(node):
            return [preview["state"] for preview in node.json("app", "source", "info", "shop")["previews"]]

        eventually(lambda: previews(old) == ["synced"], "the preview")
        view = old.json("cluster", "backup", "--to", target)
        volumes = {piece["name"]: piece["status"] for piece in view["run"]["pieces"] if piece["kind"] == "volume"}
        self.assertEqual((volumes.pop("shop-data"), list(volumes.values())), ("done", ["skipped"]))
        stop_machines([old])
        delete_data([old])

        report = new.json(*restore_command(new, target, view["recovery_code"]), "--force")
        self.assertEqual(report["state"], "done")
        self.assertNotIn("preview-", json.dumps(report))
        new.cli("app", "source", "sync", "shop")
        eventually(lambda: previews(new) == ["synced"], "the new preview")
