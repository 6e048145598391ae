// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// The target of the cluster's backups, and the layout below it. See docs/guides/backup-and-recovery.md.
public struct ClusterTarget: Hashable, Codable, Sendable, CustomStringConvertible {
    /// The restic repository with the state and the images.
    public static let statePath: String = "cluster"

    /// A directory, `s3://BUCKET/PREFIX`, or `restic:` and a location.
    public var url: String
    public var endpoint: String?
    public var region: String?

    public init(url: String, endpoint: String? = nil, region: String? = nil) {
        (self.url, self.endpoint, self.region) = (url, endpoint, region)
    }

    /// The same with one spelling of its URL.
    public func validated() throws(Problem) -> ClusterTarget {
        let hasOptions: Bool = endpoint != nil || region != nil
        let access: BucketAccess = BucketAccess(credentials: "keys", endpoint: endpoint, region: region)
        _ = try access.validated()
        var target: ClusterTarget = self
        target.url = try Problem.at("url", VolumeBackupOrder.place(url, hasOptions ? access : nil))
        if target.url.hasPrefix("\(ResticPlace.scheme)/") { target.url.removeFirst(ResticPlace.scheme.count) }
        guard target.url.utf8.count <= 600 else {
            throw Problem(.badRequest, "the target is longer than 600 bytes").at("url")
        }
        guard !target.url.hasPrefix(ResticPlace.scheme + BucketPlace.scheme) else {
            throw Problem(
                .badRequest, "invalid target \(Validation.shown(url))", hint: "omit `restic:`: use s3://BUCKET/PREFIX"
            ).at("url")
        }
        guard let endpoint else { return target }
        let host: BucketHost = try BucketHost(endpoint)
        guard host.path.isEmpty, !host.authority.dropFirst().contains("{") else {
            throw Problem(
                .badRequest, "cluster backups do not support the endpoint \(Validation.shown(endpoint))",
                hint: "use a URL without a path, and put {bucket} only at the start of the host name"
            ).at("endpoint")
        }
        return target
    }

    public var description: String { url }
    public var isBucket: Bool { url.hasPrefix(BucketPlace.scheme) }
    public var isDirectory: Bool { url.hasPrefix("/") }

    /// Whether pgBackRest can write there: it is a bucket, and not at a loopback address, which containers cannot reach.
    /// Otherwise a database is backed up as a copy of its primary's volume.
    public var takesDatabases: Bool {
        let host: String = endpoint.flatMap { try? BucketHost($0).authority } ?? ""
        return isBucket && !["127.", "[::1]", "localhost:"].contains(where: (host + ":").hasPrefix)
    }

    public static func volumesPath(_ namespace: String) -> String { "volumes/\(namespace)" }

    public static func databasePath(_ namespace: String, id: String) -> String { "databases/\(namespace)/\(id)" }

    /// The name of a restic repository in the target. It has no endpoint, so it stays the same if the server moves.
    public func resticPlace(_ path: String) -> String {
        "\(url.hasPrefix(ResticPlace.scheme) ? "" : ResticPlace.scheme)\(url)/\(path)"
    }

    /// The `directory` of the backup rules of a namespace's volumes.
    public func volumesPlace(_ namespace: String) -> String { resticPlace(Self.volumesPath(namespace)) }

    /// The URL of a database's pgBackRest repository. Only a bucket has these.
    public func databasePlace(_ namespace: String, id: String) -> String {
        "\(url)/\(Self.databasePath(namespace, id: id))"
    }

    /// The inverse of `volumesPlace` and `databasePlace`; nil for any other place.
    public func part(at place: String) -> (path: String, namespace: String)? {
        let parts: [String] = place.splitBytes(at: "/")
        guard parts.count >= 3 else { return nil }
        let (last, previous): (String, String) = (parts[parts.count - 1], parts[parts.count - 2])
        if place == volumesPlace(last) { return (Self.volumesPath(last), last) }
        guard isBucket, place == databasePlace(previous, id: last) else { return nil }
        return (Self.databasePath(previous, id: last), previous)
    }
}
