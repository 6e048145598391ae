# SPDX-License-Identifier: Apache-2.0
"""An emulated arm64 server joins an x86-64 one, runs a service and builds an image. `make arm64-test` runs it."""

import shlex
import subprocess

from debian_server import DISKS
from nodes import CHECKOUT, eventually, run

from clusters.new_servers import NewServers

ARM_DISKS = DISKS.with_name(f"{DISKS.name}-arm64")
# Emulation takes about twenty times as long.
PATIENCE = 1800
DOCKERFILE = """FROM scratch
COPY busybox /bin/sh
RUN ["/bin/sh", "-c", "/bin/sh -c 'exec -a uname /bin/sh -m' >/index.html"]
EXPOSE 8080
CMD ["/bin/sh", "-c", "exec -a httpd /bin/sh -f -p 8080 -h /"]
"""


class ArmServer:
    """Debian 12 with its own kernel, on a bridge in the network namespace of `node`."""

    def __init__(self, node):
        self.address, self.node, disk = node.address, node, node.directory / "disk"
        run("cp", "--sparse=always", ARM_DISKS / "runtime.img", disk)
        prepare = f"""mount -o loop {disk} /mnt; cp {DISKS}/key.pub /mnt/root/.ssh/authorized_keys
            sed -i 's|^DHCP=.*|Address={self.address}/24|' /mnt/etc/systemd/network/uplink.network
            cp /mnt/etc/ssh/ssh_host_ed25519_key.pub {node.directory}"""
        run("unshare", "--mount", "sh", "-ec", prepare)
        links = ["address flush dev eth0", "link add br0 up type bridge", "tuntap add tap0 mode tap"]
        links += ["link set tap0 master br0 up", "link set eth0 master br0", ""]
        node.run("ip", "-batch", "-", stdin="\n".join(links))
        words = ["qemu-system-aarch64", "-M", "virt", "-cpu", "cortex-a72", "-smp", "2", "-m", "3072"]
        words += ["-display", "none", "-serial", f"file:{node.directory}/daemon.log"]
        words += ["-kernel", ARM_DISKS / "vmlinux", "-initrd", ARM_DISKS / "initrd"]
        words += ["-append", "root=/dev/vda rw console=ttyAMA0 quiet net.ifnames=0 mitigations=off"]
        words += ["-drive", f"file={disk},format=raw,if=virtio,cache=unsafe", "-device", "virtio-rng-pci"]
        words += ["-netdev", "tap,id=lan,ifname=tap0,script=no", "-device", "virtio-net-pci,netdev=lan,romfile="]
        self.process = subprocess.Popen([*node.enter, *words], stdin=subprocess.DEVNULL)

    def sh(self, script):
        options = ["-i", DISKS / "key", "-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null"]
        return run("ssh", *options, f"root@{self.address}", script, timeout=PATIENCE).stdout

    def wait_for_ssh(self):
        eventually(lambda: self.process.poll() is not None or self.sh("echo up"), "sshd", within=PATIENCE)
        assert self.process.poll() is None, self.node.log

    def remove(self):
        self.process.kill()
        self.process.wait()


class MixedCluster(NewServers):
    def cli(self, *words):
        return self.user.cli(*words, timeout=PATIENCE).stdout

    def test_an_arm64_server_joins_runs_a_service_and_builds_an_image(self):
        intel, arm = self.server(name="intel"), self.keep(ArmServer(self.net.node()))
        self.configure_ssh([intel, arm])
        packages = [*self.release.glob("hivemind_*_amd64.deb"), *(CHECKOUT / "out").glob("hivemind_*_arm64.deb")]
        self.assertEqual(len(packages), 2, "run `make package ARCH=arm64`")
        flags = [word for package in packages for word in ("--package", package)] + ["--no-encrypt"]
        self.cli("cluster", "create", f"root@{intel.address}", *flags)
        self.cli("cluster", "set", "--down-after", "120s")
        self.cli("node", "add", f"root@{arm.address}", *flags)
        platforms = sorted(node["platform"] for node in self.user.json("node", "ls")["items"])
        self.assertEqual(platforms, ["linux/amd64", "linux/arm64"])

        # A build is for the platform of the node that takes the request.
        self.cli("node", "cordon", "intel")
        arm.sh(f"mkdir site; cp /bin/busybox site; echo {shlex.quote(DOCKERFILE)} >site/Dockerfile")
        arm.sh("hivemind build site --tag site:1")
        arm.sh("hivemind deploy site --image site:1 --replicas 3 --port 8080:8080 --memory 64m")
        self.assertEqual(self.user.get(f"http://{intel.address}:8080"), "aarch64\n")
        self.assertEqual(self.cli("exec", "site", "--", "/bin/sh", "-c", "echo inside"), "inside\n")
        # Unlike the other tests, this server has cgroup v2 and AppArmor.
        self.assertGreaterEqual(len(arm.sh("ls /var/lib/hivemind/runc/hivemind/*/status").split()), 3)
        self.assertEqual(arm.sh("cat /sys/fs/cgroup/hivemind/*/*/*/memory.max").count(str(64 << 20)), 3)
