// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Backend
internal import HTTPAPI
internal import Model
internal import Replication
internal import Store

/// Keeps a deploy from taking away the settings that the user has made outside the project's files.
struct DeployGuard: Sendable {
    private let backend: NodeBackend
    private let key: ObjectKey
    private let present: [ServiceSpec]
    /// The project of the last deploy; nil if there is none, or the request has none.
    private let last: KeptProject?

    init(for request: PutAppRequest, of key: ObjectKey, over present: [ServiceSpec], _ backend: NodeBackend)
        async throws
    {
        (self.backend, self.key, self.present) = (backend, key, present)
        last = request.project == nil ? nil : try await ProjectSeal(backend).lastProject(of: key)
    }

    var values: EmptiedValues { EmptiedValues(present: present, last: present.isEmpty ? nil : last) }

    /// Without its own files, an environment would get the variables and domains of production.
    func keepEnvironment(of request: PutAppRequest) throws(Problem) {
        guard request.project != nil, let name: String = present.environment, request.services.environment == nil
        else { return }
        throw Problem(
            .conflict, "app `\(key.name)` was deployed as environment `\(name)`: nothing was changed",
            hint: "deploy it with `hivemind up --environment \(key.namespace)`")
    }

    /// The routes of an earlier `--domain` stay until `route rm`. Only the editor lists all domains.
    func keepDomains(in spec: inout AppSpec, of request: inout PutAppRequest) async throws {
        guard let project: KeptProject = request.project, project.origin != "editor" else { return }
        let isCommit: Bool = project.origin == "git"
        request.project?.sourceDomains = isCommit ? project.domains : nil
        guard let last else { return }
        let replaced: [String] = isCommit && last.origin == "git" ? last.sourceDomains ?? last.domains : []
        let texts: [String] = last.domains.filter { !replaced.contains($0) }
        let written: [WebAddress] = try texts.map { try Self.address(of: $0).inEnvironment(present.environment) }
        let environment: String? = spec.services.environment
        let given: [WebAddress] = try project.domains.map { try Self.address(of: $0).inEnvironment(environment) }
        let names: ShortNames = try await ShortNames(for: written + given, in: key.namespace, backend)
        for (text, address) in zip(texts, written.map(names.completed))
        where !given.map(names.completed).contains(address) {
            guard
                let owner: ServiceSpec = present.first(where: {
                    $0.routes?.contains { $0.webAddress == address } == true
                }),
                var route: DeclaredRoute = owner.routes?.first(where: { $0.webAddress == address })
            else { continue }
            // The only service of an app is the same service under any name.
            let isOnly: Bool = present.count == 1 && spec.services.count == 1
            guard let index: Int = spec.services.firstIndex(where: { isOnly || $0.name == owner.name }) else {
                continue
            }
            request.project?.domains.append(spec.services[index].name == owner.name ? text : "\(address)")
            guard !spec.routes.contains(where: { $0.webAddress == address }) else { continue }
            route.spec.service = spec.services[index].name
            if let port: UInt16 = route.spec.port, !text.drop(while: { $0 != "=" }).contains(":") {
                route.spec.port = try await following(port, from: owner, to: spec.services[index])
            }
            spec.services[index].routes?.append(route)
            spec.services[index].routes?.sort { $0.address < $1.address }
        }
    }

    /// A domain that names no port follows its service to a port that replaces the present one.
    /// - Returns: nil to take the port of the new image.
    private func following(_ port: UInt16, from old: ServiceSpec, to new: ServiceSpec) async throws -> UInt16? {
        func ports(_ spec: ServiceSpec) -> [UInt16] {
            spec.ports.filter { $0.protocol == .tcp }.map(\.containerPort) + spec.exposedPorts
        }
        let (before, after): ([UInt16], [UInt16]) = (ports(old), ports(new))
        guard after.isEmpty else {
            return before.contains(port) && !after.contains(port) ? after.first { !before.contains($0) } ?? port : port
        }
        guard before.isEmpty || new.publishesExposedPorts else { return port }
        let exposed: [UInt16]? = before.isEmpty ? try await ImageChoice(backend).ports(of: old) : before
        return exposed == [port] ? nil : port
    }

