// SPDX-License-Identifier: Apache-2.0

extension FindingRules {
    /// A failing call comes before the route errors that it may cause.
    static let network: [FindingRule] = [
        UnreachablePort.find, BrokenOverlay.find, UnknownName.find, RefusedCall.find, UnansweredCall.find,
        LocalhostCall.find, StalledServer.find, FailingRequests.find, ProxyRedirectLoop.find, OpenSinceUpgrade.find,
        PublicRoute.find,
    ]
}
