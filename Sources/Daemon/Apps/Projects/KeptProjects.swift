// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import AppManagement
package import Backend
internal import FeatureAPI
package import Model
internal import Replication
internal import Store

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
                    hint: "deploy the app from a Compose file; `hivemind app export \(app.argument)` writes one")
            }
            return (record, try $0.drift(of: app, from: record.value))
        }
        guard case (var project, let limits)? = try await ProjectSeal(backend).project(in: record, of: app),
            !project.files.isEmpty,
            let release: Int = Int(record.key.part)
        else {
            throw Problem(
                .notFound, "the cluster has not kept the Compose files of app `\(app)`",
                hint:
                    "it keeps UTF-8 text of up to \(KeptProject.bytesMax >> 10) KiB for a deploy, and 64 MiB for a namespace"
            )
        }
        project.secretMarks = nil
        let shown: ProjectView = ProjectView(
            project, release: release, deployedAt: record.updatedAt, version: record.version,
            drift: (project.partial == true ? ["the deploy chose only some services, or their replicas"] : []) + drift)
        return (shown, limits)
    }

}
