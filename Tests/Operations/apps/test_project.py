# SPDX-License-Identifier: Apache-2.0
"""Schedules, backups, standbys, autoscaling and hooks in a Compose file."""

import json
import subprocess

from nodes import CHECKOUT, Node, NodeTest, eventually, image_archive
from projects import RARELY, Project


class Declarations(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s", tls=True))

    def project(self, name):
        project = Project(self.one, name, volumes=["data:/data"], environment={"A": "1"}, restart="always")
        project.extra["schedules"] = {"tidy": {"schedule": RARELY, "command": "tidy --all"}}
        return project

    def assert_export_changes_nothing(self, project):
        version, exported = project.get()["version"], self.one.json("app", "export", project.name)
        project.path.write_text(self.one.cli("app", "export", project.name).stdout)
        self.assertEqual(json.loads(project.cli("up", "--dry-run", "-o", "json").stdout)["changes"], [])
        project.cli("up")
        self.assertEqual(project.get()["version"], version)
        return exported["services"]["web"]["x-hivemind"]

    def test_objects_follow_the_release(self):
        shop = self.project("shop")
        target, tidy = shop.directory("backups"), shop.extra["schedules"]["tidy"]
        shop.extra["autoscale"] = {"max": 1, "cpu": "60%"}
        shop.web["pre_stop"] = [{"command": "echo $$HOME", "user": "1", "environment": ["B=2"]}]
        shop.file["volumes"]["data"]["x-hivemind"] = {
            "backup": {"schedule": RARELY, "to": target, "keep": 3},
            "standby": {"every": "2m", "failover": "auto"},
        }
        self.assertIn("has no copy, because there is no other node", shop.up().stderr)
        tasks, job = shop.tasks(), shop.crons()["shop-tidy"]["spec"]["service"]
        self.assertEqual((job["command"], job["environment"]), (["tidy", "--all"], {"A": "1"}))
        self.assertEqual((shop.backups()[target]["keep"], shop.standby()["every_seconds"]), (3, 120))
        self.assertEqual(shop.get("/autoscale")["items"][0]["cpu_percent"], 60)
        self.assertEqual(len(self.assert_export_changes_nothing(shop)), 4)
        for path in ("crons/shop-tidy", "apps/shop/autoscale", "volumes/shop-data/standby"):
            self.assertEqual(self.one.http("DELETE", f"/v1/{path}")[0], 409)
        self.one.cli("volume", "backup", "shop-data", "--schedule", "off", code=7)

        tidy["environment"] = {"TOKEN": "sesame"}
        del shop.extra["autoscale"], shop.file["volumes"]["data"]["x-hivemind"]
        preview = shop.up("--dry-run").stdout
        self.assertIn(target, shop.backups())
        shop.up()
        for text in (preview, self.one.cli("app", "diff", "shop").stdout):
            self.assertIn("env TOKEN of schedule shop-tidy", text)
            self.assertNotIn("sesame", text)
        self.assertEqual((shop.backups(), shop.standby(), shop.get("/autoscale")["items"]), ({}, None, []))

        self.one.cli("rollback", "shop")
        self.assertEqual(shop.crons()["shop-tidy"]["spec"]["service"], job)
        self.assertEqual((list(shop.backups()), shop.tasks()), ([target], tasks))
        shop.cli("down")
        self.assertEqual((shop.crons(), shop.backups(), shop.standby()), ({}, {}, None))

    def test_routes_follow_the_release(self):
        site = Project(self.one, "site", restart="always")

        def routes():
            items = self.one.api("GET", "/v1/routes?consistency=linearizable")["items"]
            return {item["domain"]: item["port"] for item in items}

        site.extra["routes"] = [{"domain": name, "port": 80} for name in ("a.test", "b.test")]
        self.assertIn("https://a.test routes to site/web:80", site.up().stderr)
        self.one.cli("route", "add", "manual.test", "--app", "site", "--port", "1")
        tasks, first = site.tasks(), routes()
        site.extra["routes"] = [{"domain": "a.test", "port": 81}]
        site.up()
        self.assertEqual((routes(), site.tasks()), ({"a.test": 81, "manual.test": 1}, tasks))
        self.one.cli("rollback", "site")
        self.assertEqual((routes(), site.tasks()), (first, tasks))
        site.web["command"] = "crash"
        site.up(code=8)
        self.assertEqual(routes(), first)

        self.assertIn("part of the release", self.one.cli("route", "rm", "b.test", "--yes").stderr)
        self.one.cli("app", "update", "site", "--env", "A=1")
        self.assertEqual(routes(), {"a.test": 80, "manual.test": 1})
        del site.web["command"]
        site.up("--domain", "flag.test=web:80")
        self.assertNotIn("part of the release", self.one.cli("route", "rm", "flag.test", "--yes").stderr)
        site.up()
        self.assertEqual(routes(), {"a.test": 81, "manual.test": 1})
        site.cli("down")
        self.assertEqual(routes(), {})

    def test_down_finds_an_app_without_its_compose_file(self):
        wiki = self.project("wiki")
        wiki.web["volumes"].append("shared:/shared")
        wiki.file["volumes"]["shared"] = {"name": "shared"}
        wiki.up()
        wiki.path.unlink()
        outer = self.one.directory / "compose.yaml"
        self.addCleanup(outer.unlink, missing_ok=True)
        outer.write_text(json.dumps(wiki.file | {"name": "outer"}))
        self.assertIn("describes `outer`", self.one.cli("down", "wiki", code=2).stderr)
        outer.unlink()
        for words in (["wiki"], ["-p", "wiki"]):
            self.assertIn("would delete app `wiki`", self.one.cli("down", *words, "--dry-run").stdout)
        wiki.path.parent.rmdir()
        outer.write_text(json.dumps(wiki.file | {"name": "wiki", "services": {"wiki": wiki.web}}))
        self.one.cli("down", "wiki", "--volumes", code=2)
        outer.unlink()
        self.one.cli("down", "wikki", code=2)
        self.assertIn("all data in `wiki-data`,", self.one.cli("down", "wiki", "--volumes", code=2).stderr)
        self.assertIn("their data: wiki-data\n", self.one.cli("down", "wiki", "--volumes", "--yes").stderr)
        self.assertEqual((self.one.http("GET", "/v1/apps/wiki")[0], wiki.crons()), (404, {}))
        self.one.cli("volume", "rm", "shared", "--yes")

    def test_manual_objects_are_exported_and_never_removed(self):
        blog = self.project("blog")
        blog.up()
        target = blog.directory("backups")
        self.one.cli("cron", "create", "blog-mail", "--schedule", RARELY, "--image", "web:1", "--", "mail")
        self.one.cli("volume", "backup", "blog-data", "--schedule", RARELY, "--to", target)
        self.one.cli("app", "autoscale", "blog", "--max", "1")
        self.one.api("PUT", "/v1/volumes/blog-data/standby", {"every_seconds": 30})
        exported = self.assert_export_changes_nothing(blog)
        self.assertEqual(sorted(exported), ["autoscale", "backups", "schedules", "standbys"])
        self.assertEqual(exported["schedules"]["mail"]["command"], ["mail"])
        blog.path.write_text(blog.path.read_text().replace("web:1", "web:2"))
        self.assertIn("`blog-mail` was created manually and is left", blog.cli("up").stderr)

        blog.extra["schedules"] = {"mail": {"schedule": RARELY, "command": "other"}}
        self.assertIn("created manually", blog.up(code=7).stderr)
        blog.extra.clear()
        blog.up()
        self.assertEqual(len(blog.get("/autoscale")["items"]), 1)
        blog.cli("down")
        self.assertEqual((list(blog.crons()), list(blog.backups())), (["blog-mail"], [target]))
        self.assertEqual(blog.standby()["every_seconds"], 30)

    def test_schedules_from_the_web_ui_follow_stop_and_rename(self):
        wiki = self.project("wiki")
        plan = self.one.api("POST", "/v1/compose/check", {"text": json.dumps(wiki.file)})
        self.one.api("PUT", "/v1/apps/wiki", {"services": plan["services"]})
        eventually(wiki.crons)
        self.one.cli("stop", "wiki")
        eventually(lambda: wiki.crons()["wiki-tidy"]["paused"])
        self.one.cli("start", "wiki")
        eventually(lambda: not wiki.crons()["wiki-tidy"]["paused"])
        self.one.api("POST", "/v1/apps/wiki/rename", {"name": "notes"})
        eventually(lambda: "notes/web" in wiki.crons()["wiki-tidy"]["spec"]["service"]["labels"].values())
        self.assertIn("already declared by app `notes`", wiki.up(code=7).stderr)
        self.one.api("DELETE", "/v1/apps/notes")
        self.assertEqual(wiki.crons(), {})

    def test_the_runs_of_a_schedule_do_not_hold_up_a_new_secret_or_a_rollback(self):
        bank = self.project("bank")
        bank.file |= {"secrets": {"pin": {"external": True}}, "configs": {"motd": {"content": "old"}}}
        bank.web |= {"secrets": ["pin"], "configs": ["motd"]}
        self.one.cli("secret", "set", "pin", stdin="1")
        bank.up()
        job = self.one.api("POST", "/v1/crons/bank-tidy/trigger")["id"]
        eventually(lambda: self.one.api("GET", f"/v1/jobs/{job}").get("started_at"))
        self.one.api("POST", f"/v1/jobs/{job}/cancel")
        self.assertNotIn(job, self.one.cli("secret", "set", "pin", stdin="2").stderr)
        bank.file["configs"]["motd"]["content"] = "new"
        bank.up()
        self.one.cli("rollback", "bank")
        self.assertEqual(self.one.api("GET", "/v1/configs/bank.motd")["data"], "old")

    def test_a_rollback_keeps_a_secret_that_was_set(self):
        safe = Project(self.one, "safe", secrets=["pin"])
        safe.file["secrets"] = {"pin": {"file": "pin"}}
        (safe.path.parent / "pin").write_text("old")
        safe.up()
        self.one.cli("secret", "set", "safe.pin", stdin="new")
        self.assertIn("differ only in secrets", self.one.cli("rollback", "safe", code=7).stderr)
        self.one.cli("app", "update", "safe", "--image", "web:2")
        self.one.cli("secret", "set", "safe.pin", stdin="newest")
        self.assertIn("`secret set` has replaced it", self.one.cli("rollback", "safe").stderr)
        (service,) = safe.get()["services"]
        self.assertEqual(service["spec"]["image"], "web:1")
        secret = self.one.json("secret", "set", "safe.pin", stdin="newest")
        self.assertTrue(secret["unchanged"])
        self.assertEqual(service["spec"]["secrets"][0]["version"], secret["version"])

    def test_a_rotated_secret_outlasts_down_until_the_file_changes(self):
        vault = Project(self.one, "vault", secrets=["pin"])
        vault.file["secrets"] = {"pin": {"file": "pin"}}
        (pin := vault.path.parent / "pin").write_text("old")
        vault.up()
        self.one.cli("secret", "set", "vault.pin", stdin="rotated")
        for in_file, wanted in ("old", "rotated"), ("old", "rotated"), ("new", "new"):
            pin.write_text(in_file)
            vault.cli("down")
            vault.up()
            self.assertTrue(self.one.json("secret", "set", "vault.pin", stdin=wanted)["unchanged"], wanted)

    def test_a_kept_domain_follows_a_replaced_port_unless_it_names_one(self):
        door = Project(self.one, "door", ports=["8181:80"], restart="always")
        door.up("--domain", "free.test", "--domain", "fixed.test=web:80")
        self.addCleanup(door.cli, "down")
        for ports in ["8181:3000"], []:
            door.web["ports"] = ports
            door.up()
            routes = door.get()["services"][0]["spec"]["routes"]
            self.assertEqual([route["spec"]["port"] for route in routes], [80, 3000])

    def test_the_content_of_config_set_is_a_loss(self):
        sign = Project(self.one, "sign", configs=["motd"])
        sign.file["configs"] = {"motd": {"content": "old"}}
        sign.up()
        self.one.cli("config", "set", "sign.motd", stdin="by hand")
        self.assertIn("loses the content of `config set`", sign.up("--dry-run").stdout)
        self.assertIn("loses the content of `config set`", sign.up().stderr)
        sign.file["configs"]["motd"]["content"] = "new"
        self.assertNotIn("loses", sign.up().stderr)

    def test_start_runs_what_has_exited_but_no_finished_migration(self):
        mill = Project(self.one, "mill", restart="always")
        mill.web["depends_on"] = {"migrate": {"condition": "service_completed_successfully"}}
        mill.file["services"] |= {"migrate": {"image": "web:1", "command": "exit 0"}, "worker": {"image": "web:1"}}
        mill.up()
        before = set(mill.tasks())
        self.one.cli("kill", "mill/worker")
        eventually(lambda: mill.get()["replicas"]["running"] == 1)
        self.one.cli("start", "mill", "--timeout", "30s")
        self.assertEqual((mill.get()["replicas"]["running"], len(set(mill.tasks()) - before)), (2, 1))

    def test_a_missing_backup_target_is_reported_until_it_exists(self):
        mail = self.project("mail")
        mail.extra["backups"] = {"schedule": RARELY, "to": str(mail.path.parent / "later")}
        self.assertIn("cannot set up the backup", mail.up(code=9).stderr)
        self.assertIn("cannot set up the backup", self.one.cli("why", "app", "mail").stdout)
        target = mail.directory("later")
        mail.up()
        self.assertIn(target, mail.backups())
        mail.extra["backups"]["to"] += "-typo"
        mail.up(code=9)
        self.assertEqual(list(mail.backups()), [target])
        moved = mail.directory("later-typo")
        mail.up()
        self.assertEqual(list(mail.backups()), [moved])

    def test_a_declared_schedule_pauses_with_its_token_until_an_admin_takes_it_over(self):
        made = self.one.json("auth", "token", "create", "--name", "ci", "--role", "operator", "--without", "forward")
        server = f"https://127.0.0.1:{self.one.api_port}"
        news = self.project("news")
        news.up("--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"])

        def grant():
            found = next(item for item in self.one.json("auth", "grant", "ls")["items"] if item["name"] == "news-tidy")
            return found["stored_by"], found["state"]

        self.assertIn("keeps the permissions of `ci`", news.up().stderr)
        self.assertEqual(grant(), ("ci", "active"))
        self.one.cli("auth", "token", "revoke", made["id"])
        self.assertEqual(grant(), ("ci", "paused"))
        command = "auth grant take schedule/news-tidy"
        self.assertIn(command, self.one.cli("cron", "trigger", "news-tidy", code=5).stderr)
        for words in (["cron", "ls"], ["cron", "info", "news-tidy"], ["cron", "resume", "news-tidy"]):
            self.assertIn(command, self.one.cli(*words).stderr)
        self.assertIn("schedule `news-tidy` is paused", news.up().stderr)
        self.assertIn(command, str(self.one.json("why", "news")))
        eventually(lambda: any(command in item.get("hint", "") for item in self.one.api("GET", "/v1/alerts")["items"]))
        self.one.cli(*command.split())
        self.assertEqual(grant(), ("root", "active"))
        self.assertNotIn(command, self.one.cli("cron", "ls").stderr + str(self.one.json("why", "news")))
        news.cli("down")

    def test_losses_come_first_and_a_forced_up_is_one_release(self):
        # The volume's name, `mall-web-data`, is the one that an image's volume would get.
        mall = Project(self.one, "mall", volumes=["web-data:/data"], restart="always")
        mall.file["volumes"] = {"web-data": {}}
        mall.file["services"]["side"] = {"image": "web:1", "restart": "always"}
        self.assertNotIn("image declares", mall.up().stderr)
        tasks = mall.tasks()
        mall.up("--force-recreate")
        self.assertEqual((mall.get()["release"], set(tasks) & set(mall.tasks())), (2, set()))

        del mall.web["volumes"]
        losses = [
            "warning: the app loses its service `side`",
            "warning: `web` no longer mounts volume mall-web-data on /data",
        ]
        del mall.file["services"]["side"]
        self.assertEqual(mall.up("web", "--dry-run").stdout.splitlines()[0], losses[1])
        self.assertEqual(mall.up("--dry-run").stdout.splitlines()[:2], losses)
        self.assertEqual(mall.cli("app", "plan").stdout.splitlines()[:2], losses)
        self.assertEqual(mall.up().stderr.splitlines()[:2], losses)
        mall.cli("down")

    def test_a_denied_dry_run_shows_no_scale_down_of_an_autoscaled_service(self):
        made = self.one.json("auth", "token", "create", "--role", "operator", "--without", "exec")
        server = f"https://127.0.0.1:{self.one.api_port}"
        no_exec = ["--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"]]
        busy = Project(self.one, "busy", restart="always")
        busy.extra["autoscale"] = {"min": 3, "max": 4, "cpu": 70}
        busy.up()
        self.addCleanup(busy.cli, "down")
        busy.extra["autoscale"] = {"max": 4, "command": "echo 1", "per_replica": 1}
        self.assertNotRegex(busy.up("--dry-run").stdout, r"scales down|web +replicas")
        self.assertNotRegex(busy.up("--dry-run", *no_exec, code=5).stdout, r"scales down|web +replicas")

    def test_a_namespace_token_counts_only_its_own_apps_and_tasks(self):
        other = Project(self.one, "other", restart="always")
        other.up()
        self.addCleanup(other.cli, "down")
        made = self.one.json("auth", "token", "create", "--role", "viewer", "--namespace", "empty")
        server = f"https://127.0.0.1:{self.one.api_port}"
        team = ["--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"]]
        self.assertGreater(self.one.json("status")["tasks_running"], 0)
        status, [node] = self.one.json("status", *team), self.one.json("node", "ls", *team)["items"]
        self.assertEqual((status["apps"], status["tasks_running"], node["allocated"]["tasks"]), (0, 0, 0))
        self.assertEqual((status["runtime"]["address"], node["runtime"]["address"]), ("", ""))

    def test_a_rejected_declaration_deploys_nothing(self):
        def token(*flags):
            made = self.one.json("auth", "token", "create", "--role", "operator", *flags)
            server = f"https://127.0.0.1:{self.one.api_port}"
            return ["--server", server, "--token", made["token"], "--ca-digest", made["authority_digest"]]

        team, no_exec = token("--namespace", "team"), token("--without", "exec")
        self.one.cli("quota", "set", "small", "--schedules", "1")
        job, backup = {"schedule": RARELY, "command": "a"}, {"schedule": RARELY, "to": str(self.one.directory)}
        bucket = {"to": "s3://b", "endpoint": "http://127.0.0.1:1", "credentials": "none"}
        for extra, flags, code, text in [
            ({"schedules": {"a": job | {"zone": "Mars/Base"}}}, [], 2, "time zone"),
            ({"schedules": {"a": job, "b": job}}, ["--namespace", "small"], 7, "quota"),
            ({"backups": backup | bucket}, [], 6, "no secret"),
            ({"standbys": {"node": "none"}}, [], 6, "no node"),
            ({"backups": backup}, team, 5, "on the node"),
            ({"backups": backup | {"before": "sync"}}, no_exec, 5, "`exec`"),
            ({"autoscale": {"max": 2, "command": "echo 1", "per_replica": 1}}, no_exec, 5, "`exec`"),
        ]:
            project = Project(self.one, "rejected", volumes=["data:/data"], **{"x-hivemind": extra})
            self.assertIn(text, project.up(*flags, code=code).stderr)
        hooked = Project(self.one, "rejected", post_start=[{"command": "id", "privileged": True}])
        self.assertIn("privileged hook", hooked.up(*team, code=5).stderr)
        self.assertNotIn("rejected", self.one.cli("app", "ls").stdout)
        tenant = self.project("tenant")
        self.assertIn("schedule `tenant-tidy` is active", tenant.up(*team).stderr)
        self.assertIn("deleted with all their data: tenant-data", tenant.cli("down", "--volumes", *team).stderr)

    def test_check_names_the_line_of_each_error(self):
        text = """
        services:
          web:
            image: web:1
            volumes: [data:/data]
            post_start:
              - {command: id, working_dir: tmp}       # not absolute
            x-hivemind:
              autoscal: {max: 2}                      # did you mean `autoscale`?
              autoscale: {min: 3, max: 2}             # not between 3
              schedules:
                a:
                  schedule: "@daily"
                  comand: tidy                        # did you mean `command`?
                b:
                  schedule: "61 * * * *"              # not between 0 and 59
                c: {schedule: "@daily"}               # `command` is missing
                d: {schedule: 0 0 30 2 *, command: a} # never matches
                e: {schedule: "@daily", command: a|b} # needs a shell
              backups:
                - {schedule: "@daily", to: /a, volume: logs} # not a volume
                - {schedule: "@daily", to: "s3://a"}  # needs credentials
              standbys: {every: 1m}
        volumes:
          data:
            x-hivemind:
              standby: {every: 2m}                    # declared twice
        x-hivemind:
          schedules: {}                               # move the key
        """
        project = Project(self.one, "typos")
        project.path.write_text(text)
        findings = json.loads(project.cli("app", "check", "-o", "json", code=2).stdout)["findings"]
        found = {item["line"]: item["message"] for item in findings if item["verdict"] == "refused"}
        wanted = {number: line.split("# ")[1] for number, line in enumerate(text.splitlines(), 1) if "#" in line}
        self.assertEqual(sorted(found), sorted(wanted), found)
        for number, message in wanted.items():
            self.assertIn(message, found[number])

        page = (CHECKOUT / "docs/guides/compose.md").read_text()
        project.path.write_text(page.split("```yaml\n")[1].split("```")[0])
        self.assertEqual(project.cli("app", "check").stdout.count("honoured"), 4)


