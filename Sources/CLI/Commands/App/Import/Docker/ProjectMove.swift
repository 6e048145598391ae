// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import BaseText
internal import CommandSupport
internal import Console
internal import Deploys
internal import Model
internal import Projects

/// The steps that move one project. At no point do the old containers and the app both run.
struct ProjectMove: Sendable {
    let project: String
    let server: DockerServer
    let client: Client
    let output: Output
    let isSocket: Bool
    var notes: MoveRecord.Notes
    private(set) var phase: MoveRecord.Phase
    private let record: MoveRecord

    var app: String { ObjectName.make(project) }

    /// - Parameter target: see `MoveRecord.Notes`.
    init(
        _ project: String, on server: DockerServer, to client: Client, target: String, _ output: Output, isSocket: Bool,
        isDryRun: Bool
    ) async throws {
        (self.project, self.server, self.client, self.output, self.isSocket) = (
            project, server, client, output, isSocket
        )
        record = MoveRecord(project, on: server)
        let stored = try await record.read(takesOver: !isDryRun)
        guard stored.phase == .copying || stored.notes?.target == target else {
            throw CLIError(
                .conflict, "project `\(project)` was switched to another cluster or namespace",
                hint: "use that cluster and namespace, and add --back to undo the switch")
        }
        (phase, notes) = (
            stored.phase, stored.notes.flatMap { $0.target == target ? $0 : nil } ?? MoveRecord.Notes(target: target)
        )
        if !isDryRun { try await HelperApp(for: app, client).remove() }
    }

    /// The reasons in the cluster against the move.
    func obstacles(to prepared: PreparedMove) async throws -> [String] {
        let existing: [VolumeView] = try await client.call(VolumeAPI.list).value.items.filter {
            notes.target.hasSuffix("/\($0.namespace)")
        }
        var found: [String] = existing.filter { prepared.volumes.contains($0.name) }.compactMap { volume in
            guard
                !notes.volumes.contains(volume.name)
                    || !Set(volume.usedBy).isSubset(of: [app, HelperApp(for: app, client).name])
            else { return nil }
            return "the cluster has another volume `\(volume.name)`; rename or delete it, or use another namespace"
        }
        if phase == .copying, prepared.deploy.current != nil {
            found.append("the cluster has another app `\(app)`; delete it, or use another namespace")
        }
        guard found.isEmpty, prepared.report.obstacles.isEmpty else { return found }
        let plan = DeployPlan(app: app, request: try await prepared.request(client))
        do { _ = try await plan.check(client, timeout: .seconds(300)) } catch let error as CLIError
            where error.exit != .connection
        {
            // Docker has the project's ports until the switch.
            if error.code == Problem.Code.portConflict.rawValue, try await isServerANode() { return [] }
            return [error.text]
        }
        return []
    }

    private func isServerANode() async throws -> Bool {
        let own: String = try await server.run("grep -B 1 'host LOCAL' /proc/net/fib_trie || true")
        return try await client.call(NodeAPI.list).value.items.contains { own.containsBytes(" \($0.address)\n") }
    }

    /// Copies the images and the data while Docker serves. With `isLast`, it then stops the old containers and copies the rest.
    mutating func copy(_ prepared: PreparedMove, tools: [UInt8], isLast: Bool) async throws {
        (notes.volumes, notes.wasLive) = (notes.volumes.union(prepared.volumes), false)
        if notes.since == nil { notes.since = Int64(try await server.run("printf %s $(date +%s)")).map { $0 - 1 } }
        try await record.write(notes)
        for (name, id) in prepared.images.sorted(on: \.key) { try await copyImage(id, as: name) }
        guard !prepared.places.isEmpty else {
            if isLast { try await record.whileStopped(prepared.plan.waves, notes) {} }
            return
        }
        try await CopyTools.upload(tools, client)
        let mounts: [MountSpec] = prepared.volumes.sorted().map {
            MountSpec(source: .volume($0), target: "/data/\($0)")
        }
        try await HelperApp(for: app, client).run(with: ServiceSpec(name: "", image: "", mounts: mounts)) { task in
            let copy = DataCopy(server: server, output: output, client: client, task: task, places: prepared.places)
            // A short pass leaves few changes for the last one.
            for _ in 1...(isLast ? 3 : 1) {
                let start: Duration = output.terminal.elapsed()
                let pass = try await copy.pass(since: notes.since ?? 0, isLast: false)
                notes.since = pass.since
                try await record.write(notes)
                output.note("\(project): copied \(Format.bytes(pass.bytes)) of new and changed files")
                if output.terminal.elapsed() - start < .seconds(10) { break }
            }
            guard isLast else { return }
            output.note("\(project): stopping the old containers")
            try await record.whileStopped(prepared.plan.waves, notes) { [notes] in
                output.note("\(project): copying the last changes")
                _ = try await copy.pass(since: notes.since ?? 0, isLast: true)
            }
        }
    }

    private mutating func copyImage(_ id: String, as name: String) async throws {
        let present: String? = try? await client.call(ImageAPI.details, query: [("name", name)]).value.digest
        guard notes.images[name] != [id, present ?? ""] else { return }
        output.note("\(project): copying image \(name.printable)")
        let session: SSHSession = try await server.start("docker save \(id.singleQuoted)")
        let reply: APIReply
        do {
            reply = try await ImageUpload(client: client).send(
                "/dev/fd/\(session.handOver())", name: name, timeout: .seconds(4 * 3_600)
            ) { _ in }
        } catch {
            // The daemon cannot know why the archive ended early.
            if session.hasEnded { try await session.finish() }
            throw error
        }
        let images: Answer<ItemList<ImageSummary>> = try client.decode(reply)
        notes.images[name] = [id, images.value.items.first?.digest ?? "none"]
        try await record.write(notes)
    }

    /// Deploys the app, and waits until it is healthy.
    func start(_ prepared: PreparedMove, timeout: WaitTimeout) async throws {
        output.note("\(project): starting app `\(app)`")
        var request: PutAppRequest = try await prepared.request(client)
        try prepared.deploy.plan.makeDirectories()
        try await FileUploads(files: prepared.deploy.plan.files).send(with: &request, to: app, client)
        request.given = nil
        // If Ctrl-C abandoned the request, it could create the app after the old containers have started again.
        let put = Task { [client, app, request] in
            try await client.call(AppAPI.put, app, body: request, timeout: .seconds(300))
        }
        let answer: Answer<AppView> = try await put.value
        let watch = RolloutWatch(
            client: client, app: app, terminal: output.terminal, timeout: timeout, started: output.terminal.elapsed())
        let ended: OperationView = try await watch.follow(answer.operation ?? answer.value.rollout?.id ?? "")
        let verdict = RolloutVerdict(client: client, output: output.status, app: app, verb: "deploy")
        try await verdict.check(ended.rollout)
        try verdict.report(ended, isStrict: true)
    }

    mutating func finish() async throws {
        (notes.wasLive, phase) = (true, .switched)
        try await record.write(notes, phase: .switched)
    }

    /// Deletes the app, if a switch has begun to deploy it, and then starts the old containers.
    func goBack() async throws {
        if try await record.hasDeployed() { try await client.deleteApp(app) }
        try await record.resume()
    }
}

extension CLIError {
    /// One line for a list.
    var text: String { message + (hint.map { "; \($0)" } ?? "") }
}
