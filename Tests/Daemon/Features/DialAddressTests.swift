// SPDX-License-Identifier: Apache-2.0
import DaemonSupport
import Expectations
import Replication
import Testing

@Suite struct DialAddressTests {
    @Test func `a peer is dialled at its announced address, else at a suggested one, else at the recorded one`() {
        var addresses = DialAddresses<Int>()
        addresses.recorded = [Peer(id: 1, name: "a", address: PeerAddress(host: "recorded"))]
        let steps: [(expected: String, change: (inout DialAddresses<Int>) -> Void)] = [
            ("recorded", { $0.suggested[.search] = [2: PeerAddress(host: "another member")] }),
            ("found", { $0.suggested[.search] = [1: PeerAddress(host: "found")] }),
            ("requested", { $0.suggested[.request] = [1: PeerAddress(host: "requested")] }),
            ("old", { $0.opened(1, by: 1, announcing: PeerAddress(host: "old")) }),
            ("new", { $0.opened(2, by: 1, announcing: PeerAddress(host: "new")) }),
            ("new", { $0.opened(3, by: 1, announcing: PeerAddress(host: "new")) }),
            ("new", { $0.suggested = [:] }),
            ("new", { $0.closed(2, by: 1) }),
            // The connection from before the move is still open, but its address does not come back.
            ("recorded", { $0.closed(3, by: 1) }),
        ]
        var dialled: [String] = []
        for step in steps {
            step.change(&addresses)
            dialled += addresses.peers.map { $0.address.host }
        }
        expectEqual(dialled, steps.map { $0.expected })
    }
}
