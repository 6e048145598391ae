// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import TestSupport
import Testing

@testable import Discovery

/// Programs that share no code with the server, nor with one another, read its answers.
enum ForeignClient: CaseIterable {
    case dig, kdig, dnspython

    struct Reply: Equatable {
        var status: String
        /// Answers and authorities as in a zone file, sorted.
        var records: [String] = []
    }

    private static let program = """
        import sys, dns.message, dns.query, dns.rcode
        for name, kind in zip(sys.argv[2::2], sys.argv[3::2]):
            question = dns.message.make_query(name, kind, use_edns=0)
            reply, _ = dns.query.udp_with_fallback(question, "127.0.0.1", timeout=10, port=int(sys.argv[1]))
            print("; status:", dns.rcode.to_text(reply.rcode()))
            for records in reply.answer + reply.authority: print(records)
        """

    /// - Parameter questions: like `web.default.hive.internal A`.
    func ask(_ questions: [String], port: Int) async throws -> [Reply] {
        let shown = ["@127.0.0.1", "-p", "\(port)", "+noall", "+answer", "+authority"]
        let command: [String] =
            switch self {
            // Both use SO_REUSEPORT. On the server's address, dig may draw the server's port and read its own query.
            case .dig: ["dig", "-r", "-b", "127.0.0.2"] + shown + ["+comments"]
            case .kdig: ["kdig"] + shown + ["+header", "+noidn"]
            // The system's own: that has the modules of its packages.
            case .dnspython: ["/usr/bin/python3", "-c", Self.program, "\(port)"]
            }
        let words = questions.flatMap { $0.split(separator: " ") }.map { String($0) }
        let output = try await Shell.run(command + words, timeout: .seconds(120))
        guard output.succeeded else { throw TestFailure("\(self) ended with \(output.status): \(output.stderr)") }
        var replies: [Reply] = []
        for line in output.lines {
            let fields = line.split(whereSeparator: \.isWhitespace)
            if let place = fields.firstIndex(of: "status:"), place + 1 < fields.count {
                replies.append(Reply(status: String(fields[place + 1].prefix(while: \.isLetter))))
            } else if !line.hasPrefix(";"), !replies.isEmpty {
                replies[replies.count - 1].records.append(fields.joined(separator: " "))
            }
        }
        return replies.map { Reply(status: $0.status, records: $0.records.sorted()) }
    }
}

@Suite(.serialized) struct ClientAgreementTests {
    @Test func `dig, kdig and dnspython read the same in every kind of answer`() async throws {
        let zone = "default.hive.internal"
        let cases: [(question: String, status: String, count: Int, part: String)] = [
            ("web.\(zone) A", "NOERROR", 1, " IN A 10.211.0.1"),
            ("WeB.\(zone) A", "NOERROR", 1, "WeB.\(zone). "),
            ("tasks.web.\(zone) A", "NOERROR", 3, " IN A 10.210.0.1"),
            ("10-210-0-10.web.\(zone) A", "NOERROR", 1, " IN A 10.210.0.10"),
            ("six.\(zone) AAAA", "NOERROR", 1, " IN AAAA 2001:db8::7"),
            ("_http._tcp.web.\(zone) SRV", "NOERROR", 1, " 80 web.\(zone)."),
            ("1.0.211.10.in-addr.arpa PTR", "NOERROR", 1, " IN PTR web.\(zone)."),
            ("hive.internal NS", "NOERROR", 1, " IN NS ns.hive.internal."),
            ("hive.internal SOA", "NOERROR", 1, " IN SOA ns.hive.internal. "),
            ("web.\(zone) ANY", "NOERROR", 1, " IN A 10.211.0.1"),
            ("web.\(zone) AAAA", "NOERROR", 1, " IN SOA "),
            ("nope.\(zone) A", "NXDOMAIN", 1, " IN SOA "),
            // Too many for a datagram.
            ("huge.\(zone) A", "NOERROR", 400, " IN A 10.210."),
        ]
        try await withServer { server, port, _ in
            var table = sampleTable()
            table.externals = [ExternalName(key: ObjectKey(name: "six"), place: try ExternalPlace("[2001:db8::7]:80"))]
            await server.publish(table)
            let questions = cases.map { $0.question }
            let replies = try await ForeignClient.dig.ask(questions, port: port)
            try #require(replies.count == cases.count)
            for (reply, wanted) in zip(replies, cases) {
                let fitting = reply.records.filter { $0.contains(wanted.part) }
                expectEqual(reply.status, wanted.status, "\(wanted.question)")
                #expect(fitting.count == wanted.count && fitting == reply.records, "\(wanted.question): \(reply)")
            }
            for client in [ForeignClient.kdig, .dnspython] {
                let others = try await client.ask(questions, port: port)
                expectEqual(others, replies, "\(client)")
            }
        }
    }

    @Test func `dig, kdig and dnspython find the same addresses among ten thousand names`() async throws {
        try await withServer { server, port, _ in
            let vips = addresses("10.211.0.1", 10_000).map(\.description)
            let services = vips.indices.map { service("app\($0)", "web", isAppDefault: true, vip: vips[$0]) }
            await server.publish(NameTable(index: 8, services: services, clients: []))
            // `ServerTests` asks for each of them, which would take these programs a minute.
            let some = Array(stride(from: 0, to: vips.count, by: 33))
            let questions = some.map { "app\($0).default.hive.internal A" }
            let wanted = some.map { ["app\($0).default.hive.internal. 5 IN A \(vips[$0])"] }
            for client in ForeignClient.allCases {
                let found = try await client.ask(questions, port: port).map(\.records)
                expectEqual(found, wanted, "\(client)")
            }
        }
    }
}
