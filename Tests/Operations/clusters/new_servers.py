# SPDX-License-Identifier: Apache-2.0
"""A signed release, a user's computer and new Debian servers, for the tests of `cluster create`."""

import os
import shutil

from debian_server import DISKS, Server
from nodes import CHECKOUT, PROGRAMS, NodeTest, run, temporary_directory
from page.acme import RESOLVER

DOMAIN = "apps.example.com"
ROUTER = """table ip nat {{
    chain incoming {{ type nat hook prerouting priority dstnat; ip daddr {public} dnat to 10.77.0.2; }}
    chain outgoing {{ type nat hook postrouting priority srcnat; ip saddr 10.77.0.2 snat to {public}; }}
}}
"""


class Hosts(list):
    """Stands for a cluster, of which `CertificateServer` needs only the network namespaces."""

    nodes = property(lambda self: self)


class NewServers(NodeTest):
    """`user` is a computer with only the client, which came from the signed folder `release`."""

    @classmethod
    def setUpClass(cls):
        cls.directory = temporary_directory()
        cls.addClassCleanup(shutil.rmtree, cls.directory)
        cls.release = cls.directory / "release"
        env = os.environ | {"PACKAGE_DIR": str(cls.release), "TRUSTED_KEYS": str(cls.directory / "key.gpg")}
        signer = env | {"XDG_DATA_HOME": str(cls.directory), "RELEASE_KEY": ""}
        run("sh", "-c", '"$0" --public-key >"$TRUSTED_KEYS"', CHECKOUT / "packaging/sign", env=signer)
        run(CHECKOUT / "packaging/build", PROGRAMS, "--quick", env=env, timeout=1800)
        run(CHECKOUT / "packaging/sign", cls.release, env=signer, timeout=600)

    def setUp(self):
        self.net = self.network()
        self.user = self.net.node()
        self.hosts, self.home = Hosts([self.user]), self.user.directory
        self.user.run("sh", self.release / "install.sh", "client", env={"PREFIX": f"{self.home}/local"}, timeout=600)
        self.user.programs = self.home / "local/bin"
        self.assertFalse((self.user.programs / "hivemindd").exists())
        # ssh finds its configuration through the password database, not through HOME.
        (self.user.programs / "ssh").write_text(f'#!/bin/sh\nexec /usr/bin/ssh -F {self.home}/ssh_config "$@"\n')
        (self.user.programs / "ssh").chmod(0o755)
        self.user.env |= {"PATH": f"{self.user.programs}:{os.environ['PATH']}", "HIVEMIND_SOCKET": ""}

    def server(self, behind_nat=False, name="debian"):
        """By default, all have the same host name, as from one image."""
        self.hosts.append(node := self.net.node())
        if behind_nat:
            router = self.net.node()
            node.run("ip", "link", "delete", "eth0")
            router.run("ip", "link", "add", "lan", "type", "veth", "peer", "name", "eth0", "netns", node.netns)
            outside = f"address add {node.address}/32 dev eth0\naddress add 10.77.0.1/24 dev lan\nlink set lan up\n"
            router.run("ip", "-batch", "-", stdin=outside)
            router.run("sysctl", "-w", "net.ipv4.ip_forward=1")
            router.run("nft", "-f", "-", stdin=ROUTER.format(public=node.address))
            inside = "address add 10.77.0.2/24 dev eth0\nlink set eth0 up\nroute add default via 10.77.0.1\n"
            node.run("ip", "-batch", "-", stdin=inside)
        return self.keep(Server(node, name, RESOLVER))

    def configure_ssh(self, servers, hosts=""):
        for server in servers:
            server.wait_for_ssh()
        keys = [f"{server.address} {server.sh('cat /etc/ssh/ssh_host_ed25519_key.pub')}" for server in servers]
        (self.home / "known_hosts").write_text("".join(keys))
        (self.home / "ssh_config").write_text(
            f"{hosts}Host *\nIdentityFile {DISKS}/key\nIdentitiesOnly yes\nGlobalKnownHostsFile /dev/null\n"
            f"UserKnownHostsFile {self.home}/known_hosts\n"
        )

    def flags(self, ca):
        acme = ["--acme-directory", ca.directory, "--acme-ca-file", ca.server_ca]
        return ["--domain", DOMAIN, "--email", "ops@example.com", "--no-encrypt", *acme]
