// SPDX-License-Identifier: Apache-2.0
import FoundationEssentials
import Model
import Synchronization

@testable import ContainerRuntime

/// A registry on loopback that has the same manifest under every name, and may want to see a login first.
final class RegistryMock: Sendable {
    enum Entrance: String, Sendable, CaseIterable {
        /// For anybody.
        case open
        /// A user and a password.
        case basic
        /// A token that is had for them. Images in `public/` are for anybody who asks for one.
        case bearer
    }

    static let manifest = Array(
        #"{"schemaVersion":2,"mediaType":"application/vnd.oci.image.manifest.v1+json","config":{},"layers":[]}"#.utf8)
    static let identityToken = "identity"

    /// Passwords by user; whoever has an identity token is `token`.
    private final class Accounts: Sendable {
        let all: Mutex<[String: String]>
        let port = Mutex<UInt16>(0)
        init(_ accounts: [String: String]) { all = Mutex(accounts) }

        /// The user of a `Basic` header, if the password is right.
        func user(_ header: String?) -> String? {
            guard let header, header.hasPrefix("Basic "), let data = Data(base64Encoded: String(header.dropFirst(6)))
            else { return nil }
            let parts = String(decoding: data, as: UTF8.self).split(separator: ":", maxSplits: 1).map(String.init)
            return parts.count == 2 && all.withLock { $0[parts[0]] } == parts[1] ? parts[0] : nil
        }

        func has(_ user: String) -> Bool { user == "token" || all.withLock { $0[user] != nil } }
    }

    let server: HTTPTestServer
    private let accounts: Accounts
    var host: String { server.host }

    init(_ entrance: Entrance, accounts passwords: [String: String] = ["ada": "open sesame"]) throws {
        let accounts = Accounts(passwords)
        self.accounts = accounts
        server = try HTTPTestServer { request, connection in
            if request.path.hasPrefix("/token") {
                Self.giveToken(request, connection, accounts)
            } else if Self.mayEnter(request, entrance, accounts) {
                connection.answer(200, ["Docker-Content-Digest": Digest.of(Self.manifest)], Self.manifest)
            } else {
                let source = "http://127.0.0.1:\(accounts.port.withLock { $0 })/token"
                let challenge = entrance == .basic ? #"Basic realm="r""# : #"Bearer realm="\#(source)",service="s""#
                connection.answer(401, ["WWW-Authenticate": challenge])
            }
        }
        accounts.port.withLock { $0 = server.port }
    }

    func stop() { server.stop() }

    /// From now on another one is right; nil: there is no such user.
    func change(_ user: String, password: String?) { accounts.all.withLock { $0[user] = password } }

    private static func mayEnter(
        _ request: HTTPTestServer.Request, _ entrance: Entrance, _ accounts: Accounts
    ) -> Bool {
        let header = request.headers["authorization"]
        switch entrance {
        case .open: return true
        case .basic: return accounts.user(header) != nil
        case .bearer:
            guard let header, header.hasPrefix("Bearer for-") else { return false }
            let user = String(header.dropFirst("Bearer for-".count))
            return user == "anybody" ? request.path.hasPrefix("/v2/public/") : accounts.has(user)
        }
    }

    private static func giveToken(
        _ request: HTTPTestServer.Request, _ connection: HTTPTestServer.Connection, _ accounts: Accounts
    ) {
        var user = accounts.user(request.headers["authorization"])
        if request.method == "POST" {
            let form = String(decoding: request.body, as: UTF8.self).split(separator: "&")
            if form.contains("grant_type=refresh_token"), form.contains("refresh_token=\(identityToken)") {
                user = "token"
            }
        } else if request.headers["authorization"] == nil {
            user = "anybody"
        }
        guard let user else { return connection.answer(401) }
        connection.answer(200, [:], Array(#"{"access_token":"for-\#(user)","expires_in":300}"#.utf8))
    }
}

/// What the cluster knows, for a test to change.
final class LoginBook: Sendable {
    private let logins = Mutex<[String: RegistryLogin]>([:])
    private let fault = Mutex<Reason?>(nil)
    private let questions = Mutex<[String]>([])

    /// In order, `refused` behind those that were asked for anew.
    var asked: [String] { questions.withLock { $0 } }

    subscript(registry: String) -> RegistryLogin? {
        get { logins.withLock { $0[registry] } }
        set { logins.withLock { $0[registry] = newValue } }
    }

    func fail(_ reason: Reason?) { fault.withLock { $0 = reason } }

    func find(_ registry: String, refused: RegistryLogin?) throws -> RegistryLogin? {
        questions.withLock { $0.append(registry + (refused == nil ? "" : " refused")) }
        if let reason = fault.withLock({ $0 }) { throw RuntimeError(reason) }
        return self[registry]
    }
}
