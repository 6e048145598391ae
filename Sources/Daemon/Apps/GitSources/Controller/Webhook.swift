// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import Crypto
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import HTTPAPI
internal import HTTPTypes
internal import Model
internal import NIOCore
internal import Raft
internal import Replication
internal import SourcePlan
internal import Store

enum SourceCall: NodeCall {
    case sourceWebhook(Webhook)
    case openSourceVariables(ObjectKey, ofPreviews: Bool)

    struct Answer: Codable, Sendable {
        var text: Secret?
    }
}

/// A notification from a git server. It only causes a check of the repository, and its body is never parsed. A replayed
/// webhook therefore cannot deploy an old commit.
struct Webhook: Codable, Sendable {
    /// The same for an unknown app, so that the reply reveals no names.
    private static let rejection = Problem(
        .unauthenticated, "the signature of the webhook is missing or wrong",
        hint: "give the git server the value of the secret that `hivemind app source set --webhook-secret` names")

    let app: ObjectKey
    private let body: SecretBytes
    /// The HMAC-SHA256 of the body, in hexadecimal.
    private let signature: String?
    /// GitLab sends the secret itself.
    private let token: Secret?
    /// GitLab's signing token follows the Standard Webhooks specification. It signs this text and then the body.
    private let signedPrefix: String?
    /// Signatures of the form `v1,BASE64`, separated by spaces.
    private let standardSignatures: String?

    init(_ request: APIRequest) throws {
        func header(_ name: String) -> String? { HTTPField.Name(name).flatMap { request.headers[$0] } }
        app = try request.key("app")
        body = SecretBytes(Array(request.body.readableBytesView))
        // The last is Bitbucket's. GitHub also sends it, with SHA-1.
        let names: [String] = ["X-Hub-Signature-256", "X-Forgejo-Signature", "X-Gitea-Signature", "X-Hub-Signature"]
        signature = names.compactMap(header).first.map { String($0.trimmingPrefix("sha256=")) }
        token = header("X-Gitlab-Token").map { Secret($0) }
        signedPrefix = header("webhook-id").map { "\($0).\(header("webhook-timestamp") ?? "")." }
        standardSignatures = header("webhook-signature")
    }

    /// Passes it to the leader, which can decrypt the secret.
    func forward(_ store: SourceStore) async throws {
        guard try await store.source(app) != nil else { throw Self.rejection }
        let backend: NodeBackend = store.backend
        let member: MemberID? = backend.core.consensus.status.leader
        let unavailable = Problem(
            .noLeader, "the leader is not available", hint: "try again, or wait for the next poll")
        guard
            let leader: NodeRow = try await backend.nodeRows().first(where: { $0.member == member })
        else { throw unavailable }
        do {
            _ = try await backend.calls.ask(SourceCall.sourceWebhook(self), ofAny: leader, deadline: .seconds(8))
        } catch is PeerError { throw unavailable }
    }

    func verify(_ store: SourceStore) async throws {
        guard let source: Source = try await store.source(app) else { throw Self.rejection }
        do {
            if let name: String = source.settings.webhookSecret,
                isSigned(with: Array(try await store.text(ofSecret: name, of: source).text.utf8))
            {
                return
            }
        } catch  where error.hasCode(.notFound) {
            // Without its secret no webhook is valid.
        }
        let now: Timestamp = Clock.now()
        try await store.update(source) { source in
            // Anonymous requests must not fill the log.
            if source.webhookRejectedAt.map({ abs(now - $0) >= 300_000 }) ?? true { source.webhookRejectedAt = now }
        }
        throw Self.rejection
    }

    private func isSigned(with secret: [UInt8]) -> Bool {
        guard !secret.isEmpty else { return false }
        if let token, ConstantTime.isEqual(Array(token.text.utf8), secret) { return true }
        if let signedPrefix, let standardSignatures {
            let text: String = String(utf8: secret)
            let key: Data? = text.hasPrefix("whsec_") ? Data(base64Encoded: String(text.dropFirst(6))) : Data(secret)
            guard let key, !key.isEmpty else { return false }
            let signed = Data(Array(signedPrefix.utf8) + body.bytes)
            let code = Data(Array(HMAC<SHA256>.authenticationCode(for: signed, using: SymmetricKey(data: key))))
            let expected: [UInt8] = Array("v1,\(code.base64EncodedString())".utf8)
            return standardSignatures.split(separator: " ").contains { ConstantTime.isEqual(Array($0.utf8), expected) }
        }
        let code = HMAC<SHA256>.authenticationCode(for: Data(body.bytes), using: SymmetricKey(data: Data(secret)))
        return ConstantTime.isEqual(Hexadecimal.bytes(signature?.lowercased() ?? "") ?? [], Array(code))
    }
}
