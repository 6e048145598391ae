# SPDX-License-Identifier: Apache-2.0
"""The Compose projects that slow_compose_effects.py runs under Docker and under Hivemind."""

from dataclasses import dataclass, field
from pathlib import Path

DISK = f"/dev/{min(Path('/sys/block').iterdir()).name}"


@dataclass
class Case:
    """`services` get the probe's image and its mount. `CHECK` in an environment is a command whose output is compared too."""

    services: dict
    top: dict = field(default_factory=dict)
    # The facts that differ from Docker's, by a prefix of their names, with the key that `hivemind up` must warn about.
    warned: dict = field(default_factory=dict)
    # The facts that differ because of a documented default, or by chance.
    follows: tuple = ()


def one(check="", top=None, warned=None, follows=(), **keys):
    if check:
        keys["environment"] = {"CHECK": check.replace("$", "$$"), **keys.get("environment", {})}
    return Case({"a": keys}, top or {}, warned or {}, follows)


def hook(text, **keys):
    return {
        "command": ["sh", "-c", f"echo {text}: $$(id -u) $$(pwd) $$A $$(grep CapEff /proc/self/status) >>/out/a"],
        **keys,
    }


# The facts that differ in a service without any keys, with the words in which the reference page explains them.
DEFAULTS = {
    "cgroup pids.max": "4096 processes",
    "env HIVEMIND_REPLICA": "HIVEMIND_REPLICA",
    "limit open files": "open files",
    "oom-score": "OOM score",
    "resolver": "/etc/resolv.conf",
}
SWAP = ("cgroup memory.memsw.limit_in_bytes", "cgroup memory.swap.max")
WEIGHT = ("cgroup cpu.shares", "cgroup cpu.weight")
PERIOD = ("cgroup cpu.cfs_", "cgroup cpu.max")
OOM = ("oom-score",)
# Further differences of the defaults, which show only together with some key.
FOLLOWING = {SWAP: "no swap", WEIGHT: "CPU weight", PERIOD: "periods of 100 ms", OOM: "Reserved memory lowers"}
FILE = {"uid": "70", "gid": "71", "mode": "0440"}
RATES = {
    f"device_{way}_{unit}": [{"path": DISK, "rate": 1 << 20}] for way in ("read", "write") for unit in ("bps", "iops")
}

