// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import FeatureAPI
internal import HTTPAPI
internal import Model

extension HelmRelease {
    /// A revision of version 0.3.0 only records whether its author was limited to the namespace.
    func grant(of revision: Revision) -> StoredGrant? {
        guard revision.grant == nil, revision.restricted else { return revision.grant }
        return StoredGrant(
            kind: Caller.Kind.socket.rawValue, name: revision.updatedBy, role: .operator, namespace: namespace)
    }

    /// Version 0.3.0 did not record who listed an object, so it may have been any author of a revision.
    mutating func inferLimits() {
        guard history.contains(where: \.restricted) else { return }
        for index in objects.indices where objects[index].limits == nil && objects[index].namespace == namespace {
            objects[index].limits = CallerLimits(role: .operator, namespace: namespace)
        }
    }
}
