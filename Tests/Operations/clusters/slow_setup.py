# SPDX-License-Identifier: Apache-2.0
"""SSH contexts and `node add` with real containers and real packages."""

import concurrent.futures
import os
import pty
import shutil
import signal

from nodes import CHECKOUT, DEADLINE, PROGRAMS, NodeTest, eventually, image_archive, released, run, temporary_directory
from ssh_server import Machine

from clusters.test_setup import NO_SOCKET, read_until, start

# Stands in for systemd: it runs the ExecStart line of the installed unit.
SYSTEMCTL = """#!/bin/sh
echo "$*" >>/run/systemctl.log
unit=$(ls /usr/local/lib/systemd/system/hivemind.service /usr/lib/systemd/system/hivemind.service 2>/dev/null)
case " $* " in
*' cat '*) [ -n "$unit" ] ;;
*' is-active '*) pgrep -x hivemindd >/dev/null ;;
*' start '* | *' restart '*)
    set -a
    [ ! -f /etc/default/hivemind ] || . /etc/default/hivemind
    pgrep -x hivemindd >/dev/null || setsid -f $(sed -n 's/^ExecStart=//p' $unit) </dev/null >/run/daemon.log 2>&1 3>&- 8<&- 9>&-
    ;;
*' stop '*) pid=$(pgrep -ox hivemindd) && kill $pid && while kill -0 $pid 2>/dev/null; do sleep 0.1; done; true ;;
esac
"""


class RealMachines(NodeTest):
    def machine(self, node):
        machine = Machine(f"edge{os.getpid()}", node)
        self.addCleanup(machine.remove)
        machine.write("/etc/hivemind/daemon.yaml", f"data-dir: {machine.data}\n")
        uninstall = f"sh {CHECKOUT}/packaging/uninstall --data-dir {machine.data} --delete-data"
        self.addCleanup(machine.sh, uninstall, code=None)
        return machine

    def wait_for_no_output(self, machine, script):
        eventually(lambda: self.assertEqual(machine.sh(script, code=None), "") is None, within=30)

    def test_every_kind_of_verb_works_on_a_machine_that_was_added(self):
        cluster = self.real_cluster(1)
        machine = self.machine(cluster.network.node())
        cluster[0].cli("node", "add", machine.name, "--name", "node1", env=machine.env, code=7)
        self.wait_for_no_output(machine, "pgrep -a 'hivemind|containerd'; find /usr/local -type f")
        cluster[0].cli("node", "add", f"hmt-admin@{machine.address}", env=machine.env, timeout=300)
        self.assertEqual(cluster[0].json("node", "info", machine.name)["address"], machine.address)

        user = self.keep(cluster.network.node(env=machine.env | NO_SOCKET))
        user.cli("context", "create", "far", "--ssh", f"hmt-admin@{machine.address}")
        user.cli("image", "import", image_archive())
        user.cli("node", "cordon", "node1")
        user.cli("deploy", "web", "--image", "hivemind/hello:1.0")
        self.assertEqual(
            user.cli("exec", "-i", "web", "--", "sh", "-c", "cat; exit 7", stdin="in", code=7).stdout, "in"
        )
        content = os.urandom(20 << 20)
        (user.directory / "there").write_bytes(content)
        user.cli("cp", "there", "web:/big")
        user.cli("cp", "web:/big", "back")
        self.assertTrue((user.directory / "back").read_bytes() == content)
        user.cli("logs", "web")

        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        with start(user, "exec", "-it", "web", "--", "sh", stdin=theirs, stdout=theirs, stderr=theirs) as shell:
            self.addCleanup(shell.kill)
            read_until(ours, "# ")
            os.write(ours, b"echo $((6 * 7))x; exit 3\n")
            read_until(ours, "42x")
            self.assertEqual(shell.wait(DEADLINE), 3)

        with start(user, "ui", stdout=theirs, stderr=theirs) as page:
            self.addCleanup(page.kill)
            link = next(word for word in read_until(ours, "Ctrl-C").split() if word.startswith("http://"))
            user.get(link)
            page.send_signal(signal.SIGINT)
            self.assertEqual(page.wait(DEADLINE), 0)

        with start(user, "port-forward", "web", "9000:8080") as forward:
            self.addCleanup(forward.kill)
            read_until(forward.stderr.fileno(), "forwarding")
            before = len(machine.calls)
            with concurrent.futures.ThreadPoolExecutor(15) as pool:
                replies = list(pool.map(lambda _: eventually(lambda: user.get("http://127.0.0.1:9000/")), range(30)))
            self.assertTrue(all(reply.startswith("hello") for reply in replies))
            self.assertEqual(len(machine.calls), before)
            (relay,) = machine.sh("pgrep -f '^/usr/local/bin/hivemind ssh-relay'").split()
            machine.sh(f"kill {relay}")
            eventually(lambda: user.get("http://127.0.0.1:9000/"), "a new SSH connection")
            forward.kill()

        user.cli("node", "uncordon", "node1")
        user.cli("app", "delete", "web", "--yes")
        user.cli("cluster", "leave", "--yes")
        self.assertIn("joined", cluster[0].cli("node", "add", machine.name, env=machine.env).stdout)

    def test_packages_are_installed_as_a_service_and_removed_after_a_failed_check(self):
        directory = temporary_directory()
        self.addCleanup(shutil.rmtree, directory)
        (directory / "bin").mkdir()
        for name in ("hivemind", "hivemindd", "hivemind-log"):
            run("strip", "-o", directory / "bin" / name, PROGRAMS / name)
        backtrace = PROGRAMS / "swift-backtrace"
        shutil.copy(backtrace if backtrace.exists() else "/bin/true", directory / "bin/swift-backtrace")
        environment = os.environ | {"PACKAGE_DIR": str(directory)}
        run(CHECKOUT / "packaging/build", directory / "bin", "--quick", env=environment, timeout=900)
        cluster = self.real_cluster(1)
        for name, pattern in (("archive", "hivemind-[0-9]*.tar.gz"), ("deb", "hivemind_*.deb")):
            machine = self.machine(cluster.network.node())
            machine.write("/usr/bin/systemctl", SYSTEMCTL)
            # apt gets no sources, so it contacts no server.
            machine.sh("chmod +x /usr/bin/systemctl; mkdir -p /run/systemd/system; rm -rf /etc/apt/sources.list*")
            add = ["node", "add", machine.name, "--package", next(directory.glob(pattern)), "--name"]
            self.assertIn("undone", cluster[0].cli(*add, "node1", env=machine.env, code=7, timeout=600).stderr)
            left = f"ls -d /usr/bin/hivemind /usr/local/bin/* /etc/default/hivemind {machine.data}; pgrep -a hivemind"
            self.wait_for_no_output(machine, left)
            self.assertNotIn("warning", cluster[0].cli(*add, name, env=machine.env, timeout=600).stderr)
            self.assertEqual(cluster[0].json("node", "info", name)["state"], "ready")
            self.assertIn("enable hivemind", machine.sh("cat /run/systemctl.log"))

    def test_a_released_node_is_reached(self):
        programs = released("0.5.0")
        server = self.node(programs=programs)
        machine = Machine()
        self.addCleanup(machine.remove)
        machine.sh(f"install {programs}/hivemind /usr/local/bin/")
        user = {**machine.env, **NO_SOCKET}
        server.run(PROGRAMS / "hivemind", "context", "create", "old", "--ssh", f"ssh://edge{server.socket}", env=user)
        self.assertIn("0.5.0", server.run(PROGRAMS / "hivemind", "status", env=user).stdout)
