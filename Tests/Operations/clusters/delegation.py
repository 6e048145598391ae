# SPDX-License-Identifier: Apache-2.0
"""A small internet for the cluster domain: root and parent zones in NSD, and Unbound as the resolver."""

import contextlib
import re
import signal
import subprocess

from nodes import eventually
from page.acme import RESOLVER

DOMAIN = "apps.example.com"


def dig(machine, server, *words):
    """Returns dig's output, with the header and all sections."""
    return machine.run("dig", f"@{server}", "+tries=1", "+time=3", *words).stdout


def values(machine, server, name, kind="A", *flags):
    return sorted(dig(machine, server, "+short", name, kind, *flags).split())


def status(output):
    """The response code and the flags."""
    return re.search(r"status: (\w+)", output)[1], re.search(r";; flags: ([a-z ]*);", output)[1].split()


class Internet(contextlib.ExitStack):
    """`visitor` is a machine outside the cluster, whose resolver is at RESOLVER. So is that of the first node."""

    def __init__(self, cluster):
        super().__init__()
        self.cluster = cluster
        self.visitor, self.root, self.parent = (cluster.network.node(name=n) for n in ("visitor", "root", "parent"))
        self.hints = self.root.directory / "root.hints"
        self.provider = None

    def __enter__(self):
        root, parent = f"a.root-servers.net. A {self.root.address}", f"ns.example.com. A {self.parent.address}"
        self.hints.write_text(f". 3600 NS a.root-servers.net.\n{root.replace(' A ', ' 3600 A ')}\n")
        self.serve(self.root, ".", [". NS a.root-servers.net.", root, "example.com. NS ns.example.com.", parent])
        self.publish([])
        for machine in (self.visitor, self.cluster[0]):
            self.resolve_on(machine)
        return self

    def start(self, machine, *words):
        with (machine.directory / f"{words[0]}.log").open("a") as log:
            process = subprocess.Popen([*machine.enter, *words], cwd=machine.directory, stdout=log, stderr=log)
        self.callback(process.wait)
        self.callback(process.send_signal, signal.SIGTERM)
        return process

    def serve(self, machine, zone, records):
        start = f"{zone} SOA ns.example.com. hostmaster.example.com. 1 14400 3600 1209600 1"
        (machine.directory / "zone").write_text("\n".join(["$TTL 3600", start, *records, ""]))
        files = "".join(f'  {name}: ""\n' for name in ("username", "database", "pidfile", "zonelistfile", "xfrdfile"))
        (machine.directory / "nsd.conf").write_text(
            f'server:\n  ip-address: {machine.address}\n  zonesdir: "{machine.directory}"\n{files}'
            f'remote-control:\n  control-enable: no\nzone:\n  name: "{zone}"\n  zonefile: zone\n'
        )
        process = self.start(machine, "nsd", "-d", "-c", machine.directory / "nsd.conf")
        eventually(lambda: values(machine, machine.address, zone, "SOA"), f"the zone {zone}")
        return process

    def publish(self, records, *lines):
        """Replaces the records at the DNS provider with those that the cluster printed, and with more lines."""
        if self.provider:
            self.provider.terminate()
            self.provider.wait()
        own = ["example.com. NS ns.example.com.", f"ns.example.com. A {self.parent.address}"]
        given = [f"{r['name']}. {r['type']} {r['value']}{'.' if r['type'] == 'NS' else ''}" for r in records]
        self.provider = self.serve(self.parent, "example.com.", [*own, *given, *lines])

    def resolve_on(self, machine):
        machine.run("ip", "address", "replace", f"{RESOLVER}/32", "dev", "lo")
        (machine.directory / "unbound.conf").write_text(
            f"server:\n  interface: {RESOLVER}\n  access-control: 0.0.0.0/0 allow\n  root-hints: {self.hints}\n"
            '  do-ip6: no\n  module-config: iterator\n  username: ""\n  chroot: ""\n  pidfile: ""\n  use-syslog: no\n'
        )
        self.start(machine, "unbound", "-d", "-c", machine.directory / "unbound.conf")
        eventually(lambda: values(machine, RESOLVER, "ns.example.com"), "the resolver")

    def lookup(self, name):
        return values(self.visitor, RESOLVER, name)
