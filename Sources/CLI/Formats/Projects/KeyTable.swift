// SPDX-License-Identifier: Apache-2.0

/// What becomes of keys whose value makes no difference to that. `docs/reference/compose.md` shows it.
enum KeyTable {
    /// Of a service: what becomes of them depends on what they say.
    static let weighed: Set<String> = [
        "build", "container_name", "deploy", "dns", "environment", "healthcheck", "image", "logging", "network_mode",
        "networks",
        "pid", "platform", "ports", "pull_policy", "runtime", "security_opt", "stdin_open", "tmpfs", "volumes",
        "volumes_from",
    ]

    /// Of `gpus`, and of the devices that `deploy` reserves.
    static let devices = "each task gets exclusive use of its devices; to share them, use devices: [nvidia.com/gpu=all]"

    /// Of a network, where a service names it. Aliases are honoured.
    static let networkUse: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "driver_opts": (.ignored, "the cluster network has no driver options"),
        "gw_priority": (.ignored, "a container has one network interface for all its networks"),
        "interface_name": (.changed, "the name and MAC address of a container's network interface cannot be set"),
        "ipv4_address": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "ipv6_address": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "link_local_ips": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "mac_address": (.changed, "the name and MAC address of a container's network interface cannot be set"),
        "priority": (.ignored, "a container has one network interface for all its networks"),
    ]

    /// Of a service. What is not here is looked at value by value, in `ServiceMapping`.
    static let service: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "annotations": (.ignored, "annotations are not used"),
        "attach": (.ignored, "`hivemind up` does not show logs; use `hivemind logs`"),
        "blkio_config": (.ignored, "disk I/O is shared evenly between containers"),
        "cap_add": (.honoured, ""),
        "cap_drop": (.honoured, ""),
        "cgroup": (.refused, "every container has its own cgroup namespace"),
        "cgroup_parent": (.ignored, "containers always run under their node's cgroup"),
        "command": (.honoured, ""),
        "cpu_count": (.ignored, "has no effect on Linux"),
        "cpu_percent": (.ignored, "has no effect on Linux"),
        "cpu_period": (.honoured, ""),
        "cpu_quota": (.honoured, ""),
        "cpu_rt_period": (.ignored, "real-time CPU scheduling is not supported"),
        "cpu_rt_runtime": (.ignored, "real-time CPU scheduling is not supported"),
        "cpu_shares": (.ignored, "use cpus or deploy.resources.reservations.cpus instead"),
        "cpus": (.honoured, ""),
        "cpuset": (.changed, "containers run on any CPU core of their node"),
        "credential_spec": (.refused, "applies only to Windows containers"),
        "depends_on": (.honoured, ""),
        "develop": (.ignored, "applies only to `docker compose watch`"),
        "device_cgroup_rules": (.refused, "list the devices under `devices` instead"),
        "devices": (.honoured, ""),
        "dns_opt": (.honoured, ""),
        "dns_search": (.honoured, ""),
        "domainname": (.changed, "containers have a host name but no domain name"),
        "entrypoint": (.honoured, ""),
        "env_file": (.honoured, ""),
        "expose": (.ignored, "does not open or publish any port; only Traefik and nginx-proxy read it"),
        "extends": (.honoured, ""),
        "external_links": (.changed, "apps in the same namespace reach each other by names such as SERVICE.APP"),
        "extra_hosts": (.honoured, ""),
        "gpus": (.changed, devices),
        "group_add": (.honoured, ""),
        "hostname": (.honoured, ""),
        "init": (.honoured, ""),
        "ipc": (.refused, "containers cannot share an IPC namespace (shared memory)"),
        "isolation": (.ignored, "has no effect on Linux"),
        "label_file": (.honoured, ""),
        "labels": (.honoured, ""),
        "links": (.honoured, ""),
        "mac_address": (.changed, "the name and MAC address of a container's network interface cannot be set"),
        "mem_limit": (.honoured, ""),
        "mem_reservation": (.honoured, ""),
        "mem_swappiness": (.ignored, "the node's swappiness applies"),
        "memswap_limit": (.ignored, "a container with a memory limit has no swap"),
        "models": (
            .refused, "serve models with `hivemind model apply` and call them by name, such as http://chat:8080/v1"
        ),
        "oom_kill_disable": (.ignored, "a container that runs out of memory is always killed"),
        "oom_score_adj": (.ignored, "all containers have the same OOM score adjustment"),
        "pids_limit": (.honoured, ""),
        "post_start": (.honoured, "runs after every start; if a hook fails, the container is killed"),
        "pre_start": (.refused, "run the hook as a service that this one depends on"),
        "pre_stop": (.honoured, "runs before the stop signal, for at most `stop_grace_period`"),
        "privileged": (.honoured, ""),
        "profiles": (.honoured, ""),
        "provider": (.refused, "provider services are not supported"),
        "pull_refresh_after": (.ignored, "`pull_policy: refresh` checks the registry on every deploy"),
        "read_only": (.honoured, ""),
        "restart": (.honoured, ""),
        "scale": (.honoured, ""),
        "secrets": (.honoured, ""),
        "configs": (.honoured, ""),
        "shm_size": (.honoured, ""),
        "stop_grace_period": (.honoured, ""),
        "stop_signal": (.honoured, ""),
        "storage_opt": (.ignored, "a container's disk usage is not limited; it can fill the node's disk"),
        "sysctls": (.honoured, ""),
        "tty": (.honoured, "connect to the terminal with `hivemind attach`"),
        "ulimits": (.honoured, ""),
        "use_api_socket": (.refused, "mount /var/run/docker.sock instead, which gives a limited socket"),
        "user": (.honoured, ""),
        "userns_mode": (.ignored, "containers share the node's user namespace, as in Docker"),
        "uts": (.refused, "every container has its own UTS namespace (host name)"),
        "working_dir": (.honoured, ""),
    ]
}
