# SPDX-License-Identifier: Apache-2.0
"""Single sign-on on several nodes, its limits, and what takes the time of a deadline."""

import base64
import contextlib
import sqlite3
from concurrent.futures import ThreadPoolExecutor

from issuers import CLIENT_SECRET, MockIssuer
from nodes import NodeTest, eventually

from security.test_single_sign_on import REMOTE, exchange, https, poll, set_provider, trust


def stored(node, query):
    with contextlib.closing(sqlite3.connect(f"file:{node.data}/state.sqlite?mode=ro", uri=True)) as state:
        return state.execute(query).fetchall()


class SingleSignOn(NodeTest):
    def setUp(self):
        self.issuer = self.enterContext(MockIssuer())

    def test_a_token_is_exchanged_once_across_nodes_and_leaders(self):
        cluster = self.cluster()
        trust(cluster[1], self.issuer)
        for _ in range(5):
            token = self.issuer.token()
            with ThreadPoolExecutor(9) as pool:
                replies = list(pool.map(exchange, cluster.nodes * 3, [token] * 9))
            self.assertEqual(sorted(status for status, _ in replies), [201] + [401] * 8, replies)
        session = next(body["token"] for status, body in replies if status == 201)
        cluster.leader().kill()
        for node in cluster.followers() + [cluster.leader()]:
            eventually(lambda node=node: "already been used" in exchange(node, token)[1]["detail"], "the rejection")
            self.assertEqual(https(node, "GET", "/v1/apps", token=session)[0], 200)
        last = cluster.followers()[0]
        cluster.leader().kill()
        eventually(lambda: "needs a leader" in exchange(last, token)[1]["detail"], "the error without a leader")

    def test_the_cli_explains_an_expired_session(self):
        node = self.node(tls=True)
        trust(node, self.issuer, "--subject", "repo:acme/*", "--ttl", "10s")
        digest = node.json("auth", "token", "create")["authority_digest"]
        access = ["--address", f"127.0.0.1:{node.api_port}", "--ca-digest", digest]
        node.cli("login", *access, "--oidc-token-stdin", stdin=self.issuer.token())
        eventually(lambda: "expired at" in node.cli("app", "ls", env=REMOTE, code=4).stderr, "the expiry")

    def test_a_node_without_the_cluster_key_uses_the_client_secret(self):
        cluster = self.cluster(1)
        observer = cluster.join(cluster.new_node().start(), "--role", "observer")
        set_provider(observer, self.issuer, "--client-secret-stdin", stdin=CLIENT_SECRET)
        self.assertEqual(poll(observer, self.issuer, self.issuer.token(groups=["staff"]))[0], 201)
        expected = "Basic " + base64.b64encode(f"hivemind:{CLIENT_SECRET}".encode()).decode()
        self.assertIn(expected, [header for *_, header in self.issuer.requests])

    def test_sessions_are_limited_and_pruned(self):
        node = self.node(tls=True, env={"HIVEMIND_TEST_SPEEDUP": "10"})
        set_provider(node, self.issuer)
        tokens = [poll(node, self.issuer, self.issuer.token(groups="shop"))[1]["session"]["token"] for _ in range(21)]
        self.assertEqual([https(node, "GET", "/v1/apps", token=token)[0] for token in tokens], [401] + [200] * 20)
        self.assertEqual(stored(node, "SELECT * FROM tenant_namespaces"), [("shop",)])
        trust(node, self.issuer, "--subject", "repo:acme/*", "--ttl", "1s")
        self.assertEqual(exchange(node, self.issuer.token())[0], 201)
        node.cli("auth", "oidc", "set", "--off")
        eventually(lambda: not stored(node, "SELECT 1 FROM feature_records WHERE kind = 'oidc_session'"), "the pruning")

        def flood():
            with ThreadPoolExecutor(8) as pool:
                return 429 in {status for status, _ in pool.map(exchange, [node] * 250, ["bad"] * 250)}

        eventually(flood, "the rate limit")
        node.cli("app", "ls")

    def test_a_provider_that_hangs_has_a_deadline(self):
        node = self.node()
        self.issuer.gate.clear()
        self.assertIn("did not respond in time", set_provider(node, self.issuer, code=1).stderr)
        node.cli("auth", "oidc", "info", code=6)
