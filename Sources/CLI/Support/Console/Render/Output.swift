// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
internal import ArgumentParser
internal import FoundationEssentials
package import Model

package enum OutputFormat: ExpressibleByArgument, Hashable, Sendable {
    case table, wide, json, yaml, name
    /// `jsonpath=…`
    case fields(FieldTemplate)
    /// `{{.Names}}`, also as `--format` has it.
    case rows(RowTemplate)

    private static let plain: [String: OutputFormat] = [
        "table": .table, "wide": .wide, "json": .json, "yaml": .yaml, "name": .name,
    ]
    static let allValueStrings = ["table", "wide", "json", "yaml", "name"]
    static var defaultCompletionKind: CompletionKind { .list(allValueStrings) }
    private static let prefix = "jsonpath="

    /// Nil also for a template that cannot be understood: `flaw` says why.
    init?(argument: String) {
        if let format = Self.plain[argument] {
            self = format
        } else if argument.hasPrefix(Self.prefix),
            let template = try? FieldTemplate(String(argument.dropFirst(Self.prefix.count)))
        {
            self = .fields(template)
        } else if RowTemplate.isMeant(by: argument), let template = try? RowTemplate(argument) {
            self = .rows(template)
        } else {
            return nil
        }
    }

    /// Why a template cannot be understood; nil for all other texts.
    package static func flaw(in argument: String) -> String? {
        do throws(FieldTemplate.Flaw) {
            if argument.hasPrefix(prefix) {
                _ = try FieldTemplate(String(argument.dropFirst(prefix.count)))
            } else if RowTemplate.isMeant(by: argument) {
                _ = try RowTemplate(argument)
            }
            return nil
        } catch { return error.message }
    }

    /// A program reads it: hints and notes are left out.
    package var isForPrograms: Bool { self != .table && self != .wide }

    /// By flag, else by `HIVEMIND_OUTPUT`, else a table.
    package static func chosen(_ flag: OutputFormat?, _ terminal: Terminal) throws(CLIError) -> OutputFormat {
        guard flag == nil, let text = terminal.setting("HIVEMIND_OUTPUT") else { return flag ?? .table }
        guard let format = OutputFormat(argument: text) else {
            throw .usage(
                "invalid HIVEMIND_OUTPUT `\(text)`", hint: "use one of table, wide, json, yaml, name, jsonpath=…")
        }
        return format
    }
}

/// A reply of the API, decoded or not.
package protocol JSONReply {
    var body: [UInt8] { get }
}

extension Answer: JSONReply {}
extension APIReply: JSONReply {}

