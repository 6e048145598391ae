// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// A `JoinSpec` that may have several pairs of columns: `GROUP LEFT a,b=c PREFIX`.
public struct JoinClause: Sendable {
    public var spec: JoinSpec
    var pairs: [(left: String, right: String)]

    public init(parsing text: String) throws(HopsError) {
        var words = Self.words(text)
        var specs: [JoinSpec] = []
        for pair in words.count > 2 ? words[2].splitBytes(at: ",", omittingEmpty: false) : [] {
            guard !pair.isEmpty else { throw HopsError(.invalid, "invalid join `\(text)`: a column name is empty") }
            words[2] = pair
            specs.append(try JoinSpec(parsing: words.joined(separator: " ")))
        }
        if let first = specs.first { spec = first } else { spec = try JoinSpec(parsing: text) }
        pairs = specs.map { ($0.leftColumn, $0.rightColumn) }
    }

    /// Splits at spaces, except at those around `=` and `,`.
    static func words(_ text: String) -> [String] {
        var tight = text.replacingBytes("\t", with: " ")
        for separator: Unicode.Scalar in ["=", ","] {
            tight = tight.splitOutsideBrackets(at: separator).joined(separator: String(separator))
        }
        return tight.splitBytes(at: " ")
    }
}

extension JoinPlan {
    /// Which columns a list of names selects.
    public enum Selection: Sendable {
        /// Exactly the named columns.
        case exactly
        /// The joined groups add all their columns unless a name belongs to one of them, and so do the windows.
        case withJoinedGroups
        /// Only the windows do so.
        case withWindows
    }

    public static let joinsMax = 100

    /// Checks the joins and decides how each of them matches rows.
    /// - Parameters:
    ///   - features: the names of the columns, with their prefixes. An empty list selects all.
    ///   - required: more columns that the result must have.
    ///   - requested: request values. The result has those that are columns, and `features` may name the others.
    init(
        base: FeatureGroup, joins: [(clause: JoinClause, group: FeatureGroup)],
        windows: [(clause: WindowClause, group: FeatureGroup)] = [], features: [String] = [],
        selection: Selection = .exactly, required: [String] = [], requested: [String] = []
    ) throws(HopsError) {
        self.init(tables: [base], steps: [], columns: [])
        columns = knownColumns
        for join in joins { try add(join.clause, join.group) }
        for window in windows { try add(window.clause, window.group) }
        var selected = features.isEmpty ? columns : []
        let unstored = Set(requested).subtracting(knownColumns.map(\.name))
        for name in features where !unstored.contains(name) { selected.append(try find(name)) }
        var implied: [Range<Int>] = selection == .withJoinedGroups ? [1..<1 + joins.count] : []
        if selection != .exactly { implied.append(1 + joins.count..<tables.count) }
        for added in implied where !selected.contains(where: { added.contains($0.source.table) }) {
            selected += columns.filter { added.contains($0.source.table) }
        }
        for name in required + requested
        where !unstored.contains(name) && !selected.contains(where: { $0.name == name }) {
            selected.append(try find(name))
        }
        var owners: [String: PlanColumn] = [:]
        for column in selected {
            _ = try Name.normalized(column.name, of: "feature")
            if let other = owners.updateValue(column, forKey: column.name) { throw clash(other, column) }
        }
        columns = selected.map { column($0.source) }
    }

    private mutating func add(_ clause: WindowClause, _ group: FeatureGroup) throws(HopsError) {
        var step = JoinStep(
            kind: .left, keys: [], match: .window, prefix: clause.join.spec.prefix,
            aggregates: try clause.aggregates(of: group))
        for pair in clause.join.pairs {
            let (left, right) = (try find(pair.left), try group.feature(pair.right))
            try Self.checkKey(left, right, of: group, in: step, merging: false)
            step.keys.append(JoinKey(left: left.source, right: right.name))
        }
        tables.append(group)
        steps.append(step)
        columns += featureNames(of: steps.count).map { column(ColumnSource(steps.count, $0)) }
    }

    private static func checkKey(
        _ left: PlanColumn, _ right: Feature, of group: FeatureGroup, in step: JoinStep, merging: Bool
    ) throws(HopsError) {
        guard !step.keys.contains(where: { $0.right == right.name }) else {
            throw HopsError(.invalid, "the join with `\(group.name)` lists the column `\(right.name)` twice")
        }
        guard canCompare(left.type, right.type, merging: merging) else {
            throw HopsError(
                .invalid,
                "cannot join `\(left.name)` (\(left.type)) with `\(right.name)` (\(right.type)) of `\(group.name)`",
                hint: "join columns of the same type, and no arrays or structs")
        }
    }

