// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage

let entriesMax = 10000

/// Reads feature vectors from the online store. Plans stay in memory until the catalog changes.
func readVectors(_ request: VectorsRequest, _ context: StoreContext) throws -> VectorsReply {
    // A client needs the columns of an empty table too.
    guard ((request.withColumns == true ? 0 : 1)...entriesMax).contains(request.entries.count) else {
        throw HopsError(.invalid, "give between 1 and \(entriesMax) entries", hint: "add --entry KEY=VALUE")
    }
    guard request.replacements?.count ?? request.entries.count == request.entries.count else {
        throw HopsError(.invalid, "give one object of replacements for each entry")
    }
    // Entries can give different keys, and each list of keys has its own plan.
    var batches: [[String]: [(index: Int, values: [Value])]] = [:]
    for (index, entry) in request.entries.enumerated() {
        guard let members = entry.members else { throw HopsError(.invalid, "each entry must be an object") }
        batches[members.map(\.name), default: []].append((index, members.map(\.value)))
    }
    if batches.isEmpty {
        let view = try context.store.oldest(FeatureView.self, request.reference)
        let keys = try context.store.plan(of: view, withLabels: false).servingKeys.map(\.field)
        batches[(keys + (view.requestValues ?? [])).map(\.name).withoutDuplicates] = []
    }
    let time = Timestamp.now
    var rows = [Value](repeating: .null, count: request.entries.count)
    var (missing, unknown, warnings) = ([Int](), [Int](), [String]())
    var columns: [Field]?
    var digest: String?
    for (keys, entries) in batches {
        let versions = [request.version, request.tdVersion].map { $0.map { String($0) } ?? "" }
        let cacheKey = Value.list((["vectors", request.name] + versions + keys).map(Value.text)).json
        let lookup = try context.store.cached(cacheKey) {
            let view = try context.store.oldest(FeatureView.self, request.reference)
            return try OnlineLookup(view, tdVersion: request.tdVersion, keys: keys, in: context.store)
        }
        let found = try lookup.read(entries.map(\.values), at: time, in: context)
        let replacements = request.replacements.map { all in entries.map { all[$0.index] } }
        for (entry, vector) in zip(entries, try lookup.transform(found, replacements: replacements, at: time)) {
            rows[entry.index] = lookup.outputs.object(vector.values)
            if vector.match != .found { missing.append(entry.index) }
            if vector.match == .unknown || vector.match == .dropped { unknown.append(entry.index) }
        }
        warnings += lookup.warnings
        warnings += lookup.truncationWarnings(for: entries.map { request.entries[$0.index] } + (replacements ?? []))
        digest = lookup.outputsDigest
        if request.withColumns == true { columns = lookup.outputs }
    }
    return VectorsReply(
        rows: rows, missing: missing.sorted(), unknown: unknown.sorted(), time: time,
        warnings: warnings.isEmpty ? nil : warnings.withoutDuplicates, columns: columns, columnsDigest: digest)
}
