// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Backend
internal import FoundationEssentials
internal import HTTPAPI
package import Model
internal import Raft
internal import Replication
internal import Secrets
package import Store

enum ProjectCall: NodeCall {
    case openProject(ObjectKey, release: Int)

    struct Answer: Codable, Sendable { var text: Secret? }
}

/// Decrypts the project that a deploy has left with its release.
package struct ProjectSeal: Sendable {
    /// Release 0 of a deleted app: a project with only the marks of its secrets, which outlive the app.
    private static let remains: RecordType<ObjectPart, NoValue> = RecordType(
        "app_secret_marks", coding: .exact, level: .level9, limits: RecordLimits(keepNewest: 1000))

    private let backend: NodeBackend

    package init(_ backend: NodeBackend) { self.backend = backend }

    package func register() {
        backend.calls.register(ProjectCall.self) { call, member in
            switch call {
            case .openProject(let app, let release): ProjectCall.Answer(text: try await open(app, release, for: member))
            }
        }
    }

    /// - Returns: also the limits of the caller who deployed it. A project that was too large is nil, or has no files.
    package func project(in record: StoredRecord<ObjectPart, some Sendable>, of app: ObjectKey) async throws -> (
        project: KeptProject, limits: CallerLimits?
    )? {
        guard let sealed: String = record.sealed, let release: Int = Int(record.key.part) else { return nil }
        let text: Secret
        do {
            text = try await backend.seal.open(ProjectCall.openProject(app, release: release), result: { $0.text }) {
                try open(sealed)
            }
        } catch let fault as ClusterSeal.Fault {
            throw Problem(
                .busy, "cannot decrypt the files of app `\(app)`: no node with the cluster key responds\(fault.text)",
                hint: "start the voters that are down, then try again")
        }
        var json: Data = Data(text.text.utf8)
        var limits: CallerLimits?
        // See `Deployer.sealed`. The JSON itself has no line break.
        if let end: Int = json.firstIndex(of: UInt8(ascii: "\n")) {
            limits = try CallerLimits(parsing: String(decoding: json[..<end], as: UTF8.self))
            json = Data(json[(end + 1)...])
        }
        return (try JSON.decodeExact(KeptProject.self, from: json), limits)
    }

    func lastProject(of app: ObjectKey) async throws -> KeptProject? {
        let (record, left) = try await backend.state.read {
            (try $0.project(of: app), try $0.app(app) == nil ? $0.get(Self.remains, ObjectPart(app, "0")) : nil)
        }
        do {
            if let left { return try await project(in: left, of: app)?.project }
            if let record { return try await project(in: record, of: app)?.project }
        } catch let problem as Problem where problem.code == .busy {
            // No node can decrypt a project after a restore with another key, and the app must still be deployable.
        }
        return nil
    }

    /// Before an app is deleted. Its next deploy can then tell a rotated secret from a changed file.
    package func keepSecretMarks(of app: ObjectKey) async throws {
        guard DryRun.current == nil, try await backend.state.read({ try $0.meta().level >= .level9 }) else { return }
        var rest: KeptProject = KeptProject(origin: "")
        rest.secretMarks = try await lastProject(of: app)?.secretMarks
        guard rest.secretMarks != nil, let sealed = try await Deployer(backend).sealed(rest)?.sealed else { return }
        let item: ChangeRecords.Item = try Self.remains.put(ObjectPart(app, "0"), NoValue(), sealed: sealed)
        try await backend.writePrerequisite(.records([item]))
    }

    /// For a node without the cluster key.
    private func open(_ app: ObjectKey, _ release: Int, for member: MemberID) async throws -> Secret {
        let sealed: String? = try await backend.state.read { view in
            try view.requireMember(member)
            let key: ObjectPart = ObjectPart(app, "\(release)")
            return try view.get(ReleaseProject.records, key)?.sealed ?? view.get(Self.remains, key)?.sealed
        }
        guard let sealed else { throw Problem(.notFound, "release \(release) of app `\(app)` has no Compose file") }
        return try open(sealed)
    }

    private func open(_ sealed: String) throws -> Secret {
        guard let key: ClusterKey = backend.seal.files.clusterKey() else {
            throw Problem(.conflict, "this node does not have the cluster key")
        }
        return Secret(try key.open(sealed))
    }
}
