// SPDX-License-Identifier: Apache-2.0
package import Model

// What a caller may deploy. The same rules decide which existing workloads it may enter or feed.
extension Authorization {
    /// The most processes that a bound token may give one container.
    package static let boundPidsMax: Int64 = 16_384

    /// Checks a spec that the caller wants to deploy.
    package static func judge(_ caller: Caller, _ spec: AppSpec) throws(Problem) {
        try judge(caller, privilegesOf: spec.services)
        for automation in spec.services.compactMap(\.automation) { try judge(caller, declaring: automation) }
        guard let own = caller.namespace else { return }
        for service in spec.services.flatMap(\.containers) {
            guard let action = excess(of: service) else { continue }
            throw Problem(
                .forbidden, "\(caller) is limited to namespace `\(own)` and may not \(action)",
                hint: "lower the limit, or ask an operator who is not limited to a namespace to deploy it")
        }
    }

    /// The leader creates declared objects without a caller, so the deploy needs the permissions of their own routes.
    private static func judge(_ caller: Caller, declaring automation: ServiceAutomation) throws(Problem) {
        if automation.autoscale?.command != nil { try require(.exec, of: caller, to: "declare an autoscaling command") }
        // The keys that need no `secret` are named, so that a new key needs it until it is added here.
        var rest = automation
        (rest.schedules, rest.autoscale, rest.autoUpdate) = (nil, nil, nil)
        if rest.normalised != nil {
            try require(.secret, of: caller, to: "declare backups or standbys of volumes, or `cluster_backup: false`")
        }
        for rule in (automation.backups ?? []).map(\.rule) {
            if rule.before != nil || rule.after != nil {
                try require(.exec, of: caller, to: "declare a command that runs before or after a backup")
            }
            try judge(caller, backupsIn: rule.directory, rule.bucket)
        }
    }

    /// Checks an action that would give the caller control of an existing workload, or its data.
    /// - Parameters:
    ///   - action: completes "cannot", such as "change config `default/init`".
    ///   - workload: names the app, job or schedule.
    package static func judge(
        _ caller: Caller, to action: String, affecting workload: String, _ services: [ServiceSpec]
    ) throws(Problem) {
        do { try judge(caller, privilegesOf: services) } catch {
            throw Problem(
                .forbidden,
                "cannot \(action), because \(workload) has privileges that the caller lacks: \(error.detail)",
                hint: "ask an operator who could deploy \(workload)")
        }
    }

    /// A caller cannot give a container more rights than its own. A container that reaches its node reaches every namespace and secret there.
    private static func judge(_ caller: Caller, privilegesOf services: [ServiceSpec]) throws(Problem) {
        if let role = services.compactMap(\.identity).max(), role > caller.role {
            throw Problem(
                .forbidden, "\(caller) is \(caller.role.phrase) and may not give a container the role \(role.rawValue)",
                hint: "use --identity \(caller.role.rawValue) or a lower role")
        }
        if let right = caller.without.first, services.contains(where: { $0.identity == .operator }) {
            throw Problem(
                .forbidden,
                "\(caller) lacks the permission `\(right.rawValue)` and may not give a container the role operator",
                hint: "use --identity viewer, or no identity")
        }
        if services.flatMap(\.containers).contains(where: { $0.options?.dockerSocket?.access == .write }),
            caller.role < .operator || !caller.without.isEmpty
        {
            throw Problem(
                .forbidden,
                "\(caller) may not give a container write access to the Docker socket: this requires all "
                    + "permissions of an operator",
                hint: "remove `docker_socket: write`, or ask an operator to deploy it")
        }
        // Whatever runs there could print them.
        if let service = services.first(where: { !$0[.secret].isEmpty || $0.operatorName != nil }) {
            try require(.secret, of: caller, to: "deploy `\(service.name)`, which has secrets")
        }
        for service in services.flatMap(\.containers) {
            let access = nodeAccess(of: service).first
            if let own = caller.namespace, let action = access ?? reservation(of: service) {
                throw Problem(
                    .forbidden, "\(caller) is limited to namespace `\(own)` and may not \(action)",
                    hint: "ask an operator who is not limited to a namespace to deploy it")
            }
            if let access { try require(.secret, of: caller, to: access) }
        }
    }

