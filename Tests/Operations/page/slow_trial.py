# SPDX-License-Identifier: Apache-2.0
"""The life of an app on three nodes, in the browser alone. HIVEMIND_SCREENSHOTS=DIR saves a picture of each step."""

import json

from assembled_images import busybox_image
from git_servers import Repository
from nodes import Cluster, eventually
from standbys import cut_power

from page.support import PageTest, in_row

IMAGE = "trial.test/box:1"
LONG = 240


def project():
    box = {"image": IMAGE, "command": ["sleep", "3600"], "restart": "always", "stop_grace_period": "1s"}
    variables = {"GREETING": "${GREETING:-hello}", "SECRET_KEY": "${SECRET_KEY:?}"}
    services = {
        "db": box | {"volumes": ["db:/var/lib/postgresql/data"], "deploy": avoid("node1")},
        "migrate": box | {"command": ["true"], "restart": "no"},
        "web": box | {"command": ["httpd", "-f", "-p", "8080"], "expose": ["8080"], "environment": variables},
        "worker": box,
    }
    return {"compose.yaml": json.dumps({"services": services, "volumes": {"db": {}}})}


def avoid(node):
    return {"placement": {"constraints": [f"node.hostname != {node}"]}}


class Trial(PageTest):
    @classmethod
    def start(cls):
        cls.nodes = cls.enterClassContext(Cluster(3, "--min-healthy", "0s", real=True))
        cls.nodes[0].cli("image", "import", busybox_image(cls.nodes[0].directory / "box.tar", IMAGE))
        cls.nodes[0].cli("cluster", "set", "--down-after", "20s")
        return cls.nodes[0]

    def inside(self, service, line):
        return self.one.cli("exec", f"shop/{service}", "--", "sh", "-c", line).stdout.strip()

    def has_its_data(self):
        eventually(lambda: self.inside("db", "cat /var/lib/postgresql/data/row") == "kept", "the data", LONG)

    def test_an_app_is_deployed_changed_recovered_deleted_and_brought_back(self):
        password = self.deploy()
        self.change_a_variable(password)
        self.back_up()
        self.lose_the_node_of_the_volume()
        self.delete_and_bring_back(with_volume=False)
        self.delete_and_bring_back(with_volume=True)
        eventually(lambda: self.inside("web", "echo $GREETING $SECRET_KEY") == f"hi {password}", "the variables")

    def deploy(self):
        page, repo = self.page, self.keep(Repository(self.nodes.network.gateway))
        commit = repo.push(project())
        page.go("new")
        page.fill_in({"git": repo.url, "name": "shop"})
        page.press("continue")
        password = page.value("variables.SECRET_KEY")
        page.fill("domain", "shop.test")
        page.press("review")
        page.press("apply")
        page.shows("rollout-stage-state", "Deployed", within=LONG)
        page.go("apps")
        page.shows("apps-list", "shop.test", commit[:7], "Change the shop")
        page.inspect("trial-list")
        self.assertRegex(self.one.cli("app", "ls").stdout, rf"shop\.test +{commit[:12]}")
        self.assertIn(f"{commit[:12]} Change the shop", self.one.cli("app", "history", "shop").stdout)
        page.go("apps/default/shop")
        page.shows("app-volumes", "No backup")
        page.shows("services", "Completed")
        self.assertFalse(page.has("apps-list"))
        scalable = [name for name in ("db", "migrate", "web", "worker") if page.has(in_row(name, "more"))]
        self.assertEqual(scalable, ["web", "worker"])
        page.inspect("trial-app")
        return password

    def change_a_variable(self, password):
        page = self.page
        page.press("tab-variables")
        page.shows("app-variables", "GREETING", "SECRET_KEY")
        self.assertNotIn(password, page.text("drawer"))
        page.inspect("trial-variables")
        page.press(in_row("GREETING", "edit-variable"))
        page.fill("value", "hi")
        page.press("confirm")
        page.shows("plan", "env GREETING")
        self.assertNotIn("SECRET_KEY", page.text("plan"))
        page.inspect("trial-variable-plan")
        page.press("confirm")
        eventually(lambda: self.inside("web", "echo $GREETING $SECRET_KEY") == f"hi {password}", "the change", LONG)
        page.press("tab-releases")
        page.shows("release-2", "Change the shop", "Succeeded")
        page.inspect("trial-releases")

    def back_up(self):
        page = self.page
        self.inside("db", "echo kept > /var/lib/postgresql/data/row")
        page.go("")
        page.shows("tile-backups", "1 volume has no backup")
        self.assertNotIn("Everything is healthy", page.text("health"))
        page.inspect("trial-overview")
        page.press("tile-backups")
        page.shows("risks", "everything")
        page.inspect("trial-risks")
        page.press("tab-to-cluster/backup")
        page.press("cluster-backup-settings")
        page.fill_in({"to": str(self.one.directory / "target"), "creates": True})
        page.press("confirm")
        page.press("show-code")
        page.press("confirm")
        page.shows("recovery-code")
        code = page.text("recovery-code")
        page.act("confirm-code", {"code": code})
        page.shows("code-state", "Confirmed")
        page.shows("cluster-backup", "The backup succeeded", within=LONG)
        page.inspect("trial-backup")

    def lose_the_node_of_the_volume(self):
        page, (volume,) = self.page, self.one.api("GET", "/v1/volumes")["items"]
        cut_power(next(node for node in self.nodes.nodes if node.name == volume["node"]))
        page.go("")
        restore = "css [data-test=incident] [data-test=restore-other]"
        page.shows(restore, volume["name"], within=LONG)
        first = "css [data-test=incident]:first-child"
        page.shows(first, volume["node"], "shop/db", "Restore")
        self.assertNotIn("hivemind ", page.text(first))
        page.shows("tile-apps", "1 needs attention")
        page.inspect("trial-incident")
        page.go("apps/default/shop")
        page.shows(restore.replace("incident", "drawer"))
        page.inspect("trial-app-down")
        page.go("")
        page.press(restore)
        page.shows("loses", volume["name"])
        page.shows("latest-backup")
        page.inspect("trial-restore")
        page.press("confirm")
        page.shows("toast", "Restored", within=LONG)
        self.has_its_data()
        page.act("remove-node", {"type-name": volume["node"]})

    def delete_and_bring_back(self, with_volume):
        page, (volume,) = self.page, self.one.api("GET", "/v1/volumes")["items"]
        page.go("apps/default/shop")
        page.press("delete")
        page.shows("preview")
        page.fill("type-name", "shop")
        page.press("confirm")
        page.shows("css #main", "No apps yet", within=LONG)
        if with_volume:
            page.go(f"volumes/default/{volume['name']}")
            page.act("delete", {"type-name": volume["name"]})
        page.go("deleted")
        page.press(in_row("default/shop", "undelete"))
        page.press("confirm")
        page.shows("preview", "comes from the backup")
        page.inspect("trial-bring-back")
        page.press("confirm")
        page.shows("returning", "shop is back", within=LONG)
        page.inspect("trial-back")
        self.has_its_data()
        page.go("apps")
        page.shows("apps-list", "shop.test", "Change the shop")
