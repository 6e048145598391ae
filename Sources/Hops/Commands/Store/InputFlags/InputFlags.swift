// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
public import HopsStorage

/// The options of commands that read a user's table.
public struct InputFlags: ParsableArguments, Sendable {
    @Option(help: .init("Delimiter of a CSV file, such as ';' or tab (default: detected).", valueName: "character"))
    var delimiter: String?
    @Option(help: .init("Decimal separator, '.' or ',' (default: detected).", valueName: "character"))
    var decimal: String?
    @Option(
        help: .init(
            "Order of dates, such as %d/%m/%Y or %m/%d/%y. For numbers: epoch, epoch-ms, epoch-us, epoch-ns or excel.",
            valueName: "format"))
    var dateFormat: String?
    @Option(help: .init("Text encoding, such as windows-1251 (default: detected).", valueName: "name"))
    var encoding: String?
    @Option(
        parsing: .unconditionalSingleValue,
        help: .init("Text that means a missing value, also in string columns. Repeatable.", valueName: "text"))
    var null: [String] = []

    public init() {}

    public var options: InputOptions {
        var options = InputOptions()
        (options.delimiter, options.decimal, options.dateFormat) = (delimiter, decimal, dateFormat)
        (options.encoding, options.nulls) = (encoding, null.isEmpty ? nil : null)
        return options
    }
}
