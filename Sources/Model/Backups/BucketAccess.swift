// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// How a bucket is reached, at Amazon or whoever speaks as S3 does.
public struct BucketAccess: Hashable, Codable, Sendable {
    /// Name of the secret with the keys, in the namespace of the volume.
    public var credentials: String
    /// `https://minio.example:9000`. Nil for Amazon's own. With `{bucket}` in it the bucket is a part of the host, else of the path.
    public var endpoint: String?
    /// Nil for `us-east-1`.
    public var region: String?
    /// Marks a place in the target of the cluster's backups, whose keys are in no secret.
    public var cluster: Bool?

    /// Only the cluster sets it: `validated` rejects it in a request.
    public static let ofCluster: BucketAccess = {
        var access: BucketAccess = BucketAccess(credentials: "")
        access.cluster = true
        return access
    }()

    public static let bucketMark = "{bucket}"
    public static let standardRegion = "us-east-1"

    public init(credentials: String, endpoint: String? = nil, region: String? = nil) {
        self.credentials = credentials
        self.endpoint = endpoint
        self.region = region
    }

    public var isOfCluster: Bool { cluster == true }

    public func validated() throws(Problem) -> Self {
        guard cluster == nil else {
            throw Problem(
                .badRequest, "only the cluster can use the keys of its backup target",
                hint: "omit `cluster`, and name a secret in `credentials`")
        }
        try Problem.at("credentials", Validation.secretName(credentials))
        if let region {
            guard (1...64).contains(region.utf8.count),
                region.utf8.allSatisfy({ Self.isWord($0) || $0 == UInt8(ascii: "-") })
            else {
                throw Problem(
                    .badRequest, "invalid region \(Validation.shown(region))",
                    hint: "use a region such as eu-central-1, or omit it"
                ).at("region")
            }
        }
        if let endpoint { _ = try Problem.at("endpoint", BucketHost(endpoint)) }
        return self
    }

    static func isWord(_ byte: UInt8) -> Bool {
        (48...57).contains(byte) || (65...90).contains(byte) || (97...122).contains(byte)
    }
}

/// `s3://bucket/prefix`: a bucket, and what the names of its objects begin with.
public struct BucketPlace: Hashable, Sendable, CustomStringConvertible {
    public static let scheme = "s3://"

    public var bucket: String
    /// Without slashes at its ends; may be empty.
    public var prefix: String

    /// - Throws: `badRequest`, saying what is wrong with it.
    public init(_ text: String) throws(Problem) {
        let parts = text.dropFirst(Self.scheme.count).splitBytes(at: "/")
        guard text.hasPrefix(Self.scheme), let bucket = parts.first, !text.hasPrefix(Self.scheme + "/") else {
            throw Problem(
                .badRequest, "\(Validation.shown(text)) has no bucket name",
                hint: "use s3://BUCKET/PREFIX, such as s3://backups/shop")
        }
        guard bucket.utf8.count <= 255, bucket.utf8.contains(where: BucketAccess.isWord),
            bucket.utf8.allSatisfy({ BucketAccess.isWord($0) || "-._".utf8.contains($0) })
        else { throw Problem(.badRequest, "invalid bucket name \(Validation.shown(bucket))") }
        // Some of what lies between would take such a part for a step upwards.
        guard text.utf8.count <= 900, !parts.contains("."), !parts.contains(".."),
            !text.unicodeScalars.contains(where: Validation.isControl)
        else { throw Problem(.badRequest, "invalid object prefix in \(Validation.shown(text))") }
        self.bucket = bucket
        prefix = parts.dropFirst().joined(separator: "/")
    }

    public var description: String { "\(Self.scheme)\(bucket)\(prefix.isEmpty ? "" : "/")\(prefix)" }

    /// Of an object of that name there.
    public func key(_ name: String) -> String { prefix.isEmpty ? name : "\(prefix)/\(name)" }

    /// - Parameter path: `s3://bucket/prefix/name`.
    public func contains(_ path: String) -> Bool { path.hasPrefix("\(self)/") }
}

/// Where requests for a bucket go.
public struct BucketHost: Hashable, Sendable {
    public var isSecure: Bool
    /// With its port, unless that is the usual one.
    public var authority: String
    /// Before that of the bucket; empty, or with a slash in front.
    public var path: String

    /// - Parameter endpoint: `https://host:port/path`, with or without `{bucket}` in the host.
    public init(_ endpoint: String) throws(Problem) {
        let scheme = ["https://", "http://"].first { endpoint.lowercased().hasPrefix($0) }
        let parts = endpoint.dropFirst(scheme?.count ?? 0).splitBytes(at: "/")
        let host = parts.first.map { $0.replacing(BucketAccess.bucketMark, with: "bucket", maxReplacements: 1) } ?? ""
        let allowed = { (byte: UInt8) in BucketAccess.isWord(byte) || "-._:[]".utf8.contains(byte) }
        guard let scheme, endpoint.utf8.count <= 512, host.utf8.contains(where: BucketAccess.isWord),
            host.utf8.allSatisfy(allowed),
            parts.dropFirst().allSatisfy({ part in
                part != "." && part != ".."
                    && part.utf8.allSatisfy { BucketAccess.isWord($0) || "-._~".utf8.contains($0) }
            })
        else {
            throw Problem(
                .badRequest, "invalid endpoint URL \(Validation.shown(endpoint))",
                hint: "use a URL such as https://minio.example:9000, without the bucket or with {bucket} in the "
                    + "host name")
        }
        isSecure = scheme == "https://"
        var authority = parts.first ?? ""
        let usual = isSecure ? ":443" : ":80"
        if authority.hasSuffix(usual) { authority.removeLast(usual.count) }
        self.authority = authority
        path = parts.dropFirst().map { "/\($0)" }.joined()
    }

    /// Where a bucket is: its own host at Amazon, unless a dot in its name would not fit the certificate.
    public init(_ access: BucketAccess, bucket: String) throws(Problem) {
        let region = access.region ?? BucketAccess.standardRegion
        let domain = region.hasPrefix("cn-") ? "amazonaws.com.cn" : "amazonaws.com"
        let own = bucket.contains(".") ? "" : "\(BucketAccess.bucketMark)."
        try self.init(access.endpoint ?? "https://\(own)s3.\(region).\(domain)")
        if authority.contains(BucketAccess.bucketMark) {
            authority = authority.replacing(BucketAccess.bucketMark, with: bucket)
        } else {
            path += "/\(bucket)"
        }
    }
}
