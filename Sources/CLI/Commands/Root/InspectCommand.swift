// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import AppCommands
internal import ArgumentParser
internal import ClusterCommands
internal import CommandSupport
internal import Console
internal import Model
internal import StorageCommands

struct InspectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "inspect", abstract: "Show details of an app, task, node, volume or image.",
        discussion: """
            Shows the first object with that name, in the order above. To look up one kind
            only, use its own command, such as `hivemind app info`.
            """,
        examples: "inspect web", "inspect nginx:1.27 -o json")

    @Argument(help: "Names or IDs of the objects.", completion: .custom(completeAnything)) var names: [String]
    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        try await EachOf.show(names, try global.result()) { try await show($0) }
    }

    private func show(_ name: String) async throws {
        // A few letters may begin the id of a task by chance: then a node or volume of that name is meant.
        let isWholeID = name.count > 5
        for show in [showApp] + (isWholeID ? [showTask] : []) + [showNode, showVolume, showImage, showTask] {
            do { return try await show(name) } catch let error as CLIError where Self.isOfAnotherKind(error) {}
        }
        throw CLIError(
            .notFound, "no app, task, node, volume or image named `\(name)`",
            hint: "list objects with `hivemind app ls`, `hivemind ps --all` or a similar command")
    }

    /// Absent, or a name that such a thing cannot have. A token may not see every kind.
    private static func isOfAnotherKind(_ error: CLIError) -> Bool {
        error.exit == .notFound || error.exit == .permission || error.code == Problem.Code.invalidName.rawValue
    }

    private func showApp(_ name: String) async throws {
        var info = AppInfo()
        info.watch = .once
        info.apps = NamesArgument.named(name)
        (info.global, info.read, info.scope) = (global, read, scope)
        try await info.run()
    }

    private func showTask(_ name: String) async throws {
        let (client, output) = try global.connect(scope)
        var id = name
        if !name.contains(":"), name.contains("."), name.split(separator: ".").last.flatMap({ Int($0) }) != nil {
            // `web.2`
            id = try await TaskTarget(name).tasks(client, all: true).first?.id.raw ?? name
        }
        let answer = try await client.call(TaskAPI.get, id, query: read.query)
        let task = answer.value
        var block = Block()
        block.add("task", task.id.raw)
        block.add("app", task.app)
        block.add("service", task.service)
        block.add("replica", task.replica.map { String($0) })
        block.add("node", task.node)
        block.add("state", task.state, .state(task.state))
        block.add("health", task.health?.rawValue)
        block.add("reason", Format.reason(task.reason), .bad)
        block.add("image", task.image)
        block.add("release", task.release)
        block.add("address", task.address?.description)
        block.add("container", task.containerId?.raw)
        block.add("process", task.pid.map { String($0) })
        block.add("restarts", task.restarts)
        block.add("exit code", task.exitCode.map { String($0) })
        block.add("age", Format.age(task.createdAt, now: output.terminal.now()))
        try output.show(json: answer.body, names: [task.id.raw]) { block.rendered($0) }
        let flag: String = scope.namespace == nil ? ObjectKey.flag(namespace: task.namespace) : ""
        output.next("app logs \(task.app) --task \(task.id)\(flag)", afterReading: true)
    }

    private func showNode(_ name: String) async throws {
        var info = NodeInfo()
        info.nodes = NamesArgument.named(name)
        (info.global, info.read) = (global, read)
        try await info.run()
    }

    private func showVolume(_ name: String) async throws {
        var info = VolumeInfo()
        info.volumes = NamesArgument.named(name)
        (info.global, info.read, info.scope) = (global, read, scope)
        try await info.run()
    }

    private func showImage(_ name: String) async throws {
        let output = try global.result()
        let images = try await global.client(scope).call(ImageAPI.list)
        let named = images.value.items.filter { Self.isNamed($0, name) }
        guard let image = named.first(where: { $0.namespace != nil }) ?? named.first else {
            throw CLIError(.notFound, "no image `\(name)` on this node")
        }
        var block = Block()
        block.add("image", image.name)
        block.add("digest", image.digest)
        block.add("size", Format.bytes(image.sizeBytes))
        block.add("age", Format.age(image.createdAt, now: output.terminal.now()))
        block.add("node", image.node)
        try output.show(json: Array(try JSON.encode(image)), names: [image.name]) { block.rendered($0) }
    }

    /// Images are listed by their full names; people leave out Docker Hub and `latest`.
    private static func isNamed(_ image: ImageSummary, _ name: String) -> Bool {
        [name, "\(name):latest"].contains { image.name == $0 || image.name.hasSuffix("/\($0)") } || image.digest == name
    }
}
