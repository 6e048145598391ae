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

    init(_ context: Context, _ list: SavedContexts) {
        (name, addresses, digest) = (context.name, context.addresses, context.digest)
        isCurrent = list.current == context.name
        token = context.token.flatMap { APIToken($0)?.id }
    }

    private enum CodingKeys: String, CodingKey {
        case name
        case isCurrent = "current"
        case addresses
        case digest = "authorityDigest"
        case token = "tokenId"
    }
}
