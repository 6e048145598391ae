// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Where a container looks for a name without a dot. Pure.
enum SearchDomains {
    /// As many as every C library takes.
    private static let countMax = 6
    /// Of the whole line; musl passes over a longer one.
    private static let bytesMax = 240

    /// Those that a service names stand in place of the host's, and none of them is left out.
    static func list(for app: ObjectKey, options: ContainerOptions?, host: [String]) -> [String] {
        let own = options?.dnsSearch?.filter { $0 != "." }
        // It asks its servers itself, which know nothing of the cluster.
        if options?.network == .host, options?.dns != nil { return own ?? host }
        guard let own else { return list(for: app, host: host) }
        let ours = own.isEmpty ? [] : domains(of: app)
        return ours + own.filter { !ours.contains($0) }
    }

    private static func domains(of app: ObjectKey) -> [String] {
        let namespace = "\(app.namespace).\(NameTable.zone)"
        return ["\(app.name).\(namespace)", namespace]
    }

    /// None where the host has none: the name server knows what a short name means to whoever asks, and one question is
    /// enough. Where the host has some, ours stand before them, as a resolver asks for the name alone last.
    static func list(for app: ObjectKey, host: [String]) -> [String] {
        guard !host.isEmpty else { return [] }
        var domains = Self.domains(of: app)
        var bytes = domains.reduce(0) { $0 + $1.utf8.count + 1 }
        for domain in host where !domains.contains(domain) {
            bytes += domain.utf8.count + 1
            guard domains.count < countMax, bytes <= bytesMax else { break }
            domains.append(domain)
        }
        return domains
    }
}
