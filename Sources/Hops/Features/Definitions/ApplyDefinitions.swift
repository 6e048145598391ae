// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
internal import HopsModel
internal import HopsStorage
internal import HopsViews

/// Runs the ordinary handlers on a draft of the catalog, so a plan finds every error that applying it would find.
func applyDefinitions(_ definitions: Definitions, isDryRun: Bool, in context: StoreContext) throws -> DefinitionChanges
{
    for _ in 0..<10 {
        var planner = try Planner(in: context)
        var conflicts: [HopsError] = []
        // One run reports all conflicts. Other errors after a conflict may only follow from it.
        func collecting(_ step: () throws -> Void) throws {
            do { try step() } catch let error as HopsError where error.code == .conflict || !conflicts.isEmpty {
                if error.code == .conflict { conflicts.append(error) }
            }
        }
        for group in definitions.groups ?? [] { try collecting { try planner.plan(group) } }
        for functions in definitions.functions ?? [] { try collecting { try planner.plan(functions) } }
        for view in definitions.views ?? [] { try collecting { try planner.plan(view) } }
        guard conflicts.isEmpty else {
            throw HopsError(
                .conflict, conflicts.prefix(20).map(\.message).joined(separator: "; "),
                hint: conflicts.prefix(20).compactMap(\.hint).withoutDuplicates.joined(separator: "; "))
        }
        var result = planner.result
        if isDryRun { return result }
        let hasChanges = planner.changesApplied || result.changes.contains { $0.action != .unchanged }
        guard try !hasChanges || planner.draft.publish() else { continue }
        result.applied = true
        result.warnings += context.warnings
        return result
    }
    throw HopsError(.conflict, "other writers keep changing the definitions", hint: "try again later")
}

private struct Planner {
    let draft: CatalogDraft
    private(set) var result = DefinitionChanges()
    /// Whether the record of what a file has set changes, which it can do alone.
    private(set) var changesApplied: Bool = false
    /// For trials that must leave no trace in `draft`.
    private let trial: CatalogDraft
    private let handlers = viewHandlers(spark: nil) + transformationHandlers

    init(in context: StoreContext) throws {
        (draft, trial) = try (CatalogDraft(in: context), CatalogDraft(in: context))
    }

    mutating func plan(_ request: CreateGroupRequest) throws {
        var wanted = try Self.explaining(FeatureGroup.kind, request.name) { try makeGroup(request) }
        wanted.applied = wanted.asApplied
        guard let stored = try draft.store.find(FeatureGroup.self, wanted.reference) else {
            let features = wanted.features.map { "\($0.name):\($0.type)" }.joined(separator: ", ")
            return try record(.create, draft.store.create(wanted), [features])
        }
        var (fixed, details, update) = ([String](), [String](), UpdateGroupRequest(stored.reference))
        let settings: [(String, Bool)] = [
            ("the type \(stored.type.rawValue)", stored.type == .stored),
            ("the primary key", Set(stored.primaryKey) == Set(wanted.primaryKey)),
            ("the partition key", Set(stored.partitionKey) == Set(wanted.partitionKey)),
            ("the event time", stored.eventTime == wanted.eventTime),
            ("the embeddings", Set(stored.embeddings) == Set(wanted.embeddings)),
            ("`online: true`", request.onlineEnabled != false || wanted.onlineEnabled || !stored.onlineEnabled),
            ("the time unit", wanted.timeUnit == nil || stored.timeUnit == nil || stored.timeUnit == wanted.timeUnit),
        ]
        fixed += settings.filter { !$0.1 }.map(\.0)
        let wantedTypes = Dictionary(wanted.fields.map { ($0.name, $0.type) }) { first, _ in first }
        for field in stored.features where wantedTypes[field.name] != field.type {
            if wantedTypes[field.name] == nil, field.added != nil { continue }
            guard let type = wantedTypes[field.name], field.type.fits(in: type) else {
                fixed.append("the feature `\(field.name):\(field.type)`")
                continue
            }
            update.widenFeatures = (update.widenFeatures ?? []) + [Field(field.name, type)]
            details.append("widen the feature \(field.name) from \(field.type) to \(type)")
        }
        guard fixed.isEmpty else { throw Self.conflict(stored, fixed.prefix(10).joined(separator: ", ")) }
        if let unit = wanted.timeUnit, stored.timeUnit == nil {
            throw HopsError(
                .conflict, "feature group \(stored.reference) has no time unit yet, and its rows must be checked",
                hint:
                    "first run `hops fg update \(stored.name) --version \(stored.version) --time-unit \(unit.rawValue)`"
            )
        }
        let storedNames = Set(stored.fields.map(\.name))
        let (old, new) = (stored.checks ?? [], wanted.checks ?? [])
        update.addFeatures = wanted.fields.filter { !storedNames.contains($0.name) }
        // As with `kubectl apply`, a setting that the file leaves out goes only if the last `apply` set it.
        let cleared = request.cleared ?? []
        let removable = old.filter {
            cleared.contains($0.action == .warn ? .warnings : .checks) || stored.applied?.checks?.contains($0) == true
        }
        let keepsTTL = !cleared.contains(.ttl) && stored.ttlSeconds != stored.applied?.ttlSeconds
        let ttl = wanted.ttlSeconds ?? (keepsTTL ? stored.ttlSeconds : nil)
        update.removeChecks = removable.filter { !new.contains($0) }.map(\.rule).withoutDuplicates
        update.addChecks = new.filter { !old.contains($0) }
        (update.onlineEnabled, update.description) = (wanted.onlineEnabled ? true : nil, request.description)
        details += (update.addFeatures ?? []).map { "add the feature \($0.name):\($0.type)" }
        details += (update.removeChecks ?? []).map { "remove the check `\($0)`" }
        details += (update.addChecks ?? []).map { "add the check `\($0.rule)` (\($0.action.rawValue))" }
        if wanted.onlineEnabled, !stored.onlineEnabled { details.append("turn on the online store") }
        if ttl != stored.ttlSeconds {
            (update.ttlSeconds, update.removeTtl) = (ttl, ttl == nil)
            details.append(ttl.map { "set the TTL to \($0) seconds" } ?? "remove the TTL")
        }
        if request.description ?? stored.description != stored.description { details.append("change the description") }
        if !details.isEmpty { _ = try draft.update(stored, with: update) }
        if stored.applied != wanted.applied {
            try draft.store.update(stored) { $0.applied = wanted.applied }
            changesApplied = true
        }
        try record(details.isEmpty ? .unchanged : .update, stored, details)
    }