    /// Whether any container of the service can reach its node.
    package static func reachesNode(_ service: ServiceSpec) -> Bool {
        service.containers.contains { !nodeAccess(of: $0).isEmpty }
    }

    /// Lists the privileges that a plan's services have outside their containers, one sentence for each.
    package static func privileges(of services: [ServiceSpec]) -> [String] {
        services.flatMap { (service: ServiceSpec) -> [String] in
            var ways: [String] = service.containers.flatMap(nodeAccess)
            if let socket = service.options?.dockerSocket {
                let verb: String = socket.access == .write ? "change" : "see"
                ways.append("\(verb) the containers of its namespace through the Docker socket \(socket.target)")
            }
            // A database's token is valid only for its own heartbeats.
            if let role = service.identity, service.operatorName == nil {
                ways.append("use the API as \(role.phrase)")
            }
            return ways.map { "service `\(service.name)` may \($0)" }
        }
    }

    /// The ways in which a container reaches its node, as words that complete "may not".
    private static func nodeAccess(of service: ServiceSpec) -> [String] {
        var ways: [String] = []
        for mount in service.mounts {
            if let export = mount.export { ways.append("mount NFS \(Validation.shown(export.source))") }
            if case .bind(let path) = mount.source { ways.append("mount the host path \(Validation.shown(path))") }
        }
        let options: ContainerOptions = service.options ?? ContainerOptions()
        if options.network == .host { ways.append("use the host network") }
        for lifted in options.unconfined ?? [] { ways.append("run with \(lifted.option)") }
        if options.hostProcesses == true { ways.append("use the host PID namespace") }
        for shared in options.hostNamespaces ?? [] { ways.append("use the host's \(shared.rawValue) namespace") }
        for rule in options.deviceCgroupRules ?? [] { ways.append("allow the devices \(Validation.shown(rule))") }
        if options.evadesOOMKiller { ways.append("protect a container from the OOM killer") }
        if options.privileged == true { ways.append("run a privileged container") }
        if options.hasPrivilegedHook { ways.append("run a privileged hook") }
        for device in options.devices ?? [] { ways.append("use the device \(Validation.shown(device.source))") }
        return ways + service.capabilitiesAdd.map { "add the capability \($0)" }
    }

    private static func reservation(of service: ServiceSpec) -> String? {
        service.resources.reservedDevices?.first.map { "reserve \(Validation.shown($0.kind)) devices" }
    }

    /// A limit that would let a container starve the others on its node.
    private static func excess(of service: ServiceSpec) -> String? {
        if service.resources.pidsMax > boundPidsMax {
            return "allow more than \(boundPidsMax) processes in a container (pids_max is \(service.resources.pidsMax))"
        }
        let options: ContainerOptions = service.options ?? ContainerOptions()
        // A CPU limit already gives a container 1024 shares for each core.
        if options.cpuShares ?? 0 > min(max(1000, service.resources.cpuMillis ?? 0), 1 << 20) * 1024 / 1000 {
            return "give a container more CPU weight than the default (cpu_shares)"
        }
        if ([options.ioWeight] + (options.ioLimits ?? []).map(\.weight)).contains(where: { $0 ?? 0 > 500 }) {
            return "give a container an I/O weight above 500"
        }
        if let total = options.memorySwapBytes, let memory = service.resources.memoryBytes, total != memory {
            return "let a container use swap in addition to its memory limit"
        }
        let limits = options.ulimits ?? [:]
        if let limit = limits["rtprio"], limit.hard != 0 { return "allow real-time priority (ulimit rtprio)" }
        // The kernel counts this limit from 20 downwards: above 20 it allows negative nice values.
        if let limit = limits["nice"], !(0...20).contains(limit.hard) { return "allow a higher priority (ulimit nice)" }
        return nil
    }
}
