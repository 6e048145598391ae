// SPDX-License-Identifier: Apache-2.0
package import Backend
internal import HTTPAPI
package import Model
package import Store

/// The work that a hub has stored lasts while the cluster is linked to that hub, and has at most the link's limits.
package struct LinkGrants: GrantIssuer {
    package init() {}

    package func hasIssued(_ grant: StoredGrant) -> Bool { grant.kind == Caller.Kind.fleet.rawValue }

    package func terms(of grant: StoredGrant, in view: StateView) throws -> [String]? {
        try view.get(StoredLink.record).map { [$0.value.url] }
    }

    package func limits(of grant: StoredGrant, in view: StateView) throws -> GrantLimits? {
        guard let link = try view.get(StoredLink.record)?.value, grant.terms ?? [link.url] == [link.url] else {
            return nil
        }
        return GrantLimits(role: link.role, namespace: link.namespace)
    }
}