    mutating func plan(_ request: CreateFunctionsRequest) throws {
        // Only running the code tells the names of its functions.
        try trial.reset(before: 0)
        let functions = try handlers.call(TransformationOperations.create, request, in: StoreContext(trial.store))
        for function in functions {
            guard let stored = try draft.store.find(TransformationFunction.self, function.reference) else {
                try record(.create, draft.store.create(function), [])
                continue
            }
            guard stored.sourceCode?.trimmed == function.sourceCode?.trimmed else {
                throw Self.conflict(stored, "the source code")
            }
            try record(.unchanged, stored, [])
        }
    }

    mutating func plan(_ request: CreateViewRequest) throws {
        let reference = Reference(Name.folded(request.name), version: request.version ?? 1)
        guard let stored = try draft.store.find(FeatureView.self, reference) else {
            let view = try Self.explaining(FeatureView.kind, request.name) {
                try handlers.call(ViewOperations.create, request, in: StoreContext(draft.store))
            }
            result.warnings += view.warnings ?? []
            return try record(.create, view, [view.features.map(\.name).joined(separator: ", ")])
        }
        try requireUnique(stored)
        // The definition meant the features and versions of its time, so it is compared in the catalog of that time.
        try trial.reset(before: stored.id)
        for reference in Set(stored.featureGroups) {
            // A view follows the types of its groups.
            let features = try draft.store.get(FeatureGroup.self, reference).features
            try trial.store.update(trial.store.get(FeatureGroup.self, reference)) { group in
                group.features = features.filter { $0.added ?? stored.created <= stored.created }
            }
        }
        let wanted: FeatureView
        do { wanted = try makeView(request, in: trial.store) } catch {
            throw Self.conflict(stored, "its definition (\(HopsError(wrapping: error).message))")
        }
        let (old, new) = try (Value(encoding: stored), Value(encoding: wanted))
        let different = ((old.members ?? []) + (new.members ?? [])).map(\.name).withoutDuplicates.filter {
            Self.definingKeys.contains($0) && old[$0] != new[$0]
        }
        guard different.isEmpty else {
            throw Self.conflict(stored, different.map { "`\($0)`" }.joined(separator: ", "))
        }
        guard request.description != nil, stored.description != wanted.description else {
            return try record(.unchanged, stored, [])
        }
        try draft.store.update(stored) { $0.description = wanted.description }
        try record(.update, stored, ["change the description"])
    }

    private static let definingKeys: Set = [
        "features", "label", "featureGroups", "joins", "transformations", "requestValues",
    ]

    private mutating func record<T: StoredRecord>(
        _ action: DefinitionChanges.Change.Action, _ record: T, _ details: [String]
    ) throws {
        try requireUnique(record)
        result.changes.append(
            .init(action: action, kind: T.kind, name: record.name, version: record.version, details: details))
    }

    private func requireUnique<T: StoredRecord>(_ record: T) throws {
        if result.changes.contains(where: { ($0.kind, $0.name, $0.version) == (T.kind, record.name, record.version) }) {
            throw HopsError(.invalid, "\(T.kind) \(record.reference) is defined twice")
        }
    }

    private static func conflict<T: StoredRecord>(_ record: T, _ parts: String) -> HopsError {
        HopsError(
            .conflict, "\(T.kind) \(record.reference) exists, and the definition would change or remove \(parts)",
            hint: "give the definition a new `version`, or delete the \(T.kind) first")
    }

    private static func explaining<T>(_ kind: String, _ name: String, _ body: () throws -> T) throws -> T {
        do { return try body() } catch var error as HopsError {
            error.message = "\(kind) `\(name)`: \(error.message)"
            throw error
        }
    }
}
