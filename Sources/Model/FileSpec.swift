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

extension ServiceSpec {
    /// Services of an earlier release, with the secrets and configs that the app has now: a password that was changed since is the
    /// only one that works. What the app has no more comes in its newest version. Where versions are all that makes the release
    /// another one, they are what is wanted.
    public static func withFiles(of present: [ServiceSpec], in release: [ServiceSpec]) -> [ServiceSpec] {
        guard !isSame(present, release) else { return release }
        return release.map { service in
            var service = service
            let now = present.first { $0.name == service.name }
            for kind in FileKind.allCases {
                for place in service[kind].indices {
                    let name = service[kind][place].name
                    service[kind][place].version = now?[kind].first { $0.name == name }?.version
                }
            }
            return service
        }
    }

    /// Apart from what stays when an app goes back: the numbers of replicas, and the versions of secrets and configs.
    /// - Parameter hasVersions: these count, too.
    public static func isSame(_ one: [ServiceSpec], _ other: [ServiceSpec], hasVersions: Bool = false) -> Bool {
        func bare(_ services: [ServiceSpec]) -> [ServiceSpec] {
            services.sorted { $0.name < $1.name }.map { service in
                var service = service
                service.replicas = 0
                guard !hasVersions else { return service }
                for kind in FileKind.allCases {
                    for place in service[kind].indices { service[kind][place].version = nil }
                }
                return service
            }
        }
        return bare(one) == bare(other)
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
