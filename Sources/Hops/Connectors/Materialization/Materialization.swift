// SPDX-License-Identifier: Apache-2.0
public import HopsFeatures
public import HopsModel
public import HopsStorage
internal import HopsViews

public enum MaterializeOperations {
    public static let offline = Operation<Reference, WriteReply>(
        .post, "/v1/groups/{name}/materialize", "Bring the offline store of a feature group up to date",
        job: "MATERIALIZE")
    public static let online = Operation<Reference, WriteReply>(
        .post, "/v1/groups/{name}/materialize-online", "Load a feature group into the online store", job: "MATERIALIZE")
}

public let materializeHandlers: [Handler] = [
    Handler(MaterializeOperations.offline, jobName: { try jobName($0, "offline", $1) }) { request, context in
        let group = try context.store.get(FeatureGroup.self, request)
        let commits = try [copySource, deriveAgain, commitOnlineOnlyRows].compactMap { try $0(group, context) }
        context.progress(0.9, "merging the files")
        try context.compact(group)
        return WriteReply(group, rows: commits.map(\.rows).reduce(0, +), commit: commits.last?.id, in: context)
    },
    Handler(MaterializeOperations.online, jobName: { try jobName($0, "online", $1) }) { request, context in
        let group = try context.store.get(FeatureGroup.self, request)
        // This fails early if the group is not online or the online store is down.
        try context.syncOnline(group)
        let commit = try copySource(group, context)
        context.progress(0.8, "loading the online store")
        var count = try context.syncOnline(group, fromStart: commit == nil)
        let head = try context.store.head(of: group)
        if commit != nil {
            // The commit has loaded its rows already.
            let keys =
                "SELECT DISTINCT \(group.primaryKey.sqlNames) FROM (\(try context.relation(of: group, asOf: head)))"
            count = try context.engine.run("SELECT count(*) AS n FROM (\(keys))").first?["n"]?.integer ?? 0
        }
        return WriteReply(group, rows: count, commit: head == 0 ? nil : head, in: context)
    },
]

private func jobName(_ reference: Reference, _ target: String, _ store: FeatureStore) throws -> String {
    try store.jobName("\(target)_fg_materialization", for: FeatureGroup.self, reference)
}

/// Replaces the rows of an external group with those of its source.
private func copySource(_ group: FeatureGroup, _ context: StoreContext) throws -> Commit? {
    guard group.type == .external else { return nil }
    context.progress(0.1, "reading the source")
    let batch = try externalBatch(of: group, in: context)
    context.progress(0.6, "writing \(batch.rows) rows")
    return try context.commit(batch, to: group, replacing: true)
}

/// Joins the parents of a derived group again. If rows were ever inserted into the group, it upserts, so that they stay.
private func deriveAgain(_ group: FeatureGroup, _ context: StoreContext) throws -> Commit? {
    guard group.type == .derived else { return nil }
    let batch = try JoinRunner(spark: nil).derivedRows(of: group, in: context)
    let head = try context.store.head(of: group)
    let hasOnlyDerivedRows = try !context.store.commits(of: group).contains { $0.kind == .upsert }
    return try context.commit(batch, to: group, replacing: hasOnlyDerivedRows, expectedHead: head)
        ?? context.commit(batch, to: group)
}

/// Commits the rows that `fg insert --online-only` wrote. The commit turns them into ordinary online rows.
private func commitOnlineOnlyRows(_ group: FeatureGroup, _ context: StoreContext) throws -> Commit? {
    guard group.onlineEnabled, group.type != .external else { return nil }
    let lock = try context.lockOnlineOnlyRows(of: group)
    defer { withExtendedLifetime(lock) {} }
    // An insert that commits during the scan may have newer values, so the scan is then repeated.
    for _ in 0..<100 {
        context.progress(0.3, "reading the online store")
        let head = try context.store.head(of: group)
        let group = try context.store.current(group)
        guard let query = try context.onlineOnlyRows(of: group) else { return nil }
        let batch = try context.prepare(query: query, for: group)
        context.progress(0.6, "writing \(batch.rows) rows")
        if let commit = try context.commit(batch, to: group, expectedHead: head) { return commit }
    }
    throw HopsError(.conflict, "other writers keep changing `\(group.name)`", hint: "try again later")
}
