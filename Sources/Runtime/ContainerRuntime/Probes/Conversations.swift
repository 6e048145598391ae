// SPDX-License-Identifier: Apache-2.0

/// Which of a server's connections are WebSockets in use, or may still turn out to be, from one look to the next. Pure.
struct Conversations {
    /// So long a connection that is in use is listened to.
    private static let listenMilliseconds: UInt32 = 1000
    /// A WebSocket whose client pauses for longer is not waited for: most stay open for hours.
    private static let pauseMillisecondsMax: UInt32 = 2000
    /// Who has spoken so often without a frame speaks something else; once may be the upgrade.
    private static let othersMax = 2

    private var webSockets: Set<UInt64> = []
    private var others: [UInt64: (received: UInt64, times: Int)] = [:]

    /// - Parameters:
    ///   - framed: who has sent frames since the look before.
    ///   - age: since the first look.
    /// - Returns: how many are waited for.
    mutating func look(
        at connections: [OpenRequests.Connection], framed: Set<WebSocketFrames.Client>, age: Duration
    ) -> Int {
        var count = 0
        for connection in connections {
            guard let silence = connection.silentMilliseconds else { continue }
            if framed.contains(connection.client) { webSockets.insert(connection.id) }
            if webSockets.contains(connection.id) {
                if silence < Self.pauseMillisecondsMax { count += 1 }
            } else if age < .milliseconds(Self.listenMilliseconds), silence < Self.listenMilliseconds {
                var other = others[connection.id] ?? (connection.received, 0)
                if other.received != connection.received { other = (connection.received, other.times + 1) }
                others[connection.id] = other
                if other.times < Self.othersMax { count += 1 }
            }
        }
        return count
    }
}
