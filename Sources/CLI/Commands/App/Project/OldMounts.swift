// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Model
internal import Projects

extension ProjectPlan {
    /// Leaves services as version 0.2.0 deployed them where only the way of mounting directories would restart them.
    mutating func keepUnchangedOldForms(of current: CurrentApp, project: String, _ client: Client) async throws {
        services: for old in oldForms(of: current.services) {
            var labelled = old
            labelled.labels[OriginLabel.compose] = project
            guard var deployed = current.services.first(where: { $0.name == old.name }),
                let wanted = try? Validation.service(labelled)
            else { continue }
            deployed.imageDigest = nil
            deployed.mounts.removeAll { mount in
                current.isOfImage(mount, old.name) && !wanted.mounts.contains { $0.target == mount.target }
            }
            for kind in FileKind.allCases {
                for place in deployed[kind].indices { deployed[kind][place].version = nil }
            }
            guard deployed.taskFields == wanted.taskFields else { continue }
            for file in files where file.kind == .config && old[.config].contains(where: { $0.name == file.name }) {
                if try await file.isNew(client) { continue services }
            }
            keep(oldForm: old, of: current.services)
        }
    }
}
