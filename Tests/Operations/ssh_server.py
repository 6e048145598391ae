# SPDX-License-Identifier: Apache-2.0
"""Machines with a real sshd, for the tests of SSH contexts and `node add`."""

import os
import shlex
import shutil
import signal
import subprocess
from contextlib import suppress
from pathlib import Path

from nodes import eventually, free_port, run, temporary_directory

# The machine's changes stay in memory. Its processes end with sshd, which is the first one of their namespace.
BOOT = """set -e
mount -t tmpfs tmpfs {private}
for directory in /etc /usr /var; do
    mkdir -p {private}$directory/upper {private}$directory/work
    mount -t overlay overlay -o lowerdir=$directory,upperdir={private}$directory/upper,workdir={private}$directory/work $directory
done
for directory in /run /usr/local /root; do mount -t tmpfs -o mode=755 tmpfs $directory; done
mkdir -p /run/sshd /usr/local/bin /etc/hivemind
hostname {name}
echo '127.0.0.1 {name}' >/run/hosts && mount --bind /run/hosts /etc/hosts
for user in admin:60901 guest:60902; do
    echo "hmt-${{user%:*}}:*:${{user#*:}}:65534::/:/bin/sh" >>/etc/passwd
    echo "hmt-${{user%:*}}:*:19000::::::" >>/etc/shadow
done
sed -i 's/^root:![^:]*/root:*/' /etc/shadow
echo 'hmt-admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/hmt
/usr/sbin/sshd -D -e -f {config} &
wait
"""


class Machine:
    """An sshd with private /etc, /usr, /var, /run and processes. It listens on loopback, or in the network of `node`.

    `root` and `hmt-admin` (sudo) may change it, `hmt-guest` may not. `env` makes the CLI's ssh read only the files of
    this machine, where it is also called `name`.
    """

    def __init__(self, name="edge", node=None):
        assert shutil.which("sshd", path="/usr/sbin"), "sshd is not installed: run scripts/setup test"
        self.name, self.directory = name, (directory := temporary_directory())
        self.address, self.port = (node.address, 22) if node else ("127.0.0.1", free_port())
        self.known_hosts, self.data = directory / "known_hosts", f"/run/{directory.name}-hivemind"
        directory.chmod(0o755)
        for key in ("host", "user"):
            run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", directory / key)
        self.trust((directory / "host.pub").read_text())
        (directory / "sshd_config").write_text(
            f"ListenAddress {self.address}:{self.port}\nHostKey {directory}/host\nPidFile none\nStrictModes no\n"
            f"AuthorizedKeysFile {directory}/user.pub\nPasswordAuthentication no\nKbdInteractiveAuthentication no\n"
        )
        (directory / "ssh_config").write_text(
            f"Host {name}\nHostName {self.address}\nPort {self.port}\nUser root\n"
            f"Host *\nIdentityFile {directory}/user\nIdentitiesOnly yes\nUserKnownHostsFile {self.known_hosts}\n"
            "GlobalKnownHostsFile /dev/null\nStrictHostKeyChecking no\nKexAlgorithms curve25519-sha256\n"
        )
        # ssh finds its configuration through the password database, not through HOME.
        (directory / "bin").mkdir()
        (directory / "bin/ssh").write_text(
            f'#!/bin/sh\necho "$*" >>{directory}/calls\nexec {shutil.which("ssh")} -F {directory}/ssh_config "$@"\n'
        )
        (directory / "bin/ssh").chmod(0o755)
        self.env = {"PATH": f"{directory}/bin:{os.environ['PATH']}"}
        (directory / "private").mkdir()
        boot = BOOT.format(private=directory / "private", name=name, config=directory / "sshd_config")
        isolate = ["unshare", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]
        with (directory / "log").open("w") as log:
            self.process = subprocess.Popen(
                [*(node.enter if node else []), *isolate, "sh", "-c", boot],
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
            )
        try:
            eventually(lambda: self.process.poll() is not None or "Server listening" in self.log, "sshd")
            assert self.process.poll() is None, self.log
        except BaseException:
            self.remove()
            raise

    @property
    def log(self):
        return (self.directory / "log").read_text()

    @property
    def calls(self):
        """The arguments of each run of ssh."""
        return (self.directory / "calls").read_text().splitlines()

    def trust(self, key):
        host = self.address if self.port == 22 else f"[{self.address}]:{self.port}"
        self.known_hosts.write_text(f"{host} {key}" if key else "")

    def share_login(self, *others):
        """Lets the ssh of `env` log in to the other machines too."""
        config = self.directory / "ssh_config"
        for other in others:
            shutil.copy(self.directory / "user.pub", other.directory)
            config.write_text(f"Host {other.name}\nHostName {other.address}\nUser root\n" + config.read_text())
            self.known_hosts.write_text(self.known_hosts.read_text() + other.known_hosts.read_text())

    def first_process(self):
        return Path(f"/proc/{self.process.pid}/task/{self.process.pid}/children").read_text().split()[0]

    def sh(self, script, **options):
        """Runs a script on the machine as root, without SSH."""
        enter = ["nsenter", "--target", self.first_process(), "--mount", "--uts", "--pid", "--net"]
        return run(*enter, "sh", "-c", script, env={"PATH": "/usr/local/bin:/usr/bin:/usr/sbin"}, **options).stdout

    def write(self, path, text):
        self.sh(f"cat >{shlex.quote(path)}", stdin=text)

    def remove(self):
        with suppress(OSError, IndexError):
            os.kill(int(self.first_process()), signal.SIGKILL)
        self.process.wait(120)
        shutil.rmtree(self.directory, ignore_errors=True)
