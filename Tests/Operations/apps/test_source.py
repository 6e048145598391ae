# SPDX-License-Identifier: Apache-2.0
"""`app source` with real git servers and simulated containers. slow_source.py has builds, failover and the other cases."""

import base64
import hmac
import json
import shutil

from git_servers import LFS_POINTER, Repository, SourceTest, compose
from nodes import Node, run


class Sources(SourceTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "100ms", env={"NODE_ONLY": "of the node"}))

    def test_pushes_are_deployed_and_faults_leave_the_release(self):
        first = self.repo.push(compose())
        self.set()
        self.assertIn(first[:12], self.one.cli("app", "history", self.app).stdout)
        broken = self.repo.push({"compose.yaml": "services: ["})
        self.failed(broken)
        self.assertIn(f"commit {broken[:12]} failed", self.why())
        self.repo.git("reset", "--hard", first)
        forced = self.repo.push(compose("web:2"), "--amend")
        self.deployed(forced)
        self.assertIn("a force-push", self.why())
        self.repo.git("-C", self.repo.bare, "branch", "-m", "main", "master")
        self.failed("branch `main` does not exist in the repository; its default branch is `master`")
        self.repo.stop()
        self.failed(f"cannot read git repository {self.repo.url}: Connection refused")
        self.assertIn(self.repo.url, self.why())
        self.source("rm")
        self.assertEqual([release["commit"] for release in self.history()], [forced, first])
        self.assertEqual(self.spec()["image"], "web:2")

    def test_a_repository_on_the_node_is_deployed(self):
        commit = self.repo.push({"ops/live/compose.yml": compose()["compose.yaml"]})
        path = self.one.directory / "my shop.git"
        error = self.set(url="./my shop.git", interval="1h", code=1).stderr
        self.assertIn(f"{path} on node `node1`, the leader: there is no repository", error)
        self.repo.bare.rename(path)
        run("chown", "-R", "1234", path)
        self.assertIn("has `ops/live/compose.yml`", self.source("sync", code=9).stderr)
        self.set("--path", "ops/live", "--branch", "refs/heads/main", url=path.as_uri(), interval="1h")
        self.deployed(commit)
        self.assertEqual(self.one.http("POST", f"/v1/apps/{self.app}/source/webhook", "{}")[0], 401)
        self.assertIn("the source has no --webhook-secret", self.why())

    def test_submodules_are_checked_out_at_their_commits(self):
        library, inner = self.keep(Repository()), self.keep(Repository())
        library.link("inner", inner.url, inner.push({"web.env": "A=pinned\n"}))
        inner.push({"web.env": "A=newer\n"})
        self.repo.link("lib", "../library.git", library.push({}))
        library.bare.rename(self.repo.directory / "library.git")
        self.repo.push(compose(env_file="lib/inner/web.env"))
        self.set(interval="1h")
        self.assertEqual(self.spec()["environment"], {"A": "pinned"})
        library.link("inner", inner.url, inner.git("rev-parse", "HEAD"))
        library.remote = self.repo.directory / "library.git"
        self.repo.link("lib", "../library.git", library.push({}))
        self.repo.push({})
        self.source("sync")
        self.assertEqual(self.spec()["environment"], {"A": "newer"})
        self.assertNotRegex(self.one.log, f"/{self.app} .*cloning a repository again")
        self.repo.link("local", str(inner.bare), inner.git("rev-parse", "HEAD"))
        self.repo.push({})
        self.assertIn("on the node's file system", self.source("sync", code=None).stderr)

    def test_a_checkout_is_kept_and_always_has_the_files_of_the_commit(self):
        def sync(files):
            self.repo.push(files)
            output = self.source("sync")
            (kept,) = (path.parent for path in self.one.data.glob(f"checkouts/*/repository/{self.app}"))
            return kept, output.stdout + output.stderr

        self.repo.push(compose(env_file="web.env") | {"web.env": "B='$Id$'\n", self.app: ""})
        self.set(interval="1h")
        kept, _ = sync({})
        before = (kept / "web.env").stat().st_mtime_ns
        (kept / "compose.yaml").write_text("damaged")
        (kept / "stray").write_text("")
        sync({"README": ""})
        self.assertEqual(((kept / "web.env").stat().st_mtime_ns, (kept / "stray").exists()), (before, False))
        _, output = sync({".gitattributes": "web.env ident\n*.png filter=lfs\n", "logo.png": LFS_POINTER})
        self.assertIn("$Id: ", self.spec()["environment"]["B"])
        self.assertRegex(output, "(?s)LFS.*logo.png")
        shutil.rmtree(kept.parent / "clone/objects")
        sync({"web.env": "A=new\n"})
        self.assertEqual(self.spec()["environment"], {"A": "new"})

    def test_drift_is_reported_and_sync_undoes_it(self):
        self.repo.push({"deploy/live.yaml": compose()["compose.yaml"]}, branch="live")
        self.set("--branch", "live", "--path", "deploy/live.yaml", interval="1h")
        self.one.cli("app", "update", self.app, "--env", "A=1", "--replicas", "2")
        self.assertEqual(self.view()["drift"], ["service web: env A, replicas changed"])
        self.source("set", "--every", "2h")
        self.assertIn("drifted", self.one.cli("app", "source", "ls").stdout)
        self.source("sync")
        self.assertEqual((self.view()["state"], self.spec()["environment"]), ("synced", {}))

    def test_a_file_that_was_saved_from_a_lone_dockerfile_has_drift(self):
        self.repo.push(compose(labels={"hivemind.publish-exposed": "true"}))
        self.set(interval="1h")
        self.one.cli("app", "update", self.app, "--env", "A=1")
        self.assertEqual(self.view()["drift"], ["service web: env A changed"])

    def test_only_a_signed_webhook_causes_a_check(self):
        first = self.repo.push(compose())
        self.one.cli("secret", "set", "hook", stdin="s3cret\n")
        self.set("--webhook-secret", "hook", interval="1h")
        path, body = self.view()["webhook_path"], json.dumps({"after": first, "commits": "x" * 300_000})
        signature = hmac.new(b"s3cret", body.encode(), "sha256").hexdigest()
        second = self.repo.push(compose("web:2"))
        for headers in ({}, {"X-Gitlab-Token": "wrong"}, {"X-Hub-Signature-256": f"sha256={signature}"}):
            self.assertEqual(self.one.http("POST", path, body + " ", headers)[0], 401)
        self.assertIn("wrong signature", self.why())
        self.assertEqual(self.view()["commit"], first)
        # The body names the old commit, as a replayed webhook would.
        valid = {
            "X-Hub-Signature-256": f"sha256={signature}",
            "X-Hub-Signature": f"sha256={signature}",
            "X-Gitea-Signature": signature,
            "X-Gitlab-Token": "s3cret",
        }
        for name, value in valid.items():
            self.assertEqual(self.one.http("POST", path, body, {name: value})[0], 202)
        self.deployed(second)
        # GitLab's signing token.
        self.one.cli("secret", "set", "hook", stdin="whsec_" + base64.b64encode(b"k" * 32).decode())
        code = base64.b64encode(hmac.digest(b"k" * 32, f"7.1700000000.{body}".encode(), "sha256")).decode()
        headers = {"webhook-id": "7", "webhook-timestamp": "1700000000", "webhook-signature": f"v1,old v1,{code}"}
        self.assertEqual(self.one.http("POST", path, body, headers)[0], 202)
        self.assertEqual(self.one.http("POST", path, body, headers | {"webhook-id": "8"})[0], 401)

    def test_bad_settings_and_dry_runs_store_nothing(self):
        for flag in ("--git=--version", "--git=file://a", "--branch=--all", "--path=../x", "--every=0s"):
            self.set(flag, code=2)
        self.set("--webhook-secret", "absent", code=6)
        self.assertIn("would create", self.set("--dry-run").stdout)
        self.source("info", code=6)

    def test_a_commit_gets_its_variables_and_nothing_of_the_node(self):
        (self.one.directory / "private.env").write_text("A=private\n")
        (self.repo.work / "link.env").symlink_to(self.one.directory / "private.env")
        self.repo.push(compose(env_file="link.env"))
        self.assertIn("outside the repository", self.set("--env-file", "-", stdin="GIVEN=yes\n", code=9).stderr)
        self.assertIn("outside the repository", self.why())
        commit = self.repo.push(compose(environment={"A": "$NODE_ONLY$PATH", "B": "$GIVEN $HIVEMIND_GIT_COMMIT"}))
        self.deployed(commit)
        self.assertEqual(self.spec()["environment"], {"A": "", "B": f"yes {commit}"})

    def test_an_app_from_up_keeps_the_variables_that_are_not_in_git(self):
        self.repo.push(compose(environment=["URL=db://ana:${PASSWORD}@db", "EXTRA=$" + "LONG" * 80 + "_NEVER_SET"]))
        (env := self.repo.work / ".env").write_text("PASSWORD=abc\n")
        self.one.cli("up", self.repo.work, "-p", self.app)
        self.assertIn("would lose its value of `URL`", self.set(code=9).stderr)
        self.set("--env-file", env)
        self.assertEqual(self.spec()["environment"]["URL"], "db://ana:abc@db")
        self.assertRegex("\n".join(self.view()["warnings"]), r"(?m)^compose.yaml:.*NEVER_SET")

    def test_variables_change_one_by_one_and_no_commit_empties_one(self):
        odd = 'it\'s "$HOME" \\ #\nline'
        self.repo.push(compose(environment={"KEY": "${KEY}", "WORD": "${WORD:-hello}"}))
        self.set("--env", f"KEY={odd}", interval="1h")
        self.assertIn("KEY", self.source("set", "--env-file", "-", stdin="WORD=hi\n").stderr)
        self.source("set", "--env-file", "-", stdin="")
        self.source("set", "--env-file", "-", stdin="WORD=bye\nKEY='open\n", code=2)
        self.source("set", "--env-rm", "KEY", "--dry-run")
        self.assertEqual(self.spec()["environment"], {"KEY": odd, "WORD": "hi"})
        self.assertEqual(self.view()["variables"], ["KEY", "WORD"])

        self.repo.push(compose(environment={"KEY": "${NEW_KEY}", "WORD": "${WORD}"}))
        self.assertIn("`NEW_KEY` is not set", self.source("sync", code=None).stderr)
        self.assertEqual(self.spec()["environment"], {"KEY": odd, "WORD": "hi"})
        self.source("set", "--env-file", "-", "--env-rm", "WORD", stdin="NEW_KEY=${KEY}\n")
        self.assertEqual(self.spec()["environment"], {"KEY": odd, "WORD": ""})
        self.source("set", "--env-file", "")
        self.assertEqual((self.spec()["environment"], self.view()["variables"]), ({"KEY": "", "WORD": ""}, []))

    def test_a_preview_shares_nothing_with_production_and_goes_with_its_branch(self):
        backup = {"backup": {"schedule": "@daily", "to": str(self.repo.directory)}}
        keys = {"ports": ["8080"], "volumes": ["data:/data"], "x-hivemind": {"routes": ["shop.test"]}}
        self.repo.push(compose(top={"volumes": {"data": {"name": "data"}}}, **keys))
        self.repo.push(
            compose("web:2", top={"volumes": {"data": {"name": "data", "x-hivemind": backup}}}, **keys),
            branch="feature/Cart",
        )
        self.set("--preview-domain", "preview.test")
        preview = self.until(lambda view: view["previews"][0]["state"] == "synced")["previews"][0]
        spec = self.spec(preview["app"], preview["namespace"])
        self.assertEqual((spec["image"], spec["ports"], spec.get("automation")), ("web:2", [], None))

        def places(kind, key):
            return {item["namespace"]: item[key] for item in self.one.api("GET", f"/v1/{kind}")["items"]}

        self.assertEqual(
            places("routes", "domain"), {"default": "shop.test", preview["namespace"]: "feature-cart.preview.test"}
        )
        self.assertEqual(places("volumes", "name"), {"default": "data", preview["namespace"]: "data"})
        self.repo.git("push", self.repo.bare, ":feature/Cart")
        self.until(lambda view: not view["previews"] and places("volumes", "name") == {"default": "data"})
        self.assertEqual(places("routes", "domain"), {"default": "shop.test"})
        self.assertEqual((self.view()["state"], self.spec()["image"]), ("synced", "web:1"))
