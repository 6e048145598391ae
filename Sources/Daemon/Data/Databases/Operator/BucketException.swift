// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import Findings
internal import Model
internal import Orchestrator
internal import Store

/// The replicas connect to their bucket themselves, and its server may be a Compose project, such as MinIO.
enum BucketException {
    /// The exception that lets a database reach that server; nil if it needs none.
    ///
    /// Only within its namespace, where any deployed app can join the project's network anyway.
    static func change(for database: ServiceRow, to repository: DatabaseRepository, _ state: StateView) throws
        -> Change?
    {
        guard let endpoint: String = repository.bucket.endpoint, try state.meta().level >= .level9 else { return nil }
        let address: BucketHost = try BucketHost(endpoint)
        let parts: [Substring] = address.authority.split(separator: ":")
        let host: String = parts.first?.lowercased() ?? ""
        let number: UInt16 = parts.dropFirst().first.flatMap { UInt16($0) } ?? (address.isSecure ? 443 : 80)
        let neighbours: [ServiceRow] = try state.services(namespace: database.app.namespace)
        let named: ServiceRow? = try Callees.resolve(host, from: database.app) { key in
            neighbours.filter { $0.app == key }
        }
        guard let server: ServiceRow = named ?? neighbours.first(where: { $0.vip?.description == host }) else {
            return nil
        }
        let rules: Reachability = Reachability([], try Reachability.Rules(state))
        let (port, callee): (HostPort, Reachability.Member) = (HostPort(number, protocol: .tcp), .init(server))
        guard !rules.isRestricted(callee), !rules.defaultPassage(from: .init(database), to: callee).allows(port) else {
            return nil
        }
        let spec: NetworkPolicySpec = NetworkPolicySpec(
            to: PolicyTarget(app: server.app.name, service: server.name, port: port),
            from: [.app(database.app.name, service: database.name)], exception: .user)
        let key: ObjectKey = try state.freePolicyKey("backups-of-\(database.app.name)", in: database.app.namespace)
        return .changeTenantPolicy(.putIngress(policy: key, spec: spec))
    }
}
