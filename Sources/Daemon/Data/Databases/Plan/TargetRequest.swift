// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
package import Model

/// A replica's request to the target of the cluster's backups. The replica has no keys, so the daemon signs it.
package struct TargetRequest: Hashable, Codable, Sendable {
    package struct Parameter: Hashable, Codable, Sendable {
        package var name: String
        package var value: String
    }

    package var method: String
    /// The name of the object in the bucket; empty for a listing.
    package var key: String
    package var query: [Parameter]
    /// The SHA-256 of the body, in hexadecimal.
    package var digest: String
    /// The headers that describe the body, which Amazon S3 accepts only if they are signed. Old tools send none.
    package var headers: [String: String]?

    /// Any other header could change the operation, as `x-amz-copy-source` does.
    private static let bodyHeaders: Set<String> = ["content-md5", "content-type"]
    private static let listing: Set<String> = ["list-type", "prefix", "delimiter", "continuation-token", "max-keys"]
    private static let operations: [String: [Set<String>]] = [
        "GET": [[]], "HEAD": [[]], "PUT": [[], ["partNumber", "uploadId"]], "POST": [["uploads"], ["uploadId"]],
        "DELETE": [[], ["uploadId"]],
    ]

    package var isWrite: Bool { method != "GET" && method != "HEAD" }

    /// A team controls the replica's image, so this allows only what pgBackRest needs, and only in one directory.
    package func check(inside place: BucketPlace, mayWrite: Bool) throws(Problem) {
        let names: Set<String> = Set(query.map(\.name))
        let path: String = key.isEmpty ? query.first { $0.name == "prefix" }?.value ?? "" : key
        let isKnown: Bool =
            key.isEmpty
            ? method == "GET" && names.isSubset(of: Self.listing)
            : Self.operations[method]?.contains(names) == true
        guard isKnown, names.count == query.count, digest.utf8.count == 64,
            digest.utf8.allSatisfy("0123456789abcdef".utf8.contains), Self.isPlain(path, below: "\(place.prefix)/"),
            (headers ?? [:]).allSatisfy({ Self.isBodyHeader(name: $0.key, value: $0.value) })
        else {
            throw Problem(.forbidden, "a replica may not send this request to the cluster's target")
        }
        guard mayWrite || !isWrite else {
            throw Problem(.forbidden, "only the primary of a database may change its backups")
        }
    }

    /// A line break in a value would add another header to the signed text.
    private static func isBodyHeader(name: String, value: String) -> Bool {
        bodyHeaders.contains(name) && value.utf8.allSatisfy { (32..<127).contains($0) }
    }

    /// Some servers resolve dots, backslashes or a second percent encoding in a name.
    private static func isPlain(_ path: String, below directory: String) -> Bool {
        guard directory != "/", path.utf8.count <= 1_024, path.utf8.starts(with: directory.utf8) else { return false }
        let rest: [UInt8] = Array(path.utf8.dropFirst(directory.utf8.count))
        return rest.allSatisfy { $0 >= 32 && $0 != 127 && !"%\\;".utf8.contains($0) }
            && rest.split(separator: UInt8(ascii: "/")).allSatisfy { part in
                !part.allSatisfy(". ".utf8.contains)
            }
    }
}

extension DatabaseState {
    /// Whether a replica may write to a place in the cluster's target; nil if it may not even read there.
    package func access(of replica: Int, to url: String) -> Bool? {
        if url == clusterBackup?.rule.repository.url { return holder == replica && lost == nil }
        guard let source = order?.repository, source.bucket.isOfCluster, source.url == url, order?.replica == replica
        else { return nil }
        return false
    }
}
