// SPDX-License-Identifier: Apache-2.0

/// The login and the address list that protect a route, each with the address of the route that sets it.
public struct RouteAccess: Hashable, Codable, Sendable {
    /// The secret with the password file.
    public var users: ObjectKey?
    public var forwardAuth: ForwardAuth?
    /// The origin of both `users` and `forwardAuth`.
    public var usersFrom: String?
    public var allow: [IPSubnet]?
    public var allowFrom: String?

    public init() {}

    public var isOpen: Bool { usersFrom == nil && allow == nil }

    /// Takes from `other` only what is missing here.
    public func filled(from other: RouteAccess) -> RouteAccess {
        var result: RouteAccess = self
        if usersFrom == nil { result.takeLogin(from: other) }
        if allow == nil { (result.allow, result.allowFrom) = (other.allow, other.allowFrom) }
        return result
    }

    public mutating func takeLogin(from other: RouteAccess) {
        (users, forwardAuth, usersFrom) = (other.users, other.forwardAuth, other.usersFrom)
    }
}
