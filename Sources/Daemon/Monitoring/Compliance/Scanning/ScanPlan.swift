// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Admission
internal import Idioms
internal import Model
internal import Store

/// An image that a workload runs or will run.
struct ImageUse: Hashable, Sendable {
    /// `app`, `job` or `cron`.
    var kind: String
    var key: ObjectKey
    /// With registry and tag.
    var image: String
    /// Nil for a tag that a schedule resolves at each run.
    var digest: String?
    var owner: String?
}

/// Derives the list of scans, the next scheduled scan, the alerts and the results to delete from the state. Pure.
struct ScanPlan: Sendable {
    static let recordsMax: Int = 500
    /// One namespace cannot displace the results of the others.
    static let unusedMaxPerOwner: Int = 100
    static let retryMilliseconds: Int64 = 900_000
    private static let usersMax: Int = 20

    var settings: ScannerSettings?
    var records: [ScanRecord]
    var uses: [ImageUse]

    /// An image with its record and its users. At least one of them exists.
    private struct Entry {
        var record: ScanRecord?
        var uses: [ImageUse] = []
    }

    /// Sorted by image.
    /// - Parameter namespace: selects the images that it owns, uses or has scanned.
    func scans(in namespace: String? = nil, now: Timestamp) -> [ImageScan] {
        entries.compactMap { entry -> ImageScan? in
            guard let namespace else { return view(entry, now: now) }
            let own: Entry = Entry(record: entry.record, uses: entry.uses.filter { $0.key.namespace == namespace })
            let isRequested: Bool = own.record?.owner == namespace || own.record?.namespaces.contains(namespace) == true
            return isRequested || !own.uses.isEmpty ? view(own, now: now) : nil
        }.sorted { ($0.image, $0.digest ?? "") < ($1.image, $1.digest ?? "") }
    }

    /// The images in use whose scan is due: those without one first, then the longest overdue.
    func due(now: Timestamp) -> [ImageUse] {
        guard let every: Int64 = settings?.everyMilliseconds else { return [] }
        // With more images than records, each scan would displace another one without end.
        let used: [Entry] = entries.filter { !$0.uses.isEmpty }
        let room: Int = max(0, Self.recordsMax - used.count(where: { $0.record != nil }))
        let new: [ImageUse] = used.filter { $0.record == nil }.prefix(room).map { $0.uses[0] }
        var overdue: [(use: ImageUse, at: Timestamp)] = []
        for entry in used {
            guard let record = entry.record else { continue }
            let time: Timestamp =
                record.attemptedAt + (record.error == nil ? every : min(every, Self.retryMilliseconds))
            // An attempt far in the future comes from a wrong clock, and must not stop the scans.
            guard time <= now || record.attemptedAt > now + 3_600_000 else { continue }
            // A schedule's tag may have moved, which only its own use finds out.
            overdue.append((entry.uses.first { $0.digest == nil } ?? entry.uses[0], time))
        }
        return new + overdue.sorted(on: \.at).map(\.use)
    }

    /// The names of the records to delete so that `new` fits: unused ones first, and the oldest first.
    func evictions(for new: ScanRecord) -> [String] {
        let others: [(record: ScanRecord, isUsed: Bool)] = entries.compactMap { entry in
            guard let record = entry.record, record.name != new.name else { return nil }
            return (record, !entry.uses.isEmpty)
        }
        let unused: [ScanRecord] = others.filter { !$0.isUsed }.map(\.record).sorted(on: \.attemptedAt)
        let used: [ScanRecord] = others.filter(\.isUsed).map(\.record).sorted(on: \.attemptedAt)
        let own: [ScanRecord] = new.owner == nil ? [] : unused.filter { $0.owner == new.owner }
        let first: [String] = own.dropLast(Self.unusedMaxPerOwner - 1).map(\.name)
        let rest: [String] = (unused + used).map(\.name).filter { !first.contains($0) }
        return first + rest.dropLast(Self.recordsMax - 1)
    }

