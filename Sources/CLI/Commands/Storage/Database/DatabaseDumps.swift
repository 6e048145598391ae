// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import FeatureAPI
internal import Glibc
internal import Model
internal import Synchronization

struct DatabaseImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Load a dump into a database.",
        discussion: """
            Reads plain SQL, the custom and tar formats of pg_dump, and the output of
            pg_dumpall, each also compressed with gzip. If the import fails, nothing is
            changed. Missing owners are created, and apps can use the imported tables.
            The managed roles keep their passwords.

            Examples:
              hivemind database import db shop.dump
              pg_dump postgresql://old.example/shop | hivemind database import db -
            """)

    @OptionGroup var name: NameArgument
    @Argument(help: "Dump to read, or - for standard input.", completion: .file()) var file: String = "-"
    @Option(help: "SQL database to load into (default: the one for apps).") var database: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let output: Output = try global.result(scope)
        let (name, terminal): (String, Terminal) = (try name.database(), output.terminal)
        guard file != "-" || !terminal.isInputTTY else {
            throw CLIError.usage("there is no dump to read", hint: "specify a file, or pipe a dump into the command")
        }
        let descriptor: Int32 = file == "-" ? STDIN_FILENO : open(terminal.absolutePath(file), O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Self.unreadable(file, errno) }
        defer { if descriptor != STDIN_FILENO { close(descriptor) } }
        let dump: FramedInput = FramedInput(descriptor)
        let program: DumpProgram = try await DumpProgram(name, global.client(scope), terminal)
        do {
            try await program.run("import", [database ?? ""], input: { await dump.next() }, output: { _ in })
        } catch {
            throw dump.failure.withLock { $0 }.map { Self.unreadable(file, $0) } ?? error
        }
        try output.report(
            program.answer, name: program.view.name,
            "imported \(Format.bytes(dump.count.value)) into database `\(program.view.name)`")
        output.next("database shell \(program.view.name)")
    }

    private static func unreadable(_ file: String, _ number: Int32) -> CLIError {
        CLIError(
            .general, "cannot read `\(file)`: \(errorText(number))",
            hint: "check the path and its permissions")
    }
}

struct DatabaseExport: AsyncParsableCommand {
    enum DumpFormat: String, ExpressibleByArgument, CaseIterable { case plain, gzip, custom }

    static let configuration = CommandConfiguration(
        verb: "export", abstract: "Write a dump of a database.",
        discussion: """
            The dump is a consistent snapshot from pg_dump, and writes continue meanwhile.
            The file appears only when it is complete. Its name selects the format: .gz is
            compressed SQL, .dump is the custom format for pg_restore, and all else is SQL.
            """,
        examples: "database export db shop.sql.gz", "database export db --all everything.sql",
        "database export db | hivemind database import copy")

    @OptionGroup var name: NameArgument
    @Argument(help: "File to write, or - for standard output.", completion: .file()) var file: String = "-"
    @Option(help: "Format of the dump (default: by the file's name).") var format: DumpFormat?
    @Option(help: "SQL database to dump (default: the one for apps).") var database: String?
    @Flag(help: "Dump all SQL databases and the roles, as pg_dumpall does.") var all: Bool = false
    @Flag(help: "Overwrite the file if it exists.") var force: Bool = false
    @OptionGroup var connection: ConnectionOptions
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let (name, terminal): (String, Terminal) = (try name.database(), Terminal.current)
        let isCustom: Bool = [".dump", ".pgdump", ".backup"].contains(where: file.hasSuffix)
        let format: DumpFormat = format ?? (file.hasSuffix(".gz") ? .gzip : isCustom ? .custom : .plain)
        guard !all || format != .custom && database == nil else {
            throw CLIError.usage(
                "--all cannot be combined with --database or the custom format", hint: "write a .sql or .sql.gz file")
        }
        guard file != "-" || format == .plain || !terminal.isOutputTTY else {
            throw CLIError.usage(
                "cannot write binary data to a terminal", hint: "specify a file, or redirect the output")
        }
        guard force || file == "-" || access(terminal.absolutePath(file), F_OK) != 0 else {
            throw CLIError.fileExists(file)
        }
        let program: DumpProgram = try await DumpProgram(
            name, connection.global.client(scope), terminal)
        let words: [String] = [format.rawValue] + (all ? [] : [database ?? ""]), count: ByteCount = ByteCount()
        try await ExportFile.write(to: file, terminal) { write in
            try await program.run("export", words, input: nil) { bytes in
                count.add(bytes.count)
                try write(bytes)
            }
        }
        if file != "-" { terminal.note("exported \(Format.bytes(count.value)) to `\(file)`") }
    }
}

/// Runs a command of the package `replica` in the primary's container, which needs the same permissions as `database shell`.
private struct DumpProgram: Sendable {
    let answer: Answer<DatabaseView>
    private let client: Client
    private let terminal: Terminal
    private let task: TaskID

    var view: DatabaseView { answer.value }

    init(_ name: String, _ client: Client, _ terminal: Terminal) async throws {
        answer = try await client.call(DatabaseAPI.get, name)
        let primary: DatabaseView.Member? = answer.value.members.first { $0.role == .primary }
        guard let task = primary?.task, primary?.version != nil else {
            let cause: String =
                primary == nil ? "has no reachable primary" : "still runs the tools of an earlier version"
            throw CLIError(
                .conflict, "database `\(answer.value.name)` \(cause)",
                hint: "run `hivemind why \(answer.value.app)\(client.namespaceFlag)`")
        }
        (self.client, self.terminal, self.task) = (client, terminal, task)
    }

    func run(
        _ command: String, _ words: [String], input: (@Sendable () async -> [UInt8])?,
        output: @escaping @Sendable ([UInt8]) throws -> Void
    ) async throws {
        let program: ProgramSpec = ProgramSpec(
            command: DatabaseService.program + [command] + words, hasInput: input != nil)
        let streams = SessionClient.Streams(input: input, output: output, errorOutput: terminal.writeError)
        let code: Int = try await SessionClient(client: client).run(.run(program), in: task, streams)
        // With 1, the program has printed the cause.
        guard code > 1 else { return try code.asExitCode() }
        throw CLIError(
            .general, "the \(command) was interrupted in the primary of database `\(view.name)` (exit code \(code))",
            hint: "run `hivemind why \(view.app)\(client.namespaceFlag)`, then try again")
    }
}

/// Sends each piece with its length, and a length of zero at the end. A lost connection then cannot pass for the end of a dump.
private final class FramedInput: Sendable {
    let count: ByteCount = ByteCount()
    /// The `errno` of a failed read.
    let failure: Mutex<Int32?> = Mutex(nil)
    private let descriptor: Int32
    private let hasEnded: Mutex<Bool> = Mutex(false)

    init(_ descriptor: Int32) { self.descriptor = descriptor }

    func next() async -> [UInt8] {
        guard !hasEnded.withLock({ $0 }) else { return [] }
        let bytes: [UInt8] = await StandardInput.next(of: descriptor) { number in self.failure.withLock { $0 = number }
        }
        hasEnded.withLock { $0 = bytes.isEmpty }
        guard failure.withLock({ $0 }) == nil else { return [] }
        count.add(bytes.count)
        return withUnsafeBytes(of: UInt32(bytes.count).bigEndian) { Array($0) } + bytes
    }
}
