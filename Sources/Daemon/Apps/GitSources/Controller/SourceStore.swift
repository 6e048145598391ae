// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import Replication
internal import Secrets
internal import SourcePlan
internal import Store

/// Reads and writes the records of sources.
struct SourceStore: Sendable {
    static let kind: String = "app_source"
    /// The encrypted variables of production and of previews, under the name of their source.
    static let envKind: String = "app_source_env"
    static let previewEnvKind: String = "app_source_preview_env"

    let backend: NodeBackend

    static func name(_ key: ObjectKey) -> String { "\(key.namespace)/\(key.name)" }

    static func missing(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "app `\(key)` has no git source", hint: "set one: hivemind app source set \(key.name) --git URL")
    }

    func source(_ key: ObjectKey) async throws -> Source? {
        try await backend.state.read { try $0.record(Self.kind, Self.name(key)).map(Source.init) }
    }

    func view(_ key: ObjectKey) async throws -> SourceView? {
        guard let source: Source = try await source(key) else { return nil }
        return try await backend.state.read { try $0.view(of: source) }
    }

    /// Changes a source with compare-and-set, and writes nothing if it stays the same.
    /// - Returns: the source as it was written.
    @discardableResult
    func update(_ key: ObjectKey, with others: [ChangeRecords.Item] = [], _ change: (inout Source?) throws -> Void)
        async throws -> Source?
    {
        let name: String = Self.name(key)
        for _ in 0..<20 {
            let record: FeatureRecord? = try await backend.state.read { try $0.record(Self.kind, name) }
            let before: Source? = try record.map(Source.init)
            var after: Source? = before
            try change(&after)
            if let source = after, source.isDeleting, !source.hasPreviews { after = nil }
            guard after != before else { return after }
            let condition: Precondition = record.map { .version($0.version) } ?? .absent
            var items: [ChangeRecords.Item] = others
            if let after {
                items.append(.put(Self.kind, name, value: try exactJSON(after), if: condition))
            } else {
                items = [
                    .delete(Self.kind, name, if: condition), .delete(Self.envKind, name),
                    .delete(Self.previewEnvKind, name),
                ]
            }
            do {
                try await backend.write(.changeRecords(ChangeRecords(items)))
                return after
            } catch let problem as Problem where problem.code == .preconditionFailed {
                try await backend.readBarrier(.linearizable)
            }
        }
        throw Problem(.busy, "other requests are changing the source of app `\(key)`", hint: "try again")
    }

    /// Changes the status of a source, unless it was deleted or replaced since it was read.
    @discardableResult
    func update(_ known: Source, _ change: (inout Source) -> Void) async throws -> Source? {
        try Task.checkCancellation()
        return try await update(known.key) { (stored: inout Source?) in
            guard var source: Source = stored, source.id == known.id else { return }
            change(&source)
            stored = source
        }
    }

    /// Needs the cluster key, which the leader has.
    func secret(_ name: String, of source: Source) async throws -> SecretBytes {
        let key = ObjectKey(namespace: source.key.namespace, name: name)
        guard let row: SecretVersionRow = try await backend.state.read({ try $0.newestSecret(key) }) else {
            throw Problem(.notFound, "secret `\(key)` does not exist", hint: "create it: hivemind secret set \(name)")
        }
        _ = try await backend.calls.clusterKey()
        return try SecretResponder(state: backend.state, files: backend.seal.files).open(row)
    }

    /// Without the line break that ends a file.
    func text(ofSecret name: String, of source: Source) async throws -> Secret {
        var text = String(decoding: try await secret(name, of: source).bytes, as: UTF8.self)
        while text.last?.isNewline == true { text.removeLast() }
        return Secret(text)
    }

    func env(_ kind: String, of key: ObjectKey) async throws -> Secret? {
        guard let sealed: String = try await backend.state.read({ try $0.record(kind, Self.name(key))?.sealed }) else {
            return nil
        }
        guard let clusterKey: ClusterKey = try await backend.calls.clusterKey() else {
            throw SourceFailure(
                "the leader cannot decrypt the variables of the source", hint: "set them again with --env-file")
        }
        return Secret(try clusterKey.open(sealed))
    }

    /// - Throws: `SourceFailure` if the owner has lost access to the cluster.
    func checkOwner(of source: Source) async throws {
        let owner: Source.Owner = source.owner
        let isValid: Bool = try await backend.state.read { view in
            if let login = owner.login { return try view.record(TokenSession.sourceKind, login) != nil }
            guard let token = owner.token else { return true }
            return try view.apiToken(token).map { $0.expiresAt > Clock.now() } ?? false
        }
        guard isValid else {
            throw SourceFailure(
                "the access of `\(owner.name)`, who set the source, has expired or was revoked",
                hint: "take over the source: hivemind app source set \(source.key.name)")
        }
    }
}

func exactJSON(_ value: some Encodable) throws -> String {
    String(decoding: try JSON.encodeExact(value), as: UTF8.self)
}

extension Source {
    init(_ record: FeatureRecord) throws { self = try JSON.decodeExact(Source.self, from: Data(record.value.utf8)) }
}

extension SourceFailure {
    init(error: any Error) {
        self =
            error as? SourceFailure
            ?? SourceFailure((error as? Problem)?.detail ?? failureText(error), hint: (error as? Problem)?.hint)
    }
}
