// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// An exact search. It compares the vector with the rows that the online store would serve.
func search(_ request: SearchRequest, in context: StoreContext) throws -> RowResult {
    let group = try context.store.get(FeatureGroup.self, request.reference)
    let embedding = try chooseEmbedding(request.column, of: group)
    let k = request.k ?? 10
    guard k >= 1 else { throw HopsError(.invalid, "the number of neighbors must be at least 1") }
    guard request.vector.count == embedding.dimension else {
        throw HopsError(
            .invalid,
            "the vector has \(request.vector.count) numbers, but `\(embedding.name)` has dimension \(embedding.dimension)"
        )
    }
    // Rounded like the stored vectors, a vector has distance zero from its own row.
    let isFloat = try group.feature(embedding.name).type == .array(.float)
    let vector = isFloat ? request.vector.map { Double(Float($0)) } : request.vector
    guard vector.allSatisfy(\.isFinite) else { throw HopsError(.invalid, "the vector must have only finite numbers") }
    let column = embedding.name.sqlName
    let pair = "\(column)::DOUBLE[], '[\(vector.map { "\($0)" }.joined(separator: ","))]'::DOUBLE[]"
    let score: String
    switch embedding.similarityFunctionType {
    case .l2: score = "list_distance(\(pair))"
    case .dotProduct: score = "0 - list_inner_product(\(pair))"
    case .cosine:
        guard vector.contains(where: { $0 != 0 }) else {
            throw HopsError(
                .invalid, "a vector of zeros has no cosine distance", hint: "give a vector with a direction")
        }
        let isZero = "list_inner_product(\(column)::DOUBLE[], \(column)::DOUBLE[]) = 0"
        score = "CASE WHEN \(isZero) THEN 1 ELSE list_cosine_distance(\(pair)) END"
    }
    guard !group.features.contains(where: { $0.name == "_score" }) else {
        throw HopsError(.invalid, "cannot search `\(group.name)`: its feature `_score` has the name of the distance")
    }
    return try context.result(
        of: """
            SELECT \(score) AS _score, \(group.features.map(\.name).sqlNames) FROM (\(currentRows(of: group, in: context)))
            WHERE \(column) IS NOT NULL ORDER BY _score, \(group.primaryKey.sqlNames) LIMIT \(min(k, 1 << 60))
            """)
}

private func chooseEmbedding(_ name: String?, of group: FeatureGroup) throws -> Embedding {
    let names = group.embeddings.map(\.name)
    guard let first = group.embeddings.first else {
        throw HopsError(.invalid, "feature group `\(group.name)` has no embedding", hint: "create it with --embedding")
    }
    guard let name else {
        guard names.count > 1 else { return first }
        throw HopsError(
            .invalid, "feature group `\(group.name)` has several embeddings",
            hint: "add --col with one of: " + names.joined(separator: ", "))
    }
    guard let embedding = group.embeddings.first(where: { $0.name == Name.folded(name) }) else {
        throw HopsError(
            .invalid, "feature group `\(group.name)` has no embedding `\(name)`",
            hint: HopsError.hint(for: name, among: names))
    }
    return embedding
}

/// A query for the newest row of each key that is not in the future, unless that is older than the TTL.
private func currentRows(of group: FeatureGroup, in context: StoreContext) throws -> String {
    var rows = try context.relation(of: group, withCommit: true)
    if let time = group.eventMicrosecondsSQL(), group.entityKey == group.primaryKey {
        rows = "SELECT * FROM (\(rows)) WHERE \(time) <= \(Timestamp.now.microseconds)"
    }
    let onlineOnly = try context.onlineOnlyRows(of: group)
    if let onlineOnly {
        // The online store keeps such a row only while it is the newest of its key, so it wins each tie.
        rows += " UNION ALL SELECT *, \(Int64.max) FROM (\(onlineOnly))"
    }
    if onlineOnly != nil || group.identity != group.primaryKey {
        // The window function gets only the keys, because the vectors would fill its memory.
        let keys = group.identity + [commitColumn]
        rows = """
            SELECT * FROM (\(rows)) _hops_old SEMI JOIN (SELECT \(keys.sqlNames) FROM (\(rows))
                QUALIFY row_number() OVER (PARTITION BY \(group.primaryKey.sqlNames) ORDER BY \(group.newestFirstSQL)) = 1
            ) _hops_new ON \(StoreContext.sameSQL(keys))
            """
    }
    guard let ttl = group.ttlSeconds, let time = group.eventMicrosecondsSQL() else { return rows }
    return "SELECT * FROM (\(rows)) WHERE \(time) >= \(Timestamp.now.microseconds - ttl * 1_000_000)"
}
