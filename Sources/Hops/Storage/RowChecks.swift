// SPDX-License-Identifier: Apache-2.0
internal import HopsFiles
public import HopsModel

extension StoreContext {
    /// Applies the group's checks to new rows, and looks for event times that are probably misread.
    /// - Parameter path: a Parquet file with the features, in the order of the input.
    /// - Throws: if a check with the action `reject` fails. Other findings become warnings.
    public func check(rows path: String, for group: FeatureGroup, isOnlineOnly: Bool = false) throws {
        let table = Engine.parquet([path])
        if group.hasIntegerEventTime, group.timeUnit == nil { try checkUnit(in: table, of: group) }
        let checks = group.checks ?? []
        var rules: [(failure: String, feature: String, problem: String, action: Check.Action)] = []
        for check in checks {
            let rule = try CheckRule(parsing: check.rule, for: group)
            rules.append((rule.failureSQL, rule.feature.name, "the check `\(check.rule)` fails", check.action))
        }
        if group.onlineEnabled, let name = group.eventTime, let time = group.eventMicrosecondsSQL() {
            let effect = isOnlineOnly ? "hides the current row of its key online" : "delays the row online until then"
            let problem = "an event time in the future (UTC) \(effect)"
            rules.append(
                ("\(time) > \(Timestamp.now.microseconds + 60_000_000)", name, problem, isOnlineOnly ? .reject : .warn))
        }
        guard !rules.isEmpty else { return }
        let counters = rules.map { "count(*) FILTER (\($0.failure))" }.joined(separator: ", ")
        let counts = try engine.run("SELECT count(*) AS total, [\(counters)] AS failed FROM \(table)").first
        var rejections: [String] = []
        for (rule, failed) in zip(rules, counts?["failed"]?.list ?? []) where failed.integer != 0 {
            guard rule.action == .warn || rejections.count < 5 else { continue }
            let shown = group.primaryKey.filter { $0 != rule.feature } + [rule.feature]
            let cells = shown.map { "left(\($0.sqlName)::VARCHAR, 80)" }.joined(separator: ", ")
            let first = try engine.run(
                """
                SELECT _hops_row AS number, [\(cells)] AS cells
                FROM (SELECT *, row_number() OVER () AS _hops_row FROM \(table)) WHERE \(rule.failure) ORDER BY 1 LIMIT 1
                """
            ).first
            let values = zip(shown, first?["cells"]?.list ?? []).map { "\($0)=\($1.plainText)" }
            let text =
                "\(rule.problem) in \(failed.plainText) of \(counts?["total"]?.plainText ?? "") rows, first in data row "
                + "\(first?["number"]?.plainText ?? "") (\(values.joined(separator: ", ")))"
            if rule.action == .reject { rejections.append(text) } else { warn(text) }
        }
        guard rejections.isEmpty else {
            throw HopsError(
                .invalid, rejections.joined(separator: "; "),
                hint: "no row was stored; correct the rows, or change the checks with `hops fg update \(group.name)`")
        }
    }

    /// Rejects a time unit that does not fit the stored rows.
    func requireValidTimes(in rows: String, of group: FeatureGroup) throws {
        guard let name = group.eventTime, let time = group.eventMicrosecondsSQL(), let unit = group.timeUnit,
            let row = try engine.run("SELECT \(name.sqlName) AS v FROM (\(rows)) WHERE \(time) IS NULL LIMIT 1").first
        else { return }
        throw HopsError(
            .invalid,
            "`\(group.name)` has the event time `\(row["v"]?.plainText ?? "")`, which is no time in the unit \(unit.rawValue)",
            hint: "choose another unit, or delete such rows with `hops fg delete-rows`")
    }

    /// The size of a number tells its unit only if the result is a likely time and the digits are no date.
    private func checkUnit(in table: String, of group: FeatureGroup) throws {
        guard let name = group.eventTime, let time = group.eventMicrosecondsSQL() else { return }
        let column = name.sqlName
        // From 1980 to 2100.
        let unlikely = "min(\(column)) FILTER (\(time) NOT BETWEEN 315532800000000 AND 4102444800000000)"
        let found = try engine.run(
            "SELECT min(\(column)) AS low, max(\(column)) AS high, \(unlikely) AS unlikely FROM \(table)"
        ).first
        guard let low = found?["low"]?.integer, let high = found?["high"]?.integer else { return }
        func isAlways(_ unit: TimeUnit, in rows: String) throws -> Bool {
            let query = "SELECT bool_and(\(unit.microsecondsSQL(column)) IS NOT NULL) AS always FROM \(rows)"
            return try engine.run(query).first?["always"] == .bool(true)
        }
        let dateUnit = TimeUnit.allCases.first { unit in
            // From 1900 to 2100.
            unit.padding != nil
                && [low, high].allSatisfy {
                    (-2_208_988_800_000_000..<4_102_444_800_000_000).contains(unit.microseconds($0) ?? .min)
                }
        }
        if let unit = dateUnit, try isAlways(unit, in: table) {
            let error = HopsError(
                .invalid, "the event time `\(name)` is ambiguous: `\(low)` is a date or a count of time since 1970",
                hint: "add --time-unit \(unit.rawValue) for a date, or --time-unit s or ms for a count")
            // A group may already have such numbers, and its loaders must keep working.
            guard group.type == .stored, group.id != 0, try isAlways(unit, in: "(\(relation(of: group)))") else {
                throw error
            }
            return warn("\(error.message), and is read as a count; \(error.hint ?? "")")
        }
        guard let number = found?["unlikely"]?.integer, let microseconds = group.eventMicroseconds(number) else {
            return
        }
        let error = HopsError(
            .invalid,
            "the event time `\(name)` has no unit, so `\(number)` would mean \(Timestamp(microseconds: microseconds))",
            hint: "add --time-unit with s, ms, us, ns, days or yyyymmdd")
        // Days from 1980 to 2100. Other small numbers are counters, which keep their order in any unit.
        if (3652...47482).contains(number), try store.head(of: group) == 0 { throw error }
        warn("\(error.message); \(error.hint ?? "")")
    }
}
