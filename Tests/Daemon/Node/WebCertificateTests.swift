// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import HTTPClient
import Model
import Store
import Testing

@testable import WebRouting

@Suite struct WebCertificateTests {
    private let now = Date(timeIntervalSince1970: 1_800_000_000)
    private let day: TimeInterval = 86_400

    private func answer(_ status: Int, _ type: String, retryAfter: String? = nil) -> HTTPResponse {
        var headers: HTTPHeaders = [:]
        headers["Retry-After"] = retryAfter
        let body = #"{"type":"urn:ietf:params:acme:error:\#(type)","detail":"no"}"#
        return HTTPResponse(status: status, headers: headers, body: Array(body.utf8), url: "https://ca.example/x")
    }

    @Test func `a given certificate is taken from its first day to its last`() throws {
        let text = try WebAuthority.make(now: now).issue("a.example", now: now).text
        let pair = try KeyPair(text, for: "a.example")
        #expect(pair.fault(at: now) == nil)
        #expect(pair.fault(at: now + 89 * day) == nil)
        expectEqual(pair.fault(at: now + 91 * day)?.message.contains("expired at"), true)
        // A clock that is behind is no reason, and a certificate for next week is.
        let start = pair.certificate.notValidBefore
        #expect(pair.fault(at: start - 600) == nil)
        expectEqual(pair.fault(at: start - 7 * day)?.message.contains("is not valid before"), true)
    }

    @Test func `what an authority gives that nobody could show is a refusal of it`() throws {
        let text = try WebAuthority.make(now: now).issue("a.example", now: now).text
        try expectEqual(ACMEClient.issued(text, for: "a.example").text, text)
        for (text, domain) in [("no certificate", "a.example"), (text, "b.example")] {
            let fault = #expect(throws: ACMEClient.Fault.self) { try ACMEClient.issued(text, for: domain) }
            expectEqual(fault?.message.hasPrefix("the certificate from the ACME server "), true)
        }
    }

    @Test func `it is told apart whether an authority refuses a domain or the account`() {
        func fault(_ status: Int, _ type: String, isRegistration: Bool = false, isOrder: Bool = false) -> Bool {
            ACMEClient.refusal(answer(status, type), isRegistration: isRegistration, isOrder: isOrder).isOfAccount
        }
        #expect(fault(400, "invalidContact", isRegistration: true))
        #expect(fault(403, "userActionRequired", isOrder: true))
        #expect(fault(403, "unauthorized", isOrder: true))
        #expect(fault(503, "serverInternal"))
        #expect(!fault(403, "unauthorized"))
        #expect(!fault(429, "rateLimited", isOrder: true))
        let limited = ACMEClient.refusal(
            answer(429, "rateLimited", retryAfter: "7200"), isRegistration: false, isOrder: true)
        expectEqual(limited.retrySeconds, 7_200)
    }

    @Test func `whatever goes wrong with a certificate, there is a pause, and as long as the authority wants`() {
        struct Odd: Error {}
        let row = WebCertificateRow(
            name: "a.example", source: .local, sealed: "AA==", faults: 1, triedAt: Timestamp(milliseconds: 0))
        let time = now.timestamp
        for error in [
            Odd(), KeyPair.Fault(message: "is missing or not in PEM format", hint: ""), ACMEClient.Fault(message: "no"),
        ]
            as [any Error]
        {
            let refused = CertificateKeeper.refused(row, error, now: time)
            #expect(refused.fault != nil && refused.faults == 2 && refused.triedAt == time && refused.retryAt == nil)
            expectEqual(refused.sealed, row.sealed)
        }
        let limited = ACMEClient.Fault(message: "no", retrySeconds: 7_200)
        expectEqual(CertificateKeeper.refused(row, limited, now: time).retryAt, time + 7_200_000)
        let endless = ACMEClient.Fault(message: "no", retrySeconds: .max)
        expectEqual(CertificateKeeper.refused(row, endless, now: time).retryAt, time + 7 * 86_400_000)
    }
}
