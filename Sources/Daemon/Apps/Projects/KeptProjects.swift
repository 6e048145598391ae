// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import FeatureAPI
internal import FoundationEssentials
package import Model
internal import Raft
internal import Replication
internal import Secrets
internal import Store

enum ProjectCall: NodeCall {
    case openProject(ObjectKey, release: Int)
    case buildLog(ObjectKey, id: String?, after: Int)

    struct Answer: Codable, Sendable {
        var text: Secret?
        var log: BuildLogView?
    }
}

/// Reads the projects that deploys have left with their releases.
package struct KeptProjects: Sendable {
    let backend: NodeBackend

    package init(backend: NodeBackend) { self.backend = backend }

    /// The directory from which an app's Compose project was deployed; nil if the cluster has not kept the project.
    package func projectDirectory(of app: ObjectKey) async throws -> String? {
        do { return try await read(app).view.project.directory } catch let problem as Problem
            where problem.code == .notFound
        {
            return nil
        }
    }

    /// - Returns: also the limits of the caller who deployed the files; nil if it had none.
    func read(_ app: ObjectKey) async throws -> (view: ProjectView, limits: CallerLimits?) {
        let (record, drift): (StoredRecord<ObjectPart, ReleaseProject>, [String]) = try await backend.state.read {
            guard try $0.app(app)?.deleting == false else { throw Problem(.notFound, "no app `\(app)`") }
            guard let record = try $0.project(of: app) else {
                throw Problem(
                    .notFound, "the cluster has no Compose file of app `\(app)`",
                    hint: "deploy the app from a Compose file; `hivemind app export \(app.name)` writes one")
            }
            return (record, try $0.drift(of: app, from: record.value))
        }
        guard let sealed: String = record.sealed, let release: Int = Int(record.key.part) else {
            throw Problem(
                .notFound, "the cluster has not kept the Compose files of app `\(app)`",
                hint:
                    "it keeps UTF-8 text of up to \(KeptProject.bytesMax >> 10) KiB for a deploy, and 64 MiB for a namespace"
            )
        }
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
        let project: KeptProject = try JSON.decodeExact(KeptProject.self, from: json)
        let shown: ProjectView = ProjectView(
            project, release: release, deployedAt: record.updatedAt, version: record.version,
            drift: (project.partial == true ? ["the deploy chose only some services, or their replicas"] : []) + drift)
        return (shown, limits)
    }

    /// For a node without the cluster key.
    func open(_ app: ObjectKey, _ release: Int, for member: MemberID) async throws -> Secret {
        let sealed: String? = try await backend.state.read { view in
            guard try view.nodes().contains(where: { $0.member == member }),
                try !view.meta().configuration.membership.removed.contains(member)
            else { throw Problem(.forbidden, "Raft member \(member) does not belong to this cluster") }
            return try view.get(ReleaseProject.records, ObjectPart(app, "\(release)"))?.sealed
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
