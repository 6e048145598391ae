// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
internal import BaseText
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Projects

/// Writes an app as a project that Docker runs without the cluster: with its images, secrets, files and data.
struct DataExport {
    private let app: AppView
    private let directory: String
    private let client: Client
    private let output: Output
    /// The build contexts and configurations by image.
    private var images: [String: (context: String, config: JSONValue)] = [:]
    private var volumes: Set<String> = []
    private var losses: [String] = []

    /// - Returns: what does not carry over.
    static func write(_ app: AppView, to directory: String, _ client: Client, _ output: Output) async throws -> [String]
    {
        guard geteuid() == 0 else {
            throw CLIError(
                .permission, "only root can give the exported files their owners",
                hint: "run the command with `sudo -E`")
        }
        guard mkdir(directory, 0o700) == 0 || (try? FileManager.default.contentsOfDirectory(atPath: directory)) == []
        else {
            throw CLIError(
                .conflict, "cannot create `\(directory)`, or it is not empty",
                hint: "name a new directory whose parent exists")
        }
        chmod(directory, 0o700)
        return try await output.terminal.wait(interrupted: "interrupted") {
            var export = DataExport(app: app, directory: directory, client: client, output: output)
            do { try await export.write() } catch {
                // Half of the data must not pass for an export.
                for name in ["data", "files", "images"] {
                    removeIfPossible("\(directory)/\(name)")
                }
                throw error
            }
            return export.losses
        }
    }

    private mutating func write() async throws {
        let manual = try await ManualAutomation(of: app, services: CurrentApp.specs(of: app), client)
        var (services, contexts): ([ServiceSpec], [String: String]) = ([], [:])
        let tasks: [TaskView] = try await client.call(TaskAPI.list, query: [("app", app.name), ("all", "true")]).value
            .items
        for deployed in manual.services {
            var spec: ServiceSpec = DatabaseService.plain(deployed)
            let digest: String? = app.services.first { $0.name == spec.name }?.imageDigest
            let image: String = digest ?? spec.image
            if images[image] == nil {
                output.note("exporting image \(spec.image.printable)")
                let context: String = "./images/\(spec.name)"
                let stored: String = try await ImageContext.storedName(of: spec.image, digest, client)
                images[image] = (context, try await ImageContext.write(stored, to: "\(directory)/\(context)", client))
            }
            try await addFiles(to: &spec, node: tasks.last { $0.service == spec.name }?.node)
            try await addVolumes(to: &spec, database: DatabaseService.isDatabase(deployed))
            add(images[image]?.config ?? .null, to: &spec)
            // Docker must not mistake an image that it has under the same name for this one.
            spec.image = "\(app.name)-\(spec.name):export-\(StableHash.short(image))"
            contexts[spec.image] = images[image]?.context
            services.append(spec)
        }
        try await publishRoutes(of: &services)
        for index in services.indices { fit(&services[index], among: services) }
        let export = ComposeExport(app: app.name, services)
        var file: [String: JSONValue] = Dictionary(uniqueKeysWithValues: export.file.members.map { ($0, $1) })
        var entries: [String: JSONValue] = [:]
        for (name, service) in export.file.member(["services"]).members {
            var entry: [String: JSONValue] = Dictionary(uniqueKeysWithValues: service.members.map { ($0, $1) })
            let own: [String] = entry.removeValue(forKey: RouteMapping.key)?.members.map(\.key) ?? []
            losses += own.map { "`\(name)`: the setting `\($0)`" }
            (entry["build"], entry["pull_policy"]) = (contexts[service["image"]?.text ?? ""].map { .text($0) }, "build")
            entries[name] = .object(entry)
        }
        // Under the app's name, Compose would replace the containers from which the app was imported.
        (file["services"], file["name"]) = (.object(entries), nil)
        losses += export.losses + manual.losses
        let writers: [String] = manual.services.filter { spec in
            !DatabaseService.isDatabase(spec) && tasks.contains { $0.service == spec.name && $0.state == "running" }
        }.map { "\(app.name)/\($0.name)" }
        if !writers.isEmpty {
            let stop: String = "hivemind stop \(writers.joined(separator: " "))\(output.context)"
            losses.append("later writes, and data that is only in memory; for a final export, first run `\(stop)`")
        }
        try replaceFile("\(directory)/compose.yaml", with: try JSONText.yaml(.object(file)).utf8)
    }

    /// Unpacks a tar stream with its owners.
    private func unpack(into folder: String, _ read: (SessionClient.Streams) async throws -> Int) async throws {
        try createDirectories("\(directory)/\(folder)")
        let pump: FilePump = try FilePump.unpacking(
            into: "\(directory)/\(folder)", TarReader.Options(isContent: true, keepsOwner: true))
        let faults = CopyFaults()
        let code: Int = try await read(SessionClient.Streams(output: pump.write, errorOutput: faults.add))
        guard code == 0 else { throw faults.error(hint: "stop the app, and export it again") }
        try await pump.finish()
    }

