// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import Glibc
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsTerminal

struct ModelDownload: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "download", abstract: "Save the files of a model and verify their digests.")
    @OptionGroup var target: NameAndVersion
    @Option("Directory for the files (default: NAME_VERSION).", valueName: "directory") var output: String?
    @Flag(help: "Also save the training program.") var withProgram = false
    @Flag(help: "Replace existing files that have other content.") var force = false
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        let model = try client.call(ModelOperations.get, target.reference)
        let directory = output ?? "\(model.name)_\(model.version)"
        guard !directory.isEmpty else { throw HopsError(.invalid, "--output must not be empty") }
        var wanted: [(file: ModelFile, path: String?)] = model.files.map { ($0, $0.path) }
        if withProgram {
            guard let program = model.programFile else {
                throw HopsError(.notFound, "model `\(model.reference)` has no training program")
            }
            if !model.files.contains(program) { wanted.append((program, nil)) }
        }
        // The paths come from a server, and they must not lead out of the directory.
        try ModelFile.check(paths: wanted.map(\.file.path))
        let missing = try wanted.filter { try needsDownload($0.file, in: directory) }

        // No file gets its name before all files have arrived and are verified.
        let existed = Files.isDirectory(directory)
        try makeDirectory(directory)
        let staging = "\(directory)/.hops-\(Files.randomName())"
        defer {
            Files.remove(staging)
            if !existed { rmdir(directory) }
        }
        if !missing.isEmpty { try Files.ensureDirectory(staging) }
        for (index, item) in missing.enumerated() {
            let source = try client.call(ModelOperations.file, ModelFileRequest(model.reference, path: item.path))
            let saved = try ModelFile(path: item.file.path, savingTo: "\(staging)/\(index)") {
                try client.stream(source, to: $0)
            }
            guard saved == item.file else {
                throw HopsError(
                    .failed, "the file `\(saved.path)` of model `\(model.reference)` does not match its digest",
                    hint: "restore the store from a backup, or register the model again")
            }
        }
        for item in missing { try makeDirectory(Files.parent("\(directory)/\(item.file.path)")) }
        for (index, item) in missing.enumerated() {
            try Files.move("\(staging)/\(index)", to: "\(directory)/\(item.file.path)")
        }
        let summary: Value = [
            "name": .text(model.name), "version": Value(model.version), "path": .text(directory),
            "files": .list(wanted.map { .text($0.file.path) }),
        ]
        try global.output.done(summary, "Downloaded model \(model.reference) to \(directory)")
    }

    private func needsDownload(_ file: ModelFile, in directory: String) throws -> Bool {
        let path = "\(directory)/\(file.path)"
        guard Files.exists(path) else { return true }
        guard Files.isRegular(path) else { throw HopsError(.conflict, "`\(path)` exists and is not a file") }
        if try ModelFile(path: file.path, savingTo: nil, read: { try Files.read(path, each: $0) }) == file {
            return false
        }
        guard force else {
            throw HopsError(
                .conflict, "`\(path)` exists and has other content", hint: "choose another --output, or add --force")
        }
        return true
    }

    /// Unlike the directories of a store, these get the permissions that the user's umask allows.
    private func makeDirectory(_ path: String) throws { try Files.ensureDirectory(path, mode: 0o777) }
}
