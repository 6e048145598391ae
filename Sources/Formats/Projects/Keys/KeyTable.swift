// SPDX-License-Identifier: Apache-2.0

/// What becomes of keys whose value makes no difference to that. `docs/reference/compose-keys.md` shows it.
enum KeyTable {
    /// Of a service: what becomes of them depends on what they say.
    static let weighed: Set<String> = [
        "build", "container_name", "deploy", "dns", "healthcheck", "image", "logging", "network_mode",
        "networks",
        "platform", "ports", "pull_policy", "runtime", "security_opt", "stdin_open", "tmpfs", "volumes",
        "volumes_from",
    ]

    /// Of `gpus`, and of the devices that `deploy` reserves.
    static let devices = "each task gets exclusive use of its devices; to share them, use devices: [nvidia.com/gpu=all]"

    /// Of a network, where a service names it. Aliases are honoured.
    static let networkUse: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "driver_opts": (.ignored, "the cluster network has no driver options"),
        "gw_priority": (.ignored, "a container has one network interface for all its networks"),
        "interface_name": (.changed, "the network interface is always called eth0"),
        "ipv4_address": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "ipv6_address": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "link_local_ips": (.changed, "the cluster assigns IP addresses; connect by service name"),
        "priority": (.ignored, "a container has one network interface for all its networks"),
    ]

    /// The keys of a service that work as in Docker and need no remark.
    static let plain: Set<String> = [
        "cap_add", "cap_drop", "command", "configs", "cpu_quota", "cpu_shares", "cpus", "cpuset", "depends_on",
        "device_cgroup_rules", "devices", "dns_opt", "dns_search", "domainname", "entrypoint", "env_file",
        "environment", "extends", "extra_hosts", "group_add", "hostname", "init", "label_file", "labels", "links",
        "mac_address", "mem_limit", "mem_reservation", "memswap_limit", "oom_score_adj", "pids_limit", "privileged",
        "profiles", "read_only", "restart", "scale", "secrets", "shm_size", "stop_grace_period", "stop_signal",
        "sysctls", "ulimits", "user", "uts", "working_dir",
    ]

    /// Service keys with a remark. `ServiceMapping` checks the values of keys in neither list.
    static let service: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "annotations": (.ignored, "annotations are not used"),
        "attach": (.ignored, "`hivemind up` does not show logs; use `hivemind logs`"),
        "blkio_config": (.honoured, "weights need a kernel whose I/O scheduler has them, as in Docker"),
        "cgroup": (.honoured, "with cgroup v1, a container always has the node's cgroup namespace"),
        "cgroup_parent": (.refused, "the limits of that cgroup would not apply; use `mem_limit` and `cpus`"),
        "cpu_count": (.ignored, "has no effect on Linux"),
        "cpu_percent": (.ignored, "has no effect on Linux"),
        "cpu_period": (.honoured, "the share of `cpu_quota` applies to periods of 100 ms"),
        "cpu_rt_period": (.changed, "real-time CPU scheduling is not supported"),
        "cpu_rt_runtime": (.changed, "real-time CPU scheduling is not supported"),
        "credential_spec": (.ignored, "has no effect on Linux"),
        "develop": (.ignored, "applies only to `docker compose watch`"),
        "expose": (.ignored, "opens no port; a route without a port takes it from here"),
        "external_links": (.changed, "to reach another project, join one of its networks with `external: true`"),
        "gpus": (.changed, devices),
        "ipc": (.honoured, "a service that shares it runs next to the other service"),
        "isolation": (.ignored, "has no effect on Linux"),
        "mem_swappiness": (.honoured, "needs cgroup v1, as in Docker"),
        "models": (
            .refused, "serve models with `hivemind model apply` and call them by name, such as http://chat:8080/v1"
        ),
        "oom_kill_disable": (.honoured, "needs cgroup v1, as in Docker"),
        "pid": (.honoured, "a service that shares it runs next to the other service"),
        "post_start": (.honoured, "runs after every start; if a hook fails, the container is killed"),
        "pre_start": (.refused, "run the hook as a service that this one depends on"),
        "pre_stop": (.honoured, "runs before the stop signal, for at most `stop_grace_period`"),
        "provider": (.refused, "provider services are not supported"),
        "pull_refresh_after": (.ignored, "`pull_policy: refresh` checks the registry on every deploy"),
        "storage_opt": (.refused, "a container's disk usage cannot be limited; remove the key"),
        "tty": (.honoured, "connect to the terminal with `hivemind attach`"),
        "use_api_socket": (
            .changed, "the service gets a limited Docker socket, as with a mount, and no registry logins"
        ),
        "userns_mode": (.ignored, "containers share the node's user namespace, as in Docker"),
    ]
}
