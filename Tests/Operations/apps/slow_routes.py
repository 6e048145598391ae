# SPDX-License-Identifier: Apache-2.0
"""The routes of a release, with HAProxy on real nodes and after an upgrade."""

import http.client
import threading

from nodes import PROGRAMS, NodeTest, eventually, released
from projects import Project


def fetch(node, port=80, connection=None):
    """The status and the body of one request for shop.test."""
    client = connection or http.client.HTTPConnection(node.address, port, timeout=30)
    try:
        client.request("GET", "/", headers={"Host": "shop.test"})
        reply = client.getresponse()
        return f"{reply.status} {reply.read().decode()}"
    except (OSError, http.client.HTTPException) as error:
        client.close()
        return repr(error)
    finally:
        if not connection:
            client.close()


class ServedRoutes(NodeTest):
    def test_every_node_serves_the_release_when_up_returns(self):
        cluster = self.real_cluster(3, "--min-healthy", "0s")
        images = {tag: cluster.import_image(tag=tag) for tag in ("1.0", "1.1")}
        shop = Project(cluster[0], "shop", image=images["1.0"], deploy={"replicas": 2}, ports=["8080:8080"])
        route = {"domain": "shop.test", "port": 8080, "https": "off"}
        shop.extra["routes"] = [route]
        kept = [http.client.HTTPConnection(node.address, 80, timeout=30) for node in cluster]
        for connection in kept:
            self.addCleanup(connection.close)

        def assert_serves(tag):
            replies = [fetch(node, port) for node in cluster for port in (80, 8080, 80, 8080)]
            replies += [fetch(None, connection=connection) for connection in kept]
            self.assertEqual([text for text in replies if not text.startswith(f"200 hello {tag}")], [])

        for tag in ("1.0", "1.1", "1.0"):
            shop.web["image"] = images[tag]
            shop.up(timeout=300)
            assert_serves(tag)

        # The route moves to a service that replaces the old one.
        replies, done = [], threading.Event()

        def load():
            while not done.wait(0.02):
                replies.extend(fetch(node) for node in cluster)

        client = threading.Thread(target=load)
        client.start()
        try:
            shop.file["services"] = {"front": {"image": images["1.1"], "x-hivemind": shop.extra}}
            shop.up(timeout=300)
        finally:
            done.set()
            client.join()
        self.assertEqual([text for text in replies if not text.startswith("200 hello")], [])
        self.assertEqual({fetch(node)[:13] for node in cluster}, {"200 hello 1.1"})

        route["port"] = 8099
        self.assertIn("nothing is listening on port 8099", shop.up(timeout=300).stderr)
        follower = cluster.followers()[0]
        eventually(lambda: follower.json("route", "ls")["items"][0]["state"] == "failing", "the route to fail")
        for words in (["why", "app", "shop"], ["doctor"]):
            self.assertIn("8099", follower.cli(*words, code=None).stdout)
        cluster[0].cli("rollback", "shop")
        self.assertEqual({fetch(node)[:13] for node in cluster}, {"200 hello 1.1"})


class OlderVersions(NodeTest):
    def test_an_app_of_the_old_version_keeps_its_containers_when_its_route_is_adopted(self):
        cluster = self.real_cluster(1, "--min-healthy", "0s", programs=released("0.3.0"))
        node = cluster[0]
        shop = Project(node, "shop", image=cluster.import_image(), volumes=["data:/data"])
        shop.extra["routes"] = [{"domain": "shop.test", "port": 8080, "https": "off"}]
        shop.up(timeout=300)
        eventually(lambda: fetch(node).startswith("200 hello"), "the route")

        def look():
            tasks = node.api("GET", "/v1/tasks?app=shop")["items"]
            declared = [route.get("declared") for route in node.api("GET", "/v1/routes")["items"]]
            greeting = fetch(node).splitlines()[0]
            return [(task["id"], task["pid"], task["restarts"]) for task in tasks], greeting, declared

        tasks, reply, _ = look()
        self.assertEqual(len(tasks), 1)
        node.programs = PROGRAMS
        node.restart().settled()
        eventually(lambda: node.api("GET", "/v1/tasks?app=shop")["items"][0].get("pid"), "the node's report")
        self.assertEqual(look(), (tasks, reply, [None]))
        shop.up(timeout=300)
        self.assertEqual(look(), (tasks, reply, [True]))