/// Where and how a command shows its result.
package struct Output: Sendable {
    /// What the caller calls this program.
    @TaskLocal package static var program = "hivemind"

    package let format: OutputFormat
    package let terminal: Terminal
    /// Flags that make a suggested command reach the same objects, ` --namespace blue`.
    package var context: String

    package init(format: OutputFormat, terminal: Terminal, context: String = "") {
        self.format = format
        self.terminal = terminal
        self.context = context
    }

    package var status: StatusOutput {
        StatusOutput(terminal: terminal, isQuiet: format.isForPrograms, context: context)
    }

    package var style: Style {
        Style(
            isWide: format == .wide, usesColor: terminal.usesColor,
            width: terminal.isOutputTTY ? terminal.width : nil)
    }

    /// Shows one result in the format asked for.
    /// - Parameters:
    ///   - json: the API's answer; nothing is printed when it is empty.
    ///   - names: one per line with `-o name`.
    ///   - text: for a person, ending with a line end.
    package func show(json: [UInt8], names: [String], text: (Style) -> String) throws {
        guard DryRun.current == nil else { return }
        let heard = ResultSeries.heard
        heard?.hear(json)
        let isOneOfMany = heard != nil
        switch format {
        case .table, .wide: terminal.write(Array(text(style).utf8))
        case .json where isOneOfMany: terminal.write(Self.line(json))
        case .json: terminal.write(JSONText.pretty(json))
        case .yaml:
            guard !json.isEmpty else { return }
            let text = try JSONText.yaml(json)
            terminal.write(Array((isOneOfMany ? "---\n\(text)" : text).utf8))
        case .name: terminal.write(Array(names.map { "\($0)\n" }.joined().utf8))
        case .fields(let template):
            var text = try template.filled(withJSON: json)
            // As kubectl, but a shell's prompt begins on a line of its own.
            if terminal.isOutputTTY || isOneOfMany, text.last != UInt8(ascii: "\n") { text.append(UInt8(ascii: "\n")) }
            terminal.write(text)
        case .rows(let template): terminal.write(try template.filled(withJSON: json, now: terminal.now()))
        }
    }

    /// Shows a reply as a table or as labelled lines.
    package func show(_ reply: any JSONReply, names: [String], as view: @autoclosure () -> any Renderable) throws {
        try show(json: reply.body, names: names) { view().rendered($0) }
    }

    /// Shows a result that the CLI has put together.
    package func show(encoding result: some Encodable, names: [String], text: (Style) -> String) throws {
        try show(json: Array(try JSON.encode(result)), names: names, text: text)
    }

    /// Shows the reply about one object. A person gets the line.
    package func report(_ reply: any JSONReply, name: String, _ line: String) throws {
        try show(json: reply.body, names: [name]) { _ in line + "\n" }
    }

    /// Shows a list from the API. `-o name` prints the `name` of each item.
    package func show<Item>(_ list: Answer<ItemList<Item>>, name: (Item) -> String?, as table: @autoclosure () -> Table)
        throws
    {
        try show(json: list.body, names: list.value.items.compactMap(name)) { table().rendered($0) }
    }

    /// Shows one result of a stream. JSON takes one line, and YAML one document.
    /// - Parameter forPeople: prints it in the formats `table` and `wide`.
    package func stream(json: [UInt8], names: [String], forPeople: () -> Void) throws {
        switch format {
        case .json: terminal.write(json + [UInt8(ascii: "\n")])
        case .yaml: terminal.write(Array("---\n\(try JSONText.yaml(json))".utf8))
        case .fields(let template): terminal.write(try template.filled(withJSON: json) + [UInt8(ascii: "\n")])
        case .rows(let template): terminal.write(try template.filled(withJSON: json, now: terminal.now()))
        case .name: terminal.write(Array(names.map { "\($0)\n" }.joined().utf8))
        case .table, .wide: forPeople()
        }
    }

    /// Line ends are white space in JSON: none stands in a text.
    private static func line(_ json: [UInt8]) -> [UInt8] {
        var line = json.filter { $0 != UInt8(ascii: "\n") && $0 != UInt8(ascii: "\r") }
        if !line.isEmpty { line.append(UInt8(ascii: "\n")) }
        return line
    }

    /// The next useful commands, each without the leading `hivemind`.
    /// - Parameter afterReading: the command only showed something; a script is not told what to do next.
    package func next(_ commands: String..., afterReading: Bool = false) {
        guard DryRun.current == nil, !format.isForPrograms, !afterReading || terminal.isErrorTTY else { return }
        for (index, command) in commands.enumerated() {
            let label = Paint.dim.applied(to: index == 0 ? "next:" : "     ", terminal.usesErrorColor)
            terminal.note("\(label) \(Self.program) \(command)\(context)")
        }
    }

    /// Something worth knowing beside the data, on standard error.
    package func note(_ text: String) {
        if DryRun.current == nil, !format.isForPrograms { terminal.note(text) }
    }
}

extension Output {
    /// Prints a warning with its hint, if there is one.
    package func warn(_ reason: Reason?) {
        guard let reason else { return }
        note("warning: \(reason.message)")
        if let hint = reason.hint { note("hint: \(hint)") }
    }
}