CASES = {
    "process": one(
        entrypoint=["/probe", "first"],
        command="'b c' d",
        user="postgres:5",
        group_add=["12", "root"],
        working_dir="/a/../made",
        environment={"A": "b c", "FROM_IMAGE": None},
        env_file=[{"path": "a.env", "required": True}, {"path": "raw.env", "format": "raw"}],
        init=True,
        tty=True,
        stdin_open=True,
    ),
    "empty": one(user="70:", working_dir="", dns="", stop_grace_period="2h", pids_limit=0, shm_size=0),
    "rights": one(
        cap_drop=["ALL"],
        cap_add=["NET_ADMIN", "cap_dac_override"],
        read_only=True,
        security_opt=["no-new-privileges", "seccomp=unconfined", "systempaths=unconfined"],
        ulimits={"nofile": {"soft": 100, "hard": 200}, "core": 0},
        sysctls={"net.core.somaxconn": 99, "kernel.shmmax": 1 << 20},
        shm_size="5m",
        oom_score_adj=300,
        runtime="runc",
    ),
    "devices": one(
        "stat -c %t:%T /dev/own; mknod /tmp/k c 1 11; true </tmp/k && echo read; true >/tmp/k",
        devices=[{"source": "/dev/zero", "target": "/dev/own", "permissions": "r"}],
        device_cgroup_rules=["c 1:11 rm"],
    ),
    "cgroups": one(
        follows=OOM,
        cpus=0.5,
        cpu_shares=300,
        cpuset="0",
        mem_limit="64m",
        mem_reservation="32m",
        memswap_limit="96m",
        mem_swappiness=7,
        oom_kill_disable=True,
        pids_limit=77,
        blkio_config={"weight": 300, **RATES},
    ),
    "deploy": one(
        follows=SWAP + WEIGHT + OOM,
        deploy={
            "resources": {"limits": {"cpus": "0.25", "memory": "48m", "pids": 50}, "reservations": {"memory": "16m"}}
        },
    ),
    "quota": one(follows=PERIOD + WEIGHT, cpu_quota=20000, cpu_period=50000),
    "names": one(
        "hostname -f; grep -o 'lan.test\\|timeout:3' /etc/resolv.conf",
        follows=("resolver",),
        hostname="my_host",
        domainname="own.test",
        extra_hosts=["a.test:192.0.2.1", "b.test=2001:db8::1"],
        dns_search="lan.test",
        dns_opt=["timeout:3"],
    ),
    "host": one(
        "stat -c %d /dev/shm",
        follows=("resolver",),
        network_mode="host",
        ipc="host",
        pid="host",
        uts="host",
        cgroup="host",
        userns_mode="host",
    ),
    "no-network": one("ls /sys/class/net | grep eth", follows=("resolver",), network_mode="none", hostname="h"),
    "shared": Case(
        {
            "a": {
                "ipc": "shareable",
                "shm_size": "9m",
                "hostname": "h",
                "environment": {"CHECK": "echo seen >/dev/shm/f"},
            },
            "b": {
                "ipc": "service:a",
                "pid": "service:a",
                "environment": {"CHECK": "until cat /dev/shm/f 2>/dev/null; do sleep 1; done; cat /proc/1/comm"},
            },
            "c": {"network_mode": "service:a"},
        },
        # `b` may be killed with the PID namespace before it notes its signal.
        follows=("signal",),
    ),
    "mounts": Case(
        {
            "a": {
                "tmpfs": ["/x/t1", "/x/t2:exec,size=1m,uid=70,gid=71,mode=750,noatime"],
                "volumes": [
                    "filled:/x/seed",
                    {"type": "volume", "source": "empty", "target": "/x/seed2", "volume": {"nocopy": True}},
                    {"type": "tmpfs", "target": "/x/t3", "tmpfs": {"size": "2m", "mode": 0o700}},
                    {
                        "type": "bind",
                        "source": "./folder",
                        "target": "/x//ro/",
                        "read_only": True,
                        "consistency": "cached",
                    },
                    {
                        "type": "bind",
                        "source": "./new",
                        "target": "/x/new",
                        "bind": {"create_host_path": True, "selinux": "z"},
                    },
                    {"type": "bind", "source": "../shared", "target": "/x/shared", "bind": {"propagation": "rshared"}},
                    "../shared:/x/slave:rslave",
                    "bound:/x/bound",
                    "/x/anonymous",
                ],
            },
        },
        {
            "volumes": {
                "filled": {"name": "named", "driver": "local"},
                "empty": {},
                "bound": {"driver_opts": {"type": "none", "o": "bind", "device": "${PWD}/folder"}},
            }
        },
    ),
    "borrowed": Case({"a": {"volumes": ["vol:/x/v"]}, "b": {"volumes_from": ["a"]}}, {"volumes": {"vol": {}}}),
    "tmpfs-volume": one(
        volumes=["vol:/x/seed"],
        top={"volumes": {"vol": {"driver_opts": {"type": "tmpfs", "device": "tmpfs", "o": "size=1m,uid=70"}}}},
        warned={"file /x/seed": "driver_opts", "mount /x/seed": "driver_opts"},
    ),
    "files": one(
        "/x/script",
        secrets=[{"source": "variable", "target": "key", **FILE}, {"source": "variable", "target": "/x/key"}],
        configs=[{"source": "text", "target": "/x/text", **FILE}, {"source": "script", "target": "/x/script"}],
        top={
            "secrets": {"variable": {"environment": "SECRET"}},
            "configs": {"text": {"content": "text"}, "script": {"file": "./script"}},
        },
    ),
    "stop": one(
        stop_signal="SIGUSR1",
        stop_grace_period="3s",
        post_start=[hook("post-start", user="70", working_dir="/tmp", environment={"A": "b"})],
        pre_stop=[hook("pre-stop")],
    ),
    "health": one(
        "until [ -e /tmp/checked ]; do sleep 1; done; cat /tmp/checked",
        user="70",
        healthcheck={
            "test": "id -u >/tmp/id; mv /tmp/id /tmp/checked",
            "interval": "1s",
            "timeout": "9s",
            "retries": 10000,
            "start_period": "1s",
        },
    ),
    "image-health": one(
        "until [ -e /tmp/checked ]; do sleep 1; done; sleep 1; rm /tmp/checked; sleep 5; ls /tmp/checked",
        image="checked:1",
        healthcheck={"interval": "1s", "disable": False},
    ),
    "names-of-others": Case(
        {
            "a": {"container_name": "fixed", "networks": {"default": {"aliases": ["alias"]}}},
            "b": {
                "links": ["a:linked"],
                "depends_on": {"a": {"condition": "service_started", "required": True, "restart": True}},
                "environment": {
                    "CHECK": "for n in a fixed alias linked; do until nslookup -type=a $$n. >/dev/null; do sleep 1; done; echo $$n; done"
                },
            },
            "off": {"profiles": ["manual"], "command": "echo one && echo two"},
        }
    ),
    "extends": Case(
        {"a": {"user": "70"}, "b": {"extends": {"service": "a"}, "command": "one && two"}},
        warned={"nothing": "command"},
    ),
    "not-possible": one(
        "ls -d /dev/shm/.",
        ipc="none",
        warned={"mount /dev/shm": "ipc", "check": "ipc"},
    ),
}

