// SPDX-License-Identifier: Apache-2.0
import Foundation

/// Clients that ask again and again, half of them by a new connection each time, half by one they keep.
final class RequestLoad: @unchecked Sendable {
    /// Where an app is asked, and for what.
    struct Door {
        var address = "127.0.0.1"
        var port: UInt16
        /// The domain of a web route.
        var host = "bench"
        /// Of each request; a server may take its time for it.
        var head = "GET /"
        var body = ""
        /// Between the pieces of a body, as a slow client sends it, and between messages.
        var pause: useconds_t = 0
        /// More than 0: the request opens a WebSocket, and is answered when so many messages have come back on it.
        var messages = 0
    }

    struct Counts {
        var sent = 0
        /// Without a whole answer of 200.
        var lost = 0
        /// A kept connection that ended before a byte of the answer: asked once more by a new one, as browsers and libraries do.
        var repeated = 0
    }

    private let lock = NSLock()
    private let done = DispatchGroup()
    private var isEnding = false
    private var total = Counts()
    private var seen: [String: Int] = [:]
    private var current = ""

    private enum Outcome: Equatable {
        case answered
        /// It never left: no port or descriptor was free here.
        case unsent
        /// The connection ended before a byte of the answer.
        case ended
        case lost(String)
    }

    /// A client that waits longer gives up, and the request is lost: nobody told it that there will be no answer.
    private static let patienceSeconds = 20

    /// - Parameter clients: spread evenly over the doors; an even number for each.
    /// - Parameter paceMilliseconds: from one request of a client to its next; 0 for no pause.
    init(_ doors: [Door], clients: Int, paceMilliseconds: Double = 0) {
        for number in 0..<clients {
            done.enter()
            let door = doors[number / 2 % doors.count]
            Thread.detachNewThread { [self] in
                defer { done.leave() }
                ask(door, keeps: number % 2 == 0, pace: paceMilliseconds)
            }
        }
    }

    /// What is being done to the app, for the faults seen from now on.
    func begin(_ step: String) { lock.withLock { current = step } }

    var counts: Counts { lock.withLock { total } }
    var faults: [String: Int] { lock.withLock { seen } }

    /// No client begins another request.
    func beginEnd() { lock.withLock { isEnding = true } }

    func end() -> Counts {
        beginEnd()
        done.wait()
        return counts
    }

    /// One request, by a connection of its own.
    static func isAnswered(_ port: UInt16) -> Bool { isAnswered(Door(port: port)) }
    static func isAnswered(_ door: Door) -> Bool {
        var kept: Connection?
        return exchange(&kept, door, keeps: false) == .answered
    }

    private var isOver: Bool { lock.withLock { isEnding } }

    private func ask(_ door: Door, keeps: Bool, pace: Double) {
        var kept: Connection?
        var due = now()
        while !isOver {
            // Up to a second that was lost is made up for.
            due = max(due + pace, now() - 1000)
            if case let early = due - now(), early > 0 { usleep(useconds_t(early * 1000)) }
            let isOld = kept != nil
            var outcome = send(&kept, door, keeps: keeps)
            var isRepeated = false
            if isOld, outcome == .ended {
                isRepeated = true
                outcome = send(&kept, door, keeps: keeps)
            }
            // Only this side's own faults are left over at the end.
            if outcome == .unsent { return }
            var fault: String?
            switch outcome {
            case .answered, .unsent: break
            case .ended: fault = "ended before an answer"
            case .lost(let why): fault = why
            }
            lock.withLock {
                total.sent += 1
                if isRepeated { total.repeated += 1 }
                if let fault {
                    total.lost += 1
                    let place = "\(door.head) of \(door.address):\(door.port), \(keeps ? "kept" : "new") connection"
                    seen["\(place)\(current.isEmpty ? "" : ", \(current)"): \(fault)", default: 0] += 1
                }
            }
            // Whoever is refused asks again, and not ten thousand times a second.
            if fault != nil { usleep(10_000) }
        }
    }

