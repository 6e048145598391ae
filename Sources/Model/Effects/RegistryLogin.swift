// SPDX-License-Identifier: Apache-2.0

/// What a registry is shown: a user and a password or access token, or an identity token.
public struct RegistryLogin: Hashable, Codable, Sendable {
    /// Stands for the user where the secret is an identity token, as in the files of Docker.
    public static let tokenUser = "<token>"

    /// True while a `LoginSource` is asked on behalf of a push.
    @TaskLocal public static var isForPush: Bool = false
    /// True while a `LoginSource` is asked only for the login that is stored under exactly the given name.
    @TaskLocal public static var isExact: Bool = false

    public var username: String
    public var secret: Secret

    public init(username: String, secret: Secret) {
        self.username = username
        self.secret = secret
    }

    public var isIdentityToken: Bool { username == Self.tokenUser }
}

/// Whom a runtime asks for the login of a registry, by its canonical name or a `ScopedName` of it; nil when there is none.
///
/// With `refused`, what was given before was not taken: the answer is what holds by now.
public typealias LoginSource =
    @Sendable (_ registry: String, _ refused: RegistryLogin?) async throws -> RegistryLogin?
