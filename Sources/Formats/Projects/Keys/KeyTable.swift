// SPDX-License-Identifier: Apache-2.0

/// What becomes of keys whose value makes no difference to that. `docs/reference/compose.md` shows it.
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

    /// Of a service. What is not here is looked at value by value, in `ServiceMapping`.
    static let service: [String: (verdict: KeyFinding.Verdict, message: String)] = [
        "annotations": (.ignored, "annotations are not used"),
        "attach": (.ignored, "`hivemind up` does not show logs; use `hivemind logs`"),
        "blkio_config": (.honoured, "weights need a kernel whose I/O scheduler has them, as in Docker"),
        "cap_add": (.honoured, ""),
        "cap_drop": (.honoured, ""),
        "cgroup": (.honoured, "with cgroup v1, a container always has the node's cgroup namespace"),
        "cgroup_parent": (.refused, "the limits of that cgroup would not apply; use `mem_limit` and `cpus`"),
        "command": (.honoured, ""),
        "cpu_count": (.ignored, "has no effect on Linux"),
        "cpu_percent": (.ignored, "has no effect on Linux"),
        "cpu_period": (.honoured, "the share of `cpu_quota` applies to periods of 100 ms"),
        "cpu_quota": (.honoured, ""),
        "cpu_rt_period": (.changed, "real-time CPU scheduling is not supported"),
        "cpu_rt_runtime": (.changed, "real-time CPU scheduling is not supported"),
        "cpu_shares": (.honoured, ""),
        "cpus": (.honoured, ""),
        "cpuset": (.honoured, ""),
        "credential_spec": (.ignored, "has no effect on Linux"),
        "depends_on": (.honoured, ""),
        "develop": (.ignored, "applies only to `docker compose watch`"),
        "device_cgroup_rules": (.honoured, ""),
        "devices": (.honoured, ""),
        "dns_opt": (.honoured, ""),
        "dns_search": (.honoured, ""),
        "domainname": (.honoured, ""),
        "entrypoint": (.honoured, ""),
        "env_file": (.honoured, ""),
        "environment": (.honoured, ""),
        "expose": (.ignored, "does not open or publish any port; only Traefik and nginx-proxy read it"),
        "extends": (.honoured, ""),
        "external_links": (.changed, "to reach another project, join one of its networks with `external: true`"),
        "extra_hosts": (.honoured, ""),
        "gpus": (.changed, devices),
        "group_add": (.honoured, ""),
        "hostname": (.honoured, ""),
        "init": (.honoured, ""),
        "ipc": (.honoured, "a service that shares it runs next to the other service"),
        "isolation": (.ignored, "has no effect on Linux"),
        "label_file": (.honoured, ""),
        "labels": (.honoured, ""),
        "links": (.honoured, ""),
        "mac_address": (.honoured, ""),
        "mem_limit": (.honoured, ""),
        "mem_reservation": (.honoured, ""),
        "mem_swappiness": (.honoured, "needs cgroup v1, as in Docker"),
        "memswap_limit": (.honoured, ""),
        "models": (
            .refused, "serve models with `hivemind model apply` and call them by name, such as http://chat:8080/v1"
        ),
        "oom_kill_disable": (.honoured, "needs cgroup v1, as in Docker"),
        "oom_score_adj": (.honoured, ""),
        "pid": (.honoured, "a service that shares it runs next to the other service"),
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
        "storage_opt": (.refused, "a container's disk usage cannot be limited; remove the key"),
        "sysctls": (.honoured, ""),
        "tty": (.honoured, "connect to the terminal with `hivemind attach`"),
        "ulimits": (.honoured, ""),
        "use_api_socket": (
            .changed, "the service gets a limited Docker socket, as with a mount, and no registry logins"
        ),
        "user": (.honoured, ""),
        "userns_mode": (.ignored, "containers share the node's user namespace, as in Docker"),
        "uts": (.honoured, ""),
        "working_dir": (.honoured, ""),
    ]
}
