// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import HTTPAPI
internal import Model

/// The images and registry logins that a request is about: a bound caller's own, those of `?owner=`, or the cluster's.
struct ImageScope: Sendable {
    /// Nil for the cluster.
    let owner: String?
    private let request: APIRequest

    init(_ request: APIRequest, _ backend: NodeBackend) async throws {
        self.request = request
        // `?namespace=` does not count: clients add it to every request, also those that mean the cluster.
        owner = request.query["owner"] ?? request.caller.namespace
        request.audit(name: request.name, namespace: owner ?? "")
        guard let owner else { return }
        try Validation.name(owner, kind: "namespace")
        try Authorization.judge(request.caller, .read, .image, namespace: owner)
        if try await !ImageChoice(backend).hasImageOwners(waits: true) { try await backend.core.require(.level6) }
    }

    /// The name under which an image or a login is stored. Messages show that form, so it is accepted as well.
    func stored(_ name: String) throws(Problem) -> String {
        let scoped = ScopedName(name)
        guard let named = scoped.owner else { return ScopedName(owner: owner, name: name).description }
        try Authorization.judge(request.caller, .read, .image, namespace: named)
        return name
    }

    /// The same for an image that the request changes, which the audit record then names.
    func changed(_ image: String) throws(Problem) -> String {
        request.audit(name: image)
        try Validation.image(image)
        return try stored(image)
    }

    /// The transfers that the caller may see, under the names that it knows.
    func visible(_ transfers: [PullProgress]) -> [PullProgress] {
        transfers.compactMap { transfer in
            let scoped = ScopedName(transfer.image)
            var transfer = transfer
            transfer.image = scoped.name
            return owner == nil || scoped.owner == owner ? transfer : nil
        }
    }
}
