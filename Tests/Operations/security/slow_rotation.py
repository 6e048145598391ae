# SPDX-License-Identifier: Apache-2.0
"""Secrets from a real Vault in real containers, and rotation across a change of leader or in a mixed cluster."""

import os
import subprocess
from pathlib import Path

from nodes import NodeTest, eventually, free_port, run
from secret_store import SecretStore

from security.test_rotation import call

VAULT = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "hivemind/vault/bin/vault"


class Rotation(NodeTest):
    def start_vault(self, host, home):
        self.assertTrue(VAULT.exists(), "Vault is missing: run scripts/setup vault")
        address = f"{host}:{free_port()}"
        env = {"HOME": str(home), "PATH": os.environ["PATH"], "VAULT_ADDR": f"http://{address}", "VAULT_TOKEN": "root"}
        command = [VAULT, "server", "-dev", "-dev-root-token-id=root", f"-dev-listen-address={address}"]
        server = subprocess.Popen(command, env=env, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(server.wait)
        self.addCleanup(server.kill)

        def vault(*words, **options):
            return run(VAULT, *words, env=env, **options).stdout

        eventually(lambda: vault("kv", "put", "secret/db", "pw=first"), "Vault")
        return vault, env["VAULT_ADDR"]

    def test_a_container_follows_a_real_vault(self):
        cluster = self.real_cluster(1)
        node = cluster[0]
        vault, address = self.start_vault(cluster.network.gateway, node.directory)
        vault("secrets", "enable", "-path=team/old", "-version=1", "kv")
        vault("kv", "put", "team/old/db", "pw=version one")
        policy = 'path "secret/data/db" { capabilities = ["read"] }\npath "team/old/*" { capabilities = ["read"] }'
        vault("policy", "write", "shop", "-", stdin=policy)
        token = vault("token", "create", "-policy=shop", "-period=24h", "-orphan", "-field=token")

        def link(name, path, *flags, code=0):
            flags = ["--vault", path, "--field", "pw", "--credentials-file", "-", *flags]
            return node.cli("secret", "link", name, *flags, stdin=token, env={"VAULT_ADDR": address}, code=code)

        def value(name="db"):
            return node.cli("exec", "web", "--", "cat", f"/run/secrets/{name}").stdout

        self.assertIn("plain HTTP", link("db", "secret/db", "--every", "5s").stderr)
        link("old", "team/old/db")
        link("raw", "secret/data/db")
        self.assertIn("denied access", link("other", "secret/other", code=2).stderr)
        node.cli("app", "deploy", "web", "--image", cluster.import_image(), "--secret", "db", "--secret", "old")
        self.assertEqual((value(), value("old")), ("first", "version one"))
        self.assertIn("last_renewal", vault("token", "lookup", token))
        vault("kv", "put", "secret/db", "pw=zweite Größe")
        eventually(lambda: value() == "zweite Größe", "the new value in the container")
        vault("kv", "put", "team/old/db", "pw=on demand")
        node.cli("secret", "refresh", "old")
        self.assertEqual(value("old"), "on demand")
        vault("kv", "delete", "secret/db")
        self.assertIn("does not have", node.cli("secret", "refresh", "db", code=2).stderr)
        vault("operator", "seal")
        self.assertIn("503", node.cli("secret", "refresh", "db", code=1).stderr)
        self.assertEqual(value(), "zweite Größe")

    def test_the_store_of_a_tenant_cannot_change_the_secret_of_a_privileged_app(self):
        network = self.network()
        node = network.node("--listen", ":4483", runtime="simulated")
        pem, certificate = node.directory / "store.pem", node.directory / "ca.pem"
        names = ["-subj", "/CN=store", "-addext", f"subjectAltName=IP:{network.gateway}", "-keyout", pem, "-out", pem]
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", *names)
        run("openssl", "x509", "-in", pem, "-out", certificate)
        node.env["SSL_CERT_FILE"] = str(certificate)
        node.start()
        store = self.enterContext(SecretStore(pem, network.gateway))
        store.replies["/a"] = b"first"
        tenant = node.api("POST", "/v1/tokens", {"role": "operator", "namespace": "shop"})["token"]
        source = {"kind": "url", "url": f"{store.url}/a", "refresh": "5s"}
        self.assertEqual(call(node, tenant, "PUT", "/v1/secrets/key/source", source)[0], 201)
        store.replies["/a"] = b"second"
        self.assertEqual(call(node, tenant, "POST", "/v1/secrets/key/refresh")[0], 200)
        flags = ["--image", "nginx", "--secret", "key", "--network", "host", "--namespace", "shop", "--no-wait"]
        node.cli("app", "deploy", "agent", *flags)
        self.assertEqual(call(node, tenant, "PUT", "/v1/secrets/key/source", source)[0], 403)
        store.replies["/a"] = b"third"
        eventually(lambda: "may not" in call(node, tenant, path="/v1/secrets/key")[1]["source"].get("error", ""))
        self.assertEqual(len(call(node, tenant, path="/v1/secrets/key")[1]["versions"]), 2)

    def test_a_new_leader_goes_on_with_refreshes_and_renewals(self):
        cluster, store = self.cluster(3), self.enterContext(SecretStore())
        leader, (other, _) = cluster.leader(), cluster.followers()
        store.replies["/a"] = b"first"
        version = other.json("secret", "link", "a", "--url", f"{store.url}/a", "--every", "5s")["version"]
        made = leader.json("auth", "token", "create", "--rotate", "2s")
        flags = [word for address in made["addresses"] for word in ("--address", address)]
        other.cli("context", "create", "far", *flags, "--ca-digest", made["authority_digest"], "--token", made["token"])
        leader.kill()
        store.replies["/a"] = b"second"

        def look():
            return other.json("secret", "info", "a", "--context", "far", env={"HIVEMIND_SOCKET": ""})["version"]

        eventually(lambda: look() > version, "the new value")
        eventually(lambda: look() and made["token"] not in other.cli("context", "export", "far", "--with-token").stdout)
