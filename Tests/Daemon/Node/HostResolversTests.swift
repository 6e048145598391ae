// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import NodeAgent

@Suite struct HostResolversTests {
    @Test func `a change of the host's name servers or search domains is told once`() {
        let first = HostResolvers.Settings(servers: ["192.0.2.1"], searchDomains: [])
        let second = HostResolvers.Settings(servers: ["192.0.2.2"], searchDomains: [])
        let third = HostResolvers.Settings(servers: ["192.0.2.2"], searchDomains: ["lan"])
        var resolvers = HostResolvers()
        var told: [HostResolvers.Settings] = []
        for settings in [first, first, second, second, third, third] {
            if let change = resolvers.change(to: settings) { told.append(change) }
        }
        expectEqual(told, [second, third])
    }

    @Test func `a file without name servers is told once, also at the first look`() {
        let looks: [[String]] = [[], [], ["192.0.2.1"], []]
        var resolvers = HostResolvers()
        var told: [Bool] = []
        for servers in looks {
            _ = resolvers.change(to: HostResolvers.Settings(servers: servers, searchDomains: []))
            told.append(resolvers.becameEmpty())
        }
        expectEqual(told, [true, false, false, true])
    }
}
