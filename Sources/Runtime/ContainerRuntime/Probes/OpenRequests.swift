// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Workers

/// What the servers of a network namespace were asked and have not answered, as the kernel's connections tell: the last bytes of
/// such a connection came in, or an answer has not wholly left or still comes piece by piece. Nothing of the program is touched.
///
/// A new connection counts as asked, too: its request is on the way, and a server that ends resets what it has not
/// taken yet. So does a WebSocket whose client goes on talking.
///
/// A guess where a protocol has no answers: who waits for the end bounds the time.
final class OpenRequests: Sendable {
    struct Connection: Hashable, Sendable {
        /// The kernel's own number of it.
        var id: UInt64
        var client: WebSocketFrames.Client
        /// Bytes so far.
        var received: UInt64
        var answered: UInt64
        var isOpen: Bool
        /// Since its client's last byte; nil unless it is established.
        var silentMilliseconds: UInt32?

        /// Whether this is still the request of an earlier look: an upload or a download may have gone on meanwhile.
        func isSame(as earlier: Connection) -> Bool { received == earlier.received || answered == earlier.answered }
    }

    /// What came later is waited for no longer than this: a busy server always has something open.
    static let laterOnes = Duration.seconds(1)
    /// Between two looks that find nothing open: what was under way at the first has come by the second.
    static let arrival = Duration.milliseconds(10)
    /// Who was told something so long ago and said nothing does not mean to.
    private static let silentMillisecondsMax: UInt32 = 60_000
    /// Who has connected so long ago and said nothing keeps the connection for later, as browsers do.
    private static let newMillisecondsMax: UInt32 = 1000
    /// What a server still sent so long after it was asked may be a piece of a stream.
    private static let streamMillisecondsMin: UInt32 = 100
    /// A stream that pauses for longer counts as over: nothing else tells it from a slow answer on a connection that is kept.
    private static let streamPauseMillisecondsMax: UInt32 = 2000
    /// The kernel repeats its first answer after a second, and after two more: who is there has heard one of them.
    private static let repeatsMax: UInt8 = 1

    private let sockets: SocketList
    private let ports: Set<UInt16>

    /// - Parameters:
    ///   - sockets: of the namespace; nobody else asks them meanwhile.
    ///   - ports: of its servers.
    init(_ sockets: SocketList, ports: Set<UInt16>) {
        self.sockets = sockets
        self.ports = ports
    }

    /// Waits until nothing is open, at most so long.
    /// - Parameter listen: for WebSockets of the namespace; called only when somebody is connected.
    func end(withinMilliseconds limit: Int64, listen: () async -> WebSocketFrames? = { nil }) async -> ProbeResult {
        let begun = ContinuousClock.now
        let deadline = begun + .milliseconds(limit)
        var first: [UInt64: Connection] = [:]
        var haveArrived = false
        var pause = Duration.milliseconds(5)
        var frames: WebSocketFrames?
        var conversations = Conversations()
        while true {
            let age = ContinuousClock.now - begun
            let all = await Blocking.run { self.connections() }
            if frames == nil, !haveArrived, !all.isEmpty { frames = await listen() }
            var talking = 0
            if let frames { talking = conversations.look(at: all, framed: frames.heard(), age: age) }
            let open = all.filter(\.isOpen)
            if !haveArrived {
                first.merge(open.map { ($0.id, $0) }) { earlier, _ in earlier }
                haveArrived = age >= Self.arrival
            }
            let isWaitedFor = open.contains { now in first[now.id].map(now.isSame) ?? false }
            if haveArrived, talking == 0, open.isEmpty || !isWaitedFor && age >= Self.laterOnes {
                return ProbeResult(.passed)
            }
            guard ContinuousClock.now < deadline else {
                return open.isEmpty
                    ? ProbeResult(.passed) : ProbeResult(.failed, "\(plural(open.count, "request")) did not complete")
            }
            do { try await Task.sleep(for: min(pause, deadline - .now)) } catch { return ProbeResult(.passed) }
            pause = min(pause * 3 / 2, .milliseconds(100))
        }
    }

    // MARK: - The kernel's answers (linux/inet_diag.h)

    /// Of the ports asked for; none where the kernel does not tell. Connected, about to be, or being answered.
    func connections() -> [Connection] {
        var found: [Connection] = []
        let states: [SocketList.State] = [.established, .opening, .finWait1, .closeWait, .lastAck]
        _ = sockets.each(.tcp, in: states, withFigures: true) { message in
            guard let connection = Self.connection(message), ports.contains(connection.client.serverPort) else {
                return
            }
            found.append(connection)
        }
        return found
    }

    static func connection(_ message: UnsafeRawBufferPointer) -> Connection? {
        guard message.count >= 72 else { return nil }
        func word(_ offset: Int) -> UInt32 { message.loadUnaligned(fromByteOffset: offset, as: UInt32.self) }
        let id = UInt64(word(48)) << 32 | UInt64(word(44))
        func port(_ offset: Int) -> UInt16 { UInt16(message[offset]) << 8 | UInt16(message[offset + 1]) }
        let client = WebSocketFrames.Client(
            address: word(message[0] == AF_INET ? 24 : 36), port: port(6), serverPort: port(4))
        let state = SocketList.State(rawValue: UInt32(message[1]))
        if state == .opening {
            // Without figures, but with how often the kernel has repeated its answer.
            return Connection(id: id, client: client, received: 0, answered: 0, isOpen: message[3] <= repeatsMax)
        }
        let isClosing = state == .finWait1 || state == .lastAck
        let (unread, unsent) = (word(56), word(60))
        // INET_DIAG_INFO, a tcp_info; older kernels give less of it.
        guard let info = SocketList.attribute(2, of: message), info.count >= 136 else { return nil }
        func time(_ offset: Int) -> UInt32 { info.loadUnaligned(fromByteOffset: offset, as: UInt32.self) }
        let (sentAgo, receivedAgo) = (time(44), time(52))
        let answered = info.loadUnaligned(fromByteOffset: 120, as: UInt64.self)
        let received = info.loadUnaligned(fromByteOffset: 128, as: UInt64.self)
        // Within one tick of the kernel's clock only the first request of a connection can be told from its answer.
        let isAsked =
            received > 0 && receivedAgo < silentMillisecondsMax
            && (receivedAgo < sentAgo || receivedAgo == sentAgo && answered == 0 && unsent == 0)
        // Until something comes, the kernel counts from the connection's beginning.
        let isNew = state == .established && received == 0 && receivedAgo < newMillisecondsMax
        let isStreaming =
            received > 0 && answered > 0 && sentAgo < streamPauseMillisecondsMax
            && receivedAgo >= sentAgo + streamMillisecondsMin
        // The end of a connection counts as a byte.
        let isOpen = isClosing ? unsent > 1 : unread > 0 || unsent > 0 || isAsked || isNew || isStreaming
        return Connection(
            id: id, client: client, received: received, answered: answered, isOpen: isOpen,
            silentMilliseconds: state == .established ? receivedAgo : nil)
    }
}