    /// The API returns no secret, so a helper mounts the service's secrets, configs and host paths.
    private mutating func addFiles(to spec: inout ServiceSpec, node: String?) async throws {
        let folder: String = "./files/\(spec.name)"
        var (helper, mounts): (ServiceSpec, [MountSpec]) = (ServiceSpec(name: "", image: ""), [])
        for mount in spec.mounts {
            if case .bind(let path) = mount.source, !ProjectPlan.isNodePath(path) {
                helper.mounts.append(MountSpec(source: mount.source, target: "/data\(mount.target)", readOnly: true))
                helper.placement = node.map { Placement(constraints: ["node.hostname==\($0)"]) }
            } else if !spec.holdsFiles(mount) {
                continue
            }
            mounts.append(
                MountSpec(source: .bind(folder + mount.target), target: mount.target, readOnly: mount.readOnly))
        }
        var variables: [String] = []
        for kind in FileKind.allCases {
            // A copied file is in its volume already.
            for var file in spec[kind] where file.copied != true && file.container == nil {
                if let name = file.variable {
                    variables.append(name)
                    helper[kind].append(
                        FileSpec(name: file.name, target: "/data/.variables/\(name)", version: file.version))
                }
                guard let target = file.target else { continue }
                (file.target, file.variable) = ("/data\(target)", nil)
                helper[kind].append(file)
                if mounts.contains(where: { target.isInside($0.target) }) { continue }
                mounts.append(MountSpec(source: .bind(folder + target), target: target, readOnly: true))
            }
            spec[kind] = []
        }
        spec.mounts = spec.mounts.filter { old in !mounts.contains { $0.target == old.target } } + mounts
        guard !mounts.isEmpty || !variables.isEmpty else { return }
        try await CopyTools.upload(try CopyTools.archive(), client)
        try await HelperApp(for: app.name, client).run(with: helper) { task in
            try await unpack(into: folder) {
                try await SessionClient(client: client).run(.readFiles("/data/."), in: task, $0)
            }
        }
        _ = try? await client.send(ImageAPI.delete, query: [("name", CopyTools.image)])
        for name in variables {
            spec.environment[name] = String(utf8: try LocalFiles.real.read("\(directory)/\(folder)/.variables/\(name)"))
        }
        removeIfPossible("\(directory)/\(folder)/.variables")
        let references = VariableReferences(
            spec.options?.expand ?? [], environment: spec.environment.map { "\($0)=\($1)" })
        spec.environment = spec.environment.mapValues { references.expand([$0])?.first ?? $0 }
        (spec.command, spec.entrypoint) = (
            spec.command.flatMap(references.expand), spec.entrypoint.flatMap(references.expand)
        )
        if case .command(let words)? = spec.health?.probe {
            spec.health?.probe = .command(references.expand(words) ?? words)
        }
        spec.options?.expand = nil
    }

    private mutating func addVolumes(to spec: inout ServiceSpec, database isDatabase: Bool) async throws {
        let name: String = DatabaseService.name(app: app.name, service: spec.name)
        let database: DatabaseView? = isDatabase ? try await client.call(DatabaseAPI.get, name).value : nil
        for (index, mount) in spec.mounts.enumerated() {
            guard case .volume(var volume) = mount.source else { continue }
            let member: String? = database?.members.first {
                $0.volume.hasPrefix(volume) && ($0.role == .primary || database?.replicas == 1)
            }?.volume
            if let database, database.members.contains(where: { $0.volume.hasPrefix(volume) }), member == nil {
                throw CLIError(
                    .conflict, "database `\(name)` has no primary",
                    hint:
                        "the export needs to know which replica has the newest data; run `hivemind start \(app.name)/\(spec.name)\(output.context)`"
                )
            }
            if ReplicaVolumes.isOwn(volume) {
                losses.append("`\(spec.name)`: all replicas but the first, with their volumes")
                (volume, spec.replicas) = (ReplicaVolumes.name(volume, of: 1), 1)
            }
            let (source, folder): (String, String) = (member ?? volume, "./data/\(volume)")
            if volumes.insert(volume).inserted {
                output.note("exporting volume \(source)")
                let isUsed: Bool = try await !client.call(VolumeAPI.get, source).value.node.isEmpty
                try createDirectories("\(directory)/\(folder)")
                if isUsed {
                    try await unpack(into: folder) {
                        try await SessionClient(client: client).run(.read, volume: source, $0)
                    }
                }
            }
            spec.mounts[index] = MountSpec(
                source: .bind(folder + (mount.subPath.map { "/\($0)" } ?? "")), target: mount.target,
                readOnly: mount.readOnly)
            guard member != nil, let database else { continue }
            var data = stat()
            lstat("\(directory)/\(folder)/pgdata", &data)
            let settings: [String] = [
                "archive_mode=off", "synchronous_standby_names=", "listen_addresses=*",
                "unix_socket_directories=/var/run/postgresql",
            ]
            spec.health?.probe = .command(["pg_isready", "-h", "localhost", "-U", "postgres"])
            spec.command = (spec.command ?? ["postgres"]) + settings.flatMap { ["-c", $0] }
            (spec.user, spec.environment["PGDATA"]) = ("\(data.st_uid):\(data.st_gid)", "\(mount.target)/pgdata")
            spec.mounts.append(MountSpec(source: .tmpfs(sizeBytes: nil), target: "/var/run/postgresql", mode: "1777"))
            (spec.aliases, spec.stopSignal) = (Set((spec.aliases ?? []) + [database.host]).sorted(), "SIGINT")
            losses.append("`\(spec.name)`: the failover and the backups of the database")
        }
    }

