// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import ClusterAdmin
internal import HTTPAPI
internal import Model

/// The images and registry logins that a request is about.
///
/// A bound caller means its own, and `?owner=` names an owner. Any other request means those of its namespace, and
/// else the cluster's.
struct ImageScope: Sendable {
    /// Nil for the cluster.
    let owner: String?
    /// False if the cluster's images and logins count too.
    let isExact: Bool
    private let request: APIRequest
    private let backend: NodeBackend

    init(_ request: APIRequest, _ backend: NodeBackend) throws {
        (self.request, self.backend) = (request, backend)
        isExact = request.query["owner"] != nil || request.caller.namespace != nil
        let named: String? = try request.imageOwner()
        request.audit(name: request.name, namespace: isExact ? named ?? "" : "")
        try Authorization.judge(request.caller, .read, .image, namespace: named)
        owner = named
    }

    /// The name under which an image or a login is stored. Messages show that form, so it is accepted as well.
    func stored(_ name: String, of owner: String?) throws(Problem) -> String {
        guard let named = ScopedName(name).owner else { return ScopedName(owner: owner, name: name).description }
        try Authorization.judge(request.caller, .read, .image, namespace: named)
        return name
    }

    /// The stored name of an image that should exist.
    func found(_ image: String) async throws(Problem) -> String {
        try stored(image, of: isExact ? owner : await holder(of: image, among: owner))
    }

    /// The stored name of the image to tag or push. A caller that is not bound can take it from the cluster for a
    /// namespace, and from its namespace for the cluster.
    /// - Parameter isRenewed: the image is tagged with its own name, so the cluster's copy is the outdated one.
    func source(_ image: String, isRenewed: Bool = false) async throws -> String {
        let own: String = try await found(image)
        guard isExact, request.caller.namespace == nil else { return own }
        let isHeld: Bool = (try? await backend.effects.runtime.held(image: own)) != nil
        guard owner == nil else { return isHeld ? own : image }
        if isHeld, !isRenewed { return own }
        return try stored(image, of: await holder(of: image, among: request.namespace()))
    }

    /// The stored name of an image to pull or to push to. The namespace's own login keeps it private.
    func transferred(_ image: String) async throws -> String {
        try await hasLogin(for: RegistryName.of(image: image)) ? stored(image, of: owner) : await found(image)
    }

    /// The stored name of the destination of a push. A login belongs to a namespace by default, so an image of the
    /// cluster uses that of the request's namespace if the cluster has none.
    func destination(_ image: String) async throws -> String {
        guard owner == nil else { return try await transferred(image) }
        let (registry, namespace): (String, String) = (RegistryName.of(image: image), try request.namespace())
        let owners: [String?] = try await Registries(backend).registryLogins().items
            .filter { $0.registry == registry }.map(\.namespace)
        let borrows: Bool = owners.contains(namespace) && !owners.contains(nil)
        return try stored(image, of: borrows ? namespace : nil)
    }

    func hasLogin(for registry: String) async throws -> Bool {
        guard let owner else { return false }
        return try await Registries(backend).registryLogins(of: owner).items.contains { $0.registry == registry }
    }

    /// Names the stored image or login that the request changes in the audit record.
    func audited(_ stored: String) -> String {
        let scoped = ScopedName(stored)
        request.audit(name: scoped.name, namespace: scoped.owner ?? "")
        return stored
    }

    private func holder(of image: String, among namespace: String?) async -> String? {
        guard let namespace, await ImageLibrary(backend).holds(image, of: namespace) else { return nil }
        return namespace
    }

    /// The transfers that the caller may see, under the names that it knows.
    func visible(_ transfers: [PullProgress]) -> [PullProgress] {
        transfers.compactMap { transfer in
            let scoped = ScopedName(transfer.image)
            var transfer = transfer
            transfer.image = scoped.name
            return !isExact || scoped.owner == owner ? transfer : nil
        }
    }
}
