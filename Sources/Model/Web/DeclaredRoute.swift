// SPDX-License-Identifier: Apache-2.0

/// A web route that is part of a release, so that a rollback restores it.
public struct DeclaredRoute: Hashable, Codable, Sendable {
    /// The domain with an optional path, as in `hivemind route add`.
    public var address: String
    public var spec: WebRouteSpec

    public init(address: String, spec: WebRouteSpec) {
        self.address = address
        self.spec = spec
    }
}
