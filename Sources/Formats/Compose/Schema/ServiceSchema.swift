// SPDX-License-Identifier: Apache-2.0

extension Schema {
    /// In the order in which `docker compose config` writes them.
    static let service = Keys([
        Field("profiles", .texts),
        Field("annotations", .pairs()),
        Field("attach", .flag, keepsZero: true),
        Field("build", .short(build, .key("context")), keepsZero: true),
        Field("develop", .keys(develop), keepsZero: true),
        Field("blkio_config", .keys(blockIO)),
        Field("cap_add", .texts),
        Field("cap_drop", .texts),
        Field("cgroup_parent", .text),
        Field("cgroup", .text),
        Field("cpu_count", .integer),
        Field("cpu_percent", .number),
        Field("cpu_period", .integer),
        Field("cpu_quota", .integer),
        Field("cpu_rt_period", .integer),
        Field("cpu_rt_runtime", .integer),
        Field("cpus", .number),
        Field("cpuset", .text),
        Field("cpu_shares", .integer),
        Field("command", .command, keepsZero: true, replaces: true),
        Field("configs", .list(.short(fileUse, .key("source")), .file(in: "/"))),
        Field("container_name", .text),
        Field(
            "credential_spec", .keys(Keys([Field("config", .text), Field("file", .text), Field("registry", .text)]))),
        Field("depends_on", .names(.keys(dependency), entry: dependencyByName)),
        Field("deploy", .keys(deploy), keepsZero: true),
        Field("device_cgroup_rules", .texts),
        Field("devices", .list(.short(device, .device), .key("target"))),
        Field("dns", .texts),
        Field("dns_opt", .texts),
        Field("dns_search", .texts),
        Field("domainname", .text),
        Field("entrypoint", .command, keepsZero: true, replaces: true),
        Field("provider", .keys(provider)),
        Field("environment", .pairs(keepsNull: true)),
        Field("env_file", .oneOrMore(.short(environmentFile, .key("path")), .key("path"))),
        Field("expose", .list(.text)),
        Field("extends", .short(Keys([Field("service", .text), Field("file", .text)]), .key("service"))),
        Field("external_links", .texts),
        Field("extra_hosts", .hosts),
        Field("group_add", .texts),
        Field("gpus", .gpus),
        Field("hostname", .text),
        Field("healthcheck", .keys(healthCheck), keepsZero: true),
        Field("image", .text),
        Field("init", .flag, keepsZero: true),
        Field("ipc", .text),
        Field("isolation", .text),
        Field("labels", .pairs()),
        Field("label_file", .oneOrMore(.path)),
        Field("links", .texts),
        Field("logging", .driven(Keys([Field("driver", .text), Field("options", .map(.text))]))),
        Field("mem_limit", .bytes),
        Field("mem_reservation", .bytes),
        Field("memswap_limit", .bytes),
        Field("mem_swappiness", .bytes),
        Field("mac_address", .text),
        Field("models", .names(.anything, entry: .null)),
        Field("network_mode", .text),
        Field("networks", .names(.keys(networkUse), entry: .null)),
        Field("oom_kill_disable", .flag),
        Field("oom_score_adj", .integer),
        Field("pid", .text),
        Field("pids_limit", .integer),
        Field("platform", .text),
        Field("ports", .ports),
        Field("privileged", .flag),
        Field("pull_policy", .text),
        Field("pull_refresh_after", .text),
        Field("read_only", .flag),
        Field("restart", .text),
        Field("runtime", .text),
        Field("scale", .integer, keepsZero: true),
        Field("secrets", .list(.short(fileUse, .key("source")), .file(in: "/run/secrets"))),
        Field("security_opt", .texts),
        Field("shm_size", .bytes),
        Field("stdin_open", .flag),
        Field("stop_grace_period", .duration, keepsZero: true),
        Field("stop_signal", .text),
        Field("storage_opt", .map(.text)),
        Field("sysctls", .pairs()),
        Field("tmpfs", .texts),
        Field("tty", .flag),
        Field("ulimits", .map(.limit)),
        Field("use_api_socket", .flag),
        Field("user", .text),
        Field("userns_mode", .text),
        Field("uts", .text),
        Field("volumes", .list(.short(mount, .mount), .key("target"))),
        Field("volumes_from", .texts),
        Field("working_dir", .text),
        Field("pre_start", .list(.anything)),
        Field("post_start", .list(.keys(hook))),
        Field("pre_stop", .list(.keys(hook))),
    ])

