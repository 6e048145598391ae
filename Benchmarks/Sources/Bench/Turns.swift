// SPDX-License-Identifier: Apache-2.0

/// One figure of ours and of a peer, taken turn by turn.
struct Turns {
    enum Side { case ours, peer }

    private(set) var ours = Samples()
    private(set) var peer = Samples()

    /// Nobody always comes first.
    static func order(in round: Int) -> [Side] { round.isMultiple(of: 2) ? [.ours, .peer] : [.peer, .ours] }

    /// Round 0 warms both and does not count.
    mutating func add(_ value: Double, of side: Side, in round: Int) {
        guard round > 0 else { return }
        switch side {
        case .ours: ours.add(value)
        case .peer: peer.add(value)
        }
    }
}

extension Report {
    /// Of milliseconds; without the peer where it had no turn.
    func row(_ what: String, _ turns: Turns, beside name: String, aim: String) {
        let peer: (name: String, samples: Samples)? = turns.peer.isEmpty ? nil : (name: name, samples: turns.peer)
        row(what, unit: "ms", ours: turns.ours, peer: peer, aim: aim)
    }
}
