// SPDX-License-Identifier: Apache-2.0

/// A kind of object in the replicated state that a quota limits, by number or by size.
///
/// The raw value is the key in JSON and in the table `quota_limits`.
public enum StoredKind: String, CaseIterable, Sendable {
    case configs
    case configBytes = "config_bytes"
    case secrets
    case secretBytes = "secret_bytes"
    case schedules
    case routes
    case headerRoutes = "header_routes"
    case policies
    case externalServices = "external_services"
    case queuedJobs = "queued_jobs"
    case models
    case specBytes = "spec_bytes"
    case resources
    case resourceBytes = "resource_bytes"

    public var isBytes: Bool { [.configBytes, .secretBytes, .specBytes, .resourceBytes].contains(self) }

    /// Applies where the quota names no limit. Each is a small part of the cluster's limit for the kind. These values decide which
    /// commands are refused, so changing one takes a new feature level.
    public var defaultLimit: Int64 {
        switch self {
        case .configs: 2_000
        case .configBytes, .specBytes: 64 << 20
        case .secrets, .routes: 200
        case .secretBytes, .resourceBytes: 16 << 20
        case .resources: 500
        case .schedules, .policies, .externalServices, .models: 100
        case .headerRoutes: 50
        case .queuedJobs: 2_000
        }
    }

    /// The option of `quota set`.
    public var flag: String {
        switch self {
        case .configBytes: "--config-size"
        case .secretBytes: "--secret-size"
        case .specBytes: "--spec-size"
        case .resourceBytes: "--resource-size"
        default: "--" + rawValue.split(separator: "_").joined(separator: "-")
        }
    }

    /// Plural, for messages.
    var noun: String {
        switch self {
        case .configBytes: "configs"
        case .secretBytes: "secrets"
        case .specBytes: "specs"
        case .resources, .resourceBytes: "custom resources"
        case .policies: "network policies"
        default: rawValue.split(separator: "_").joined(separator: " ")
        }
    }
}

extension NamespaceQuota {
    /// The limit that was set; nil where the default applies.
    public subscript(kind: StoredKind) -> Int64? {
        get { self[keyPath: Self.path(of: kind)] }
        set { self[keyPath: Self.path(of: kind)] = newValue }
    }

    private static func path(of kind: StoredKind) -> WritableKeyPath<NamespaceQuota, Int64?> {
        switch kind {
        case .configs: \.configs
        case .configBytes: \.configBytes
        case .secrets: \.secrets
        case .secretBytes: \.secretBytes
        case .schedules: \.schedules
        case .routes: \.routes
        case .headerRoutes: \.headerRoutes
        case .policies: \.policies
        case .externalServices: \.externalServices
        case .queuedJobs: \.queuedJobs
        case .models: \.models
        case .specBytes: \.specBytes
        case .resources: \.resources
        case .resourceBytes: \.resourceBytes
        }
    }

    public func limit(of kind: StoredKind) -> Int64 { self[kind] ?? kind.defaultLimit }

    /// Why a change to the stored objects of a namespace is refused; nil when it is not. Only growth is refused.
    public func refusal(in namespace: String, before: [StoredKind: Int64], after: [StoredKind: Int64]) -> Problem? {
        for kind in StoredKind.allCases {
            let (old, new, most) = (before[kind] ?? 0, after[kind] ?? 0, limit(of: kind))
            guard new > old, new > most else { continue }
            func text(_ amount: Int64, unit: String = "iB", separator: String = " ") -> String {
                kind.isBytes ? QuotaMeasure.size(amount, unit: unit, separator: separator) : "\(amount)"
            }
            return Problem(
                .conflict,
                "the \(self[kind] == nil ? "default " : "")quota of namespace `\(namespace)` for \(kind.noun) is "
                    + "\(text(most)): it uses \(text(old)), and this change needs \(text(new - old)) more",
                hint: "delete some, or ask an admin to raise the limit: "
                    + "hivemind quota set \(namespace) \(kind.flag) \(text(new, unit: "i", separator: ""))")
        }
        return nil
    }
}
