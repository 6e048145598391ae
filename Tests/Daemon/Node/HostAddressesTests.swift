// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import DaemonSupport

@Suite struct HostAddressesTests {
    @Test func `the default route's link goes before others, and one with a carrier before one without`() {
        let held: [HostAddresses.Held] = [
            HostAddresses.Held(link: "lo", address: "127.0.0.1", isLoopback: true, hasCarrier: true),
            HostAddresses.Held(link: "virbr0", address: "192.168.122.1", isLoopback: false, hasCarrier: false),
            HostAddresses.Held(link: "docker0", address: "172.17.0.1", isLoopback: false, hasCarrier: true),
            HostAddresses.Held(link: "eth0", address: "192.0.2.10", isLoopback: false, hasCarrier: true),
        ]
        expectEqual(HostAddresses.primary(among: held, uplinks: ["eth0"]), "192.0.2.10")
        expectEqual(HostAddresses.primary(among: held, uplinks: []), "172.17.0.1")
        expectEqual(HostAddresses.primary(among: [held[0], held[1]], uplinks: []), "192.168.122.1")
        expectEqual(HostAddresses.primary(among: [held[0]], uplinks: []), "127.0.0.1")
    }

    @Test func `only default routes name an uplink`() {
        let lines: [String] = [
            "tun0\t00000000\t00000000\t0001\t0\t0\t0\t00000080\t0\t0\t0",
            "eth0\t00000000\t010200C0\t0003\t0\t0\t0\t00000000\t0\t0\t0",
            "eth1\t000200C0\t00000000\t0001\t0\t0\t0\t00FFFFFF\t0\t0\t0",
        ]
        expectEqual(HostAddresses.uplinks(in: lines.joined(separator: "\n")), ["eth0"])
    }

    @Test func `nobody waits for all addresses or for a name`() {
        #expect(!HostAddresses.lacks("0.0.0.0"))
        #expect(!HostAddresses.lacks("node1.example"))
    }
}
