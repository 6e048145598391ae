// SPDX-License-Identifier: Apache-2.0

/// Removes bandwidth probes from the HTTP/2 bytes of a Go client.
///
/// The client sends a new probe whenever the last one is answered and data arrives, but NIO closes a connection after
/// 200 pings in 30 seconds. Once a probe stays unanswered, the client sends no more and keeps its window.
struct PingFilter: Sendable {
    private static let probe: [UInt8] = [0, 0, 8, pingType, 0, 0, 0, 0, 0, 2, 4, 16, 16, 9, 14, 7, 7]
    private static let pingType: UInt8 = 6
    private static let headerSize: Int = 9
    private static let probesMax: Int = 50

    /// The bytes until the next frame. The first one follows the connection's preface.
    private var untilFrame: Int = 24
    /// The start of a frame that is too short to judge.
    private var held: [UInt8] = []
    private var probes: Int = 0

    mutating func filter(_ bytes: [UInt8]) -> [UInt8] {
        var rest = (held + bytes)[...]
        var passed: [UInt8] = []
        while true {
            let count = min(untilFrame, rest.count)
            passed += rest.prefix(count)
            rest = rest.dropFirst(count)
            untilFrame -= count
            let head = Array(rest.prefix(Self.probe.count))
            guard head.count >= Self.headerSize, head[3] != Self.pingType || head.count == Self.probe.count else {
                held = head
                return passed
            }
            if head == Self.probe { probes += 1 }
            if head == Self.probe, probes > Self.probesMax {
                rest = rest.dropFirst(head.count)
            } else {
                untilFrame = Self.headerSize + head.prefix(3).reduce(0) { $0 << 8 | Int($1) }
            }
        }
    }
}
