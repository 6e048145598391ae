// SPDX-License-Identifier: Apache-2.0
import Expectations
import Foundation
import HTTPClient
import Model
import Synchronization
import TestSupport
import Testing

@testable import WebRouting

@Suite struct DNSHookTests {
    @Test func `what a name server shows is the digest of the token and who has the account`() {
        expectEqual(
            ACMEClient.proof(
                token: "evaGxfADs6pSRb2LAv9IZf17Dt3juxGJ-PCt92wr-oA",
                thumbprint: "NzbLsXh8uDCcd-6MNwXF4W_7noWXFZAfHkxZsRGC9Xs"),
            "ZTRx1Ckl1-tM05o5zaizTTA0yUy5AGereMgSNWC6Ll8")
    }

    @Test func `a wildcard is proved where the domain above it is`() {
        expectEqual(DNSHook.name(of: "*.example.com"), "_acme-challenge.example.com.")
        expectEqual(DNSHook.name(of: "a.example.com"), "_acme-challenge.a.example.com.")
    }

    @Test func `addresses that could not be asked, or show a password, are refused without repeating it`() throws {
        var settings = ACMESettings(email: "a@example.com")
        try settings.validate()
        settings.dnsHook = "https://dns.example.com/acme"
        (settings.dnsSecret, settings.dnsWaitMilliseconds) = ("login", 0)
        try settings.validate()
        for bad in [
            "dns.example.com", "https://", "https://ann:word@dns.example.com", "http://a b", "https://a/?k=word",
        ] {
            settings.dnsHook = bad
            let problem = #expect(throws: Problem.self, "\(bad)") { try settings.validate() }
            expectEqual(problem?.detail.contains("word@"), false)
            expectEqual(problem?.detail.contains("k=word"), false)
        }
        settings.dnsHook = nil
        #expect(throws: Problem.self, "a secret for nobody") { try settings.validate() }
    }
}
