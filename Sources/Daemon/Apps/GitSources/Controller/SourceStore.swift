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
    /// A git source and its status.
    static let records: RecordType<ObjectKey, Source> = RecordType(
        "app_source", coding: .exact, limits: RecordLimits(perNamespace: 200))
    /// The variables of production and of previews are the sealed parts, under the key of their source.
    static let env: RecordType<ObjectKey, NoValue> = RecordType(
        "app_source_env", coding: .exact, owner: { .record(records.id($0)) })
    static let previewEnv: RecordType<ObjectKey, NoValue> = RecordType(
        "app_source_preview_env", coding: .exact, owner: { .record(records.id($0)) })

    let backend: NodeBackend

    static func missing(_ key: ObjectKey) -> Problem {
        Problem(
            .notFound, "app `\(key)` has no git source",
            hint: "set one: hivemind app source set \(key.argument) --git URL")
    }

    func source(_ key: ObjectKey) async throws -> Source? {
        try await backend.state.read { try $0.get(Self.records, key)?.value }
    }

    func view(_ key: ObjectKey) async throws -> SourceView? {
        guard let source: Source = try await source(key) else { return nil }
        var view: SourceView = try await backend.state.read { state in
            var view: SourceView = try state.view(of: source)
            try state.addAddresses(to: &view)
            return view
        }
        view.variables = try await VariableStore(backend: backend, key: key).names()
        view.previewVariables = try await VariableStore(backend: backend, key: key, ofPreviews: true).names()
        let lacking: [String] = (view.variables ?? []).filter { view.previewVariables?.contains($0) == false }
        if source.settings.previewDomain != nil, let first: String = lacking.first {
            view.missingPreviewVariables = lacking
            view.notes.append(
                "previews lack these variables of the app: \(lacking.joined(separator: ", ")); give them test values: "
                    + "hivemind app source set \(key.argument) --preview-env \(first)=VALUE")
        }
        return view
    }

    /// Changes a source with compare-and-set, and writes nothing if it stays the same.
    /// - Parameter others: more records for the same write. It runs in each attempt, after the source was read.
    /// - Returns: the source as it was written.
    @discardableResult
    func update(
        _ key: ObjectKey, with others: () async throws -> [ChangeRecords.Item] = { [] },
        _ change: (inout Source?) throws -> Void
    )
        async throws -> Source?
    {
        try await backend.updateRecords(of: "the source of app `\(key)`") { () -> (ChangeRecords?, Source?) in
            let stored = try await backend.state.read { try $0.get(Self.records, key) }
            let items: [ChangeRecords.Item] = try await others()
            var after: Source? = stored?.value
            try change(&after)
            if let source = after, source.isDeleting, !source.hasPreviews { after = nil }
            guard after != stored?.value else { return (nil, after) }
            if let after { return (ChangeRecords(items + [try Self.records.put(key, after, over: stored)]), after) }
            let deletion = Self.records.delete(key, if: .unchanged(stored?.version))
            return (ChangeRecords([deletion, Self.env.delete(key), Self.previewEnv.delete(key)]), nil)
        }.result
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
        let key = source.key.sibling(name)
        guard let row: SecretVersionRow = try await backend.state.read({ try $0.newestSecret(key) }) else {
            throw Problem(
                .notFound, "secret `\(key)` does not exist", advice: "create it: \(FixAction(.secretSet, key))")
        }
        _ = try await backend.calls.clusterKey()
        return try SecretResponder(state: backend.state, files: backend.seal.files).open(row)
    }

    /// Without the line break that ends a file.
    func text(ofSecret name: String, of source: Source) async throws -> Secret {
        var text = String(utf8: try await secret(name, of: source).bytes)
        while text.last?.isNewline == true { text.removeLast() }
        return Secret(text)
    }

    /// The owner with the permissions that it has now.
    /// - Throws: `forbidden` if the source must pause.
    func owner(of source: Source) async throws -> Caller {
        try await backend.state.read { [grants = backend.grants] in try SourceGrants.owner(of: source, grants, in: $0) }
    }
}

func exactJSON(_ value: some Encodable) throws -> String {
    String(utf8: try JSON.encodeExact(value))
}

extension SourceFailure {
    init(error: any Error) {
        self =
            error as? SourceFailure
            ?? SourceFailure((error as? Problem)?.detail ?? failureText(error), advice: (error as? Problem)?.advice)
    }
}
