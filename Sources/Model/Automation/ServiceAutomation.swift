// SPDX-License-Identifier: Apache-2.0

/// The schedules, backups, standbys and autoscaling that a service declares. They are part of its release, and the
/// leader creates their objects when that release has succeeded. Lists are sorted, and nil instead of empty.
public struct ServiceAutomation: Hashable, Codable, Sendable {
    /// The limit for each list.
    public static let countMax: Int = 50

    public var schedules: [DeclaredSchedule]?
    public var backups: [DeclaredBackup]?
    public var standbys: [DeclaredStandby]?
    public var autoscale: AutoscaleRequest?
    /// The mount paths of the volumes that `cluster backup` leaves out.
    public var noClusterBackup: [String]?
    /// The times at which the service follows the tags of its images, as a cron expression in UTC.
    public var autoUpdate: String?

    public init() {}

    /// The canonical form; nil if nothing is declared.
    public var normalised: ServiceAutomation? {
        var copy: ServiceAutomation = self
        copy.schedules?.sort { $0.name < $1.name }
        copy.backups?.sort { ($0.mount, $0.rule.directory) < ($1.mount, $1.rule.directory) }
        copy.standbys?.sort { $0.mount < $1.mount }
        copy.noClusterBackup = noClusterBackup.flatMap { $0.isEmpty ? nil : Set($0).sorted() }
        if schedules?.isEmpty == true { copy.schedules = nil }
        if backups?.isEmpty == true { copy.backups = nil }
        if standbys?.isEmpty == true { copy.standbys = nil }
        return copy == ServiceAutomation() ? nil : copy
    }
}

public struct DeclaredBackup: Hashable, Codable, Sendable {
    /// The path at which the service mounts the volume. Unlike the volume's name, it survives `volume rename`.
    public var mount: String
    public var rule: VolumeBackupRule

    public init(mount: String, rule: VolumeBackupRule) {
        self.mount = mount
        self.rule = rule
    }
}

public struct DeclaredStandby: Hashable, Codable, Sendable {
    public enum Failover: String, Hashable, Codable, Sendable, CaseIterable { case manual, auto }

    /// The path at which the service mounts the volume.
    public var mount: String
    public var everySeconds: Int64
    public var failover: Failover
    /// The node that keeps the copy; nil lets the cluster choose.
    public var node: String?

    public init(mount: String, everySeconds: Int64, failover: Failover, node: String? = nil) {
        self.mount = mount
        self.everySeconds = everySeconds
        self.failover = failover
        self.node = node
    }
}

extension ServiceSpec {
    /// Removes everything that an automatic update changes, so that a comparison does not take it for a manual change.
    public mutating func forgetAutomaticUpdates() {
        guard automation?.autoUpdate != nil else { return }
        forgetImageDigests()
        mounts.removeAll { $0.fromImage == true }
    }

    /// The name of the volume that the main container mounts at a path. It may contain `{replica}`.
    public func volume(at path: String) -> String? {
        for mount in mounts where mount.target == path && mount.container == nil {
            if case .volume(let name) = mount.source { return name }
        }
        return nil
    }
}

extension AutoscaleRequest {
    /// The rule without defaults and without the fields that identify it, so that equal rules compare as equal.
    public func settings(of service: String) -> AutoscaleRequest {
        var rule: AutoscaleRequest = self
        (rule.service, rule.declared, rule.idleMilliseconds) = (nil, nil, nil)
        if idle != rule.idle { rule.idleMilliseconds = idle }
        if commandService == service { rule.commandService = nil }
        return rule
    }
}
