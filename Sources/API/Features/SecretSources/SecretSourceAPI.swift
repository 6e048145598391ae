// SPDX-License-Identifier: Apache-2.0
package import APIModel
package import Model

/// The endpoints for secrets that the cluster reads from an external store.
package enum SecretSourceAPI {
    /// Gets 422 or 429 if the external store fails, as does a refresh.
    package static let link = Endpoint<SecretSourceRequest, SecretView>(
        .put, "/v1/secrets/{name}/source", access: .write(.secret), group: .data,
        summary: "Read a secret from an external store, now and on a schedule", statuses: [200, 201])
    package static let unlink = Endpoint<NoBody, NoBody>(
        .delete, "/v1/secrets/{name}/source", access: .write(.secret), group: .data,
        summary: "Stop refreshing a secret, and keep its value", statuses: [204])
    package static let refresh = Endpoint<NoBody, SecretView>(
        .post, "/v1/secrets/{name}/refresh", access: .write(.secret), group: .data,
        summary: "Refresh a secret from its external store now")
}

/// `PUT /v1/secrets/{name}/source`.
package struct SecretSourceRequest: Hashable, Codable, Sendable {
    package enum Kind: String, Hashable, Codable, Sendable, CaseIterable { case vault, aws, url }

    package var kind: Kind
    /// The server of `vault`, the endpoint of `aws` (nil for Amazon's), or the document of `url`.
    package var url: String?
    /// The secret's path in Vault, or its name or ARN in AWS Secrets Manager.
    package var path: String?
    /// The member of the JSON document that is the value. Required for `vault`.
    package var field: String?
    /// Required for `aws`.
    package var region: String?
    /// The namespace in Vault, such as `admin` in HCP Vault.
    package var vaultNamespace: String?
    /// A Vault token, an AWS credentials file, or a bearer token for `url`.
    package var credentials: Secret?
    /// PEM of the certificate authorities to trust instead of the system's.
    package var ca: String?
    /// The time between two refreshes. Nil is five minutes.
    package var refresh: String?

    package init(kind: Kind, url: String? = nil, path: String? = nil) {
        self.kind = kind
        self.url = url
        self.path = path
    }
}
