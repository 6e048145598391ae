// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import BaseText
internal import Glibc
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

struct ModelRegister: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "register", abstract: "Store a file or directory as a new version of a model.",
        discussion: """
            Example:
              hops model register delays ./model --framework sklearn --metrics auc=0.71 \\
                --feature-view flights --td-version 1
            """)
    @Argument(help: "Name.") var name: String
    @Argument(help: "File or directory of the model.") var path: String
    @Option(help: .init("python, sklearn, tensorflow or torch.", valueName: "name")) var framework = "python"
    @Option("Metrics; repeatable.", valueName: "name=number,...") var metrics: [String] = []
    @Option("Description.", valueName: "text") var description: String?
    @Option("Feature view of the training data (default version: the oldest).", valueName: "name[:version]")
    var featureView: String?
    @Option("Version of the training dataset of that view.", valueName: "n") var tdVersion: Int?
    @Option("Example input: a JSON or CSV file, or JSON text.", valueName: "file") var inputExample: String?
    @Option("Inputs and outputs, as \"in:a:int,b:float out:y:float\".", valueName: "schema")
    var schema: String?
    @Option("Training program, stored with the model.", valueName: "file") var program: String?
    @Option("Version (default: the next).", valueName: "n") var version: Int?
    @OptionGroup var global: GlobalOptions

    func run() throws {
        var request = RegisterModelRequest(name: name)
        (request.version, request.framework, request.description) = (version, framework, description)
        (request.program, request.trainingDatasetVersion) = (program, tdVersion)
        request.metrics = try parseMetrics(metrics)
        request.modelSchema = try schema.map { try ModelSchema(parsing: $0) }
        request.featureView = try featureView.map { try Reference(parsing: $0) }
        let exampleTable = inputExample?.lowercased().hasByteSuffix(".csv") == true ? inputExample : nil
        if exampleTable == nil { request.inputExample = try inputExample.map(readExample) }
        _ = try request.model()
        let files = try listFiles(path)
        try ModelFile.check(paths: files.map(\.path))

        let client = try global.client()
        request.inputExampleTable = try exampleTable.map(client.upload)
        request.files = try files.map { .init(path: $0.path, upload: try client.upload($0.source)) }
        if let program, Files.isRegular(program) {
            request.programFile = .init(path: baseName(program), upload: try client.upload(program))
        } else if let program {
            Output.warn("`\(program)` is not a file, so only its name is recorded")
        }
        let model = try client.call(ModelOperations.register, request)
        model.warnings?.forEach(Output.warn)
        let sources = [
            counted(files.count, "file"), model.featureView.map { "feature view \($0)" },
            model.trainingDatasetVersion.map { "training dataset \($0)" },
        ]
        let summary = sources.compactMap { $0 }.joined(separator: ", ")
        try global.output.done(model, "Registered model \(model.reference) (\(summary))")
    }

    private func readExample(_ text: String) throws -> Value {
        let isInline = !Files.exists(text) && text.trimmed.utf8.first.map("[{".utf8.contains) == true
        let json = isInline ? text : try Files.userText(text)
        do { return try Value(json: json) } catch {
            throw HopsError(
                .invalid, "cannot read the input example: \(HopsError(wrapping: error).message)",
                hint: "give JSON, or a file whose name ends in .csv")
        }
    }

    private func baseName(_ path: String) -> String { path.splitBytes(at: "/").last ?? path }

    /// Follows a symbolic link only to a file in the same tree, so that no other file is published by accident.
    private func listFiles(_ path: String) throws -> [(path: String, source: String)] {
        let root = try Files.resolve(path)
        if Files.isRegular(root) { return [(baseName(path), root)] }
        var (files, pending) = ([(path: String, source: String)](), [""])
        while let directory = pending.popLast(), files.count <= ModelFile.countMax {
            guard access("\(root)/\(directory)", R_OK | X_OK) == 0 else {
                throw Files.error("read `\(path)/\(directory)`")
            }
            for name in Files.list("\(root)/\(directory)").map({ directory + $0 }) {
                let source = try Files.resolve("\(root)/\(name)")
                if Files.isDirectory(source), source == "\(root)/\(name)" {
                    pending.append(name + "/")
                } else if Files.isRegular(source), source.hasBytePrefix(root + "/") {
                    files.append((name, source))
                } else {
                    throw HopsError(
                        .invalid, "`\(path)/\(name)` is not a regular file or a link to a file of the model",
                        hint: "remove it, or register a copy that you make with `cp -rL`")
                }
            }
        }
        guard !files.isEmpty else { throw HopsError(.invalid, "`\(path)` contains no files") }
        return files.sorted { $0.path < $1.path }
    }
}