    /// Adds the settings of the image.
    private func add(_ config: JSONValue, to spec: inout ServiceSpec) {
        func words(_ path: String...) -> [String]? { config.member(path).array?.compactMap(\.text) }
        func text(_ key: String) -> String? { config[key]?.text?.nilIfEmpty }
        let unset: [String] = spec.options?.unsetVariables ?? []
        spec.environment.merge((words("Env") ?? []).variables.filter { !unset.contains($0.key) }) { own, _ in own }
        if spec.entrypoint == nil {
            (spec.entrypoint, spec.command) = (words("Entrypoint"), spec.command ?? words("Cmd"))
        }
        (spec.user, spec.workingDirectory) = (spec.user ?? text("User"), spec.workingDirectory ?? text("WorkingDir"))
        spec.stopSignal = spec.stopSignal ?? text("StopSignal")
        spec.options?.unsetVariables = nil
        guard spec.health == nil, let test = words("Healthcheck", "Test"), test.count > 1 else { return }
        spec.health = HealthCheck(.command((test[0] == "CMD" ? [] : ["/bin/sh", "-c"]) + test.dropFirst()))
    }

    /// Docker has no proxy, so each routed port is published: the first one as 80.
    private mutating func publishRoutes(of services: inout [ServiceSpec]) async throws {
        let routes: [WebRouteView] = try await client.call(RouteAPI.list).value.items.filter {
            $0.namespace == app.namespace && $0.spec.app == app.name
        }
        for route in routes where route.spec.redirect == nil {
            let index: Int = services.firstIndex { $0.name == route.spec.service ?? app.name } ?? 0
            let (port, taken): (UInt16, [UInt16?]) = (route.spec.port ?? 80, services.flatMap(\.ports).map(\.hostPort))
            var published: PortSpec =
                services[index].ports.first { $0.containerPort == port && $0.hostPort != nil }
                ?? PortSpec(hostPort: ([80] + Array(8080..<9080)).first { !taken.contains($0) }, containerPort: port)
            if !services[index].ports.contains(published) {
                // Without the route's login or address list, the port must not be public.
                let isGuarded: Bool = routes.contains {
                    $0.spec.service == route.spec.service
                        && ($0.spec.hasLogin || $0.spec.allow != nil || $0.inherited != nil)
                }
                if isGuarded { published.hostAddress = IPAddress("127.0.0.1") }
                services[index].ports.append(published)
            }
            let place: String = (published.hostAddress.map { "\($0), " } ?? "") + "port \(published.hostPort ?? 0)"
            losses.append("the route \(route.url) with its HTTPS and options; the service listens on \(place)")
        }
        losses += routes.filter { $0.spec.redirect != nil }.map { "the redirect \($0.url)" }
    }

    /// Removes what only a cluster can do.
    private mutating func fit(_ spec: inout ServiceSpec, among services: [ServiceSpec]) {
        func hasCommand(_ health: HealthCheck?) -> Bool { if case .command? = health?.probe { true } else { false } }
        if spec.health != nil, spec.health?.probe != .disabled, !hasCommand(spec.health) {
            losses.append("`\(spec.name)`: its health check, which Docker can only run as a command")
            spec.health = nil
        }
        if spec.replicas > 1, spec.ports.contains(where: { $0.hostPort != nil }) {
            losses.append(
                "`\(spec.name)`: \(plural(spec.replicas - 1, "replica")), because only one container can publish a port"
            )
            spec.replicas = 1
        }
        for (index, need) in (spec.dependsOn ?? []).enumerated()
        where need.condition == .healthy && !hasCommand(services.first { $0.name == need.service }?.health) {
            spec.dependsOn?[index].condition = .started
        }
        (spec.placement, spec.mode, spec.update, spec.rollback, spec.routes) = (nil, nil, nil, nil, nil)
    }
}
