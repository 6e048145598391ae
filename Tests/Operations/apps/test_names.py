# SPDX-License-Identifier: Apache-2.0
"""Service names, ports and volumes of Compose projects, with real containers on two nodes."""

from nodes import Cluster, NodeTest, eventually
from projects import Project


def script(text):
    return {"entrypoint": ["sh", "-c", text.replace("$", "$$")], "command": [], "init": True}


def check(command):
    return {"test": command, "interval": "1s", "timeout": "2s", "retries": 20}


# The first lookup must work, and httpd accepts only numeric addresses.
LISTEN = """mkdir -p /tmp/www; echo {0} >/tmp/www/index.html
own=$(ping -c1 -W1 {0} | head -1 | tr '()' '  ' | awk '{{print $3}}')
httpd -p "$own:80" -h /tmp/www || exit 1
"""


class Names(NodeTest):
    @classmethod
    def setUpClass(cls):
        cls.nodes = cls.enterClassContext(Cluster(2, "--min-healthy", "200ms", real=True))
        cls.image = cls.nodes.import_image()

    def project(self, name, services):
        project = Project(self.nodes[0], name)
        project.file["services"] = {key: {"image": self.image, **value} for key, value in services.items()}
        self.addCleanup(project.cli, "down", "--volumes", "--yes", code=None)
        return project

    def test_peers_listen_on_their_names_and_meet_before_they_are_healthy(self):
        def peer(own, other, node):
            join = f"until wget -qO- http://{other}/; do sleep 0.2; done; touch /tmp/joined; exec sleep 600"
            return script(LISTEN.format(own) + join) | {
                "healthcheck": check(f"test -e /tmp/joined && wget -qO- http://{own}/"),
                "deploy": {"placement": {"constraints": [f"node.hostname=={node}"]}},
            }

        ring = self.project("ring", {"a": peer("a", "b", "node1"), "b": peer("b", "a", "node2")})
        ring.up()
        # The old task still answers, but it must not pass the new task's check.
        broken = ring.file["services"]["a"]
        broken |= script("touch /tmp/joined; exec sleep 600")
        broken["healthcheck"]["retries"] = 1
        self.assertIn("did not become healthy", ring.up(code=8).stderr)

    def test_ports_volumes_and_optional_dependencies(self):
        serve = "for p in 80 81; do mkdir /tmp/$p; echo $p >/tmp/$p/index.html; httpd -p $p -h /tmp/$p; done"
        web = script(f"{serve}; exec sleep 600") | {
            "ports": ["127.0.0.1:8080:80", "127.0.0.2:8080:81", "20000-20400:20000-20400/udp"],
            "healthcheck": check("wget -qO- http://web:81/"),
            "depends_on": {"seed": {"condition": "service_completed_successfully", "required": False}},
        }
        agent = script("exec sleep 600") | {"deploy": {"mode": "global"}, "volumes": ["data:/data"]}
        shop = self.project("my_shop", {"seed": script("exit 1"), "web": web, "agent": agent})
        shop.up()
        node = self.nodes[0]
        self.assertEqual([node.get(f"http://127.0.0.{last}:8080/") for last in (1, 2)], ["80\n", "81\n"])

        def volumes():
            return {item["name"]: item.get("node") for item in node.api("GET", "/v1/volumes")["items"]}

        self.assertEqual(sorted(volumes()), ["my-shop-data-1", "my-shop-data-2"])
        self.assertEqual(len(set(volumes().values())), 2)
        twin = Project(node, "my-shop", self.image)
        self.assertIn("belongs to Compose project `my_shop`", twin.up(code=7).stderr)
        shop.cli("down", "--volumes", "--yes")
        eventually(lambda: not volumes())
