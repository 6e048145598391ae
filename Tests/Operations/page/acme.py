# SPDX-License-Identifier: Apache-2.0
"""A DNS server for each real node, and Pebble, which speaks the protocol of Let's Encrypt."""

import contextlib
import json
import re
import subprocess
from pathlib import Path

from nodes import Cluster, eventually

# The nodes use this machine's resolver settings. Each gets that address in its own network namespace.
RESOLVER = (re.findall(r"^nameserver +([\d.]+)$", Path("/etc/resolv.conf").read_text(), re.M) or ["127.0.0.1"])[0]


class CertificateServer(contextlib.ExitStack):
    """`directory` is its URL, `server_ca` the certificate of that URL, and `root` the CA of the certificates that it issues."""

    def __init__(self, cluster: Cluster, **settings) -> None:
        """`settings` go into Pebble's configuration."""
        super().__init__()
        self.settings = settings
        self.cluster, self.host = cluster, cluster[0]
        self.directory = f"https://{self.host.address}:14000/dir"
        self.server_ca, self.root = self.host.directory / "pebble.crt", self.host.directory / "root.pem"

    def __enter__(self) -> "CertificateServer":
        for node in self.cluster.nodes:
            node.run("ip", "address", "replace", f"{RESOLVER}/32", "dev", "lo")
            off = [f"-{name}=" for name in ("defaultIPv4", "defaultIPv6", "http01", "https01", "tlsalpn01")]
            self.start(node, "pebble-challtestsrv", *off, f"-dns01={RESOLVER}:53", "-management=127.0.0.1:8055")
        flags = "req -x509 -newkey rsa:2048 -nodes -subj /CN=pebble -keyout pebble.key -out pebble.crt"
        self.host.run("openssl", *flags.split(), "-addext", f"subjectAltName=IP:{self.host.address}")
        settings = {"listenAddress": f"{self.host.address}:14000", "managementListenAddress": "127.0.0.1:15000"}
        settings |= {"certificate": "pebble.crt", "privateKey": "pebble.key", "httpPort": 80, "tlsPort": 443}
        (self.host.directory / "pebble.json").write_text(json.dumps({"pebble": settings | self.settings}))
        self.start(self.host, "pebble", "-config", "pebble.json", "-dnsserver", f"{RESOLVER}:53")
        eventually(lambda: self.host.run("curl", "-sSkf", "-o", self.root, "https://127.0.0.1:15000/roots/0"), "Pebble")
        return self

    def start(self, node, *words: str) -> None:
        with (node.directory / f"{words[0]}.log").open("w") as log:
            env = node.env | {"PEBBLE_VA_NOSLEEP": "1"}
            process = subprocess.Popen([*node.enter, *words], cwd=node.directory, env=env, stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.kill)

    def add_record(self, domain: str, address: str) -> None:
        record = json.dumps({"host": domain, "addresses": [address]})
        for node in self.cluster.nodes:
            eventually(lambda node=node: node.run("curl", "-sSf", "-d", record, "http://127.0.0.1:8055/add-a"), "DNS")
