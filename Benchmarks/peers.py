# SPDX-License-Identifier: Apache-2.0
# mypy: allow-untyped-calls
"""Starts Docker and Nomad in a network namespace that has no route to any other host."""

import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from measuring import DIRECTORY, IMAGE, eventually, program, run

NETNS = "bench-peers"
IN_NETNS = ["nsenter", f"--net=/run/netns/{NETNS}"]
CGROUP = "hivemind-bench"
NOMAD_SETTINGS = """
data_dir = "{directory}/data"
bind_addr = "127.0.0.1"
disable_update_check = true
advertise {{
  http = "127.0.0.1"
  rpc = "127.0.0.1"
  serf = "127.0.0.1"
}}
server {{
  enabled = true
  bootstrap_expect = 1
}}
client {{
  enabled = true
  servers = ["127.0.0.1"]
  network_interface = "lo"
  cpu_total_compute = 4000
  options = {{
    "driver.allowlist" = "docker"
    "fingerprint.denylist" = "env_aws,env_azure,env_digitalocean,env_gce,consul,vault"
  }}
}}
consul {{
  auto_advertise = false
  client_auto_join = false
  server_auto_join = false
}}
plugin "docker" {{
  config {{
    endpoint = "{docker}"
    # The image must stay, or Nomad would try to pull it in the next round.
    gc {{ image = false }}
    volumes {{ enabled = true }}
  }}
}}
"""


def succeeds(command: list[str]) -> bool:
    return subprocess.run(command, capture_output=True, check=False).returncode == 0


def remove_new_cgroups(stack: contextlib.ExitStack, pattern: str) -> None:
    """Control groups outlive the namespaces of the benchmark. Those that existed before belong to another program."""

    def matches() -> set[Path]:
        return {path for prefix in ("", "*/") for path in Path("/sys/fs/cgroup").glob(prefix + pattern)}

    def remove(existing: set[Path]) -> None:
        for top in matches() - existing:
            for directory, _, _ in os.walk(top, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(directory)

    stack.callback(remove, matches())


def stop(process: subprocess.Popen[bytes]) -> None:
    """Lets a peer stop its own child processes, which SIGKILL would leave running."""
    process.terminate()
    process.wait(timeout=120)


@dataclass(frozen=True)
class Docker:
    address: str

    def command(self, *words: str) -> list[str]:
        return ["docker", "-H", self.address, *words]

    def containers(self) -> list[str]:
        return str(run(*self.command("ps", "-aq"))).split()

    def start(self, count: int, volume: str | None, command: list[str]) -> None:
        """Runs four `docker run -d` at a time."""
        mount = ["-v", volume] if volume else []
        one = self.command("run", "-d", "--pull=never", "--name", "replica-{}", *mount, IMAGE, *command)
        run("xargs", "-P", "4", "-I", "{}", *one, input="\n".join(map(str, range(1, count + 1))))

    def remove(self) -> None:
        if containers := self.containers():
            run(*self.command("rm", "-f", *containers))


@contextlib.contextmanager
def docker(*more_flags: str) -> Iterator[Docker]:
    """A dockerd with its defaults. Its firewall rules would drop our node's packets in a shared namespace."""
    place, peer = f"{DIRECTORY}/peer", Docker(f"unix://{DIRECTORY}/peer.sock")
    with contextlib.ExitStack() as stack:
        remove_new_cgroups(stack, CGROUP)
        run("ip", "netns", "add", NETNS)
        stack.callback(run, "ip", "netns", "delete", NETNS)
        run(*IN_NETNS, "ip", "link", "set", "lo", "up")
        # An empty configuration keeps the settings of this machine's own Docker out.
        Path(f"{place}.json").write_text("{}")
        flags = [f"--data-root={place}/data", f"--exec-root={place}/exec", f"--pidfile={place}.pid"]
        flags += [f"--config-file={place}.json", f"--host={peer.address}", f"--cgroup-parent=/{CGROUP}/peer"]
        flags += ["--exec-opt=native.cgroupdriver=cgroupfs", *more_flags]
        stack.callback(stop, stack.enter_context(program("dockerd", *IN_NETNS, "dockerd", *flags)))
        eventually("dockerd answers", lambda: succeeds(peer.command("info")), pause=0.5)
        stack.callback(peer.remove)
        run("scripts/demo-image", "--tag", "1.0", "--format", "docker", "--output", f"{place}.tar")
        run(*peer.command("load", "-i", f"{place}.tar"))
        yield peer


@dataclass(frozen=True)
class Nomad:
    docker: Docker

    def command(self, *words: str) -> list[str]:
        """Ignores NOMAD_ADDR and the like, which may name a real cluster."""
        return [*IN_NETNS, "env", "-i", f"PATH={os.environ['PATH']}", "CHECKPOINT_DISABLE=1", "nomad", *words]

    def is_ready(self) -> bool:
        listed = subprocess.run(self.command("node", "status", "-json"), capture_output=True, check=False)
        nodes = json.loads(listed.stdout) if listed.returncode == 0 else []
        return any(node["Status"] == "ready" and node["Drivers"].get("docker", {}).get("Healthy") for node in nodes)

    def start(self, count: int, volume: str, command: list[str]) -> None:
        settings = {"image": IMAGE, "command": command[0], "args": command[1:], "volumes": [volume]}
        task = {"Name": "replica", "Driver": "docker", "Config": settings, "KillSignal": "SIGKILL"}
        group = {"Name": "replicas", "Count": count, "Tasks": [task | {"Resources": {"CPU": 20, "MemoryMB": 32}}]}
        job = {"Job": {"ID": "replicas", "Type": "service", "TaskGroups": [group]}}
        run(*self.command("job", "run", "-detach", "-json", "-"), input=json.dumps(job))

    def remove(self) -> None:
        run(*self.command("job", "stop", "-purge", "-detach", "replicas"))
        eventually("Nomad has removed its containers", lambda: not self.docker.containers(), seconds=300, pause=1)
        run(*self.command("system", "gc"))


@contextlib.contextmanager
def nomad(engine: Docker) -> Iterator[Nomad]:
    """One agent that is server and client. Unlike `-dev` it writes its Raft log to disk, as our node does."""
    peer, settings = Nomad(engine), Path(f"{DIRECTORY}/nomad.hcl")
    settings.write_text(NOMAD_SETTINGS.format(directory=f"{DIRECTORY}/nomad", docker=engine.address))
    with contextlib.ExitStack() as stack:
        remove_new_cgroups(stack, "nomad*")
        stack.callback(stop, stack.enter_context(program("nomad", *peer.command("agent", f"-config={settings}"))))
        eventually("Nomad's Docker driver is healthy", peer.is_ready, seconds=120, pause=1)
        yield peer
