// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import HopsModel

/// `GROUP[:VERSION] KEY[=RIGHT_KEY][,...] PERIOD[,...] FUNCTION[:FEATURE][,...] [PREFIX]`
struct WindowClause: Sendable {
    static let aggregatesMax = 200

    /// The group, the keys and the prefix.
    var join: JoinClause
    private var periods: [(text: String, seconds: Int64)] = []
    private var functions: [(function: Aggregate.Function, feature: String?)] = []

    init(parsing text: String) throws(HopsError) {
        let words = JoinClause.words(text)
        guard (4...5).contains(words.count),
            let join = try? JoinClause(parsing: ([words[0], "LEFT", words[1]] + words[4...]).joined(separator: " "))
        else {
            throw HopsError(
                .invalid, "invalid window `\(text.prefix(200))`",
                hint: "write \"GROUP KEY PERIOD FUNCTION:FEATURE,... [PREFIX]\", "
                    + "such as \"payments user_id 7d count,sum:amount\"")
        }
        self.join = join
        self.join.spec.prefix = join.spec.prefix ?? join.spec.group.name + "_"
        guard !words[2].containsBytes("M") else {
            throw HopsError(
                .invalid, "invalid period `\(words[2].prefix(200))`: `M` could mean months or minutes",
                hint: "write months as days, such as 90d, and minutes as 3m")
        }
        for period in words[2].lowercased().splitBytes(at: ",", omittingEmpty: false) {
            let seconds = try parseSeconds(period)
            guard (1...31_536_000_000).contains(seconds) else {
                throw HopsError(.invalid, "the period of a window must be between 1 second and 1000 years")
            }
            periods.append((period, seconds))
        }
        for item in words[3].lowercased().splitBytes(at: ",", omittingEmpty: false) {
            let (name, feature) = item.cut(at: ":")
            guard let function = Aggregate.Function(rawValue: name), function == .count || feature != nil else {
                throw HopsError(
                    .invalid, "invalid window function `\(item.prefix(200))`",
                    hint: "use count, or one of these with a feature, as in sum:amount: "
                        + Aggregate.Function.allCases.map(\.rawValue).joined(separator: ", "))
            }
            functions.append((function, feature))
        }
        guard periods.count * functions.count <= Self.aggregatesMax else {
            throw HopsError(.invalid, "a window has at most \(Self.aggregatesMax) columns")
        }
    }

    /// Each function for each period.
    func aggregates(of group: FeatureGroup) throws(HopsError) -> [Aggregate] {
        guard group.eventTime != nil else {
            throw HopsError(
                .invalid, "a window needs an event time, and feature group `\(group.name)` has none",
                hint: "create the group with --event-time")
        }
        var aggregates: [Aggregate] = []
        for period in periods {
            for (function, name) in functions {
                var field: Field?
                if let name {
                    let feature = try group.feature(name)
                    guard function.accepts(feature.type) else {
                        throw HopsError(
                            .invalid, "cannot compute the \(function.rawValue) of `\(name)` (\(feature.type))",
                            hint: "use a number or a boolean; min and max also take times, "
                                + "and last and count_distinct take times and strings")
                    }
                    field = Field(feature.name, feature.type)
                }
                let column = [function.rawValue, field?.name, period.text].compactMap { $0 }.joined(separator: "_")
                aggregates.append(Aggregate(name: column, function: function, feature: field, seconds: period.seconds))
            }
        }
        return aggregates
    }
}
