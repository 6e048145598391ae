# SPDX-License-Identifier: Apache-2.0
"""`why` for releases, jobs, schedules, autoscalers, secrets and notifications."""

from nodes import eventually
from projects import RARELY
from secret_store import SecretStore

from why.apps import CGI, OK, SERVER, Apps
from why.support import apply_fix, explain, wait_healthy


class Features(Apps):
    @classmethod
    def deploy_all(cls):
        cls.deploy("moved", 'httpd -f -p "$PORT" -h /etc', "--env", "PORT=80", "--health-http", ":80/hosts")
        cls.deploy("staged", SERVER, "--replicas", "2")
        cls.deploy("scaled", SERVER)
        cls.deploy("killed", "while [ ! -e /tmp/end ]; do sleep 0.2; done; rm /tmp/end; exit 7")
        cls.deploy("odd", "echo the queue is odd; exit 3")

    def wait_running(self, name):
        eventually(lambda: self.first.json("app", "info", name)["status"] == "running", f"{name} to run")

    def test_a_release_that_listens_on_another_port_than_its_health_check(self):
        self.wait_running("moved")
        self.first.cli("app", "update", "moved", "--env", "PORT=81", "--health-start-period", "3s", code=8, timeout=300)
        self.assertIn("port 80", explain(self.first, "moved", code="health_check_port")["text"])
        self.first.cli("app", "update", "moved", "--env", "PORT=81", "--health-http", ":81/hosts")
        self.assertEqual(self.first.json("why", "moved")["findings"], [])

    def test_a_canary_that_waits_and_a_release_that_fails(self):
        self.wait_running("staged")
        self.first.cli("app", "update", "staged", "--canary", "1", "--env", "STAGE=2")
        self.assertIn("hivemind rollout promote staged", explain(self.first, "staged", code="release_waiting")["text"])
        self.first.cli("rollout", "promote", "staged")
        self.assertEqual(self.first.json("why", "staged")["findings"], [])
        self.first.cli("app", "update", "staged", "--", "sh", "-c", "echo no quota; exit 3", code=8, timeout=300)
        self.assertIn("no quota", explain(self.first, "staged", code="release_failed")["text"])

    def test_an_unknown_crash_and_one_that_is_over(self):
        self.assertIn("the queue is odd", explain(self.first, "odd", code="task_failing")["text"])
        self.first.cli("app", "update", "odd", "--", "sh", "-c", SERVER)
        wait_healthy(self.first, "odd")
        self.wait_running("killed")
        self.first.cli("exec", "killed", "--", "touch", "/tmp/end")
        self.assertIn("code 7", explain(self.first, "killed", code="task_failed_earlier")["text"])

    def test_an_autoscaler_whose_command_fails(self):
        self.wait_running("scaled")
        self.first.cli("app", "autoscale", "scaled", "--max", "2", "--command", "echo many", "--per-replica", "5")
        self.assertIn("expected a number", explain(self.first, "scaled", code="scaling_failing")["text"])
        self.first.cli("app", "autoscale", "scaled", "--command", "echo 1")
        wait_healthy(self.first, "scaled")

    def test_a_job_that_waits_for_another(self):
        job = ("--image", self.image, "--stop-timeout", "0s", "--no-wait")
        self.first.cli("job", "run", "earlier", *job, "--", "sleep", "600")
        self.addCleanup(self.first.discard, "job", "cancel", "earlier")
        self.first.cli("job", "run", "later", *job, "--after", "earlier", "--", "true")
        self.assertIn("job_queued", [found["code"] for found in self.first.json("why", "later")["findings"]])

    def test_a_schedule_that_a_policy_blocks(self):
        self.deploy("ledger", SERVER)
        self.wait_running("ledger")
        self.first.cli("network", "policy", "create", "books", "--to", "ledger", "--from", "billing")
        call = ("--image", self.image, "--", "timeout", "5", "wget", "-qO-", "http://ledger/hosts")
        self.first.cli("cron", "create", "export", "--schedule", RARELY, *call)
        self.first.cli("cron", "trigger", "export", code=None)
        apply_fix(self.first, explain(self.first, "export", code="call_blocked"))
        self.first.cli("cron", "trigger", "export")
        self.assertEqual(self.first.json("why", "ledger")["findings"], [])

    def test_a_new_secret_that_was_rolled_back(self):
        self.first.cli("secret", "set", "level", stdin="good")
        self.deploy("picky", f"grep good /run/secrets/level && {SERVER}", "--secret", "level")
        self.wait_running("picky")
        self.first.cli("secret", "set", "level", stdin="bad", code=None, timeout=300)
        for name in ("level", "picky"):
            self.assertIn("new version of secret `level`", explain(self.first, name, code="release_failed")["text"])

    def test_a_paused_schedule(self):
        self.first.cli("cron", "create", "report", "--schedule", RARELY, "--image", self.image)
        self.first.cli("cron", "pause", "report")
        apply_fix(self.first, explain(self.first, "report", code="schedule_paused"))
        self.assertEqual(self.first.json("why", "report")["findings"], [])

    def test_a_secret_that_cannot_be_refreshed(self):
        store = self.enterContext(SecretStore(host=self.real.network.gateway))
        store.replies["/key"] = b"sesame"
        self.first.cli("secret", "link", "key", "--url", f"{store.url}/key", "--every", "5s")
        self.addCleanup(self.first.discard, "secret", "rm", "key", "--yes")
        store.status = 503
        self.assertIn("503", explain(self.first, "secret", "key", code="secret_stale")["text"])
        store.status = None
        self.first.cli("secret", "refresh", "key")
        wait_healthy(self.first, "secret", "key", within=120)

    def test_notifications_that_cannot_be_delivered(self):
        self.deploy("chat", CGI, "--env", f"PAGE={OK}", "--port", "8070:80")
        self.wait_running("chat")
        self.first.cli("notify", "add", "webhook", f"http://{self.first.address}:8070/", "--name", "chat")
        self.first.cli("stop", "chat")
        self.deploy("noisy", "exit 3")
        self.addCleanup(self.first.discard, "app", "delete", "noisy", "--yes")

        def codes():
            return [found["code"] for found in self.first.json("doctor", code=None)["findings"]]

        eventually(lambda: "notify_failing" in codes(), "the finding", 300)
        self.first.cli("notify", "rm", "chat", "--yes")
        eventually(lambda: "notify_failing" not in codes(), "its end", 120)
