// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Synchronization

/// Reaches the cluster of an SSH context through the first of its nodes that answers, and keeps its list of nodes current.
package struct SSHContextTransport: Transport {
    private typealias Bytes = AsyncThrowingStream<[UInt8], any Error>

    /// Each context chooses once in a process, and again after its server has stopped answering.
    private static let choices: Mutex<[Context: Task<SSHTransport, any Error>]> = Mutex([:])

    private let context: Context
    private let file: ContextFile
    private let note: @Sendable (String) -> Void

    /// Nil for a context that uses the API's port.
    package init?(_ context: Context, file: ContextFile, note: @escaping @Sendable (String) -> Void = { _ in }) {
        guard context.sshDestination != nil else { return nil }
        (self.context, self.file, self.note) = (context, file, note)
    }

    /// The next request looks up the nodes again.
    package static func forgetChoices() { choices.withLock { $0 = [:] } }

    package func send(_ request: APIRequest) async throws -> APIReply {
        do { return try await chosen().send(request) } catch let error as CLIError where error.exit == .connection {
            Self.choices.withLock { $0[context] = nil }
            throw error
        }
    }

    package func lines(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        stream { $0.lines(request) }
    }
    package func pieces(_ request: APIRequest) -> AsyncThrowingStream<[UInt8], any Error> {
        stream { $0.pieces(request) }
    }

    private func stream(_ open: @escaping @Sendable (SSHTransport) -> Bytes) -> Bytes {
        let source: Task<Bytes, any Error> = Task { open(try await chosen()) }
        return Bytes {
            // The stream keeps the position, not its iterator.
            for try await element in try await source.value { return element }
            return nil
        }
    }

    private func chosen() async throws -> SSHTransport {
        let choice: Task<SSHTransport, any Error> = Self.choices.withLock { all in
            let known: Task<SSHTransport, any Error> = all[context] ?? Task { try await choose() }
            all[context] = known
            return known
        }
        return try await withTaskCancellationHandler {
            try await choice.value
        } onCancel: {
            choice.cancel()
        }
    }

    private func choose() async throws -> SSHTransport {
        let all: [String] = context.sshDestinations
        let dialled: String? = Laptop.current?.destination.description
        var failure: CLIError?
        for text in all.filter({ $0 == dialled }) + all.filter({ $0 != dialled }) {
            do {
                let transport: SSHTransport = try await check(try SSHDestination(text), isUsual: text == all[0])
                if text != all[0] { note("note: \(all[0]) does not answer; \(context) now uses \(text)") }
                return transport
            } catch let error as CLIError {
                // A rejected login is the user's to fix, and servers lock out a client that fails often.
                if text == all[0], ![.connection, .timeout].contains(error.exit) { throw error }
                if failure == nil { failure = error } else { failure?.message += "\n\(error.message)" }
            }
        }
        var error: CLIError = failure ?? CLIError(.connection, "\(context) has no server")
        error.hint =
            (error.hint ?? "") + "; to use another node: hivemind context create \(context.name) --ssh USER@HOST"
        throw error
    }

    private func check(_ destination: SSHDestination, isUsual: Bool) async throws -> SSHTransport {
        let transport: SSHTransport = SSHTransport(
            destination, connectSeconds: context.sshDestinations.count > 1 ? 5 : 20)
        let client: Client = Client(transport: transport, namespace: nil)
        let id: String, nodes: [NodeView]
        do {
            async let cluster = client.call(ClusterAPI.get, query: [("consistency", "local")])
            async let list = client.call(NodeAPI.list, query: [("consistency", "local")])
            (id, nodes) = try await (cluster.value.id, list.value.items)
        } catch let error as CLIError where isUsual && error.code != nil && error.code != SSHSettings.unknownHostKey {
            // The daemon has answered, and may still serve the command.
            return transport
        }
        guard isUsual || id == context.cluster else {
            throw CLIError(.connection, "\(destination) belongs to another cluster now")
        }
        var new: Context = context
        new.use(destination, cluster: id, nodes: nodes)
        // The command works also if the file cannot be written.
        try? file.update { if $0[context.name] == context { $0[context.name] = new } }
        return transport
    }
}

extension Context {
    /// The usual one first, then those that the user has typed, then all nodes.
    package var sshDestinations: [String] {
        var seen: Set<String> = []
        return ([sshDestination].compactMap(\.self) + (servers ?? []) + (nodes ?? [])).filter {
            seen.insert($0).inserted
        }
    }

    fileprivate mutating func use(_ destination: SSHDestination, cluster id: String, nodes all: [NodeView]) {
        if let cluster, cluster != id { servers = nil }
        if let usual: String = sshDestination, usual != destination.description {
            servers = (servers ?? []).filter { $0 != usual }.suffix(Self.addressesMax) + [usual]
        }
        var user: String? = destination.user ?? nodes?.first.flatMap { try? SSHDestination($0).user }
        if user == nil, all.count > 1 { user = SSHSettings(destination).user }
        let port: String = destination.port.map { ":\($0)" } ?? ""
        let live: [NodeView] = all.filter { $0.state != "down" } + all.filter { $0.state == "down" }
        // A single node needs no second name.
        nodes = live.prefix(all.count > 1 ? Self.addressesMax : 0).map {
            "\(user ?? "root")@\($0.publicAddress.flatMap { IPv4Address($0)?.description } ?? $0.address)\(port)"
        }
        (addresses, cluster) = ([Self.sshPrefix + destination.description], id)
    }
}
