// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import NIOCore

/// What a name that leads out of the cluster stands for.
struct ExternalRecord: Sendable {
    enum Goal: Hashable, Sendable {
        case address(IPAddress)
        /// Known to the name servers of the host.
        case host(DNSName)
    }

    let goal: Goal
    let port: HostPort?
    /// What everybody finds it by.
    let name: DNSName

    /// Nil for a host that no name server could be asked about.
    /// - Parameter name: wire form without the zone.
    init?(_ external: ExternalName, at name: [UInt8]) {
        switch external.place.host {
        case .address(let address): goal = .address(address)
        case .name(let text):
            guard let host = DNSName(text) else { return nil }
            goal = .host(host)
        }
        port = external.place.port
        self.name = DNSName(uncheckedWire: name + Table.zone.wire)
    }

    /// The host that has to be asked about before there is an answer; nil when all is known here.
    func awaited(for type: UInt16) -> DNSName? {
        guard case .host(let host) = goal, type == DNSType.a || type == DNSType.aaaa else { return nil }
        return host
    }
}

extension Responder {
    /// What a name that stands for a host elsewhere answers with, once somebody has said what that has.
    /// - Parameter found: the whole answer for the host; nil when there was none.
    static func followed(
        _ query: DNSQuery, _ packet: ByteBuffer, to host: DNSName, _ found: ByteBuffer?,
        limit: Int
    ) -> ByteBuffer {
        guard let found, let message = try? DNSMessage.decode(Array(found.readableBytesView)),
            message.rcode == DNSRcode.noError || message.rcode == DNSRcode.noSuchName
        else { return refusal(query, packet, DNSRcode.serverFailure) }
        var answer = Answer(query, packet, limit: limit)
        answer.finishAlias(host, message)
        return answer.buffer
    }
}

extension Upstream {
    /// As `answer`, for a name of ours that stands for `host`.
    func follow(
        _ query: DNSQuery, to host: DNSName, _ packet: ByteBuffer, from client: UInt32?, overTCP: Bool,
        on loop: any EventLoop
    ) -> EventLoopFuture<ByteBuffer> {
        var question = ByteBuffer()
        question.write(host)
        question.writeMultipleIntegers(query.type, DNSClass.internet)
        let limit = Responder.limit(query, overTCP: overTCP)
        let request = Request(
            question: Array(question.readableBytesView), flags: query.flags, edns: query.edns, overTCP: overTCP,
            limit: limit, client: client)
        return ask(request, on: loop).map { found in
            Responder.followed(query, packet, to: host, found, limit: limit)
        }
    }
}
