// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Model

/// What may be shown of a context.
struct ContextView: Encodable {
    var name: String
    var isCurrent: Bool
    var addresses: [String]
    var digest: String
    var token: String?
    var namespace: String?

    init(_ context: Context, _ list: SavedContexts) {
        (name, addresses, digest) = (context.name, context.shownAddresses, context.digest)
        namespace = context.namespace
        isCurrent = list.current == context.name
        token = context.token.flatMap { APIToken($0)?.id }
    }

    private enum CodingKeys: String, CodingKey {
        case name
        case isCurrent = "current"
        case addresses
        case digest = "authorityDigest"
        case token = "tokenId"
        case namespace
    }
}

extension Context {
    var shownAddresses: [String] { sshDestination.map { ["ssh://\($0)"] } ?? addresses }
}
