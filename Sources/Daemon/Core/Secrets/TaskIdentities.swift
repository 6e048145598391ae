// SPDX-License-Identifier: Apache-2.0
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
internal import Programs
internal import Replication
package import Store

/// Lets containers of this node use its API as what their service says they are.
///
/// A token names a task and its own end, with a code that only this node can make. Nothing is kept of it: what it may do is in the
/// state, for as long as the task lives here.
package struct TaskIdentities: Sendable {
    static let tokenPrefix = SecretFilter.tokenPrefix
    static let lifeMilliseconds: Int64 = 3_600_000
    /// The container gets another one after so long.
    static let renewalMilliseconds: Int64 = 1_200_000

    /// Who a task is to the API.
    package struct Holder: Hashable, Sendable {
        package var app: ObjectKey
        package var service: String
        package var role: APIRole

        package var name: String { service == app.name ? service : "\(app.name)/\(service)" }
    }

    /// Mounted into those containers: the socket in it is another one after each start of the daemon.
    package let directory: String
    private let key: SymmetricKey
    /// Nil for a task that does not live here, or has no identity.
    private let find: @Sendable (TaskID) async throws -> Holder?

    package var socketPath: String { "\(directory)/\(ContainerIdentity.socketName)" }

    /// - Throws: where the key cannot be kept: containers that run have tokens of it.
    package init(dataDirectory: String, find: @escaping @Sendable (TaskID) async throws -> Holder?) throws {
        directory = "\(dataDirectory)/api"
        self.find = find
        // Containers are started before the API is there, and most of their programs are not root's.
        try ensureDirectory(directory, mode: 0o755)
        guard chmod(directory, 0o755) == 0 else {
            throw APIServerError.system("set the permissions of", directory, errno)
        }
        let path = "\(dataDirectory)/task.key"
        let held = fileContents(path)
            .flatMap { Base32.bytes(String(utf8: $0)) }.flatMap { $0.count == 32 ? $0 : nil }
        if let held {
            key = SymmetricKey(data: held)
        } else {
            key = SymmetricKey(size: .bits256)
            try replaceFile(path, with: Base32.text(key.withUnsafeBytes { Array($0) }).utf8)
        }
    }

    /// Those of the tasks of a node.
    /// - Parameter operatorName: a task that has an operator may call only the socket of that operator.
    package init(dataDirectory: String, node: NodeID, state: StateMachine, operatorName: String? = nil) throws {
        try self.init(dataDirectory: dataDirectory) { id in
            try await state.read { view in
                guard let task = try view.task(id), task.node == node, !task.status.state.isTerminal else { return nil }
                guard task.spec.operatorName == operatorName else { return nil }
                return task.spec.identity.map { Holder(app: task.app, service: task.service, role: $0) }
            }
        }
    }

    /// Always of the same length.
    package func token(for task: TaskID, now: Timestamp) -> SecretBytes {
        let claim = "\(task.raw)_\((now.milliseconds + Self.lifeMilliseconds) / 1000)"
        let code = HMAC<SHA256>.authenticationCode(for: Data(claim.utf8), using: key)
        return SecretBytes(Array("\(Self.tokenPrefix)\(claim)_\(Base32.text(Array(code)))".utf8))
    }

    /// - Parameters:
    ///   - text: of the header.
    ///   - isOpen: a stream that began with a good token goes on for as long as the task lives.
    /// - Throws: `unauthenticated`.
    package func verify(_ text: String?, now: Timestamp, isOpen: Bool) async throws -> (task: TaskID, holder: Holder) {
        let hint = "send `Authorization: Bearer` with the current content of \(ContainerIdentity.tokenPath)"
        guard let text else { throw Problem(.unauthenticated, "the request has no token", hint: hint) }
        guard let (task, end) = claim(text) else {
            throw Problem(.unauthenticated, "this node did not issue the token to a container", hint: hint)
        }
        guard isOpen || end > now else {
            throw Problem(.unauthenticated, "the token expired at \(end); the container has a newer token", hint: hint)
        }
        guard let holder = try await find(task) else {
            throw Problem(
                .unauthenticated, "task `\(task)` has exited or is not allowed to use the API",
                hint: "deploy its app with --identity viewer")
        }
        return (task, holder)
    }

    private func claim(_ text: String) -> (task: TaskID, end: Timestamp)? {
        let head = "Bearer " + Self.tokenPrefix
        guard text.utf8.count <= 256, text.lowercased().hasPrefix(head.lowercased()) else { return nil }
        let parts = text.dropFirst(head.count).parts(between: "_")
        guard parts.count == 3, let seconds = Int64(parts[1]), (0..<100_000_000_000).contains(seconds),
            let code = Base32.bytes(parts[2]),
            HMAC<SHA256>.isValidAuthenticationCode(
                Data(code), authenticating: Data("\(parts[0])_\(parts[1])".utf8), using: key)
        else { return nil }
        return (TaskID(String(parts[0])), Timestamp(milliseconds: seconds * 1000))
    }
}