    /// Whether a route comes from `--domain`, so that the next deploy leaves it as it is.
    static func keeps(_ route: WebAddress, of key: ObjectKey, _ backend: NodeBackend) async throws -> Bool {
        guard let last: KeptProject = try await ProjectSeal(backend).lastProject(of: key) else { return false }
        let written: [WebAddress] = try last.domains.filter { last.sourceDomains?.contains($0) != true }.map(address)
        let environment: String? = try await backend.state.read { try $0.services(of: key).map(\.spec).environment }
        let names: ShortNames = try await ShortNames(for: written, in: key.namespace, backend)
        return written.contains { names.completed($0.inEnvironment(environment)) == route }
    }

    /// - Parameter domain: `DOMAIN[=SERVICE[:PORT]]`
    private static func address(of domain: String) throws -> WebAddress {
        try WebAddress(String(domain.prefix { $0 != "=" }))
    }

    /// A deploy that declares a route of `route create` for the first time does not open it.
    func keepAccess(in spec: inout AppSpec) async throws {
        let declared: Set<String> = Set(present.flatMap { $0.routes ?? [] }.map(\.address))
        for (index, service) in spec.services.enumerated() {
            for (place, given) in (service.routes ?? []).enumerated() where !declared.contains(given.address) {
                let (row, level): (WebRouteRow?, FeatureLevel) = try await backend.state.read {
                    (try $0.webRoute(given.webAddress), try $0.meta().level)
                }
                guard let row, row.app == key else { continue }
                var route: DeclaredRoute = given
                route.spec.users = given.spec.users ?? row.spec.users
                route.spec.allow = given.spec.allow ?? row.spec.allow
                if given.spec.forwardAuth == nil {
                    route.spec.forwardAuth = row.spec.forwardAuth
                    route.spec.forwardAuthHeaders = row.spec.forwardAuthHeaders
                }
                if level >= .level9 { route.markManualAccess(replacing: given) }
                spec.services[index].routes?[place] = route
            }
        }
    }

    /// A project writes a secret only if its own value has changed, so that it does not undo `secret set`.
    func keepReplacedSecrets(in request: inout PutAppRequest) async throws {
        guard request.project != nil else { return }
        let separate: Set<FileKey> = request.backupSecrets
        let used: Set<FileKey> = separate.union(request.services.flatMap(\.fileKeys))
        var marks: [String: String] = (last?.secretMarks ?? [:]).filter { used.contains(FileKey(.secret, $0.key)) }
        for file in request.files ?? [] where file.kind == .secret && file.shared != true {
            marks[file.name] = file.data.map { PutAppRequest.mark(of: $0.bytes) }
            guard let data: SecretBytes = file.data, try await isReplaced(file.key, data) else { continue }
            request.given?["\(file.key)"] = nil
            request.files?.removeAll { $0.key == file.key }
            if !separate.contains(file.key) { request.files?.append(AppFile(kind: .secret, name: file.name)) }
            RequestContext.current?.warn(
                "secret `\(file.name)` keeps the value of `secret set`, because the project still has the earlier one")
        }
        request.project?.secretMarks = marks.isEmpty ? nil : marks
    }

    /// Whether the project has deployed this content before, and the secret has another one by now.
    private func isReplaced(_ file: FileKey, _ data: SecretBytes) async throws -> Bool {
        let mark: String? = last?.secretMarks?[file.name]
        guard mark == nil ? !present.isEmpty : mark == PutAppRequest.mark(of: data.bytes) else { return false }
        let secret: ObjectKey = key.sibling(file.name)
        let (newest, earlier): (SecretVersionRow?, [SecretVersionRow]) = try await backend.state.read { view in
            let newest: SecretVersionRow? = try view.newestSecret(secret)
            // Without a mark, the kept releases have the versions that `secret set` has replaced.
            guard mark == nil, try view.replacedSecrets(of: key).versions[file] == newest?.version else {
                return (newest, [])
            }
            let versions: [UInt64] = try view.releases(of: key).flatMap(\.services).compactMap { $0.version(of: file) }
            return (newest, try Set(versions).compactMap { try view.secret(secret, version: $0) })
        }
        let store: SecretStore = SecretStore(backend)
        var wasDeployed: Bool = mark != nil
        for row in earlier where !wasDeployed { wasDeployed = try await store.isContent(data, of: row) }
        guard wasDeployed, let newest else { return false }
        return try await !store.isContent(data, of: newest)
    }
}
