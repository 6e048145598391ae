// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import CommandSupport
internal import Compose
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Projects

/// Runs a command in the unpacked folder of `up --archive`.
enum ArchiveFolder {
    static func enter(
        _ archive: String, alsoReading others: [String], _ body: @escaping @Sendable () async throws -> Void
    ) async throws {
        var terminal: Terminal = Terminal.current
        let scratch: TemporaryFile = try TemporaryFile("archive")
        defer { scratch.remove() }
        try await receive(archive, at: "\(scratch.directory)/upload", terminal)
        // A home directory on a server is no name for an app, and `_` is none either.
        let here: String = terminal.workingDirectory
        let isProject: Bool = [
            "compose.yaml", "compose.yml", "docker-compose.yaml", "docker-compose.yml", "Dockerfile",
        ]
        .contains { LocalFiles.real.kind("\(here)/\($0)") == .file }
        let project: ArchivedProject = try ArchivedProject(
            in: scratch.directory, name: isProject ? PathText.name(of: here) : "_", others: others)
        for note in project.notes { terminal.note("note: \(note)") }
        let outer: Terminal = terminal
        terminal.environment = { $0 == "PWD" ? project.directory : outer.environment($0) }
        terminal.variables = { outer.variables().merging(["PWD": project.directory]) { $1 } }
        terminal.laptopPath = nil
        terminal.readFile = { try $0.read() }
        do {
            try await LocalFiles.$real.withValue(project.files) {
                try await Terminal.$current.withValue(terminal) { try await body() }
            }
        } catch var error as CLIError {
            error.message = error.message.replacing(project.directory, with: ".")
            throw error
        }
    }

    private static func receive(_ archive: String, at path: String, _ terminal: Terminal) async throws {
        guard archive == "-" else {
            let source: String = try terminal.localCopy(of: archive)
            try TarFile.check(source, as: archive)
            guard symlink(source, path) == 0 else {
                throw CLIError(.general, "cannot write `\(path)`", hint: "set TMPDIR")
            }
            return
        }
        guard !terminal.isInputTTY else {
            throw CLIError.usage(
                "standard input is a terminal", hint: "pipe an archive: tar -c . | hivemind up --archive -")
        }
        let file: NewFile = try NewFile(path)
        var size: Int = 0
        while case let bytes = await terminal.readInput(), !bytes.isEmpty {
            size += bytes.count
            guard size <= ProjectJob.bytesMax else {
                throw CLIError.usage(
                    "the archive is larger than 1 GiB", hint: "leave out large files with `tar --exclude`")
            }
            try file.write(bytes)
        }
        try file.finish()
    }
}
