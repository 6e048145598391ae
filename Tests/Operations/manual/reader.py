# SPDX-License-Identifier: Apache-2.0
"""Follows a page of the manual as a reader would, and compares what the commands print with the page."""

import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from nodes import CHECKOUT, DEADLINE, Cluster, NodeTest
from page.acme import CertificateServer

from . import outputs, pages
from .images import Mirror

IS_RECORDING = bool(os.environ.get("UPDATE_GOLDEN"))
LETS_ENCRYPT = "https://acme-v02.api.letsencrypt.org/directory"
# Each command gets a new shell, which takes over the directory and the variables of the one before.
SHELL = """sudo() {{ "$@"; }}
systemctl() {{ echo "only 'systemctl start|stop|restart hivemind' works in a test, as a command of its own"; false; }}
[ ! -e {state} ] || . {state}
trap '{{ export -p; printf "cd %q\\n" "$PWD"; }} >{state}' EXIT
set -aeo pipefail
{command}
"""


class Reader:
    """`nodes` are the machines on which the reader types; a block without `on=` runs on the first.

    `replace` maps text of the page to text of this test, such as an address. It is applied to commands and files, and
    backwards to output. `extend` is applied only to commands.
    """

    def __init__(self, path, nodes):
        self.nodes, self.replace, self.extend, self.values = list(nodes), {}, {}, {}
        # A variation of a page prints other output, so only its exit codes count.
        self.is_comparing = True
        self.folder = self.nodes[0].directory / "reader"
        self.folder.mkdir(exist_ok=True)
        self.open(path)

    def open(self, path):
        """Turns to a page, or with `page.md#one,two` to these sections. The machines, files and variables stay."""
        path, _, anchors = str(path).partition("#")
        self.path = CHECKOUT / path if (CHECKOUT / path).exists() else CHECKOUT / "docs" / path
        self.page, self.recorded = self.path.read_text(), []
        self.steps = pages.steps(self.page)
        if anchors:
            chosen = [pages.sections(self.page)[anchor] for anchor in anchors.split(",")]
            self.steps = [step for lines in chosen for step in self.steps if step.line in lines]
        assert self.steps, f"{path} has no commands"
        self.transcript = CHECKOUT / "out/manual" / f"{self.path.stem}-{anchors.split(',')[0]}.txt"
        self.transcript.parent.mkdir(parents=True, exist_ok=True)
        self.transcript.write_text("")
        return self

    def follow(self, until=None):
        """Performs the remaining steps, or those before the first that contains `until`."""
        for step in self.take(until):
            if "file" in step.options:
                self.edit(step)
            else:
                self.perform(step)
        return self

    def skip(self, until=None):
        self.take(until)
        return self

    def take(self, until):
        count = next((index for index, step in enumerate(self.steps) if until and until in step.text), None)
        assert until is None or count is not None, f"{self.path.name} has no further step with `{until}`"
        taken = self.steps[:count]
        del self.steps[:count]
        return taken

    def machine(self, name):
        found = [node for node in self.nodes if name in (None, node.name)]
        assert found, f"{self.path.name} names the machine {name}, which its test does not have"
        return found[0]

    def replacements(self, node):
        own = {"/var/lib/hivemind": node.data, "/etc/hivemind/daemon.yaml": node.config}
        own["/run/hivemind/hivemind.sock"] = node.socket
        return {shown: str(real) for shown, real in (own | self.replace).items()}

    def run(self, command, on=None):
        """Returns the exit code, and standard output and error as the page would show them."""
        node = self.machine(on)
        if found := re.fullmatch(r"(?:sudo )?systemctl (start|stop|restart) hivemind\s*", command):
            getattr(node, found[1])()
            return 0, ""
        replacements = self.replacements(node)
        command = outputs.replaced(command, self.values | replacements | self.extend)
        script = SHELL.format(state=node.directory / "shell-state", command=command)
        env = node.env | {"PATH": f"{node.programs}:{node.env['PATH']}", "HIVEMIND_DATA_DIR": str(node.data)}
        with tempfile.TemporaryFile("w+", errors="replace") as output:
            streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
            words = [*node.enter, "bash", "-c", script]
            process = subprocess.Popen(words, env=env, cwd=self.folder, start_new_session=True, **streams)
            try:
                with contextlib.suppress(subprocess.TimeoutExpired):
                    process.wait(8 * DEADLINE)
            finally:
                if process.poll() is None:
                    os.killpg(process.pid, signal.SIGKILL)
            output.seek(0)
            # If several texts of the page stand for the same real one, output gets the first that the page uses.
            order = sorted(replacements, key=lambda shown: shown not in self.page)
            backwards = {replacements[shown]: shown for shown in reversed(order)} | {str(self.folder): "/home/you"}
            return process.wait(), outputs.replaced(output.read(), backwards)

    def sh(self, command, on=None):
        """Runs a command that the page does not show."""
        code, text = self.run(command, on)
        assert code == 0, f"`{command}` exited with {code}:\n{text}"
        return text

    def file(self, name, on=None):
        node = self.machine(on)
        self.sh(f"pwd >{node.directory}/shell-directory", on)
        directory = (node.directory / "shell-directory").read_text().strip()
        path = Path(directory, outputs.replaced(name, self.replacements(node)))
        assert any(path.is_relative_to(node.directory) for node in self.nodes), f"{name} needs an entry in `replace`"
        return path

    def write(self, name, text, on=None):
        path = self.file(name, on)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(outputs.replaced(text, self.values | self.replacements(self.machine(on))))

    def edit(self, step):
        name, on = step.options["file"], step.options.get("on")
        is_diff = step.language == "diff"
        self.write(name, pages.patched(self.file(name, on).read_text(), step.text) if is_diff else step.text, on)

    def perform(self, step):
        flags = {name: name in step.options for name in ("numbers", "unordered")}
        started = time.monotonic()
        patience = (20 if IS_RECORDING else DEADLINE) if "wait" in step.options else 0
        while True:
            code, text = self.run(step.text, step.options.get("on"))
            is_compared = self.is_comparing and step.output is not None
            values = outputs.match(step.output, text, **flags) if is_compared else {}
            if (code == step.exit_code and values is not None) or time.monotonic() > started + patience:
                break
            time.sleep(1)
        with self.transcript.open("a") as transcript:
            transcript.write(f"$ {step.text.strip()}\n{text}[exit code {code}, {time.monotonic() - started:.0f} s]\n\n")
        if values is None and IS_RECORDING:
            self.recorded.append((step, outputs.shortened(text)))
            self.path.write_text(pages.with_outputs(self.page, self.recorded))
            values = outputs.match(outputs.shortened(text).splitlines(), text) or {}
        place = f"{self.path.name}:{step.line + 1}: `{step.text.strip()}`"
        assert code == step.exit_code, f"{place} exited with {code}, not {step.exit_code}:\n{text}"
        shown = "\n".join(step.output or [])
        assert values is not None, f"{place} printed\n{text}\nbut the page shows\n{shown}\n(UPDATE_GOLDEN=1 records it)"
        self.values |= values

    def configure_curl(self, address, root=None):
        """The page's domains lead to this address. curl is as quiet as on a terminal."""
        domains = sorted(set(re.findall(r"(?:[a-z0-9-]+\.)*example\.(?:com|org|net)", self.page)))
        lines = ["silent", "show-error", *([f"cacert = {root}"] if root else [])]
        lines += [f"resolve = {domain}:{port}:{address}" for domain in domains for port in (80, 443)]
        for node in self.nodes:
            (node.directory / ".curlrc").write_text("\n".join(lines) + "\n")
        return domains


