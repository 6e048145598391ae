# SPDX-License-Identifier: Apache-2.0
"""The secrets of real containers stay out of the texts that viewers read."""

from assembled_images import busybox_image
from git_servers import compose
from nodes import NodeTest, eventually
from uploads import archive, upload

SECRET = "Zq7:open  sesame-Zq7"
READ = '"$(cat /run/secrets/key)"'


class ContainerText(NodeTest):
    def test_processes_checks_and_hooks_hide_a_secret(self):
        node = self.network().node("--min-healthy", "0s").start()
        node.cli("image", "import", busybox_image(node.directory / "base.tar", "base:1"))

        def deploy(app, **keys):
            command = ["/bin/sh", "-c", f"exec /bin/sh -c 'sleep 3600; true' {READ}"]
            top = {"secrets": {"key": {"file": "key"}}}
            files = compose("base:1", top, command=command, secrets=["key"], stop_grace_period="0s", **keys)
            status, reply = upload(node, app, archive(files | {"key": f"{SECRET}\n"}))
            self.assertEqual(status, 202, reply)

        def check(*words):
            def look():
                text = node.cli(*words, "-o", "json", code=None).stdout
                return text if "<redacted>" in text or "Zq7" in text else None

            self.assertNotIn("Zq7", eventually(look, f"the secret's place in {words}"))

        # The output is cut in the first copy of the secret.
        failing = ["/bin/sh", "-c", f"echo {READ} {'a' * 460} {READ}; exit 1"]
        deploy("plain")
        deploy("checked", healthcheck={"test": ["CMD", *failing], "interval": "200ms"})
        deploy("hooked", post_start=[{"command": failing}])
        check("top", "plain")
        for app in ("checked", "hooked"):
            check("ps", app, "--all")
        # A new daemon has not started the container, and must decrypt its secrets again.
        node.restart()
        check("top", "plain")

    def test_a_command_that_cannot_start_reveals_no_argument(self):
        node = self.network().node("--min-healthy", "0s").start()
        node.cli("image", "import", busybox_image(node.directory / "base.tar", "base:1"))
        extra = {"x-hivemind": {"secret_env": {"KEY": "key"}, "expand": ["KEY"]}, "stop_grace_period": "0s"}
        line = ["server --key $$(KEY) --password ${PW}"]
        check = {"test": ["CMD", *line], "interval": "200ms", "retries": 1}
        cases = {
            "plain": {"command": line},
            "init": {"command": line, "init": True},
            "checked": {"command": ["/bin/sleep", "3600"], "healthcheck": check},
            "hooked": {"command": ["/bin/sleep", "3600"], "post_start": [{"command": line}]},
        }
        for app, keys in cases.items():
            files = compose("base:1", {"secrets": {"key": {"file": "key"}}}, **extra, **keys)
            self.assertEqual(upload(node, app, archive(files | {"key": "Zq7key", ".env": "PW=Zq7word"}))[0], 202)

        def read(path):
            return str(node.http("GET", f"/v1/{path}", headers={"Hivemind-Limits": "role=viewer"})[1])

        for app in cases:
            eventually(lambda app=app: "server…" in read(f"why/app/{app}"), f"the failure of {app}")
            self.assertNotIn("Zq7", read(f"why/app/{app}"))
        self.assertIn("cannot start the container's command", read("logs"))
        for path in ("logs", "findings", "apps", "tasks?all=true", "timeline", "alerts"):
            self.assertNotIn("Zq7", read(path), path)
