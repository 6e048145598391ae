// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import BaseText
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

public struct TransformationCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "transformation", abstract: "Manage transformation functions.",
        discussion: "Apply a function with `hops fv create --transform FUNCTION:FEATURE`.",
        subcommands: [FunctionList.self, FunctionInfo.self, FunctionCreate.self, FunctionDelete.self], aliases: ["tf"])

    public init() {}
}

struct FunctionList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the built-in functions and the Python functions.")
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let functions = try global.client().call(TransformationOperations.list, Empty())
        try global.output.list(functions, ["NAME", "VERSION", "INPUTS", "OUTPUT", "MODE"]) {
            [$0.name, "\($0.version)", $0.inputs.listed ?? "", $0.outputTypes.listed ?? "", $0.mode.rawValue]
        }
    }
}

struct FunctionInfo: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show the details and the source code of a function.")
    @OptionGroup var target: NameAndVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let function = try global.client().call(TransformationOperations.get, target.reference)
        let output = global.output
        guard !output.isJSON else { return try output.json(function) }
        try output.details([
            ("Name", function.name), ("Version", "\(function.version)"),
            ("Description", function.description.nonEmpty),
            ("Created", function.mode == .builtIn ? nil : "\(function.created)"), ("Mode", function.mode.rawValue),
            ("Inputs", function.inputs.listed), ("Output", function.outputTypes.listed),
            ("Drops", function.dropped.listed), ("Statistics", function.statistics.listed),
        ])
        guard let source = function.sourceCode?.trimmed.replacingBytes("\r\n", with: "\n") else { return }
        let lines = source.replacingBytes("\t", with: "    ").splitBytes(at: "\n", omittingEmpty: false)
        try output.line("\n" + lines.map(\.printable).joined(separator: "\n"))
    }
}

struct FunctionCreate: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Register Python functions.",
        discussion: """
            Each function with the decorator @udf is registered under its own name:

              @udf(float, drop=["amount"])
              def in_cents(amount):
                  return amount * 100
            """)
    @Option("Python file.", valueName: "path") var file: String?
    @Option("Python source code. In code on one line, \\n starts a new line.", valueName: "text") var code: String?
    @Option(help: .init("Version.", valueName: "n")) var version = 1
    @OptionGroup var global: GlobalOptions

    func run() throws {
        guard (file == nil) != (code == nil) else { throw HopsError(.invalid, "give either --file or --code") }
        let source =
            try file.map { try Files.userText($0, bytesMax: CreateFunctionsRequest.sourceBytesMax) }
            ?? Self.withLineBreaks(code ?? "")
        let functions = try global.client().call(
            TransformationOperations.create, CreateFunctionsRequest(sourceCode: source, version: version))
        if global.json { try functions.count == 1 ? global.output.json(functions[0]) : global.output.json(functions) }
        for function in functions {
            try global.output.remark("Created transformation function \(function.reference)")
            do { try saveCopy(of: source, as: function.name) } catch {
                Output.warn(
                    "the function is registered, but no local copy was saved: \(HopsError(wrapping: error).message)")
            }
        }
    }

    /// A decorator needs a line of its own, so code on one line can only mean line breaks by `\n`.
    private static func withLineBreaks(_ code: String) -> String {
        code.utf8.contains(10) || !code.containsBytes("@") ? code : code.replacingBytes("\\n", with: "\n")
    }

    /// Keeps inline code, and the code of a remote store, where the user can edit it for the next version.
    private func saveCopy(of source: String, as name: String) throws {
        let directory = try Settings.directory() + "/transformations"
        try Files.ensureDirectory(directory)
        try Files.write("\(directory)/\(name).py") { try $0.write(source) }
    }
}

struct FunctionDelete: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a version of a Python function that no feature view uses.")
    @OptionGroup var target: NameAndOnlyVersion
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let function = try global.client().call(TransformationOperations.delete, target.reference)
        try global.output.done(function, "Deleted transformation function \(function)")
    }
}
