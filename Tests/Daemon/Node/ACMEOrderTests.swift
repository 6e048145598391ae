// SPDX-License-Identifier: Apache-2.0
import Crypto
import Expectations
import Foundation
import HTTPClient
import Model
import Synchronization
import Testing
import X509

@testable import WebRouting

@Suite struct ACMEOrderTests {
    typealias Fault = FakeACMEServer.Fault

    private func withAuthority(
        _ state: FakeACMEServer.State = .init(), _ body: (FakeACMEServer, inout ACMEClient) async throws -> Void
    ) async throws {
        let authority = FakeACMEServer(state)
        let server = try await authority.start()
        defer { server.close() }
        var client = ACMEClient(
            settings: ACMESettings(email: "new@example.com", directory: authority.directory),
            key: P256.Signing.PrivateKey(), http: HTTPClient())
        client.pause = { _ in }
        try await body(authority, &client)
    }

    @Test func `an order is finalized only when it is ready`() async throws {
        try await withAuthority(.init(lag: 4)) { authority, client in
            _ = try await client.certificate(of: "a.example")
            expectEqual(authority.payloads("/finalize").count, 1)
        }
    }

    private static let faults: [Fault] = [
        Fault(status: 404), Fault(status: 500, type: "serverInternal"), Fault(status: 0),
        Fault(status: 503, retryAfter: 2), Fault(status: 429, type: "rateLimited", retryAfter: 3),
        Fault(status: 400, type: "badNonce"), Fault(status: 0, takesEffect: true),
    ]

    @Test(arguments: ["/authorization", "/challenge", "/order", "/finalize", "/certificate"], faults)
    func `a transient fault at any step costs neither the order nor a certificate`(path: String, fault: Fault)
        async throws
    {
        try await withAuthority(.init(faults: [path: [fault, fault]])) { authority, client in
            _ = try await client.certificate(of: "a.example")
            expectEqual(authority.payloads("/new-order").count, 1)
            expectEqual(authority.state.withLock { $0.issued }, 1)
        }
    }

    @Test func `a replica that does not know yet that the order is ready is asked again`() async throws {
        try await withAuthority(.init(faults: ["/finalize": [Fault(status: 403, type: "orderNotReady")]])) {
            authority, client in
            _ = try await client.certificate(of: "a.example")
            expectEqual(authority.payloads("/new-order").count, 1)
            expectEqual(authority.payloads("/finalize").count, 2)
        }
    }

    @Test(arguments: [Fault(status: 429, retryAfter: 3600), Fault(status: 429), Fault(status: 400)])
    func `a refusal or a long rate limit is not retried`(fault: Fault) async throws {
        try await withAuthority(.init(faults: ["/new-order": [fault]])) { authority, client in
            let client = client
            let error = await #expect(throws: ACMEClient.Fault.self) { try await client.certificate(of: "a.example") }
            expectEqual(error?.retrySeconds, fault.retryAfter)
            expectEqual(authority.payloads("/new-order").count, 1)
        }
    }

    @Test func `a later attempt downloads the certificate that was issued to an earlier one`() async throws {
        final class Saved: Sendable { let order = Mutex<ACMEClient.PendingOrder?>(nil) }
        let outage = [Fault](repeating: Fault(status: 500), count: ACMESession.retriesMax + 1)
        try await withAuthority(.init(faults: ["/certificate": outage])) { authority, client in
            let saved = Saved()
            client.save = { order in saved.order.withLock { $0 = order } }
            let client = client
            await #expect(throws: ACMEClient.Fault.self) { try await client.certificate(of: "a.example") }
            let pending = try #require(saved.order.withLock { $0 })
            #expect(try await client.certificate(of: "a.example", pending: pending).text.hasSuffix(pending.key))
            expectEqual(authority.state.withLock { $0.issued }, 1)

            // An order that the authority has forgotten is replaced.
            var forgotten = pending
            forgotten.url += "-forgotten"
            _ = try await client.certificate(of: "a.example", pending: forgotten)
            expectEqual(authority.state.withLock { $0.issued }, 2)
        }
    }

    @Test func `an external account is bound once, and a changed email address reaches the account`() async throws {
        try await withAuthority { authority, client in
            client.settings.eabKeyId = "kid"
            client.bindingKey = { SymmetricKey(size: .bits256) }
            _ = try await client.certificate(of: "a.example")
            #expect(authority.payloads("/account").isEmpty)
            _ = try await client.certificate(of: "a.example")
            expectEqual(authority.payloads("/new-account").count { $0.contains("externalAccountBinding") }, 1)
            expectEqual(authority.payloads("/account"), [#"{"contact":["mailto:new@example.com"]}"#])
        }
        for text in ["-_8", "-_8=\n", "+/8="] {
            expectEqual(ACMESession.bindingKey(Array(text.utf8)), SymmetricKey(data: [0xfb, 0xff] as [UInt8]))
        }
        expectEqual(ACMESession.bindingKey(Array("no key!".utf8)), nil)
        expectEqual(ACMESession.bindingKey([]), nil)
    }

    @Test func `a renewal names the old certificate, unless the authority rejects that`() async throws {
        try await withAuthority(.init(faults: ["/new-order": [Fault(status: 409, type: "alreadyReplaced")]])) {
            authority, client in
            _ = try await client.certificate(of: "a.example", replaces: "a.b")
            expectEqual(authority.payloads("/new-order").map { $0.contains(#""replaces":"a.b""#) }, [true, false])
        }
    }

    @Test func `the renewal time lies in the suggested window, and stays while the window does`() async throws {
        try await withAuthority { _, client in
            let renewal = try await ACMERenewal.fetch("a.b", with: client)
            let time = try #require(renewal.time(keeping: Timestamp(milliseconds: 0)))
            expectEqual(renewal.window?.lowerBound, Timestamp("2026-01-02T00:00:00Z"))
            expectEqual(renewal.window?.contains(time), true)
            expectEqual(renewal.time(keeping: time), time)
            try await expectEqual(ACMERenewal.fetch("unknown", with: client).window, nil)
        }
    }

    @Test func `a serial number with its top bit set keeps its leading zero in the identifier`() throws {
        let key = Certificate.PrivateKey(P256.Signing.PrivateKey()).publicKey
        for (serial, wanted): ([UInt8], String) in [([0x87, 0x65, 0x43, 0x21], "-_8.AIdlQyE"), ([1], "-_8.AQ")] {
            let certificate = try FakeACMEServer.certificate(for: key, serial: serial, keyIdentifier: [0xfb, 0xff])
            expectEqual(ACMERenewal.identifier(of: certificate), wanted)
        }
    }
}
