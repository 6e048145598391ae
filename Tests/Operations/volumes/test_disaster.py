# SPDX-License-Identifier: Apache-2.0
"""`cluster backup` and `cluster restore` with a directory, and one real node before and after."""

import time

from disasters import (
    FILES_IMAGE,
    delete_data,
    import_files_image,
    items,
    restore_command,
    seconds,
    stop_machines,
    volume_path,
)
from nodes import NodeTest, eventually


class Disaster(NodeTest):
    def test_one_command_brings_back_apps_secrets_images_and_files(self):
        network = self.network()
        old, new = (network.node("--min-healthy", "0s", name=name).start() for name in ("old", "new"))
        target = old.directory / "target"
        import_files_image(old)
        old.cli("secret", "set", "word", stdin="swordfish")
        flags = ["--image", FILES_IMAGE, "--secret", "word", "--port", "8080:8080"]
        old.cli("deploy", "web", *flags, "--volume", "data:/data")
        project = f"services: {{idle: {{image: {FILES_IMAGE}, deploy: {{replicas: 0}}}}}}"
        old.api("PUT", "/v1/apps/idle/project", project, {"Content-Type": "application/yaml"})
        (volume_path([old], "data") / "note").write_text("the only copy")
        before = time.time()
        code = old.json("cluster", "backup", "--to", target)["recovery_code"]
        stop_machines([old])
        delete_data([old])

        # --force saves the wait for a sign of life, which slow_disaster.py covers.
        report = new.json(*restore_command(new, target, code), "--force")
        self.assertEqual((report["state"], report["owns_target"]), ("done", True))
        self.assertGreaterEqual(seconds(items(report)["volume", "data"]["data_at"]), int(before))
        self.assertEqual(eventually(lambda: new.get(f"http://{new.address}:8080/note")), "the only copy")
        self.assertEqual(new.cli("exec", "web", "--", "cat", "/run/secrets/word").stdout, "swordfish")
        self.assertEqual(new.api("GET", "/v1/apps/idle/project")["project"]["files"][0]["text"], project)
        self.assertNotIn(code, new.log + new.cli("audit", "export").stdout)