OUTSIDE = "has no effect inside a container"
WARNED = "is not honoured; `hivemind up` warns"
NEW_ENGINE = "needs a newer dockerd than Debian's"
WRITTEN_DOWN = "fails in Debian's dockerd on some machines; a test has the expected effect"
# The attributes that no case has, by their blocks in the loader's schema. `*` stands for all that are left.
NOT_COMPARED = {
    "file": {"name version include networks": OUTSIDE, "models": "needs Docker's model runner"},
    "service": {
        "annotations attach develop expose label_file labels logging pull_policy pull_refresh_after": OUTSIDE,
        "build platform": "selects the image; see the tests of builds",
        "ports restart scale": "is seen from outside; see the tests of ports and restarts",
        "cpu_count cpu_percent credential_spec isolation": "has no effect on Linux",
        "cpu_rt_period cpu_rt_runtime external_links use_api_socket": WARNED,
        "provider models pre_start cgroup_parent storage_opt": "is refused",
        "gpus": "needs a GPU",
        "privileged mac_address": WRITTEN_DOWN,
        "driver options": "belong to `logging`",
    },
    "healthCheck": {"start_interval": NEW_ENGINE},
    "mount": {"subpath": WRITTEN_DOWN, "recursive": NEW_ENGINE, "labels": OUTSIDE, "image": "is refused"},
    "hook": {"privileged": "fails in Debian's dockerd on some machines; see the tests of hooks"},
    "networkUse": {"*": WARNED},
    "blockIO": {"weight_device": "needs an I/O scheduler with weights"},
    "volume": {"external labels": OUTSIDE},
    "secret": {
        "name external labels file": "works as for a config, or selects a stored secret",
        "driver driver_opts template_driver": "needs Swarm",
    },
    "config": {
        "name external labels environment": "works as for a secret, or selects a stored config",
        "template_driver": "needs Swarm",
    },
    "deploy": {"*": "decides where and how often containers run; see the tests of placement and rollouts"},
    "reservations": {"cpus generic_resources discrete_resource_spec kind value": OUTSIDE, "devices": "needs a GPU"},
    "deviceRequest": {"*": "needs a GPU"},
    "update": {"*": OUTSIDE},
    "include": {"*": "is resolved by the loader; see its tests"},
    "network": {"*": "is seen from outside; see the tests of networks"},
    "port": {"*": "is seen from outside; see the tests of ports"},
    "build": {"*": "see the tests of builds"},
    "provider": {"*": "is refused"},
    "develop": {"*": OUTSIDE},
    "trigger": {"*": OUTSIDE},
}