class RealContainers(NodeTest):
    def test_a_signal_to_exec_ends_the_whole_pipeline(self):
        node = self.network().node("--min-healthy", "0s").start()
        node.cli("image", "import", image_archive())
        node.cli("deploy", "box", "--image", "hivemind/hello:1.0", "--stop-timeout", "0s")
        script = "(echo ready; exec sleep 987) | cat"
        command = [*node.enter, node.programs / "hivemind", "exec", "box", "--", "sh", "-c", script]
        with subprocess.Popen(command, env=node.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE) as client:
            self.assertEqual(client.stdout.readline(), b"ready\n")
            client.terminate()
            self.assertEqual(client.wait(30), 143)
        eventually(lambda: "sleep 987" not in node.cli("top", "box").stdout, "the end of the pipeline", within=20)

    def test_hooks_and_a_schedule_run_with_the_settings_of_their_service(self):
        node = self.network().node("--min-healthy", "0s").start()
        node.cli("image", "import", image_archive())
        shop = Project(node, "shop", "hivemind/hello:1.0", environment={"A": "1"}, secrets=["key"])
        out = shop.path.parent / "out"
        out.mkdir()
        out.chmod(0o777)
        (out / "key").write_text("sesame")
        shop.file["secrets"] = {"key": {"file": "out/key"}}
        shop.web |= {"volumes": ["data:/data", "./out:/out"], "stop_grace_period": "100s"}
        settings = {"user": "1234", "working_dir": "/www", "environment": {"B": "2"}}
        shop.web["post_start"] = [
            {"command": ["sh", "-c", "echo $$(id -u) $$PWD $$A $$B >>/out/log"], **settings},
            {"command": "sh -c 'id -u >>/out/log; echo kept >/data/file'"},
        ]
        shop.web["pre_stop"] = [{"command": "sh -c 'echo stop $$B >>/out/log'", **settings}]
        script = "until wget -qO /dev/null web:8080; do sleep 1; done; echo $$A $$(cat /data/file /run/secrets/key)"
        shop.extra["schedules"] = [
            {"name": "read", "schedule": RARELY, "entrypoint": ["sh", "-c", f"({script}) >>/out/log"]}
        ]
        shop.up()
        self.assertEqual(shop.run_schedule("shop-read")["state"], "completed")
        shop.cli("down", "--volumes", "--dry-run")
        shop.cli("down", "--volumes")
        self.assertEqual((out / "log").read_text().splitlines(), ["1234 /www 1 2", "0", "1 kept sesame", "stop 2"])
        for kind in ("crons", "jobs", "secrets"):
            self.assertEqual(node.api("GET", f"/v1/{kind}")["items"], [])
