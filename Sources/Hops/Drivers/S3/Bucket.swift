// SPDX-License-Identifier: Apache-2.0
public import AWSSigning
internal import BaseText
internal import HTTPClient
internal import HopsFiles
public import HopsModel

/// Lists and downloads the objects of an S3 bucket. It never writes, and follows no redirects.
public struct Bucket: Sendable {
    public struct Object: Sendable {
        public var key: String
        public var bytes: Int64
        public var tag: String

        public init(key: String, bytes: Int64 = 0, tag: String = "") {
            (self.key, self.bytes, self.tag) = (key, bytes, tag)
        }
    }

    private static let client = HTTPClient(userAgent: "hops", proxies: .environment())
    private let name: String
    private let region: String
    private let scheme: String
    private let host: String
    /// Empty if the bucket is part of the host name.
    private let bucketPath: String
    private let keys: S3Keys?
    private let certificates: String?
    private let deadline: ContinuousClock.Instant

    /// - Parameters:
    ///   - name: nil for the whole server, for `names()`.
    ///   - endpoint: nil for Amazon S3.
    ///   - keys: nil for a public bucket.
    ///   - certificates: PEM text of the CAs to trust instead of the system's.
    ///   - seconds: the time for all requests together.
    public init(name: String?, region: String, endpoint: String?, keys: S3Keys?, certificates: String?, seconds: Int)
        throws(HopsError)
    {
        for case (let noun, let text?) in [("bucket", name), ("region", region)] {
            guard text.utf8.first.map({ $0 != 46 }) == true, text.utf8.count < 256, text.percentEncoded == text else {
                throw HopsError(.invalid, "invalid \(noun) `\(text)`", hint: "use letters, digits, `.` and `-`")
            }
        }
        let secrets = [keys?.accessKey, keys?.secretKey, keys?.sessionToken].compactMap { $0 }
        guard secrets.joined().utf8.allSatisfy({ $0 >= 32 }) else {
            throw HopsError(.invalid, "an S3 key contains a control character")
        }
        let name = name ?? ""
        // Amazon's certificates do not cover a bucket name that has dots.
        let isInHost = endpoint == nil && !name.containsBytes(".")
        let url = try ServiceURL(
            parsing: endpoint
                ?? "https://\(isInHost ? name + "." : "")s3.\(region).amazonaws.com\(region.hasPrefix("cn-") ? ".cn" : "")",
            of: "S3 endpoint")
        guard ["http", "https"].contains(url.scheme), url.user == nil, url.password == nil, url.path.isEmpty,
            url.parameters.isEmpty
        else { throw HopsError(.invalid, "invalid S3 endpoint", hint: "write https://HOST[:PORT], without a login") }
        (scheme, host) = (url.scheme, ServiceURL.address(host: url.host, port: url.port))
        (self.name, self.region, self.keys, self.certificates) = (name, region, keys, certificates)
        (bucketPath, deadline) = (isInHost || name.isEmpty ? "" : "/" + name, .now + .seconds(seconds))
    }

    /// The buckets of the server.
    public func names() throws -> [String] {
        try listing("ListAllMyBucketsResult", query: "").filter { $0.name == "Name" }.map(\.text)
    }

    private func listing(_ root: String, query: String) throws -> [(name: String, text: String)] {
        var body: [UInt8] = []
        try get("", query: query) { chunk in
            body += chunk
            guard body.count < 16 << 20 else { throw HopsError(.failed, "S3 at \(host) sent too long a listing") }
        }
        let elements = leafElements(inXML: body)
        guard elements.contains(where: { $0.name.hasBytePrefix(root) }) else {
            throw HopsError(.failed, "\(host) did not answer like an S3 server", hint: "check the endpoint")
        }
        return elements
    }

    /// Passes on the objects whose keys start with the prefix, until `receive` returns false.
    public func list(prefix: String, each receive: (Object) throws -> Bool) throws {
        var token: String?
        repeat {
            let query =
                (token.map { "continuation-token=\($0.percentEncoded)&" } ?? "")
                + "list-type=2&prefix=\(prefix.percentEncoded)"
            let elements = try listing("ListBucketResult", query: query)
            var objects: [Object] = []
            for (name, text) in elements {
                if name == "Contents" { objects.append(Object(key: "")) }
                guard let last = objects.indices.last else { continue }
                if name == "Key" { objects[last].key = text }
                if name == "Size" { objects[last].bytes = Int64(text) ?? 0 }
                if name == "ETag" { objects[last].tag = text }
            }
            for object in objects where try !receive(object) { return }
            token = elements.first { $0.name == "NextContinuationToken" && !$0.text.isEmpty }?.text
        } while token != nil
    }

