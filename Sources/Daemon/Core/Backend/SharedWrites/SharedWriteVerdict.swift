// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model

/// The writers of an app before and after a change.
struct WriterComparison: Sendable {
    let declared: [FileWriter]
    let running: [FileWriter]
    let after: [FileWriter]
    /// Those of `after` that do not run yet, or not with as many tasks.
    let added: [FileWriter]

    init(_ change: WriterChange, _ writers: (WritingService) -> [FileWriter]) {
        declared = change.declared.flatMap(writers)
        running = change.running.flatMap(writers)
        after = change.after.flatMap(writers)
        let byDirectory: [SharedDirectory: [FileWriter]] = Dictionary(grouping: running, by: \.directory)
        added = after.filter { !(byDirectory[$0.directory] ?? []).contains(where: $0.isCovered) }
    }

    func conflicts(with others: [FileWriter], found: [DatabaseFiles]) -> [WriterConflict] {
        WriterConflict.added(by: after, declared: declared, running: running, others: others, found: found)
    }
}

/// Decides whether a change may add writers to shared files.
struct SharedWriteVerdict: Sendable {
    /// The change itself starts these servers.
    private let immediate: [WriterConflict]
    /// Autoscaling or an update would start these later.
    private let later: [WriterConflict]
    /// Replicas that begin to share files, or become more.
    private let sharing: [FileWriter]

    init(_ now: WriterComparison, atPeak: WriterComparison, others: [FileWriter], found: [DatabaseFiles]) {
        immediate = now.conflicts(with: others, found: found)
        let present: [WriterConflict] = WriterConflict.all(among: now.after + others, found: found)
        later = atPeak.conflicts(with: others, found: found).filter { peak in
            peak.count > (present.first { $0.files == peak.files }?.count ?? 1)
        }
        sharing = now.added.filter { writer in
            let before: Int? = now.declared.first { $0.isSameService(as: writer) && $0.directory == writer.directory }?
                .count
            if case .nfs = writer.directory.storage { return false }
            return writer.count > max(before ?? 1, 1)
        }
    }

    /// - Returns: the warnings for a change that may continue.
    /// - Throws: `conflict` for one that would corrupt a database.
    func warnings(in namespace: String, isConfirmed: Bool) throws(Problem) -> [String] {
        let label: String = "\(SharedWriteConsent.label)=true"
        // A confirmation ends with its request, so it cannot cover what the leader does later.
        if let conflict = later.first {
            throw Problem(
                .conflict,
                "autoscaling or an update that starts the new task first would let \(conflict.subject(in: namespace)) "
                    + "write to \(conflict.object), which corrupts the database: nothing was changed",
                hint: "\(conflict.remedy); if these files can be shared, give the service the label \(label)")
        }
        let dangers: [String] = immediate.prefix(5).map { conflict in
            "\(conflict.subject(in: namespace)) would write to \(conflict.object) at the same time"
        }
        if let conflict = immediate.first, !isConfirmed {
            throw Problem(
                .conflict, "\(dangers.joined(separator: "; ")), which corrupts the database: nothing was changed",
                hint: "\(conflict.remedy); to continue anyway, give the service the label \(label), or send the header "
                    + "`\(SharedWriteConsent.header): \(SharedWriteConsent.confirmation)`"
            ).because(.sharedWrites)
        }
        let confirmed: [String] = immediate.map { conflict in
            "\(conflict.subject(in: namespace)) write to \(conflict.object) at the same time, which corrupts the database"
        }
        let named: [FileWriter] = immediate.flatMap(\.servers)
        return confirmed
            + sharing.filter { !named.contains($0) }.map { writer in
                "\(writer.count) replicas write to \(writer.directory) at the same time, which can corrupt a database; "
                    + "for one volume per replica, use a name such as data-{replica}"
            }
    }
}
