# SPDX-License-Identifier: Apache-2.0
"""Replicas, runs and event streams do not multiply the memory that a team's large spec takes."""

import contextlib
import http.client
import json
import ssl
from pathlib import Path

from docker_clients import Engine, docker_node
from nodes import DEADLINE, Node, NodeTest, eventually


def labelled(count, letter="a"):
    return {"name": "web", "image": "web:1", "labels": {f"l{number}": letter * 4000 for number in range(count)}}


class LargeSpecs(NodeTest):
    def setUp(self):
        self.one = Node("--min-healthy", "100ms", tls=True)
        docker_node(self.one)
        self.enterContext(self.one)
        self.token = self.one.api("POST", "/v1/tokens", {"name": "a", "role": "operator", "namespace": "team"})["token"]

    def tearDown(self):
        status = Path(f"/proc/{self.one.process.pid}/status").read_text()
        self.assertLess(int(status.split("VmHWM:")[1].split()[0]), 200_000, "the daemon's peak memory in kB")

    def send(self, method, path, body=None):
        """The reply is not read."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        connection = http.client.HTTPSConnection("127.0.0.1", self.one.api_port, context=context, timeout=DEADLINE)
        self.addCleanup(connection.close)
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        connection.request(method, path, body and json.dumps(body), headers)
        return self.enterContext(connection.getresponse())

    def deploy(self, app, service):
        reply = self.send("PUT", f"/v1/apps/{app}", {"services": [service]})
        self.assertLess(reply.status, 300, reply.read())

    def test_lists_of_all_namespaces_shorten_only_the_large_one(self):
        self.one.cli("deploy", "shop", "--image", "web:1", "--label", "proxy=yes")
        for letter in "abcde":
            self.deploy(letter, {**labelled(250, letter), "replicas": 30})
        engine = Engine(self.one.docker_socket)

        def all_labels():
            entries = engine.get("/containers/json")
            return len(entries) == 151 and [entry["Labels"] for entry in entries]

        containers = eventually(all_labels)
        pods = [pod["metadata"]["labels"] for pod in self.one.api("GET", "/api/k8s/pods")["items"]]
        for labels in (containers, pods):
            self.assertEqual([sum(key in each for each in labels) for key in ("proxy", "l0")], [1, 17])
        self.assertEqual(len(pods), 151)

    def test_idle_connections_keep_no_copy_of_their_replies(self):
        for letter in "abcd":
            self.deploy(letter, {**labelled(500, letter), "replicas": 0})
        for _ in range(25):
            apps = json.load(self.send("GET", "/v1/apps"))["items"]
            self.assertEqual(apps[3]["services"][0]["spec"]["labels"], labelled(500, "d")["labels"])

    def test_unread_events_count_against_the_share(self):
        index = self.one.api("GET", "/v1/apps")["index"]
        for letter in "abcdefgh":
            self.deploy(letter, {**labelled(500, letter), "replicas": 0})
        streams = [self.send("GET", f"/v1/events?after={index}") for _ in range(90)]
        ended = 0
        for stream in streams:
            with contextlib.suppress(http.client.IncompleteRead, ConnectionError):
                if b"event: live\n" in stream:
                    continue
            ended += 1
        self.assertTrue(0 < ended < len(streams), ended)

    def test_a_full_job_queue_rejects_jobs_but_no_deploy(self):
        blocker = {"name": "first", "image": "web:1", "placement": {"constraints": ["node.labels.none==1"]}}
        first = json.load(self.send("POST", "/v1/jobs", {"name": "first", "spec": {"service": blocker}}))["id"]
        job = {"name": "web", "spec": {"service": labelled(500), "after": [first]}}
        is_accepted = [self.send("POST", "/v1/jobs", job).status < 300 for _ in range(9)]
        self.assertEqual(is_accepted, [True] * 8 + [False])
        self.deploy("shop", {**labelled(500), "replicas": 0})
