// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

extension RouteWarnings {
    /// - Parameter others: the routes that exist.
    static func all(_ address: WebAddress, _ spec: WebRouteSpec, among others: [WebRouteView]) -> [String] {
        all(
            of: [DeclaredRoute(address: address.description, spec: spec)],
            among: others.map { DeclaredRoute(address: $0.address.description, spec: $0.spec) })
    }
}
