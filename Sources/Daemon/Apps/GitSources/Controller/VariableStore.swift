// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import DaemonSupport
internal import FeatureAPI
internal import HTTPAPI
internal import Logging
internal import Model
internal import Raft
internal import Replication
internal import Secrets
internal import SourcePlan
internal import Store

/// Reads and changes the encrypted variables of a source, or those of its previews.
struct VariableStore: Sendable {
    /// The result of a request. Nothing has been written yet.
    struct Change: Sendable {
        var variables: SourceVariables
        /// The stored variables that the request left as they were.
        var kept: [String]
        var warnings: [String]
    }

    let backend: NodeBackend
    let key: ObjectKey
    var ofPreviews: Bool = false

    private var records: RecordType<ObjectKey, NoValue> { ofPreviews ? SourceStore.previewEnv : SourceStore.env }
    private var flag: String { ofPreviews ? "--preview-env" : "--env" }

    /// The text to add to the project's `.env`. A node without the cluster key asks a voter.
    func read() async throws -> Secret? {
        guard let sealed = try await sealed() else { return nil }
        do {
            let call = SourceCall.openSourceVariables(key, ofPreviews: ofPreviews)
            return try await backend.seal.open(call, result: { $0.text }) { try open(sealed) }
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "cannot decrypt the variables of the source of app `\(key)`\(fault.text)",
                hint: "start or upgrade the voters; if the cluster key is lost, remove all variables with "
                    + "\(flag)-file '' and set them again")
        }
    }

    /// Nil while they cannot be decrypted, which must not hide the status of the source.
    func names() async throws -> [String]? {
        do { return SourceVariables(stored: try await read()).names } catch  where error.hasCode(.busy) {
            return nil
        }
    }

    /// - Returns: nil if the request does not change these variables.
    func change(for request: SourceSettings) async throws -> Change? {
        guard ofPreviews ? request.changesPreviewVariables : request.changesVariables else { return nil }
        let file: Secret? = ofPreviews ? request.previewEnv : request.env
        let single: [KeptProject.Variable] = (ofPreviews ? request.previewVariables : request.variables) ?? []
        var stored: Secret?
        do { stored = try await read() } catch  where error.hasCode(.busy) && file?.text == "" {
            backend.log.warning("removing variables that cannot be decrypted", metadata: ["app": "\(key)"])
        }
        let before = SourceVariables(stored: stored)
        var after: SourceVariables = before
        let field: String = (ofPreviews ? "preview_" : "") + (file == nil ? "variables" : "env")
        let kept: [String] = try Problem.at(field, after.apply(file: file, single))
        var warnings: [String] = []
        // A user may expect the file to replace all variables.
        if file != nil, !kept.isEmpty {
            warnings.append("kept the stored variables that the file omits (\(flag)-rm removes one): \(list(kept))")
        }
        let lost: Set<String> = after.cleared.subtracting(before.cleared).intersection(before.names)
        let unasked: [String] = lost.subtracting(single.filter { $0.value == nil }.map(\.name)).sorted()
        if !unasked.isEmpty { warnings.append("these stored variables no longer have a value: \(list(unasked))") }
        return Change(variables: after, kept: kept, warnings: warnings)
    }

    func item(storing variables: SourceVariables) async throws -> ChangeRecords.Item {
        // Sealing may create the cluster key, which a dry run must not do.
        guard DryRun.current == nil, let text = variables.stored else { return try records.put(key, NoValue()) }
        return try records.put(key, NoValue(), sealed: try await backend.seal.seal(text))
    }

    /// Answers a node without the cluster key.
    func open(for member: MemberID) async throws -> Secret? {
        try await backend.state.read { try $0.requireMember(member) }
        // The other node merges a change into the answer, so that must not be outdated.
        try await backend.readBarrier(.linearizable)
        return try await sealed().map(open)
    }

    private func sealed() async throws -> String? {
        try await backend.state.read { [records, key] in try $0.get(records, key)?.sealed }
    }

    private func open(_ sealed: String) throws -> Secret {
        guard let clusterKey: ClusterKey = backend.seal.files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return Secret(try clusterKey.open(sealed))
    }

    private func list(_ names: [String]) -> String { names.joined(separator: ", ") }
}