    /// Again and again while it is this side that cannot.
    private func send(_ kept: inout Connection?, _ door: Door, keeps: Bool) -> Outcome {
        var outcome = Self.exchange(&kept, door, keeps: keeps)
        while outcome == .unsent, !isOver {
            usleep(10_000)
            outcome = Self.exchange(&kept, door, keeps: keeps)
        }
        return outcome
    }

    private static func exchange(_ kept: inout Connection?, _ door: Door, keeps: Bool) -> Outcome {
        let connection: Connection
        if let old = kept {
            connection = old
            kept = nil
        } else {
            let descriptor = Connection.open(door.address, door.port, seconds: patienceSeconds)
            if [-EADDRNOTAVAIL, -EMFILE, -ENFILE, -ENOBUFS, -ENOMEM].contains(descriptor) { return .unsent }
            guard descriptor >= 0 else {
                let why = descriptor == -EINPROGRESS ? "no answer" : String(cString: strerror(-descriptor))
                return .lost("not taken: \(why)")
            }
            connection = Connection(descriptor: descriptor)
        }
        if door.messages > 0 { return converse(connection, door) }
        var first: String?
        do {
            var head = "\(door.head) HTTP/1.1\r\nHost: \(door.host)\r\n"
            if !keeps { head += "Connection: close\r\n" }
            if !door.body.isEmpty { head += "Content-Length: \(door.body.utf8.count)\r\n" }
            try connection.write(Array("\(head)\r\n".utf8))
            var rest = Array(door.body.utf8)[...]
            while !rest.isEmpty {
                let piece = rest.prefix(door.pause > 0 ? max(1, door.body.utf8.count / 20) : rest.count)
                try connection.write(Array(piece))
                rest = rest.dropFirst(piece.count)
                if door.pause > 0 { usleep(door.pause) }
            }
            let status = try connection.line()
            first = status
            var isLast = !keeps
            while case let line = try connection.line(), !line.isEmpty {
                if line.lowercased() == "connection: close" { isLast = true }
            }
            // The rest of a proxy's refusal would be taken for the next answer.
            guard status.hasSuffix("200 OK") else { return .lost(status) }
            _ = try connection.read(2)
            if !isLast { kept = connection }
            return .answered
        } catch is SilentPeer {
            return .lost("no \(first == nil ? "answer" : "end of the answer") within \(patienceSeconds) s")
        } catch {
            return first == nil ? .ended : .lost("ended within its answer")
        }
    }

    /// A WebSocket (RFC 6455) from its upgrade to its closing frames. The key is the RFC's example, the one the server knows.
    private static func converse(_ connection: Connection, _ door: Door) -> Outcome {
        do {
            let head =
                "\(door.head) HTTP/1.1\r\nHost: \(door.host)\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                + "Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
            try connection.write(Array(head.utf8))
            let status = try connection.line()
            guard status.hasPrefix("HTTP/1.1 101") else { return .lost(status) }
            while !(try connection.line()).isEmpty {}
            // Binary messages of two bytes, then the close with code 1000.
            let messages: [(kind: UInt8, bytes: [UInt8])] = (0..<door.messages).map { (0x82, [0, UInt8($0 % 256)]) }
            for (kind, bytes) in messages + [(0x88, [0x03, 0xe8])] {
                let mask = (0..<4).map { _ in UInt8.random(in: 0...255) }
                let masked: [UInt8] = zip(bytes, mask).map { $0 ^ $1 }
                try connection.write([kind, 0x82] + mask + masked)
                guard try connection.read(4) == [kind, 2] + bytes else { return .lost("another message came back") }
                if kind == 0x82 { usleep(door.pause) }
            }
            return .answered
        } catch is SilentPeer {
            return .lost("no message within \(patienceSeconds) s")
        } catch {
            return .lost("ended without a closing frame")
        }
    }
}
