// SPDX-License-Identifier: Apache-2.0
internal import Model

/// What the host's resolv.conf said at the last look.
struct HostResolvers: Sendable {
    struct Settings: Hashable, Sendable {
        var servers: [String]
        var searchDomains: [String]
    }

    private var known: Settings?
    private var wasEmpty = false

    init() {}

    /// Has the name server look at the file, which costs a `stat` while it stays as it is.
    /// - Returns: what it says now, if that is not what it said before; nil at the first look.
    mutating func change(_ names: any NameService) async -> Settings? {
        let domains: [String] = await names.searchDomains()
        return change(to: Settings(servers: names.lookups().upstreams, searchDomains: domains))
    }

    /// True once each time that the file has come to name no server, also at the first look.
    mutating func becameEmpty() -> Bool {
        let before: Bool = wasEmpty
        wasEmpty = known?.servers.isEmpty ?? false
        return wasEmpty && !before
    }

    mutating func change(to settings: Settings) -> Settings? {
        let before: Settings? = known
        known = settings
        return before == nil || before == settings ? nil : settings
    }
}
