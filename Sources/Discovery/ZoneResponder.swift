// SPDX-License-Identifier: Apache-2.0
internal import NIOCore
internal import Synchronization

/// The zone and the rate limit of a server that faces the internet.
final class ZoneResponder: Sendable {
    private let zone: Mutex<PublicZone>
    private let limiter: Mutex<ResponseLimiter> = Mutex(ResponseLimiter(seed: .random(in: .min ... .max)))
    private let start: ContinuousClock.Instant = .now

    init(_ zone: PublicZone) { self.zone = Mutex(zone) }

    func publish(_ new: PublicZone) { zone.withLock { $0 = new } }

    /// It can only answer or drop, so no query reaches the internal names or an upstream server.
    func respond(to packet: ByteBuffer, from client: UInt32?, overTCP: Bool, name: inout [UInt8]) -> ByteBuffer? {
        let now = Int64((ContinuousClock.now - start) / .milliseconds(1))
        let verdict = overTCP ? .answer : limiter.withLock { $0.admit(client ?? 0, now: now) }
        guard verdict != .drop else { return nil }
        var response: ByteBuffer
        switch DNSQuery.parse(packet, name: &name) {
        case .ignored: return nil
        case .malformed(let id, let flags): response = Responder.formatError(id: id, flags: flags, packet)
        case .query(let query):
            if let refusal = Responder.refusal(ofUnsupported: query, packet) {
                response = refusal
            } else if verdict == .truncate {
                response = ZoneAnswer.truncated(query, packet)
            } else {
                let limit = Responder.limit(query, overTCP: overTCP)
                response = ZoneAnswer.make(query, packet, name: name, in: zone.withLock { $0 }, limit: limit)
            }
        }
        let flags = response.getInteger(at: 2, as: UInt16.self) ?? 0
        response.setInteger(flags & ~DNSFlags.recursionAvailable, at: 2)
        return response
    }
}
