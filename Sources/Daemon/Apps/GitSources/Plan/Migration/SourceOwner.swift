// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import Model

/// The part of a grant that version 0.3.0 stored with a source. Version 0.5.0 cannot decode a source without it.
struct SourceOwner: Hashable, Codable, Sendable {
    var name: String
    var namespace: String?
    var without: [APIRight]
    var token: String?
    var login: String?

    init(_ grant: StoredGrant) {
        (name, namespace, without) = (grant.name, grant.namespace, grant.without ?? [])
        (token, login) = (grant.token, grant.login)
    }

    /// The grant of a source that has only this part.
    func grant(for settings: SourceSettings) -> StoredGrant {
        // Only an admin could set a repository on the node's file system.
        var grant = StoredGrant(
            kind: token == nil && login == nil ? "socket" : "token", name: name,
            role: (try? settings.url())?.scheme == .file ? .admin : .operator, namespace: namespace)
        grant.without = without.isEmpty ? nil : without
        (grant.token, grant.login) = (login == nil ? token : nil, login)
        return grant
    }
}
