// SPDX-License-Identifier: Apache-2.0
internal import Logging
package import Model
internal import Store
internal import Synchronization

/// The filters for the secrets that this node has decrypted for tasks.
///
/// They outlast the values: a process keeps its arguments when its secret is rotated, and `why` quotes ended tasks.
final class SecretFilters: Sendable {
    private struct Version: Sendable {
        var id: UInt64
        var filter: SecretFilter
    }

    private static let secretsMax: Int = 10_000
    private static let versionsMax: Int = 16

    /// The versions of a secret are in the order in which they were decrypted.
    private let known: Mutex<[ObjectKey: [Version]]> = Mutex([:])

    func add(_ value: SecretBytes, of secret: ObjectKey, version: UInt64) {
        let added = Version(id: version, filter: SecretFilter(value))
        known.withLock { known in
            if known.count >= Self.secretsMax, let other = known.keys.first { known[other] = nil }
            let others = (known[secret] ?? []).filter { $0.id != version }
            known[secret] = others.suffix(Self.versionsMax - 1) + [added]
        }
    }

    func has(_ secret: ObjectKey, version: UInt64) -> Bool {
        known.withLock { $0[secret] ?? [] }.contains { $0.id == version }
    }

    /// Hides all known versions.
    func filter(of secret: ObjectKey) -> SecretFilter {
        known.withLock { $0[secret] ?? [] }.reduce(into: SecretFilter()) { $0.add($1.filter) }
    }
}

extension ClusterSeal {
    /// The filter that a text from a task's containers must pass before the node stores or shows it.
    ///
    /// Call it on the task's node or on a voter. Other nodes cannot decrypt the secrets, and so hide the whole text.
    package func filter(for task: TaskID, withVariables: Bool = false) async -> SecretFilter {
        do {
            guard let row = try await state.read({ try $0.task(task.pod) }) else { return .hidingAll }
            var filter = SecretFilter()
            for file in row.ownSpec[.secret] {
                let secret = row.app.sibling(file.name)
                let version = file.version ?? 0
                if !filters.has(secret, version: version) { _ = try await openForTask(secret, version: version) }
                filter.add(filters.filter(of: secret))
            }
            return withVariables ? filter.addingVariables(of: row.spec) : filter
        } catch {
            log.debug("cannot decrypt the secrets of a task", metadata: ["task": "\(task)", "error": "\(error)"])
            return .hidingAll
        }
    }

    /// - Returns: nil if the version no longer exists.
    /// - Throws: `Fault` if no node that has the cluster key answers.
    func openForTask(_ secret: ObjectKey, version: UInt64) async throws -> SecretBytes? {
        guard let row = try await state.read({ try $0.secret(secret, version: version) }) else { return nil }
        let responder = SecretResponder(state: state, files: files)
        let call = SealCall.secret(SecretCall(secret: secret, version: version))
        let value = try await open(call, result: \.secret, here: { try responder.open(row) })
        filters.add(value, of: secret, version: version)
        return value
    }
}
