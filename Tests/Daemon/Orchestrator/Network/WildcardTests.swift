// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Orchestrator
import Store
import Testing

@Suite struct WildcardTests {
    private let now = Timestamp(milliseconds: 1_800_000_000_000)
    private let acme = ACMESettings(email: "a@example.com")
    private let wildcard = "*.apps.example.com"

    private func route(_ domain: String, namespace: String = "default", certificate: String? = nil) -> WebRouteRow {
        var row = WebRouteRow(uiHost: domain)
        (row.namespace, row.spec.certificate) = (namespace, certificate)
        return row
    }

    private func row(_ name: String, _ source: WebCertificateRow.Source, fault: String? = nil) -> WebCertificateRow {
        var row = WebCertificateRow(
            name: name, source: source, sealed: "AA==", endsAt: now + 80 * 86_400_000, triedAt: now + -10_000)
        (row.fault, row.faults, row.renewalCheckAt) = (fault, fault == nil ? 0 : 3, now + 3_600_000)
        return row
    }

    private func next(_ routes: [WebRouteRow], _ rows: [WebCertificateRow]) -> CertificatePlan.Step? {
        CertificatePlan.next(
            routes, rows + [row("account", .account)], acme, zone: "apps.example.com", wildcard: wildcard, now: now)
    }

    @Test func `a served zone orders one wildcard, and a name orders its own only if that fails or does not cover it`()
    {
        let (shop, deep) = ("shop.apps.example.com", "a.shop.apps.example.com")
        expectEqual(next([route(shop)], [row(shop, .local)]), .sign(domain: wildcard))
        expectEqual(next([route(shop)], [row(shop, .local), row(wildcard, .local)]), .ask(domain: wildcard, acme))
        expectEqual(next([route(shop)], [row(shop, .local), row(wildcard, .acme)]), nil)
        expectEqual(
            next([route(shop)], [row(shop, .local), row(wildcard, .local, fault: "no")]), .ask(domain: shop, acme))
        expectEqual(next([route(deep)], [row(deep, .local), row(wildcard, .acme)]), .ask(domain: deep, acme))
    }

    @Test func `a user's wildcard certificate serves only its namespace, and replaces no ordered certificate`() {
        let routes = [
            route(wildcard, certificate: "tls"), route("a.apps.example.com"), route("b.apps.example.com"),
            route("c.apps.example.com", namespace: "other"),
        ]
        let served = WildcardCertificates(routes, [row("default/tls", .given), row("b.apps.example.com", .acme)]).served
        expectEqual(["a", "b", "c"].map { served["\($0).apps.example.com"]?.source }, [.given, .acme, nil])
    }
}
