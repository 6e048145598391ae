// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
package import Model
package import Orchestrator
internal import Store
internal import Synchronization

/// Secrets and configs for the containers of this node.
///
/// Opened when the first container of a task starts, and in this node's memory for as long as the task is here: so it starts
/// again with what it had, whoever answers. After the daemon has started anew they are opened anew.
package final class GivenFiles: Sendable {
    private struct Key: Hashable, Sendable {
        var name: ObjectKey
        var version: UInt64
    }

    /// Of an argument or variable, with its name and the zero at its end: the kernel's own limit.
    private static let variableBytesMax = 128 << 10

    /// Of the token for the API among a container's files, where it has one.
    static let tokenPlace = 0

    package let identities: TaskIdentities
    private let state: StateMachine
    package let seal: ClusterSeal
    private let held = Mutex<[TaskID: [Key: SecretBytes]]>([:])
    /// Replicas that start together, and the mounts of one container, share the bytes of a config.
    private let configs: SharedAnswers<Key, SecretBytes> = SharedAnswers(countMax: 10_000)

    package init(seal: ClusterSeal, identities: TaskIdentities) {
        self.identities = identities
        state = seal.state
        self.seal = seal
    }

    /// - Throws: `AgentError` with what cannot be had.
    package func files(for request: StartRequest) async throws -> [ContainerFile] {
        var files: [ContainerFile] = []
        if request.service.identity != nil {
            files.append(
                ContainerFile(
                    kind: .secret, spec: FileSpec(name: "hivemind-token", target: ContainerIdentity.tokenPath),
                    content: identities.token(for: request.task, now: Clock.now())))
        }
        for kind in FileKind.allCases {
            for spec in request.service[kind] {
                let name = ObjectKey(namespace: request.app.namespace, name: spec.name)
                let content =
                    kind == .secret
                    ? try await secret(name, spec.version ?? 0, of: request.task)
                    : try await config(name, spec.version ?? 0)
                if let variable = spec.variable { try Self.check(content, as: variable, spec.name) }
                files.append(ContainerFile(kind: kind, spec: spec, content: content))
            }
        }
        // A task that stays over many versions holds only those it has.
        let used = Set(
            request.service[.secret].map {
                Key(name: ObjectKey(namespace: request.app.namespace, name: $0.name), version: $0.version ?? 0)
            })
        held.withLock { held in
            let kept = held[request.task]?.filter { used.contains($0.key) }
            held[request.task] = kept
        }
        return files
    }

    /// What may be written anew in a container that runs, by its place among `files(for:)`. The token is renewed by itself.
    package func contents(for request: StartRequest) async throws -> [(place: Int, content: SecretBytes)] {
        var bare = request
        bare.service.identity = nil
        let first = request.service.identity == nil ? 0 : Self.tokenPlace + 1
        let given = try await files(for: bare)
        return given.indices.filter { given[$0].spec.target != nil && !given[$0].spec.isExecutable }
            .map { (place: first + $0, content: given[$0].content) }
    }

    package func forget(_ task: TaskID) { held.withLock { $0[task] = nil } }

    private func config(_ name: ObjectKey, _ version: UInt64) async throws -> SecretBytes {
        try await configs.answer(to: Key(name: name, version: version)) { [state] in
            guard let text = try await state.read({ try $0.config(name, version: version) }) else {
                throw Self.gone("config", name, version)
            }
            return SecretBytes(Array(text.utf8))
        }
    }

    private func secret(_ name: ObjectKey, _ version: UInt64, of task: TaskID) async throws -> SecretBytes {
        let key = Key(name: name, version: version)
        if let known = held.withLock({ $0[task]?[key] }) { return known }
        let opened: SecretBytes?
        do {
            opened = try await seal.openForTask(name, version: version)
        } catch let fault as ClusterSeal.Fault {
            throw AgentError(
                reason: Reason(
                    .secretUnavailable, "no node with the cluster key can decrypt secret `\(name)`\(fault.text)",
                    hint: "this is retried automatically; run `hivemind node ls` to check that the voters are "
                        + "reachable", cause: .secretUnusable, subject: name.name))
        }
        guard let bytes = opened else { throw Self.gone("secret", name, version) }
        return held.withLock { held in
            // Replicas share one copy.
            let shared = held.values.compactMap { $0[key] }.first { $0 == bytes } ?? bytes
            held[task, default: [:]][key] = shared
            return shared
        }
    }

    private static func gone(_ kind: String, _ name: ObjectKey, _ version: UInt64) -> AgentError {
        let set: Hint = kind == "secret" ? "\(FixAction(.secretSet, name))" : "hivemind config set \(name.argument)"
        return AgentError(
            reason: Reason(
                .secretUnavailable, "version ID \(version) of \(kind) `\(name)` no longer exists",
                advice: "set it again: \(set)",
                cause: kind == "secret" ? Problem.Cause.secretUnusable : .configUnusable, subject: name.name))
    }

    private static func check(_ content: SecretBytes, as variable: String, _ name: String) throws(AgentError) {
        let fault: String? =
            if content.bytes.contains(0) || String(validating: content.bytes, as: UTF8.self) == nil {
                "it is not text"
            } else if content.bytes.count + variable.utf8.count + 2 > variableBytesMax {
                "its name and value together exceed \(variableBytesMax) bytes"
            } else {
                nil
            }
        guard let fault else { return }
        throw AgentError(
            reason: Reason(
                .secretUnfit, "cannot use secret `\(name)` as environment variable `\(variable)`: \(fault)",
                hint: "mount it as a file instead: --secret \(name)", cause: .secretUnusable, subject: name))
    }
}
