# SPDX-License-Identifier: Apache-2.0
"""The web UI's actions on apps, replicas, secrets, configs, jobs and schedules, on a simulated node."""

import shlex

from nodes import eventually
from projects import RARELY
from secret_store import SecretStore

from page.support import MARKUP, PageTest


class AppActions(PageTest):
    def app(self, name):
        return self.one.api("GET", f"/v1/apps/{name}")

    def spec(self, name):
        return self.app(name)["services"][0]["spec"]

    def tasks(self, app, service=None):
        items = self.one.api("GET", f"/v1/tasks?app={app}")["items"]
        return {task["id"] for task in items if service in (None, task["service"]) and task["state"] == "running"}

    def rolled_out(self, name):
        eventually(lambda: self.app(name)["rollout"]["state"] != "running", "the rollout")

    def test_one_service_is_restarted_stopped_started_and_edited(self):
        page = self.page
        services = [{"name": name, "image": f"{name}:1"} for name in ("api", "worker")]
        self.one.api("PUT", "/v1/apps/pair", {"services": services})
        self.rolled_out("pair")
        api, worker = self.tasks("pair", "api"), self.tasks("pair", "worker")
        page.go("apps/default/pair")
        page.press("restart-worker")
        eventually(lambda: (now := self.tasks("pair", "worker")) and not now & worker, "a new worker")
        self.rolled_out("pair")
        page.act("stop-worker")
        eventually(lambda: not self.tasks("pair", "worker"), "the worker to stop")
        page.inspect("app-services")
        page.press("start-worker")
        eventually(lambda: self.tasks("pair", "worker"), "the worker to start")
        page.press("tab-settings")
        page.press("service-worker")
        page.until(lambda: page.value("image") == "worker:1", "the worker's form")
        page.fill("image", "worker:2")
        page.press("review")
        page.press("apply")
        eventually(lambda: [s["image"] for s in self.app("pair")["services"]] == ["api:1", "worker:2"], "the image")
        self.assertEqual(self.tasks("pair", "api"), api)

    def test_the_command_of_the_settings_gives_the_same_spec(self):
        page = self.page
        self.one.cli("config", "set", "motd", "hello")
        for name in ("byform", "bycli"):
            old = ["-e", "OLD=1", "--cpu", "1", "--volume", f"{name}:/old", "--port", "81", "--", "serve"]
            self.one.cli("deploy", name, "--image", "web:1", *old)
        page.go("apps/default/byform/settings")
        for button in ("mounts.0-remove", "configs-add", "advanced"):
            page.press(button)
        page.fill_in({"configs.0.name": "motd", "configs.0.target": "motd", "replicas": "2", "cpu": ""})
        page.fill_in({"memory": "64Mi", "command-line": "serve 'a b'", "probe": "http", "health.http.path": "/up"})
        page.fill_in({"health.http.port": "81", "user": "1000", "mode": "blue-green"})
        page.press("review")
        page.shows("field-error", "motd")
        self.assertEqual(page.run("document.activeElement.firstChild.innerText"), "Configs")
        page.fill("configs.0.target", "/etc/motd")
        page.inspect("app-settings")
        self.one.cli(*shlex.split(page.command().replace("byform", "bycli --no-wait"))[1:])
        page.press("review")
        page.shows("plan-losses", "volume byform")
        page.shows("plan", "memory limit", "64.0 MiB")
        page.inspect("app-plan")
        page.press("apply")
        page.shows("sentence")
        by_form, by_cli = ({**self.spec(name), "name": "", "ports": []} for name in ("byform", "bycli"))
        self.assertEqual(by_form, by_cli)

    def test_a_second_database_server_needs_a_confirmation(self):
        page = self.page
        self.one.cli("deploy", "plain", "--image", "web:1", "--volume", "plain:/var/lib/postgresql/data")
        page.go("apps/default/plain")
        page.shows("services", "1 / 1 ready")
        self.assertFalse(page.has("more"))
        page.press("tab-settings")
        page.fill("replicas", "2")
        page.press("review")
        page.shows("form-error", "PostgreSQL files in volume plain")
        self.assertEqual(self.app("plain")["replicas"]["desired"], 1)
        page.press("accept-risk")
        page.press("review")
        page.press("apply")
        page.shows("sentence", "2 of 2")

    def test_an_app_is_scaled_renamed_and_deleted(self):
        page = self.page
        self.one.cli("deploy", "old", "--image", "web:1", "--cpu", "1")
        page.go("apps/default/old")
        page.press("more")
        page.press("scale")
        page.shows("sentence", "2 of 2")
        page.press("undo")
        page.shows("sentence", "1 of 1")
        page.go("apps/default/old/scaling")
        page.act("begin-autoscale", {"max": "4", "cpu": "60"})
        page.act("edit-autoscale", {"max": "3"})
        rule = self.one.api("GET", "/v1/apps/old/autoscale")["items"][0]
        self.assertEqual((rule["min"], rule["max"], rule["cpu_percent"]), (1, 3, 60))
        page.act("end-autoscale")
        self.assertEqual(self.one.api("GET", "/v1/apps/old/autoscale")["items"], [])
        page.act("begin-autosize", {"max_memory_bytes": "512Mi"})
        rule = self.one.api("GET", "/v1/apps/old/autosize")["items"][0]["rule"]
        self.assertEqual(rule["max_memory_bytes"], 512 << 20)
        page.act("end-autosize")
        self.assertEqual(self.one.api("GET", "/v1/apps/old/autosize")["items"], [])
        page.press("tab-overview")
        page.act("stop")
        self.assertTrue(self.app("old")["stopped"])
        page.press("start")
        page.shows("sentence", "1 of 1")
        self.rolled_out("old")
        page.act("rename", {"new-name": "new"})
        self.one.cli("route", "add", "new.test", "--app", "new", "--port", "80")
        page.shows("app-routes", "new.test")
        page.press("delete")
        page.shows("preview", "new.test")
        page.fill("type-name", "new")
        page.inspect("app-delete")
        page.press("confirm")
        eventually(lambda: self.one.http("GET", "/v1/apps/new")[0] == 404, "the app to be deleted")

    def test_a_late_reply_does_not_leave_old_replica_counts(self):
        page = self.page
        self.one.cli("deploy", "late", "--image", "web:1")
        self.one.cli("app", "stop", "late")
        page.go("apps/default/late")
        page.shows("sentence", "stopped")
        page.run("""(() => {
          const send = window.fetch;
          window.fetch = async (url, options) => {
            const reply = await send(url, options);
            if (!String(url).includes('/late/start')) return reply;
            window.fetch = send;
            await new Promise(done => { window.deliver = done; });
            return reply;
          };
        })()""")
        page.on("start", "e.click()")
        page.shows("sentence", "1 of 1")
        self.rolled_out("late")
        eventually(lambda: page.run("Boolean(window.deliver)"), "the reply to be held back")
        page.run("window.deliver()")
        page.settle()
        page.shows("sentence", "1 of 1")

    def test_a_canary_is_promoted_or_aborted(self):
        page = self.page
        self.one.cli("deploy", "canary", "--image", "web:1", "--replicas", "4")
        for image, step, result in [("web:2", "promote", "succeeded"), ("web:3", "abort", "rolled_back")]:
            page.go("apps/default/canary/settings")
            page.press("advanced")
            page.fill_in({"image": image, "canary": "25%"})
            page.press("review")
            page.press("apply")
            page.shows("rollout", "The canary is healthy")
            page.press(step) if step == "promote" else page.act(step)
            self.rolled_out("canary")
            self.assertEqual((self.app("canary")["rollout"]["state"], self.app("canary")["image"]), (result, "web:2"))

    def test_a_rollout_is_paused_and_resumed(self):
        self.one.cli("deploy", "slow", "--image", "web:1", "--replicas", "2")
        self.one.cli("app", "update", "slow", "--image", "web:2", "--update-delay", "1h", "--no-wait")
        self.page.go("apps/default/slow")
        for button, rest in [("pause", "paused"), ("resume", None)]:
            self.page.press(button)
            eventually(lambda rest=rest: self.app("slow")["rollout"].get("rest") == rest, button)

    def test_a_change_keeps_the_values_that_the_user_cannot_read(self):
        self.one.cli("deploy", "hidden", "--image", "web:1", "-e", "A=1", "-e", "PW=sesame", "--", "serve", "sesame")
        self.log_in_as("operator", "--without", "secret")
        self.page.go("apps/default/hidden/variables")
        self.page.set_variable("hidden/A", "2", "env A")
        eventually(lambda: self.spec("hidden")["environment"] == {"A": "2", "PW": "sesame"}, "the change")
        self.assertEqual(self.spec("hidden")["command"], ["serve", "sesame"])

    def test_a_team_changes_its_app_by_keyboard(self):
        page, team = self.page, ["--namespace", "team"]
        self.one.cli("deploy", "own", "--image", "web:1", "-e", "A=1", *team)
        self.log_in_as("operator", *team)
        page.keyboard_only = True
        page.go("apps/team/own/variables")
        page.set_variable("own/A", "2", "env A")
        eventually(lambda: self.app("own?namespace=team")["rollout"]["state"] == "succeeded", "the rollout")
        page.press("tab-releases")
        page.press("rollback")
        page.shows("plan", "env A")
        page.inspect("rollback")
        page.press("confirm")
        eventually(lambda: self.spec("own?namespace=team")["environment"] == {"A": "1"}, "the rollback")
        page.go("routes")
        page.act("add-route", {"domain": "own.test", "route-app": "own", "route-port": "80", "https": "off"})
        self.assertEqual(self.one.api("GET", "/v1/routes/own.test?namespace=team")["app"], "own")
        for place in ("images", "scans", "registries", "secrets", "https"):
            page.go(place)
            page.lacks("css #main .wait")
            self.assertEqual(page.text("css .note.bad"), "", place)

    def test_a_replica_is_paused_and_killed(self):
        page = self.page
        self.one.cli("deploy", "single", "--image", "web:1")
        (task,) = self.tasks("single")
        page.go(f"apps/default/single/replica/{task}")
        for button, state in [("pause-task", "paused"), ("unpause-task", "running")]:
            page.press(button)
            eventually(lambda state=state: self.one.api("GET", f"/v1/tasks/{task}")["state"] == state, state)
        page.act("kill-task", {"signal": "SIGKILL"})
        eventually(lambda: self.one.api("GET", f"/v1/tasks/{task}")["restarts"] == 1, "a restart")

    def test_an_app_shows_its_database(self):
        self.one.cli("database", "create", "orders", "--engine", "postgres", "--replicas", "1", "--no-wait")
        secret = self.one.api("GET", "/v1/databases/orders")["secret"]
        eventually(lambda: self.one.http("GET", f"/v1/secrets/{secret}")[0] == 200, "the database's secret")
        self.one.cli("deploy", "client", "--image", "web:1", "--secret", secret)
        for app in ("orders", "client"):
            self.page.go(f"apps/default/{app}")
            self.page.shows("app-databases", "orders", "5432", "Not set up")

    def test_secrets_and_configs_are_written_and_given_to_an_app(self):
        page, one = self.page, self.one
        one.cli("deploy", "reader", "--image", "web:1")
        page.go("secrets")
        page.press("new-secret")
        page.fill("name", "token")
        page.press("data-generate")
        value = page.value("data")
        self.assertEqual(page.command(), "hivemind secret set token")
        page.inspect("secret-form")
        page.press("confirm")
        page.shows("drawer", "Unused")
        self.assertTrue(one.api("PUT", "/v1/secrets/token", {"data": value})["unchanged"])
        (file := one.directory / "binary").write_bytes(b"\xff\x00")
        page.act("set-secret", {"input": "file", "file": file})
        self.assertTrue(one.api("PUT", "/v1/secrets/token", {"data": "/wA=", "encoding": "base64"})["unchanged"])
        page.press("give-to-app")
        page.fill("to", "reader/reader")
        page.press("confirm")
        page.shows("plan", "token")
        page.press("confirm")
        page.shows("drawer", "In use")
        page.inspect("secret")

        page.go("configs")
        page.act("new-config", {"name": "site.conf", "data": MARKUP})
        page.press("change-config")
        page.fill("data", "mine")
        one.cli("config", "set", "site.conf", "theirs")
        page.press("confirm")
        page.shows("conflict")
        self.assertEqual(one.api("GET", "/v1/configs/site.conf")["data"], "theirs")
        page.key("Escape")
        page.press("give-to-app")
        page.fill_in({"to": "reader/reader", "target": "/etc/site.conf"})
        page.press("confirm")
        page.shows("plan", "site.conf")
        page.press("confirm")
        page.shows("drawer", "In use")
        spec = self.spec("reader")
        self.assertEqual((spec["secrets"][0]["name"], spec["configs"][0]["target"]), ("token", "/etc/site.conf"))

        one.cli("app", "delete", "reader", "--yes")
        for kind, name in [("secrets", "token"), ("configs", "site.conf")]:
            page.go(f"{kind}/default/{name}")
            page.act("delete", {"type-name": name})
            self.assertEqual(one.http("GET", f"/v1/{kind}/{name}")[0], 404)

    def test_a_secret_is_linked_refreshed_and_unlinked(self):
        page, store = self.page, self.enterContext(SecretStore())
        store.token = "vault-token"
        store.put_vault("db", password="one")
        page.go("secrets")
        page.press("new-link")
        page.fill_in({"name": "linked", "url": store.url, "path": "kv/db", "field": "password", "credentials": "bad"})
        page.press("confirm")
        page.shows("link-form", "denied access")
        page.fill("credentials", store.token)
        page.inspect("secret-link")
        page.press("confirm")
        page.shows("secret-source", "Vault", store.url)
        store.put_vault("db", password="two")
        page.press("refresh-secret")
        page.shows("toast", "has a new value")
        store.replies["/plain"], store.token = b"three", None
        page.act("link-secret", {"kind": "url", "url": f"{store.url}/plain", "field": ""})
        page.act("unlink-secret")
        self.assertIsNone(self.one.api("GET", "/v1/secrets/linked").get("source"))
        self.assertTrue(self.one.api("PUT", "/v1/secrets/linked", {"data": "three"})["unchanged"])

    def test_a_job_runs_with_the_settings_of_an_app(self):
        page, one = self.page, self.one
        one.cli("secret", "set", "dsn", stdin="sesame")
        one.cli("deploy", "shop", "--image", "shop:1", "-e", "A=1", "--secret", "dsn", "--port", "82", "-v", "up:/up")
        page.go("jobs")
        page.press("run-job")
        page.fill_in({"name": "migrate", "from": "shop/shop"})
        page.until(lambda: page.value("image") == "shop:1", "the app's settings")
        page.fill("command-line", "./migrate --all")
        page.press("mounts-add")
        page.fill_in({"mounts.1.source": "scratch", "mounts.1.target": "/tmp"})
        command = page.command()
        self.assertEqual(command, "hivemind job run migrate --from shop/shop --volume scratch:/tmp -- ./migrate --all")
        page.inspect("job-form")
        page.press("confirm")
        page.shows("drawer", "Settings of", "dsn", "up at /up", "scratch at /tmp")
        job = one.api("GET", "/v1/jobs/migrate")
        one.cli("job", "run", "--no-wait", *shlex.split(command)[3:])
        self.assertEqual(one.api("GET", "/v1/jobs/migrate")["spec"], job["spec"])
        self.assertEqual((job["spec"]["service"]["environment"], job["spec"]["service"]["ports"]), ({"A": "1"}, []))

        page.act("cancel")
        page.press("retry-with")
        page.press("parameters-add")
        page.fill_in({"parameters.0.key": "A", "parameters.0": "2"})
        page.press("confirm")
        eventually(lambda: one.api("GET", "/v1/jobs/migrate")["spec"]["service"]["environment"] == {"A": "2"}, "a run")
        page.go(f"jobs/default/{job['id']}")
        page.act("delete")
        self.assertEqual(one.http("GET", f"/v1/jobs/{job['id']}")[0], 404)

    def test_a_schedule_is_created_edited_triggered_and_deleted(self):
        page, one = self.page, self.one
        one.cli("deploy", "blog", "--image", "blog:1", "-e", "A=1")
        page.go("apps/default/blog")
        page.press("new-schedule")
        page.fill_in({"name": "tidy", "schedule": "never", "command-line": "tidy"})
        page.press("confirm")
        page.shows("field-error", "never")
        page.fill("schedule", RARELY)
        page.press("confirm")
        page.press("pause")
        page.shows("drawer", "is paused")
        page.press("edit-schedule")
        page.press("advanced")
        page.fill_in({"zone": "Europe/Berlin", "overlap": "wait", "retries": "2"})
        page.inspect("schedule-form")
        page.press("confirm")
        page.shows("drawer", "Europe/Berlin")
        page.inspect("schedule")
        cron = one.api("GET", "/v1/crons/tidy")
        self.assertEqual((cron["paused"], cron["overlap"], cron["spec"]["retries"]), (True, "wait", 2))
        self.assertEqual(cron["spec"]["service"]["environment"], {"A": "1"})
        self.assertNotIn("image_digest", cron["spec"]["service"])
        page.press("resume")
        page.shows("drawer", "Next run")
        page.press("trigger")
        eventually(lambda: one.api("GET", "/v1/jobs?name=tidy")["items"], "a job")
        page.shows("cancel")
        page.go("apps/default/blog")
        page.shows("app-jobs", "tidy")
        page.go("schedules/default/tidy")
        page.act("delete", {"type-name": "tidy"})
        self.assertEqual(one.http("GET", "/v1/crons/tidy")[0], 404)

    def test_a_viewer_is_offered_no_action(self):
        self.one.cli("deploy", "seen", "--image", "web:1")
        self.log_in_as("viewer")
        for place, mark in [("apps/default/seen/scaling", "sizing"), ("https", "route-fronts"), ("scans", "scans")]:
            self.page.go(place)
            self.page.shows(mark)
            self.assertEqual(self.page.text("css button[data-endpoint], [data-test=tab-variables]"), "", place)
