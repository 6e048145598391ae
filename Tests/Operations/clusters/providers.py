# SPDX-License-Identifier: Apache-2.0
"""An internet of network namespaces, with the kinds of networks in which servers are rented.

Nothing here has a route to this machine's network. The public addresses are in 198.18.0.0/15, which `doctor` does not
report as unencrypted, so that the tests need no WireGuard.
"""

import atexit
import itertools

from nodes import Node, run, temporary_directory

GATEWAY = "198.18.0.1"
# What tailscaled adds: its addresses are accepted only on its own interface.
VPN_FIREWALL = """*filter
:ts-input - [0:0]
-A INPUT -j ts-input
-A ts-input -s {address}/32 -i lo -j ACCEPT
-A ts-input -s 100.64.0.0/10 ! -i tailscale0 -j DROP
-A ts-input -i tailscale0 -j ACCEPT
COMMIT
"""


def ip(netns, *commands):
    run("ip", "-n", netns, "-batch", "-", stdin="\n".join(commands) + "\n")


def inside(netns, *words, **options):
    return run("nsenter", f"--net=/run/netns/{netns}", "--", *words, **options)


class Internet:
    """A router, and the machines behind it. Their daemons are not started. `node.public` is a public address."""

    def __init__(self, *flags, **options):
        self.flags, self.options, self.nodes, self.namespaces = flags, options, [], []
        self.directory, self.numbers, self.switches = temporary_directory(), itertools.count(2), {}
        atexit.register(self.remove)
        self.router = self.new_router("internet")
        ip(self.router, f"address add {GATEWAY}/32 dev lo")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.remove()

    def remove(self):
        for node in self.nodes:
            node.remove()
        while self.namespaces:
            run("ip", "netns", "delete", self.namespaces.pop(), code=None)
        if self.directory.exists():
            self.directory.rmdir()

    def new_router(self, name):
        self.namespaces.append(netns := f"{self.directory.name}-{name}")
        run("ip", "netns", "add", netns)
        ip(netns, "link set lo up")
        inside(netns, "sysctl", "-qw", "net.ipv4.ip_forward=1")
        return netns

    def machine(self, name, **options):
        self.nodes.append(node := Node(*self.flags, name=name, **self.options | options))
        node.netns, node.api_port, node.peer_port = f"{node.directory.name}-node", 4483, 4484
        run("ip", "netns", "add", node.netns)
        ip(node.netns, "link set lo up")
        return node

    def uplink(self, netns, mtu=1500):
        """Gives a namespace a public /32 on eth0 and a default route, and returns the address."""
        number = next(self.numbers)
        address, port = f"198.18.{number}.1", f"port{number}"
        ip(
            self.router,
            f"link add {port} up mtu {mtu} type veth peer name eth0 mtu {mtu} netns {netns}",
            f"route add 198.18.{number}.0/24 via {address} dev {port} onlink",
        )
        setup = ["link set eth0 up", f"address add {address}/32 dev eth0"]
        ip(netns, *setup, f"route add default via {GATEWAY} dev eth0 onlink")
        return address

    def switch(self, name):
        """The namespace of a private network, with the bridge `lan`."""
        if name not in self.switches:
            self.switches[name] = self.new_router(name)
            ip(self.switches[name], "link add lan up type bridge")
        return self.switches[name]

    def plug(self, node, network, link, address, mtu=1500):
        switch = self.switch(network)
        ip(
            switch,
            f"link add {node.name} up mtu {mtu} master lan type veth peer name {link} mtu {mtu} netns {node.netns}",
        )
        ip(node.netns, f"link set {link} up", f"address add {address} dev {link}")

    def gateway(self, network, private, mtu):
        """Connects a private network to the internet, and returns its router's public address."""
        is_new = network not in self.switches
        switch = self.switch(network)
        if is_new:
            ip(switch, f"address add {private.rsplit('.', 1)[0]}.1/24 dev lan")
            self.uplink(switch, mtu)
        return inside(switch, "ip", "-4", "-brief", "address", "show", "eth0").stdout.split()[2].split("/")[0]

    def behind_router(self, name, network, private, mtu, **options):
        outside = self.gateway(network, private, mtu)
        node = self.machine(name, **options)
        self.plug(node, network, "eth0", f"{private}/24", mtu)
        ip(node.netns, f"route add default via {private.rsplit('.', 1)[0]}.1")
        node.address, node.public = private, outside
        return node

    def cloud_server(self, name, private, network="cloud", mtu=1460, **options):
        """1:1 NAT without hairpinning: the machine does not have its public address, and its neighbours cannot use it."""
        node = self.behind_router(name, network, private, mtu, **options)
        prefix = node.public.rsplit(".", 1)[0]
        node.public = f"{prefix}.{private.rsplit('.', 1)[1]}"
        self.map_address(node, network)
        return node

    def map_address(self, node, network="cloud"):
        """Maps `node.public` to the machine, in place of an earlier address."""
        rules = f"""
            table ip {node.name}
            delete table ip {node.name}
            table ip {node.name} {{
                chain inbound {{ type nat hook prerouting priority dstnat; iif eth0 ip daddr {node.public} dnat to {node.address}; }}
                chain outbound {{ type nat hook postrouting priority srcnat; oif eth0 ip saddr {node.address} snat to {node.public}; }}
                chain hairpin {{ type filter hook forward priority 0; iif lan ip daddr {node.public} drop; }}
            }}
        """
        inside(self.switch(network), "nft", "-f", "-", stdin=rules)

    def home_server(self, name, private="192.168.1.5", **options):
        """Behind a router that lets it connect, and forwards nothing to it."""
        node = self.behind_router(name, "home", private, 1500, **options)
        rule = "table ip home { chain out { type nat hook postrouting priority srcnat; oif eth0 masquerade; }; }"
        inside(self.switch("home"), "nft", "-f", "-", stdin=rule)
        return node

    def public_server(self, name, private=None, mtu=1500, **options):
        """A public /32, and optionally a private network beside it."""
        node = self.machine(name, **options)
        node.address = node.public = self.uplink(node.netns, mtu)
        if private:
            self.plug(node, "hoster", "ens10", f"{private}/24", 1450)
        return node

    def add_vpn(self, node):
        """An interface like Tailscale's, with its firewall, its routing table and an accepted route to 10.0.0.0/8."""
        node.vpn = f"100.64.0.{next(self.numbers)}"
        self.plug(node, "vpn", "tailscale0", f"{node.vpn}/32", 1280)
        routes = [f"route add {subnet} dev tailscale0 table 52" for subnet in ("100.64.0.0/10", "10.0.0.0/8")]
        ip(node.netns, *routes, "rule add pref 5270 lookup 52")
        node.run("iptables-restore", "--noflush", stdin=VPN_FIREWALL.format(address=node.vpn))
        return node


def token(node):
    return node.api("POST", "/v1/cluster/tokens", {})["token"]


def rows(node):
    return {row["name"]: row for row in node.api("GET", "/v1/nodes")["items"]}
