# SPDX-License-Identifier: Apache-2.0
"""New Debian servers with systemd and sshd: the disk of scripts/vm, booted by systemd-nspawn."""

import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

from nodes import CHECKOUT, eventually, run, temporary_directory

DISKS = Path(os.environ.get("VM_DIR", "/var/tmp/hivemind-vm/bookworm"))

# The mounts end with the server. Containers cannot keep their layers on an overlay, so /var/lib is a copy.
BOOT = """set -e
for group in {groups}; do echo $$ >$group/cgroup.procs; done
cd {directory}
mount -o loop,ro {disks}/bare.img disk
mount -t overlay overlay -o lowerdir=disk,upperdir=changes,workdir=work root
[ -e lib ] || cp -a disk/var/lib lib
mount -t tmpfs tmpfs /run/systemd
rm -f root/etc/resolv.conf root/etc/fstab root/etc/systemd/network/*
echo nameserver {resolver} >root/etc/resolv.conf
echo {name} >root/etc/hostname
echo 127.0.0.1 localhost {name} >root/etc/hosts
export SYSTEMD_NSPAWN_API_VFS_WRITABLE=network
exec systemd-nspawn -q --register=no --keep-unit --console=pipe --link-journal=no --resolv-conf=off --timezone=off \\
    -D root -M {name} --bind={directory}/lib:/var/lib --network-namespace-path=/run/netns/{netns} \\
    --capability=all --system-call-filter='@keyring bpf' sh -c '
        for group in /sys/fs/cgroup/*/; do mount -o remount,bind,rw $group 2>/dev/null; done
        exec /sbin/init systemd.mask=systemd-networkd.service systemd.mask=console-getty.service'
"""


def own_cgroups():
    """The directories of this process's cgroups: one with cgroup v2, and one for each controller with v1."""
    root = Path("/sys/fs/cgroup")
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        name = controllers.removeprefix("name=") or ("unified" if (root / "unified").exists() else "")
        if (root / name / path[1:]).is_dir():
            yield root / name / path[1:]


class Server:
    """It runs in the network namespace of `node`. Root logs in with the key `DISKS/key`, and apt has a local source."""

    def __init__(self, node, name, resolver):
        run(CHECKOUT / "scripts/vm", "make", timeout=3600)
        self.address, self.directory = node.address, temporary_directory()
        for part in ("disk", "changes", "work", "root"):
            (self.directory / part).mkdir()
        self.groups = [group / self.directory.name for group in own_cgroups()]
        for group in self.groups:
            group.mkdir()
            for file in ("cpuset.cpus", "cpuset.mems"):
                if (group / file).exists():
                    (group / file).write_text((group.parent / file).read_text())
        values = {"directory": self.directory, "disks": DISKS, "netns": node.netns, "name": name, "resolver": resolver}
        self.node, self.boot = node, BOOT.format(groups=" ".join(map(str, self.groups)), **values)
        self.power_on()

    def power_on(self):
        self.node.run("ip", "link", "set", "eth0", "up")
        with (self.directory / "log").open("w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self.process = subprocess.Popen(["unshare", "--mount", "sh", "-c", self.boot], **streams)

    def wait_for_ssh(self):
        eventually(lambda: self.process.poll() is not None or self.sh("systemctl is-active ssh"), "sshd", within=300)
        assert self.process.poll() is None, (self.directory / "log").read_text()

    def first_process(self):
        children = Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()
        assert children and Path(f"/proc/{children[0]}/comm").read_text() == "systemd\n", "it has not booted"
        return int(children[0])

    def sh(self, script, **options):
        """Runs a script as root, without SSH."""
        enter = ["nsenter", "--target", self.first_process(), "--mount", "--uts", "--ipc", "--pid", "--net"]
        return run(*enter, "sh", "-c", script, env={"PATH": "/usr/local/bin:/usr/bin:/usr/sbin"}, **options).stdout

    def power_off(self):
        """The link goes first, so that the peers get no word of closed connections. The disk keeps unsynced writes."""
        self.node.run("ip", "link", "set", "eth0", "down")
        self.kill()
        for group in self.groups:
            eventually(lambda group=group: run("find", group, "-mindepth", "1", "-type", "d", "-delete"), "no cgroups")

    def kill(self):
        with contextlib.suppress(OSError, AssertionError):
            os.kill(self.first_process(), signal.SIGKILL)
        try:
            self.process.wait(60)
        finally:
            self.process.kill()

    def remove(self):
        self.kill()
        for group in self.groups:
            eventually(lambda group=group: run("find", group, "-depth", "-type", "d", "-delete"), "an empty cgroup")
        shutil.rmtree(self.directory)
