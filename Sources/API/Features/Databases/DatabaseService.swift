// SPDX-License-Identifier: Apache-2.0
package import Model

/// Turns an ordinary PostgreSQL service into a replicated one, and back.
///
/// An init container copies Patroni and pgBackRest into the task, so the service's image needs only PostgreSQL.
package enum DatabaseService {
    package static let engine: String = "postgres"
    package static let defaultImage: String = "postgres:15"
    package static let defaultReplicas: Int = 3
    package static let port: UInt16 = 5432
    /// The role for apps. `replica/roles.py` creates it.
    package static let appRole: String = "hivemind_app"
    /// The daemon assembles this image. No registry has it.
    package static let toolsRepository: String = "hive.internal/postgres-tools"
    package static let toolsImage: String = "\(toolsRepository):1"
    package static let toolsContainer: String = "hivemind-tools"
    /// The command of the Python package in `Sources/Python/replica`.
    package static let program: [String] = ["/.hivemind/bin/python3", "-m", "replica"]

    private static let replicasMax: Int = 9
    private static let tools: MountSpec.Source = .emptyDirectory(EmptyDirectory(name: toolsContainer))
    private static let volumeVariable: String = "HIVEMIND_DATABASE_VOLUME"
    private static let asynchronousLabel: String = "hivemind.asynchronous"
    private static let suffix: String = "-\(ReplicaVolumes.placeholder)"

    package static func isDatabase(_ spec: ServiceSpec) -> Bool { spec.operatorName == engine }
    package static func isSynchronous(_ spec: ServiceSpec) -> Bool { spec.labels[asynchronousLabel] == nil }
    package static func name(app: String, service: String) -> String { app == service ? app : "\(app)-\(service)" }

    /// The name of the data volumes, with the placeholder for the replica.
    package static func volume(of spec: ServiceSpec) -> String? {
        guard isDatabase(spec),
            case .volume(let name)? = spec.mounts.first(where: { $0.target == spec.environment[volumeVariable] })?
                .source,
            ReplicaVolumes.isOwn(name)
        else { return nil }
        return name
    }

    /// The name that the volume has in the ordinary service.
    package static func baseName(ofVolume name: String) -> String {
        name.hasSuffix(suffix) ? String(name.dropLast(suffix.count)) : name
    }

    /// The mount that holds the data directory of an ordinary service.
    package static func dataMount(of spec: ServiceSpec) -> MountSpec? {
        let directory: String = spec.environment["PGDATA"] ?? "/var/lib/postgresql/data"
        return spec.mounts.filter { mount in
            if "\(directory)/".hasPrefix("\(mount.target)/") { return true }
            // A running database may have other kinds of mounts at such a path, and must keep its data volume.
            guard spec.environment["PGDATA"] == nil, case .volume(let name) = mount.source else { return false }
            return !ReplicaVolumes.isOwn(name) && isImageDirectory(mount.target)
        }.max { $0.target.count < $1.target.count }
    }

    /// Images set their own PGDATA: `postgres` from version 18 on, and `timescaledb-ha`.
    private static func isImageDirectory(_ path: String) -> Bool {
        path.wholeMatch(of: #//var/lib/postgresql/[0-9]+(/docker)?|/home/postgres/pgdata(/data)?/#) != nil
    }

    package static func expanded(_ plain: ServiceSpec, app: String, isSynchronous: Bool) throws(Problem) -> ServiceSpec
    {
        var spec: ServiceSpec = plain
        var data: MountSpec =
            dataMount(of: plain)
            ?? MountSpec(
                source: .volume("\(name(app: app, service: plain.name))-data"), target: "/var/lib/postgresql/data")
        guard case .volume(let base) = data.source, !data.readOnly, data.subPath == nil else {
            throw Problem(
                .invalidSpec,
                "the data of a database must be on a writable volume, but \(Validation.shown(data.target)) is not",
                hint: "mount a named volume there; each replica gets its own copy")
        }
        guard plain.entrypoint == nil else {
            throw Problem(
                .invalidSpec, "a database cannot have an entrypoint", hint: "put scripts in /docker-entrypoint-initdb.d"
            )
        }
        if !ReplicaVolumes.isOwn(base) {
            data.source = .volume((base.count > 35 ? "\(base.prefix(26))-\(StableHash.short(base))" : base) + suffix)
        }
        spec.mounts.removeAll { $0.target == data.target }
        spec.mounts += [data, MountSpec(source: tools, target: "/.hivemind", readOnly: true)]
        spec.environment[volumeVariable] = data.target
        spec.labels[ServiceSpec.operatorLabel] = engine
        spec.labels[asynchronousLabel] = isSynchronous ? nil : "true"
        (spec.entrypoint, spec.identity, spec.restart, spec.attach) = (program + ["run"], .viewer, .always, nil)
        // The supervisor takes over the volume as root, and then becomes the user `postgres`.
        spec.user = plain.user ?? "0"
        (spec.stopSignal, spec.stopTimeoutMilliseconds) = ("SIGTERM", max(plain.stopTimeoutMilliseconds, 60_000))
        spec.health = HealthCheck(
            .http(path: "/serving", port: 8008), intervalMilliseconds: 2_000, startPeriodMilliseconds: 600_000,
            separate: SeparateProbes())
        // The tools image has no shell for the wrapper scripts.
        let python: [String] = [
            "/.hivemind/lib/ld.so", "--library-path", "/.hivemind/lib", "--argv0", program[0], "/.hivemind/lib/python3",
        ]
        let installer: ServiceSpec = ServiceSpec(
            name: toolsContainer, image: toolsImage, entrypoint: python + ["-m", "replica", "install", "/target"],
            mounts: [MountSpec(source: tools, target: "/target")],
            resources: Resources(cpuMillis: plain.resources.cpuMillis, memoryBytes: plain.resources.memoryBytes))
        spec.add(installer, as: .initial)
        try check(spec)
        return spec
    }

    /// The inverse of `expanded`, with one replica. Other services stay as they are.
    package static func plain(_ expanded: ServiceSpec) -> ServiceSpec {
        guard let name = volume(of: expanded) else { return expanded }
        var spec: ServiceSpec = expanded.mainContainer
        spec.mounts.removeAll { $0.source == tools }
        for index in spec.mounts.indices where spec.mounts[index].source == .volume(name) {
            spec.mounts[index].source = .volume(baseName(ofVolume: name))
        }
        spec.environment[volumeVariable] = nil
        for label in [ServiceSpec.operatorLabel, asynchronousLabel] { spec.labels[label] = nil }
        (spec.entrypoint, spec.identity, spec.stopSignal, spec.replicas) = (nil, nil, nil, 1)
        if spec.user == "0" { spec.user = nil }
        spec.health = HealthCheck(.command(["pg_isready", "-h", "localhost"]))
        return spec
    }

    /// The service for a one-off command such as `pg_dump`, without the data volume. Other services stay as they are.
    package static func client(_ expanded: ServiceSpec) -> ServiceSpec {
        guard isDatabase(expanded) else { return expanded }
        var spec: ServiceSpec = plain(expanded)
        spec.mounts.removeAll { $0.target == expanded.environment[volumeVariable] }
        spec.health = nil
        return spec
    }

    // MARK: - Rules

    package static func check(engine name: String) throws(Problem) {
        guard name != engine else { return }
        throw Problem(.invalidSpec, "unknown database engine \(Validation.shown(name))", hint: "use postgres")
    }

    package static func check(replicas: Int, least: Int = 0) throws(Problem) {
        guard !(least...replicasMax).contains(replicas) else { return }
        throw Problem(.invalidSpec, "a database cannot have \(replicas) replicas", hint: "use 1 to \(replicasMax)")
    }

    /// Checks an expanded service, which `app update` may have changed.
    package static func check(_ spec: ServiceSpec) throws(Problem) {
        try check(replicas: spec.replicas)
        let first: String = spec.command?.first ?? "postgres"
        let shared: MountSpec? = spec.mounts.first { mount in
            if case .volume(let name) = mount.source { !ReplicaVolumes.isOwn(name) } else { false }
        }
        let lossy: String? = spec.command?.first { word in
            let parts: [Substring] = word.lowercased().split(separator: "=")
            return parts.count == 2
                && ["fsync", "synchronous_commit", "synchronous-commit"].contains(where: parts[0].hasSuffix)
                && !["on", "true", "yes", "1", "remote_apply"].contains(parts[1])
        }
        let faults: [(isFound: Bool, text: String, hint: String)] = [
            (
                volume(of: spec) == nil || spec.entrypoint != program + ["run"] || spec.identity == nil
                    || spec.pod == nil,
                "run without its data volume, entrypoint or identity",
                "use `hivemind database create`, and keep these settings"
            ),
            (
                lossy != nil && isSynchronous(spec), "keep every commit with \(Validation.shown(lossy ?? ""))",
                "remove it, or use asynchronous replication"
            ),
            (spec.isGlobal, "be a global service", "set a number of replicas"),
            (
                !spec.isInCluster || spec.options?.hostProcesses == true || spec.options?.hostService != nil,
                "have a network mode or a PID mode",
                "remove it"
            ),
            (
                !spec.hostPorts.isEmpty, "publish a port in host mode",
                "use ingress mode, which always reaches the primary"
            ),
            (
                !first.hasPrefix("-") && first.split(separator: "/").last != "postgres",
                "run the command \(Validation.shown(first))", "use `postgres -c NAME=VALUE`, or no command"
            ),
            (
                shared != nil,
                "share the volume at \(Validation.shown(shared?.target ?? "")), which would keep all replicas on one node",
                "if it holds the data, set PGDATA to that path; otherwise remove the mount, or put {replica} in the "
                    + "volume's name"
            ),
        ]
        if let fault = faults.first(where: \.isFound) {
            throw Problem(.invalidSpec, "a database cannot \(fault.text)", hint: fault.hint)
        }
    }
}