    static let build = Keys([
        Field("context", .context),
        Field("dockerfile", .text),
        Field("dockerfile_inline", .text),
        Field("entitlements", .texts),
        Field("args", .pairs(keepsNull: true)),
        Field("provenance", .text),
        Field("sbom", .text),
        Field("ssh", .anything),
        Field("labels", .pairs()),
        Field("cache_from", .texts),
        Field("cache_to", .texts),
        Field("no_cache", .flag),
        Field("no_cache_filter", .texts),
        Field("additional_contexts", .contexts),
        Field("pull", .flag),
        Field("extra_hosts", .hosts),
        Field("isolation", .text),
        Field("network", .text),
        Field("target", .text),
        Field("secrets", .list(.short(fileUse, .key("source")), .file(in: "/run/secrets"))),
        Field("shm_size", .bytes),
        Field("tags", .texts),
        Field("ulimits", .map(.limit)),
        Field("platforms", .texts),
        Field("privileged", .flag),
    ])

    static let provider = Keys([Field("type", .text), Field("options", .anything)])

    static let develop = Keys([Field("watch", .list(.keys(trigger)))])

    static let trigger = Keys([
        Field("path", .path),
        Field("action", .text),
        Field("target", .text),
        Field("exec", .keys(hook)),
        Field("include", .texts),
        Field("ignore", .texts),
        Field("initial_sync", .flag),
    ])

    static let healthCheck = Keys([
        Field("test", .test, replaces: true),
        Field("timeout", .duration, keepsZero: true),
        Field("interval", .duration, keepsZero: true),
        Field("retries", .integer, keepsZero: true),
        Field("start_period", .duration, keepsZero: true),
        Field("start_interval", .duration, keepsZero: true),
        Field("disable", .flag),
    ])

    static let dependency = Keys([
        Field("condition", .text), Field("restart", .flag), Field("required", .flag, keepsZero: true),
    ])

    /// What a name in a list says: it also takes back what an earlier file said of it.
    static let dependencyByName = Value.Content.map(
        Mapping([
            ("condition", Value(.text("service_started"), at: Place(file: "", line: 0))),
            ("required", Value(.bool(true), at: Place(file: "", line: 0))),
        ]))

    static let networkUse = Keys([
        Field("aliases", .texts),
        Field("driver_opts", .map(.text)),
        Field("gw_priority", .integer),
        Field("interface_name", .text),
        Field("ipv4_address", .text),
        Field("ipv6_address", .text),
        Field("link_local_ips", .texts),
        Field("mac_address", .text),
        Field("priority", .integer),
    ])

    static let port = Keys([
        Field("name", .text),
        Field("mode", .text),
        Field("host_ip", .text),
        Field("target", .integer),
        Field("published", .text),
        Field("protocol", .text),
        Field("app_protocol", .text),
    ])

    static let mount = Keys([
        Field("type", .text),
        Field("source", .text),
        Field("target", .text),
        Field("read_only", .flag),
        Field("consistency", .text),
        Field(
            "bind",
            .keys(
                Keys([
                    Field("selinux", .text), Field("propagation", .text),
                    Field("create_host_path", .flag, keepsZero: true), Field("recursive", .text),
                ])), keepsZero: true),
        Field(
            "volume", .keys(Keys([Field("labels", .pairs()), Field("nocopy", .flag), Field("subpath", .text)])),
            keepsZero: true),
        Field("tmpfs", .keys(Keys([Field("size", .bytes), Field("mode", .mode)])), keepsZero: true),
        Field("image", .keys(Keys([Field("subpath", .text)])), keepsZero: true),
    ])

    static let device = Keys([Field("source", .text), Field("target", .text), Field("permissions", .text)])

    /// A config or secret in a container.
    static let fileUse = Keys([
        Field("source", .text), Field("target", .text), Field("uid", .text), Field("gid", .text), Field("mode", .mode),
    ])

    static let environmentFile = Keys([
        Field("path", .path), Field("required", .flag, keepsZero: true), Field("format", .text),
    ])

    static let limit = Keys([
        Field("soft", .integer, keepsZero: true), Field("hard", .integer, keepsZero: true),
    ])

    static let hook = Keys([
        Field("command", .command, keepsZero: true),
        Field("user", .text),
        Field("privileged", .flag),
        Field("working_dir", .text),
        Field("environment", .pairs(keepsNull: true)),
    ])

    static let blockIO = Keys([
        Field("weight", .integer),
        Field("weight_device", .list(.keys(Keys([Field("path", .text), Field("weight", .integer)])))),
        Field("device_read_bps", rates),
        Field("device_read_iops", rates),
        Field("device_write_bps", rates),
        Field("device_write_iops", rates),
    ])

    private static let rates: Shape = .list(.keys(Keys([Field("path", .text), Field("rate", .bytes)])))
}
