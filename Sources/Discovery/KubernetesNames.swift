// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Names that programs written for Kubernetes expect.
extension Table {
    private static let suffixes: [[UInt8]] = ["svc.cluster.local", "svc"].compactMap { DNSName($0)?.wire }
    private static let kubeDNS: Set<[UInt8]> = Set(
        ["", ".svc", ".svc.cluster.local"].compactMap { DNSName("kube-dns.kube-system\($0)")?.wire })

    /// Charts name it as the `resolver` of nginx, for example.
    static func isKubeDNS(_ name: [UInt8]) -> Bool { name.count > 20 && name[0] == 8 && kubeDNS.contains(name) }

    /// `NAME.NAMESPACE` of `NAME.NAMESPACE.svc` or `NAME.NAMESPACE.svc.cluster.local`.
    static func clusterLocal(_ name: [UInt8]) -> ArraySlice<UInt8>? {
        guard let first = DNSName.split(name[...]), let second = DNSName.split(first.rest),
            suffixes.contains(where: { $0.elementsEqual(second.rest) })
        else { return nil }
        return name[..<(name.count - second.rest.count)]
    }

    /// One entry for each headless name of a namespace, with the replicas of all services that have the name.
    static func headless(_ services: [NamedService]) -> [ObjectKey: ServiceAddresses] {
        var merged: [ObjectKey: NamedService] = [:]
        for service in services {
            guard let discovery = service.discovery else { continue }
            for name in (discovery.headless ?? []) + (discovery.unready ?? []) {
                var own = service
                own.vip = nil
                if discovery.unready?.contains(name) == true { own.endpoints += service.replicas.values }
                let key = ObjectKey(namespace: service.app.namespace, name: name)
                var all = merged[key] ?? own
                all.endpoints = Set(all.endpoints + own.endpoints).sorted()
                all.hosts.merge(own.hosts) { first, _ in first }
                merged[key] = all
            }
        }
        return merged.mapValues(ServiceAddresses.init)
    }
}

extension NamedService {
    /// `db-0.db.default.svc.cluster.local` in wire form, for a replica that has such a name.
    func hostName(at address: IPv4Address) -> [UInt8]? {
        guard let domainName, let host = hosts.first(where: { $0.value == address })?.key else { return nil }
        return DNSName("\(host).\(domainName)")?.wire
    }
}
