// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
public import HopsStorage
internal import HopsTerminal

/// The options of commands that read a user's table.
public struct InputFlags: ParsableArguments, Sendable {
    @Option("Delimiter of a CSV file, such as ';' or tab (default: detected).", valueName: "character")
    var delimiter: String?
    @Option("Decimal separator, '.' or ',' (default: detected).", valueName: "character")
    var decimal: String?
    @Option(
        "Order of dates, such as %d/%m/%Y or %m/%d/%y. For numbers: epoch, epoch-ms, epoch-us, epoch-ns or excel.",
        valueName: "format")
    var dateFormat: String?
    @Option("Text encoding, such as windows-1252 (default: utf-8).", valueName: "name")
    var encoding: String?
    @Option(
        parsing: .unconditionalSingleValue,
        help: .init("Text that means a missing value, also in string columns. Repeatable.", valueName: "text"))
    var null: [String] = []
    @Option(help: timeUnitHelp, transform: { try TimeUnit(parsing: $0) }) var timeUnit: TimeUnit?
    @Flag(help: "Skip the columns that the group does not have.") var ignoreUnknownColumns = false
    @Flag(help: "Drop the digits of times below a microsecond.") var truncateTimes = false
    @Flag(help: "Read CSV rows that look like totals as data.") var keepTotals: Bool = false

    public init() {}

    public var options: InputOptions {
        var options = InputOptions()
        (options.delimiter, options.decimal, options.dateFormat) = (delimiter, decimal, dateFormat)
        (options.encoding, options.nulls) = (encoding, null.nonEmpty)
        options.timeUnit = timeUnit
        options.ignoreUnknownColumns = ignoreUnknownColumns ? true : nil
        options.truncateTimes = truncateTimes ? true : nil
        options.keepTotals = keepTotals ? true : nil
        return options
    }
}

var timeUnitHelp: ArgumentHelp {
    .init(
        "Unit of an integer event time: s, ms, us, ns, days, or digits such as yyyymmdd. The group keeps it.",
        valueName: "unit")
}
