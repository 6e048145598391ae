// SPDX-License-Identifier: Apache-2.0
internal import HopsModel

/// The time of a read, in the type and the unit of the first group's event time.
///
/// In a training row that event time is the time at which all features were read. Transformations therefore get the
/// time of the read for it in every other read too, and not the time of the stored row.
struct ReadTime: Sendable {
    /// The column of an entity table that holds this time.
    static let column = "_hops_read_time"
    /// An integer without a unit has the first of these whose limit its size is below.
    private static let unitsBySize: [(limit: Double, unit: TimeUnit)] = [
        (1e11, .seconds), (1e14, .milliseconds), (1e17, .microseconds), (1e19, .nanoseconds),
    ]

    let field: Field
    private let unit: TimeUnit?

    init?(_ group: FeatureGroup) {
        guard let field = group.fields.first(where: { $0.name == group.eventTime }) else { return nil }
        (self.field, unit) = (field, group.timeUnit)
    }

    /// Whether only the stored time tells the unit.
    var needsStoredTime: Bool { field.type.isInteger && unit == nil }

    func sql(microseconds: String, stored: String = "NULL::BIGINT") -> String {
        func number(_ unit: TimeUnit) -> String {
            guard unit.padding != nil else {
                return unit == .nanoseconds ? "\(microseconds) * 1000" : "\(microseconds) // \(unit.factor)"
            }
            return "left(strftime(make_timestamp(\(microseconds)), '%Y%m%d%H%M%S'), \(unit.rawValue.utf8.count))"
        }
        guard field.type.isInteger else { return "make_timestamp(\(microseconds))::\(field.type.sql)" }
        let choices = Self.unitsBySize.map { "WHEN abs(\(stored)::DOUBLE) < \($0.limit) THEN \(number($0.unit))" }
        return "(\(unit.map(number) ?? "CASE \(choices.joined(separator: " ")) END"))::\(field.type.sql)"
    }

    func value(at time: Timestamp, stored: Value = .null) -> Value {
        guard field.type.isInteger else {
            return .text(field.type == .date ? String(time.engineText.prefix(10)) : time.engineText)
        }
        let unit = unit ?? stored.double.flatMap { number in Self.unitsBySize.first { abs(number) < $0.limit }?.unit }
        return unit.map { Value($0.number(for: time)) } ?? .null
    }
}

extension Timestamp {
    /// As DuckDB prints it.
    var engineText: String {
        var spelled = description.utf8.dropLast().map { $0 == UInt8(ascii: "T") ? UInt8(ascii: " ") : $0 }
        while spelled.count > 19, spelled.last == UInt8(ascii: "0") { spelled.removeLast() }
        return String(decoding: spelled, as: UTF8.self)
    }
}