    /// Saves an object, completely or not at all.
    public func download(_ object: Object, to path: String) throws {
        let steps = object.key.splitBytes(at: "/", omittingEmpty: false)
        // libcurl would resolve these steps and request another object.
        guard !steps.contains(".."), !steps.contains(".") else {
            throw HopsError(.invalid, "cannot read the object `\(object.key)`: its key has a `.` or `..` step")
        }
        try Files.write(path, mode: 0o600) { writer in
            var bytes: Int64 = 0
            try get(steps.map(\.percentEncoded).joined(separator: "/"), query: "") { chunk in
                bytes += Int64(chunk.count)
                if bytes <= object.bytes { try writer.write(chunk) }
            }
            guard bytes == object.bytes else {
                throw HopsError(.conflict, "the object `\(object.key)` changed while it was read", hint: "try again")
            }
        }
    }

    /// A file name that changes with the content of the object.
    public func cacheName(of object: Object) -> String {
        RequestSignature.digest(Array("\(object.key)\n\(object.bytes)\n\(object.tag)".utf8))
    }

    private func get(_ key: String, query: String, each receive: ([UInt8]) throws -> Void) throws {
        let path = key.isEmpty && !bucketPath.isEmpty ? bucketPath : "\(bucketPath)/\(key)"
        let remaining = deadline - .now
        guard remaining > .milliseconds(1) else { throw HopsError(.timedOut, "S3 at \(host) did not finish in time") }
        var request = HTTPRequest(
            url: "\(scheme)://\(host)\(path)" + (query.isEmpty ? "" : "?" + query),
            limits: HTTPLimits(total: remaining), followsRedirects: false,
            trust: certificates.map { .authorities($0) } ?? .system)
        if let keys {
            let signature = RequestSignature(keys: keys, region: region, time: Timestamp.now.description)
            let signed = signature.headers(
                "GET", path, query: query, authority: host, digest: RequestSignature.digest([]))
            request.headers["host"] = host
            for (name, value) in signed { request.headers[name] = value }
        }
        let response = try wait { [request] in try await Self.client.stream(request) }
        guard response.status == 200 else {
            throw error(response, body: try wait { try await response.body.collect(bytesMax: 1 << 20) })
        }
        while let chunk = try wait({ try await response.body.first { _ in true } }) { try receive(chunk) }
    }

    /// Only the code is reported. The rest of a reply can quote the access key and the session token.
    private func error(_ response: HTTPStream, body: [UInt8]) -> HopsError {
        let code = leafElements(inXML: body).first { $0.name == "Code" }?.text.prefix(64) ?? "status \(response.status)"
        let message = "S3 at \(host) rejected a request\(name.isEmpty ? "" : " for the bucket `\(name)`"): \(code)"
        if let actual = response.headers["x-amz-bucket-region"], actual != region {
            return HopsError(.invalid, message, hint: "create the connector with --region \(actual)")
        }
        let hint = "check the keys of the connector and their permissions"
        if code == "InvalidAccessKeyId" || code == "SignatureDoesNotMatch" || code == "ExpiredToken" {
            return HopsError(.unauthenticated, message, hint: hint)
        }
        switch response.status {
        case 401, 403: return HopsError(.denied, message, hint: hint)
        case 404: return HopsError(.notFound, message)
        default: return HopsError(.failed, message)
        }
    }

    /// Blocks this thread until the HTTP client has finished a step.
    private func wait<T: Sendable>(_ step: @escaping @Sendable () async throws -> T) throws -> T {
        do { return try waitForTask(step) } catch let error as HTTPError {
            let code: HopsError.Code = error.code == .timeout ? .timedOut : error.isTransient ? .unreachable : .failed
            throw HopsError(code, "cannot read from S3 at \(host): \(error.message)")
        }
    }
}