class Machines(Cluster):
    """Nodes in network namespaces without a route out, which pull their images from `mirror`."""

    def __init__(self, count, *flags, joined, images, **options):
        self.is_joined, self.images, self.mirror = joined, images, None
        super().__init__(count, *flags, real=True, **options)

    def new_node(self, **options):
        self.mirror = self.mirror or Mirror(self.network.gateway, self.images)
        node = super().new_node(**options)
        node.flags += self.mirror.flags
        return node

    def form(self, nodes, init=()):
        if self.is_joined:
            return super().form(nodes, init)
        for node in [node.start(wait=False) for node in nodes]:
            node.settled()
        return self

    def remove(self):
        super().remove()
        if self.mirror:
            self.mirror.remove()


class PageTest(NodeTest):
    def reader(self, path, nodes=1, real=False, joined=None, images=None, acme=False, flags=("--min-healthy", "1s")):
        """A reader with new nodes, which are `reader.cluster`. Several have formed a cluster, unless `joined` is false.

        `real` runs containers. With `acme`, `route acme` uses the certificate server `reader.ca`.
        """
        options = {"joined": nodes > 1 if joined is None else joined, "images": images}
        cluster = self.keep(Machines(nodes, *flags, runtime="containerd" if real else "simulated", **options))
        reader = Reader(path, cluster.nodes)
        reader.cluster = cluster
        for prefix in ("10.0.0", "203.0.113"):
            reader.replace |= {f"{prefix}.{number}": node.address for number, node in enumerate(cluster.nodes, 1)}
        if not acme:
            reader.configure_curl(cluster[0].address)
            return reader
        reader.ca = ca = self.enterContext(CertificateServer(cluster))
        reader.replace[LETS_ENCRYPT] = ca.directory
        reader.extend["route acme --email"] = f"route acme --directory {ca.directory} --ca-file {ca.server_ca} --email"
        for domain in reader.configure_curl(cluster[0].address, ca.root):
            ca.add_record(domain, cluster[0].address)
        return reader