    private mutating func add(_ clause: JoinClause, _ group: FeatureGroup) throws(HopsError) {
        var step = JoinStep(kind: clause.spec.kind, keys: [], match: .all, prefix: clause.spec.prefix)
        let keepsRightRows = step.kind == .right || step.kind == .full
        var pairs: [(left: PlanColumn, right: Feature)] = []
        for pair in clause.pairs { pairs.append((try find(pair.left), try group.feature(pair.right))) }
        // A join on a part of a key would mix up the rows of different entities, so equal names complete the key.
        if pairs.allSatisfy(\.right.primary) {
            for name in group.entityKey where !pairs.contains(where: { $0.left.name == name || $0.right.name == name })
            {
                if columns.contains(where: { $0.name == name }) {
                    pairs.append((try find(name), try group.feature(name)))
                }
            }
        }
        var repeated: Set<String> = []
        for (left, right) in pairs {
            let name = (step.prefix ?? "") + right.name
            let isRepeated = left.name == right.name || columns.contains { $0.name == name }
            let isMerged = isRepeated && keepsRightRows
            try Self.checkKey(left, right, of: group, in: step, merging: isMerged)
            if isRepeated { repeated.insert(right.name) }
            step.keys.append(JoinKey(left: left.source, right: right.name, isMerged: isMerged))
        }
        if let time = group.eventTime {
            let isOnTime = step.keys.contains { $0.right == time }
            step.match = tables[0].eventTime != nil ? .asOf : isOnTime ? .all : .newest
        }
        guard step.match != .asOf || !keepsRightRows else {
            throw HopsError(
                .invalid,
                "a \(step.kind.rawValue) join cannot be a point-in-time join, "
                    + "and both `\(tables[0].name)` and `\(group.name)` have an event time",
                hint: "use LEFT or INNER, or make `\(group.name)` the first group")
        }
        tables.append(group)
        steps.append(step)
        let added = group.features.filter { !repeated.contains($0.name) }
        columns += added.map { column(ColumnSource(steps.count, $0.name)) }
    }

    /// Among event times of the same name, the name means the first one.
    private func find(_ name: String) throws(HopsError) -> PlanColumn {
        let found = columns.filter { $0.name == name }
        guard let first = found.first ?? knownColumns.first(where: { $0.name == name }) else {
            let groups = tables.map { "`\($0.name)`" }.withoutDuplicates.joined(separator: ", ")
            throw HopsError(
                .invalid, "there is no feature `\(name)` in \(groups)",
                hint: HopsError.hint(for: name, among: columns.map(\.name)))
        }
        guard found.count < 2 || found.allSatisfy({ isEventTime($0.source) }) else {
            throw clash(first, found[1])
        }
        return first
    }

    private func clash(_ first: PlanColumn, _ second: PlanColumn) -> HopsError {
        guard first.source != second.source else {
            return HopsError(.invalid, "feature `\(first.name)` is listed twice")
        }
        let table = max(first.source.table, second.source.table)
        let (step, name) = (steps[table - 1], tables[table].name)
        guard step.match != .window else {
            return HopsError(
                .invalid, "the view has the column `\(first.name)` twice",
                hint: "end the window over `\(name)` with a prefix of its own")
        }
        let keys = step.keys.map { key in [column(key.left).name, key.right].withoutDuplicates.joined(separator: "=") }
        return HopsError(
            .invalid,
            "both `\(tables[first.source.table].name)` and `\(tables[second.source.table].name)` "
                + "have a feature `\(first.name)`",
            hint: "give the join a prefix of its own: "
                + "--join \"\(name) \(step.kind.rawValue) \(keys.joined(separator: ",")) \(name)_\"")
    }

    /// These pairs compare the same in every engine and in the online store.
    private static func canCompare(_ left: FeatureType, _ right: FeatureType, merging: Bool) -> Bool {
        if left == right { return !left.isNested }
        if left.isInteger, right.isInteger { return true }
        let pair: Set = [left, right]
        if merging || pair.contains(.float) { return false }
        if pair.contains(.double) { return left.isInteger || right.isInteger }
        return pair == [.date, .timestamp] || (left.isNumeric && right.isNumeric)
    }
}

extension JoinStep {
    /// The step for people, such as `LEFT JOIN weather:1 ON origin = origin (point in time, prefix w_)`.
    /// - Parameter steps: all steps of the plan.
    public func summary(joining group: Reference, among steps: [JoinStep]) -> String {
        let pairs = keys.map { key in
            let prefix = key.left.table == 0 ? nil : steps[key.left.table - 1].prefix
            return "\(prefix ?? "")\(key.left.feature) = \(key.right)"
        }
        if let aggregates {
            return "\(group) ON \(pairs.joined(separator: " AND ")): "
                + aggregates.map { (prefix ?? "") + $0.name }.joined(separator: ", ")
        }
        let notes = [[.asOf: "point in time", .newest: "newest row"][match], prefix.map { "prefix \($0)" }]
            .compactMap { $0 }
        return "\(kind.rawValue) JOIN \(group) ON \(pairs.joined(separator: " AND "))"
            + (notes.isEmpty ? "" : " (\(notes.joined(separator: ", ")))")
    }
}
