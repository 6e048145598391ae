// SPDX-License-Identifier: Apache-2.0

/// What people told a daemon about registries: how each is reached. Hosts are `host[:port]`, canonical.
public struct RegistrySettings: Hashable, Sendable {
    /// TLS with whatever certificate they show, plain http where they do not speak it.
    public var insecure: Set<String>
    /// File with the authorities of a registry's certificate, PEM, by host: believed beside those of the system.
    public var authorities: [String: String]
    /// Addresses, `https://host[:port]`, that are asked before a registry, by its host, in that order.
    public var mirrors: [String: [String]]
    /// Docker credential programs, by the `ScopedName` of a host. The owner `*` stands for all namespaces and the cluster.
    public var credentialHelpers: [String: String] = [:]

    public init(
        insecure: Set<String> = [], authorities: [String: String] = [:], mirrors: [String: [String]] = [:]
    ) {
        self.insecure = insecure
        self.authorities = authorities
        self.mirrors = mirrors
    }

    public enum Scheme: String, Hashable, Sendable { case https, http }

    /// One host that may have a registry's images.
    public struct Source: Hashable, Sendable {
        /// Whose login is good there, and whose authorities are believed.
        public var host: String
        /// Nil: to be found out, TLS first.
        public var scheme: Scheme?
        public var isMirror: Bool
        /// The namespace on whose behalf the node asks; nil for the cluster.
        public var owner: String?

        public init(host: String, scheme: Scheme?, isMirror: Bool = false) {
            self.host = host
            self.scheme = scheme
            self.isMirror = isMirror
        }
    }

    /// Where a registry's images are asked for: its mirrors as they were given, then the registry itself.
    public func sources(of registry: String) -> [Source] {
        let name = RegistryName.canonical(registry)
        let mirrors = (mirrors[name] ?? []).map { address in
            Source(
                host: RegistryName.canonical(RegistryName.host(of: address)),
                scheme: address.lowercased().hasPrefix("http://") ? .http : .https, isMirror: true)
        }
        return mirrors + [source(of: name)]
    }

    /// The registry itself.
    /// - Parameter registry: a host, or a `ScopedName` of one.
    public func source(of registry: String) -> Source {
        let scoped = ScopedName(registry)
        let name = RegistryName.canonical(scoped.name)
        var source = Source(host: name, scheme: isChecked(name) ? .https : nil)
        source.owner = scoped.owner
        return source
    }

    /// The program that gives logins for a host, or for a `ScopedName` of one. It acts with the node's identity, so a
    /// namespace may use it only if the administrator has said so.
    public func credentialHelper(for registry: String) -> String? {
        let shared: String = ScopedName(owner: "*", name: ScopedName(registry).name).description
        return credentialHelpers[registry] ?? credentialHelpers[shared]
    }

    /// A namespace may not make the node call its own loopback or link-local addresses, except for a registry that the
    /// administrator has named in these settings.
    public func avoidsLocalAddresses(_ source: Source) -> Bool {
        source.owner != nil && !insecure.contains(source.host) && authorities[source.host] == nil
    }

    /// Whether a certificate must be one for that host, of an authority that is believed.
    public func isChecked(_ host: String) -> Bool {
        let name = RegistryName.canonical(host)
        if insecure.contains(name) { return false }
        // Nobody else hears what is said on loopback; whoever names an authority means it.
        return !RegistryName.isLoopback(name) || authorities[name] != nil
    }
}
