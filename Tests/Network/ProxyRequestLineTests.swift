// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import ContainerNetwork

@Suite struct ProxyRequestLineTests {
    private static func line(
        _ end: String = "--", status: String = "200", user: String = "-", path: String = "%2Fa%2520b"
    ) -> String {
        "request 1772368205250 12 \(status) \(end) 5123 812 route_1 10.0.0.1:4000 10.211.0.3:80 203.0.113.9 GET \(user) "
            + "shop.example.com \(path)"
    }

    @Test func `a line says who asked what, and who was to answer`() throws {
        let line = try #require(ProxyRequestLine(Self.line(user: "ann")))
        expectEqual(line.request.url, "shop.example.com/a%20b")
        expectEqual(line.request.user, "ann")
        expectEqual(line.request.endedAt, Timestamp(milliseconds: 1_772_368_205_250))
        expectEqual(line.request.milliseconds, 12)
        expectEqual(line.request.status, 200)
        expectEqual(line.request.sentBytes, 5_123)
        expectEqual(line.request.receivedBytes, 812)
        expectEqual(line.backend, "route_1")
        expectEqual(line.request.fault, nil)
        expectEqual(line.connection?.sourcePort, 4_000)
        expectEqual("\(line.connection?.destination ?? .init(value: 0))", "10.211.0.3")
    }

    @Test func `what clients choose adds no words and moves no cursor`() throws {
        let line = try #require(ProxyRequestLine(Self.line(user: "a%20b%0A", path: "%2F%1B[2J%0A%C3%BC%zz")))
        expectEqual(line.request.url, "shop.example.com/%1B[2J%0A%C3%BC%zz")
        expectEqual(line.request.user, "a%20b%0A")
    }

    @Test func `missing values and cut escapes are parsed`() throws {
        let bare: String = "request 1772368205250 -1 -1 CR 0 0 web -:- -:- ::1 <BADREQ> - - -"
        let line = try #require(ProxyRequestLine(bare))
        expectEqual(line.request.url, "-")
        expectEqual(line.request.user, nil)
        expectEqual(line.request.milliseconds, 0)
        expectEqual(line.request.method, "<BADREQ>")
        expectEqual(line.connection, nil)
        expectEqual(ProxyRequestLine(Self.line(path: "%2f%c3%2"))?.request.url, "shop.example.com/%C3%2")
        expectEqual(ProxyRequestLine(Self.line(path: "/ü"))?.request.url, "shop.example.com/%C3%BC")
    }

    @Test func `it says why a request did not go as it should`() {
        let ends: [(String, WebRequestFault?)] = [
            ("--", nil), ("LR", nil), ("PR", nil), ("CD", .clientLeft), ("cD", .clientSilent), ("SC", .unreachable),
            ("sH", .appSilent), ("SD", .appLeft), ("PH", .invalidAnswer),
        ]
        for (end, fault) in ends { expectEqual(ProxyRequestLine(Self.line(end))?.request.fault, fault, "\(end)") }
        expectEqual(ProxyRequestLine(Self.line("CR", status: "-1"))?.request.status, nil)
    }

    @Test(arguments: ["", "Proxy web stopped (cumulated conns: FE: 2, BE: 0).", "request 1 2 3"])
    func `other things that the program says are none`(text: String) { expectEqual(ProxyRequestLine(text), nil) }
}

extension ProxyRequestLine {
    fileprivate init?(_ text: String) {
        guard let line = Array(text.utf8).withUnsafeBufferPointer({ ProxyRequestLine($0) }) else { return nil }
        self = line
    }
}
