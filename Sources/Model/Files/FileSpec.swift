// SPDX-License-Identifier: Apache-2.0

/// A secret or config that the containers of a service are given; in JSON
/// `{"name": "db", "target": "/run/secrets/db", "version": 57}`.
public struct FileSpec: Hashable, Codable, Sendable {
    /// Where secrets lie whose place is not said.
    public static let secretsDirectory = "/run/secrets"

    public var name: String
    /// Absolute path of the file in the container; nil where a variable has the value.
    public var target: String?
    /// Variable that has the value of a secret, for programs that read no files.
    public var variable: String?
    /// The one its containers have, also when there is a newer one; given by the state, nil for the newest.
    public var version: UInt64?
    /// Permission bits of the file in octal, as `755`, and it belongs to the container's user then; nil for `444`. Nobody writes it,
    /// whatever they say.
    public var mode: String?
    /// The owner and group of the file as numbers, `0:2000`; nil for the default that `mode` describes.
    public var owner: String?
    /// The container of the pod that gets it; nil for the main one.
    public var container: String?
    /// True for a file that is not mounted: each start writes it into the volume that is mounted above `target`, or at it
    /// with a subpath, where the container can change it. Nil otherwise.
    public var copied: Bool?

    public init(
        name: String, target: String? = nil, variable: String? = nil, version: UInt64? = nil, mode: String? = nil
    ) {
        self.name = name
        self.target = target
        self.variable = variable
        self.version = version
        self.mode = mode
    }

    /// How `mode` is written, so that what says the same is the same: three digits, nil for `444`.
    public static func mode(_ permissions: UInt16) -> String? {
        let digits = String(permissions & 0o777, radix: 8)
        return permissions & 0o777 == 0o444 ? nil : String(repeating: "0", count: 3 - digits.count) + digits
    }

    public var permissions: UInt16 { mode.flatMap { UInt16($0, radix: 8) } ?? 0o444 }
    /// Nil without an `owner`, or with one that is not two numbers.
    public var ownerIDs: (user: UInt32, group: UInt32)? {
        let parts = (owner ?? "").split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let user = UInt32(parts[0]), let group = UInt32(parts[1]) else { return nil }
        return (user, group)
    }
    /// Somebody may run it.
    public var isExecutable: Bool { permissions & 0o111 != 0 }

    /// Whether it comes to the same place: one of the two has to go.
    public func isPlaced(like other: FileSpec) -> Bool {
        target == other.target && variable == other.variable && container == other.container
    }
}

/// What such a file can be made of.
public enum FileKind: String, Hashable, Codable, Sendable, CaseIterable {
    case secret, config
}

/// A secret or config of a namespace.
public struct FileKey: Hashable, Comparable, Sendable, CustomStringConvertible {
    public var kind: FileKind
    public var name: String

    public init(_ kind: FileKind, _ name: String) {
        self.kind = kind
        self.name = name
    }

    /// `config/NAME` or `secret/NAME`.
    public var description: String { "\(kind.rawValue)/\(name)" }

    public static func < (left: Self, right: Self) -> Bool { left.description < right.description }
}

extension ServiceSpec {
    /// The services that a rollback to `release` deploys. The app's own files get the versions of that release. Other secrets
    /// and configs keep their current versions, because a rotated password is the only one that works; those that the app no
    /// longer uses get their newest. If the release differs only in their versions, these are restored too.
    public static func withFiles(
        of present: [ServiceSpec], in release: [ServiceSpec], own: Set<FileKey> = []
    ) -> [ServiceSpec] {
        guard !isSame(present, release, own: own) else { return release }
        return release.map { service in
            var service = service
            let now = present.first { $0.name == service.name }
            service.setVersions { key, version in
                own.contains(key) ? version : now?.version(of: key)
            }
            return service
        }
    }

    /// Compares without the parts that a rollback keeps: replica counts, and versions of secrets and configs.
    /// - Parameters:
    ///   - hasVersions: compare all versions too.
    ///   - own: compare the versions of these files too.
    public static func isSame(
        _ one: [ServiceSpec], _ other: [ServiceSpec], hasVersions: Bool = false, own: Set<FileKey> = []
    ) -> Bool {
        func bare(_ services: [ServiceSpec]) -> [ServiceSpec] {
            services.sorted { $0.name < $1.name }.map { service in
                var service = service
                service.replicas = 0
                service.setVersions { key, version in hasVersions || own.contains(key) ? version : nil }
                return service
            }
        }
        return bare(one) == bare(other)
    }

    /// The warning of a rollback about bind mounts; nil without any.
    public static func hostPathsText(of services: [ServiceSpec]) -> String? {
        var paths: Set<String> = []
        for mount in services.flatMap(\.mounts) {
            if case .bind(let path) = mount.source { paths.insert(path) }
        }
        guard !paths.isEmpty else { return nil }
        let names = paths.sorted().prefix(5).map { "`\($0)`" }.joined(separator: ", ")
        return "files that are mounted from the node are not rolled back: \(names)\(paths.count > 5 ? " and more" : "")"
    }

    /// Its secrets and configs.
    public var fileKeys: [FileKey] { FileKind.allCases.flatMap { kind in self[kind].map { FileKey(kind, $0.name) } } }

    public func version(of file: FileKey) -> UInt64? { self[file.kind].first { $0.name == file.name }?.version }

    public mutating func setVersions(_ choose: (FileKey, UInt64?) throws -> UInt64?) rethrows {
        for kind in FileKind.allCases {
            var files = self[kind]
            for (place, file) in files.enumerated() {
                files[place].version = try choose(FileKey(kind, file.name), file.version)
            }
            if !files.isEmpty { self[kind] = files }
        }
    }

    /// Its secrets or its configs.
    public subscript(kind: FileKind) -> [FileSpec] {
        get { (kind == .secret ? secrets : configs) ?? [] }
        set {
            let files = newValue.isEmpty ? nil : newValue
            if kind == .secret { secrets = files } else { configs = files }
        }
    }
}
