# SPDX-License-Identifier: Apache-2.0
"""Deploys of uploaded Compose files and archives, with simulated containers. slow_upload.py has their builds."""

import base64
import json
import tarfile

from git_servers import LFS_POINTER, Repository, compose
from nodes import Node, NodeTest, eventually, run
from uploads import archive, member, settled, upload

FILES = compose(
    env_file="web.env",
    environment={"TAG": "${TAG}"},
    extends={"file": "parts/base.yaml", "service": "base"},
    secrets=["key"],
    volumes=["./site.conf:/etc/site.conf:ro"],
    top={"secrets": {"key": {"file": "key.txt"}}, "include": ["parts/worker.yaml"]},
) | {
    ".env": "TAG=1\n",
    "web.env": "FROM_FILE=yes\n",
    "key.txt": "s3cret",
    "site.conf": "listen 80\n",
    "compose.override.yaml": "services: {web: {user: '1000'}}",
    "parts/base.yaml": "services: {base: {working_dir: /srv}}",
    "parts/worker.yaml": "services: {worker: {image: 'web:1', restart: always}}",
}


def specs(view):
    return {service["name"]: service["spec"] for service in view["services"]}


APPLE_DOUBLE = "\0\5\26\7\0\2\0\0"


class Uploads(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.one = cls.enterClassContext(Node("--min-healthy", "0s", env={"NODE_ONLY": "of the node"}))

    def test_a_folder_gives_the_same_release_from_tar_and_from_git(self):
        repo = self.keep(Repository())
        repo.push(FILES)
        run("tar", "-C", repo.work, "-czf", repo.directory / "shop.tgz", ".")
        repo.git("archive", "--prefix=shop/", "-o", repo.directory / "shop.tar", "HEAD")
        self.assertEqual(upload(self.one, "shop", (repo.directory / "shop.tgz").read_bytes())[0], 202)
        web = specs(view := settled(self.one, "shop"))["web"]
        self.assertEqual((sorted(specs(view)), web["user"]), (["web", "worker"], "1000"))
        self.assertEqual(web["environment"], {"FROM_FILE": "yes", "TAG": "1"})
        self.assertEqual(self.one.api("GET", f"/v1/configs/{web['configs'][0]['name']}")["data"], "listen 80\n")
        self.assertEqual(upload(self.one, "shop", (repo.directory / "shop.tar").read_bytes())[0], 200)
        self.one.cli("app", "source", "set", "shop", "--git", repo.url, "--every", "1h")
        self.addCleanup(self.one.http, "DELETE", "/v1/apps/shop/source")
        self.assertEqual(len(self.one.api("GET", "/v1/apps/shop/releases")["items"]), 1)

        repo.push({"parts/worker.yaml": "services: {mailer: {image: 'web:1', restart: always}}"})
        self.one.cli("app", "source", "sync", "shop")
        self.assertIn("worker", self.one.api("GET", "/v1/apps/shop/source")["warnings"][0])

    def test_a_dry_run_names_the_losses_and_its_plan_is_applied(self):
        web = {"image": "web:${TAG}", "restart": "always", "x-hivemind": {"routes": [{"domain": "a.test", "port": 80}]}}
        other = {"image": "web:1", "restart": "always", "environment": {"A": "${A}$NODE_ONLY"}, "profiles": ["more"]}
        env = {"Hivemind-Env-File": base64.b64encode(b"TAG=0\nA=from the header").decode()}
        both, one = json.dumps({"services": {"web": web, "other": other}}), json.dumps({"services": {"web": web}})
        self.assertEqual(upload(self.one, "wiki", both, "env=TAG=1&profile=more", env)[0], 202)
        before = specs(view := settled(self.one, "wiki"))
        self.assertEqual((before["web"]["image"], before["other"]["environment"]), ("web:1", {"A": "from the header"}))
        self.assertEqual(self.one.api("GET", "/v1/routes/a.test")["app"], "wiki")

        status, plan = upload(self.one, "wiki", one, "env=TAG=2&dry_run=true")
        self.assertEqual(status, 200, plan)
        self.assertIn("other", plan["losses"][0]["message"])
        self.assertIn("findings", plan)
        for typo in ("dry-run=true", "dryRun=All", "namespaces=team"):
            status, problem = upload(self.one, "wiki", one, f"env=TAG=2&{typo}")
            self.assertEqual((status, "unknown parameter" in problem["detail"]), (400, True), problem)
        self.assertEqual(self.one.api("GET", "/v1/apps/wiki")["release"], view["release"])
        self.assertEqual(upload(self.one, "wiki", one, f"env=TAG=3&plan={plan['id']}")[0], 412)
        self.assertEqual(upload(self.one, "wiki", one, "env=TAG=2", {"If-Match": '"1"'})[0], 412)
        self.assertEqual(upload(self.one, "wiki", one, f"env=TAG=2&plan={plan['id']}")[0], 202)
        self.assertEqual(specs(settled(self.one, "wiki"))["web"]["image"], "web:2")

        self.assertEqual(upload(self.one, "wiki", both, "env=TAG=2&profile=more", env)[0], 202)
        release = settled(self.one, "wiki")["release"]
        plan = self.one.api("POST", "/v1/apps/wiki/rollback?dry_run=true")
        self.assertEqual((plan["dry_run"], plan["losses"][0]["name"]), (True, "other"))
        self.assertIn("loses its service `other`", self.one.cli("app", "rollback", "wiki", "--dry-run").stderr)
        self.assertEqual(self.one.api("GET", "/v1/apps/wiki")["release"], release)

    def test_a_file_and_an_archive_give_the_same_host_path_and_project_name(self):
        (data := self.one.directory / "host-data").mkdir()
        files = compose(volumes=[f"{data}:/data"], top={"name": "my_shop"})
        self.assertEqual(upload(self.one, "my-shop", archive(files))[0], 202)
        web = specs(settled(self.one, "my-shop"))["web"]
        self.assertEqual((web["mounts"][0]["type"], web["mounts"][0]["source"]), ("bind", str(data)))
        self.assertIn("my_shop", web["labels"].values())
        self.assertEqual(upload(self.one, "my-shop", files["compose.yaml"])[0], 200)
        self.assertEqual(upload(self.one, "my-shop", archive(compose(volumes=[f"{data}:/data"])))[0], 200)

    def test_bad_input_gets_a_clear_error_and_changes_nothing(self):
        outside = self.one.directory / "outside.env"
        outside.write_text("A=private\n")
        good, linked = compose(), compose(env_file="link")
        chain = [member("a/b", tarfile.SYMTYPE, ".."), member("c", tarfile.SYMTYPE, "a/b/..")]
        for body, status, text in (
            (b"", 400, "no body"),
            (b"not an archive" * 100, 400, "tar stream"),
            (archive(good, mode="w:gz")[:60], 400, "truncated"),
            (archive(good | {"../up": "x"}), 400, "../up"),
            (archive(good | {f"{self.one.directory}/absolute": "x"}), 400, "outside"),
            (archive(linked, member("link", tarfile.SYMTYPE, str(outside))), 422, "outside the archive"),
            (archive(linked, member("link", tarfile.SYMTYPE, "../absent")), 422, "outside the archive"),
            (archive(compose(env_file="c/upload"), *chain), 422, "outside the archive"),
            (archive({}, member("shop", tarfile.SYMTYPE, str(self.one.directory))), 422, "no Compose file"),
            (archive(good, member("hard", tarfile.LNKTYPE, str(outside))), 400, "outside"),
            (archive(good, member("device", tarfile.CHRTYPE)), 400, "device"),
            (archive({"README": "", "docs/compose.yaml": ""}), 422, "no Compose file"),
            (archive(compose(env_file="absent.env")), 422, "`absent.env` does not exist"),
            (archive(compose(env_file=str(outside))), 422, "outside the archive"),
            (archive(compose(volumes=["../data:/data"])), 422, "`../data`, which is outside the archive"),
            (archive(compose(volumes=["${PWD}/../data:/data"])), 422, "outside the archive"),
            (archive(compose(build="..")), 422, "outside the archive"),
            (compose(env_file="web.env")["compose.yaml"], 422, "only the Compose file was uploaded"),
            (compose(volumes=["../data:/data"])["compose.yaml"], 422, "outside the project"),
            ("services: [", 422, "compose.yaml"),
            ("#" * (2 << 20), 413, "bytes"),
        ):
            with self.subTest(text):
                answer, problem = upload(self.one, "bad", body)
                self.assertEqual(answer, status, problem)
                self.assertIn(text, problem["detail"])
        self.assertIn("application/yaml", upload(self.one, "bad", "a: b", "", {"Content-Type": "text/html"})[1]["hint"])
        self.assertEqual(self.one.http("GET", "/v1/apps/bad")[0], 404)
        eventually(lambda: not [*self.one.data.glob("projects/*"), *self.one.data.glob("spool/*")], "the clean-up")

    def test_the_extras_of_an_archive_are_ignored_and_its_gaps_are_named(self):
        files = compose(volumes=["./site:/site:ro"]) | {"site/index.html": "hello", "site/._index.html": APPLE_DOUBLE}
        files |= {"logo.png": LFS_POINTER, ".gitmodules": '[submodule "lib"]\n\tpath = lib\n'}
        files = {f"shop/{name}": text for name, text in files.items()} | {"._shop": APPLE_DOUBLE, ".DS_Store": ""}
        body = archive(files, member("shop/unused", tarfile.SYMTYPE, "/usr/bin/python3"))
        status, plan = upload(self.one, "extras", body, "dry_run=true")
        self.assertEqual(status, 200, plan)
        self.assertNotIn("._index", json.dumps(plan))
        self.assertRegex(json.dumps(plan["findings"]), "LFS pointers.*shop/logo.png.*submodules.*shop/lib")
        exported = archive(compose() | {".gitattributes": "tests export-ignore\n"}, bits=0o664)
        self.assertIn("export attribute", json.dumps(upload(self.one, "extras", exported, "dry_run=true")[1]))

    def test_an_upload_has_only_the_permissions_of_its_caller(self):
        def status(files, limits, query=""):
            return upload(self.one, "team", archive(files), query, {"Hivemind-Limits": limits})[0]

        team = "role=operator; namespace=team"
        self.assertEqual(status(compose(), "role=viewer"), 403)
        self.assertEqual(status(compose(), team, "namespace=default"), 403)
        self.assertEqual(status(compose(privileged=True), team), 403)
        self.assertEqual(status(compose(volumes=[f"{self.one.directory}:/data"]), team), 403)
        self.assertEqual(status(FILES, f"{team}; without=secret"), 403)
        self.assertEqual(status(FILES, team), 202)
        settled(self.one, "team", "team")

    def test_an_edit_stays_within_the_limits_of_the_caller_who_kept_the_files(self):
        one, path, scope = self.one, "/v1/apps/kept", "namespace=authors"
        plain = "services: {web: {image: 'web:1'}}"
        mounting = f"services: {{web: {{image: 'web:1', volumes: ['{one.directory}:/host']}}}}"

        def edit(text=None, query=""):
            kept = one.api("GET", f"{path}/project?{scope}")
            files = [kept["project"]["files"][0] | {"text": text}] if text else []
            return one.http("POST", f"{path}/project/edit?{scope}{query}", {"version": kept["version"], "files": files})

        def assert_denied(text=None):
            status, problem = edit(text)
            self.assertEqual(status, 403, problem)
            self.assertIn("a limited token stored", problem["detail"])
            self.assertIn("hivemind up", problem["hint"])

        # The kept file differs from the services that the team deploys.
        project = {"origin": "up", "directory": "/kept", "compose_files": ["compose.yaml"], "variables": []}
        project |= {"files": [{"path": "compose.yaml", "text": mounting}], "profiles": [], "domains": []}
        request = {"services": [{"name": "web", "image": "web:0"}], "project": project}
        one.api("PUT", f"{path}?{scope}", request, {"Hivemind-Limits": f"role=operator; {scope}"})
        settled(one, "kept", "authors")
        assert_denied()
        self.assertIn("a limited token stored", edit(query="&dry_run=true&inputs=true")[1]["problem"]["detail"])

        # A permitted edit leaves the files their limits.
        self.assertEqual(edit(plain)[0], 202)
        settled(one, "kept", "authors")
        assert_denied(mounting)

        self.assertEqual(upload(one, "kept", plain.replace("web:1", "web:2"), scope)[0], 202)
        settled(one, "kept", "authors")
        self.assertEqual(edit(mounting, "&dry_run=true")[0], 200)
        one.api("POST", f"{path}/rollback?{scope}", {"to": 1})
        settled(one, "kept", "authors")
        assert_denied()