    /// One alert for each rule, image and namespace that uses the image.
    func alerts(now: Timestamp) -> [Alert] {
        var alerts: [Alert] = []
        for entry in entries {
            guard let record = entry.record else { continue }
            for namespace in Set(entry.uses.map(\.key.namespace)).sorted() {
                guard let use = entry.uses.first(where: { $0.key.namespace == namespace }) else { continue }
                let subject: String = "image `\(use.image)` of \(use.kind) `\(use.key)`"
                let command: FixAction = FixAction(.imageScan, [use.image], namespace: namespace)
                func add(_ rule: AlertRule, _ message: String, hint: Hint) {
                    let name: String = String(record.digest.dropFirst("sha256:".count).prefix(12))
                    let alert: Alert = Alert(
                        rule: rule.rawValue, kind: "image", namespace: namespace, name: name, message: message,
                        advice: hint)
                    if !alerts.contains(where: { $0.id == alert.id }) { alerts.append(alert) }
                }
                if let found = record.result?.counts.text(from: settings?.alertOn ?? .high) {
                    add(
                        .imageVulnerable, "\(subject) has vulnerabilities: \(found)",
                        hint: "update the image; to list the findings, run: hivemind image scan ls \(use.image)")
                }
                if let error = record.error {
                    add(.scanFailed, "cannot scan \(subject): \(error)", hint: "fix the cause, then run: \(command)")
                } else if let result = record.result, result.isOutdated(settings, now: now) {
                    let day: Substring = result.databaseUpdatedAt.description.prefix(10)
                    add(
                        .scanOutdated, "the scan of \(subject) is outdated: its database is from \(day)",
                        hint: "update the vulnerability database, then run: \(command)")
                }
            }
        }
        return alerts
    }

    private var entries: [Entry] {
        var entries: [Entry] = records.map { Entry(record: $0) }
        var places: [String: Int] = [:]
        for index in records.indices.sorted(by: { records[$0].attemptedAt < records[$1].attemptedAt }) {
            places[records[index].name] = index
            places[ScopedName(owner: records[index].owner, name: records[index].image).description] = index
        }
        for use in uses {
            let name: String = use.digest ?? use.image
            let own: String = ScopedName(owner: use.owner, name: name).description
            // A digest has the same content whether the cluster or the namespace stores it.
            let others: [String] =
                use.digest == nil ? [] : [name, ScanRecord.name(digest: name, owner: use.key.namespace)]
            let found: [Int] = ([own] + others).compactMap { places[$0] }
            let scanned: [Int] = found.filter { $0 < records.count }
            if let index = scanned.max(by: { records[$0].attemptedAt < records[$1].attemptedAt }) ?? places[own] {
                entries[index].uses.append(use)
            } else {
                places[own] = entries.count
                entries.append(Entry(record: nil, uses: [use]))
            }
        }
        return entries
    }

    private func view(_ entry: Entry, now: Timestamp) -> ImageScan {
        var scan: ImageScan
        if let record = entry.record {
            scan = ImageScan(
                image: record.image, digest: record.digest, owner: record.owner, status: status(record, now: now))
            (scan.attemptedAt, scan.error, scan.result) = (record.attemptedAt, record.error, record.result)
        } else {
            let use: ImageUse = entry.uses[0]
            scan = ImageScan(image: use.image, digest: use.digest, owner: use.owner, status: .unscanned)
        }
        let users: Set<String> = Set(entry.uses.map { "\($0.kind) \($0.key.namespace)/\($0.key.name)" })
        scan.usedBy = Array(users.sorted().prefix(Self.usersMax))
        return scan
    }

    private func status(_ record: ScanRecord, now: Timestamp) -> ImageScan.Status {
        guard record.error == nil, let result = record.result else { return .failed }
        if result.isOutdated(settings, now: now) { return .outdated }
        if result.isEmpty { return .unscanned }
        return result.counts.text() == nil ? .clean : .vulnerable
    }
}
