// SPDX-License-Identifier: Apache-2.0
internal import Model
public import Store

/// The exceptions to the default isolation of projects and namespaces, indexed by both ends. Pure.
public struct NetworkExceptions: Hashable, Sendable {
    struct Entry: Hashable, Sendable {
        var row: NetworkPolicyRow
        /// Exceptions with the same callers share it.
        var zone: Zone
    }

    /// A caller's place in the zone of an exception.
    struct Pass: Hashable, Sendable {
        var zone: Zone
        /// Nil for all services of the caller.
        var service: String?
        var port: HostPort?
    }

    private var byTarget: [ObjectKey: [Entry]] = [:]
    private var byApp: [ObjectKey: [Pass]] = [:]
    /// Also under `*`.
    private var byNamespace: [String: [Pass]] = [:]
    /// The services that publish their ports although they are only on internal networks.
    private var keptPorts: [ObjectKey: Set<String?>] = [:]

    var isEmpty: Bool { byTarget.isEmpty }
    var namesApps: Bool { !byApp.isEmpty }

    public init(_ rows: [NetworkPolicyRow] = []) {
        var zones: Set<Zone> = []
        for row in rows {
            let (namespace, spec): (String, NetworkPolicySpec) = (row.key.namespace, row.spec)
            let target: ObjectKey = ObjectKey(namespace: namespace, name: spec.to.app)
            if spec.from.contains(where: \.isOutside) {
                keptPorts[target, default: []].insert(spec.to.service)
                continue
            }
            let isOpen: Bool = spec.to.port == nil && spec.from.contains(.allNamespaces)
            let callers: [String] = spec.from.map { if case .app = $0 { "\(namespace)/\($0)" } else { "\($0)" } }
            let zone: Zone = isOpen ? .everyone : Zone("exception \(callers) \(spec.to.port?.description ?? "")")
            byTarget[target, default: []].append(Entry(row: row, zone: zone))
            guard !isOpen, zones.insert(zone).inserted else { continue }
            for caller in spec.from {
                switch caller {
                case .app(let name, let service):
                    let pass: Pass = Pass(zone: zone, service: service, port: spec.to.port)
                    byApp[ObjectKey(namespace: namespace, name: name), default: []].append(pass)
                case .namespace(let name): byNamespace[name, default: []].append(Pass(zone: zone, port: spec.to.port))
                case .clients: break
                }
            }
        }
    }

    /// Named networks were closed before the upgrade too, and an exception for a namespace opens no project.
    func entries(for callee: Reachability.Member) -> [Entry] {
        if byTarget.isEmpty { return [] }
        let own: [Entry] = byTarget[callee.app, default: []].filter {
            ($0.row.spec.to.service ?? callee.service) == callee.service
        }
        if callee.networks != nil { return own.filter { $0.row.spec.exception == .user } }
        if callee.projectNetwork != nil { return own }
        let whole: ObjectKey = ObjectKey(namespace: callee.app.namespace, name: PolicyTarget.wholeNamespace.app)
        return own + byTarget[whole, default: []]
    }

    /// - Parameter job: whose run the caller is; nil for an app.
    func passes(of caller: Reachability.Member, as job: ObjectKey?) -> [Pass] {
        if byTarget.isEmpty { return [] }
        let named: [Pass] = byApp[caller.app, default: []] + (job.flatMap { byApp[$0] } ?? [])
        return named.filter { ($0.service ?? caller.service) == caller.service }
            + byNamespace[caller.app.namespace, default: []] + byNamespace["*", default: []]
    }

    func keepsPorts(of service: String, in app: ObjectKey) -> Bool { keptPorts[app]?.contains(service) == true }
}
