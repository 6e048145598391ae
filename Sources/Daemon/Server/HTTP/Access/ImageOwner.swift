// SPDX-License-Identifier: Apache-2.0
package import Model

extension APIRequest {
    /// The owner of the images and registry logins that the request stores: `?owner=`, or the request's namespace.
    /// - Returns: nil for the cluster.
    package func imageOwner() throws(Problem) -> String? {
        guard let owner: String = query["owner"] else { return try namespace() }
        guard owner == ScopedName.cluster else {
            try Validation.name(owner, kind: "namespace")
            return owner
        }
        guard let own = caller.namespace else { return nil }
        throw Problem(
            .forbidden, "\(caller) is limited to namespace `\(own)` and may not manage the cluster's images and logins",
            hint: "omit --cluster-wide, or ask an operator who is not limited to a namespace")
    }
}

extension Caller {
    /// Runs work that stores images or contacts a registry for this caller. See `ImageCaller`.
    package func storingImages<Value>(_ work: () async throws -> Value) async rethrows -> Value {
        try await ImageCaller.$isTrusted.withValue(namespace == nil, operation: work)
    }
}
