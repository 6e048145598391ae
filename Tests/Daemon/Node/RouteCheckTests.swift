// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import AppManagement

@Suite struct RouteCheckTests {
    @Test func `a refused certificate is told, also while the route waits for something else`() {
        let route = WebRouteView(
            address: WebAddress(domain: "a.example", path: "/"), namespace: "default", spec: WebRouteSpec(app: "web"),
            url: "https://a.example", state: .waiting, reason: Reason(.waiting, "no replica answers yet"),
            certificateSource: "local", certificateEndsAt: nil, createdAt: Timestamp(milliseconds: 0), version: 1)
        let refused = RouteCheck.certificateStep(route, refusal: Reason(.waiting, "too many orders"))
        #expect(!refused.passed)
        expectEqual(refused.detail, "local: too many orders")
        #expect(RouteCheck.certificateStep(route, refusal: nil).passed)
    }

    @Test func `the app fails the check for a closed port, but not for the node's obstacle`() {
        let reason = Reason(.networkFailed, "nothing is listening on port 3000")
        let route = WebRouteView(
            address: WebAddress(domain: "a.example", path: "/"), namespace: "default", spec: WebRouteSpec(app: "web"),
            url: "https://a.example", state: .failing, reason: reason, certificateSource: "local",
            certificateEndsAt: nil, createdAt: Timestamp(milliseconds: 0), version: 1)
        #expect(!RouteCheck.appStep(route, fault: nil, obstacles: []).passed)
        #expect(RouteCheck.appStep(route, fault: nil, obstacles: [reason]).passed)
    }
}
