// SPDX-License-Identifier: Apache-2.0
internal import AWSSigning
internal import BaseText
internal import Glibc
internal import HopsDrivers
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import Idioms

/// A folder, or one object, in an S3 bucket. Objects are downloaded once and kept in a cache.
final class BucketFolder: Folder {
    private static let cacheBytesMax: Int64 = 1 << 30

    let location: String
    private let bucket: Bucket
    /// Empty, or with a slash at its end.
    private let root: String
    private let onlyFile: String?
    private let cache: String
    private var hasFilledCache = false

    init(_ connector: Connector, _ credentials: Credentials, seconds: Int, in store: FeatureStore) throws {
        var keys: S3Keys?
        if let accessKey = credentials.accessKey, let secretKey = credentials.secretKey {
            keys = S3Keys(accessKey: accessKey, secretKey: secretKey, sessionToken: credentials.sessionToken)
        } else if credentials.accessKey ?? credentials.secretKey ?? credentials.sessionToken != nil {
            throw HopsError(
                .invalid, "S3 needs both an access key and a secret key", hint: "a public bucket needs neither")
        }
        bucket = try Bucket(
            name: connector.bucket ?? "", region: connector.region ?? "", endpoint: connector.endpoint, keys: keys,
            certificates: credentials.caCertificates, seconds: seconds)
        let path = connector.path ?? ""
        var steps = path.splitBytes(at: "/")
        onlyFile = SourceFile(name: path, bytes: 0, origin: "").format == nil ? nil : steps.popLast()
        root = steps.map { $0 + "/" }.joined()
        location = (["s3:/", connector.bucket ?? ""] + steps).joined(separator: "/")
        cache = store.directory(of: connector)
    }

    func test() throws -> String {
        var isEmpty = true
        try bucket.list(prefix: root + (onlyFile ?? "")) { _ in
            isEmpty = false
            return false
        }
        return "`\(location)` is readable" + (isEmpty ? ", but has no objects" : "")
    }

    func list(prefix: String, each receive: (SourceFile) throws -> Void) throws {
        try bucket.list(prefix: root + (onlyFile ?? prefix)) { object in
            let name = String(utf8: object.key.utf8.dropFirst(root.utf8.count))
            // Spark names its output folders like files.
            let isChosen = onlyFile.map { name == $0 || name.hasBytePrefix($0 + "/") } ?? true
            if isChosen, name.hasBytePrefix(prefix) {
                try receive(SourceFile(name: name, bytes: object.bytes, origin: object.key, tag: object.tag))
            }
            return true
        }
    }

    func stage(_ file: SourceFile, at path: String) throws -> String {
        let object = Bucket.Object(key: file.origin, bytes: file.bytes, tag: file.tag)
        let cached = "\(cache)/\(bucket.cacheName(of: object))"
        // A hard link keeps the data if another operation evicts it. It also marks the file as recently used.
        if link(cached, path) == 0 { return path }
        try bucket.download(object, to: path)
        guard !file.tag.isEmpty, file.bytes <= Self.cacheBytesMax else { return path }
        try Files.ensureDirectory(cache)
        if link(path, cached) == 0 { hasFilledCache = true }
        return path
    }

    /// Evicts the objects that were unused for the longest time.
    deinit {
        guard hasFilledCache else { return }
        var total: Int64 = 0
        let entries = Files.list(cache).map { (path: "\(cache)/\($0)", age: Files.age("\(cache)/\($0)")) }
        for (index, entry) in entries.sorted(on: \.age).enumerated() {
            total += Files.size(entry.path)
            if total > Self.cacheBytesMax || index >= 10000 { Files.remove(entry.path) }
        }
    }
}
