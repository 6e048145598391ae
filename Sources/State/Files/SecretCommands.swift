// SPDX-License-Identifier: Apache-2.0
public import Model

/// A new version of a secret, for every app that uses it.
public struct PutSecret: Hashable, Codable, Sendable {
    public var secret: ObjectKey
    /// Its bytes in Base64, sealed with the cluster's key.
    public var sealedData: String
    /// Writes or checks the record of the external store that the value came from. Nil deletes that record, so a value
    /// that a user sets is never overwritten by a refresh.
    public var source: ChangeRecords?

    public init(secret: ObjectKey, sealedData: String) {
        self.secret = secret
        self.sealedData = sealedData
    }
}

public struct SecretChange: Hashable, Codable, Sendable {
    public var secret: ObjectKey
    public init(secret: ObjectKey) { self.secret = secret }
}

extension SecretSourceView {
    /// By secret. The sealed part has the whole link with its credentials.
    public static let records: RecordType<ObjectKey, SecretSourceView> = RecordType(
        "secret_source", coding: .snakeCase, owner: { .secret($0) })
}
