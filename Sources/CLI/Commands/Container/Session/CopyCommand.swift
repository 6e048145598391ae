// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import Archive
package import ArgumentParser
internal import CommandSupport
package import Console
internal import Glibc
internal import Model

package struct CopyCommand: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        verb: "cp", abstract: "Copy files to or from a running container.",
        discussion: """
            One side is TARGET:/path, where TARGET is APP, APP/SERVICE, APP.N or a task ID.
            As with `cp -r`, the source is copied into the destination if that is an
            existing directory, and otherwise gets the destination's name. DIR/. copies the
            contents of DIR. Use `-` instead of a local path to read or write a tar stream.

            Files in volumes are copied like any others. A mounted file is written in
            place; writing to a read-only file fails. Without -a, files copied from a
            container lose their setuid and setgid bits and capabilities, and devices are
            skipped.
            """,
        examples: "cp db:/var/lib/dump.sql .", "cp site/. web.1:/usr/share/nginx/html", "cp web:/etc/nginx - | tar -t")

    @Flag("Preserve the owner and group of the files.", short: "a")
    var archive = false
    @OptionGroup package var global: GlobalOptions
    @OptionGroup package var scope: NamespaceOption
    @Argument(help: "Source: a local file or directory, TARGET:/path, or -.", completion: .file())
    package var source: String
    @Argument(help: "Destination: a local file or directory, TARGET:/path, or -.", completion: .file())
    var destination: String

    package init() {}

    private enum Side {
        case here(String)
        case there(TaskTarget, String)

        /// What begins like a path is one, whatever colons are in it.
        init(_ text: String) throws(CLIError) {
            let isWindowsPath: Bool = Laptop.current != nil && text.dropFirst().hasPrefix(":\\")
            guard !text.hasPrefix("/"), !text.hasPrefix("."), !isWindowsPath, let colon = text.firstIndex(of: ":")
            else {
                self = .here(text)
                return
            }
            let path = String(text[text.index(after: colon)...])
            self = .there(
                try TaskTarget.named(String(text[..<colon])), path.hasPrefix("/") ? path : "/\(path)")
        }
    }

    package func run() async throws {
        let terminal = Terminal.current
        let (client, output) = try global.connect(scope)
        func tell(_ task: TaskView) throws {
            // There the files themselves are the output.
            guard output.format.isForPrograms, destination != "-" else { return }
            let copy = ["source": source, "destination": destination, "app": task.app, "task": task.id.raw]
            try output.show(encoding: copy, names: [destination]) { _ in "" }
        }
        switch (try Side(source), try Side(destination)) {
        case (.here(let path), .there(let target, let inside)):
            let task = try await target.container(client, terminal)
            try await send(path, inside, task.id, client, terminal)
            try tell(task)
        case (.there(let target, let inside), .here(let path)):
            let task = try await target.container(client, terminal)
            try await fetch(inside, path, task.id, client, terminal)
            try tell(task)
        case (.here, .here):
            throw CLIError.usage(
                "neither the source nor the destination is in a container",
                hint: "write the container path as APP:/path: hivemind cp \(source) APP:\(destination)")
        case (.there, .there):
            throw CLIError.usage(
                "cannot copy directly between two containers",
                hint:
                    "use a pipe: hivemind cp \(source) - | hivemind cp - \(destination); for a local file with a "
                    + "colon in its name, use ./NAME")
        }
    }

    private static let partial = "the files that were already copied are kept"

    /// As `cp` understands it: `DIR/.` means what is in it.
    private static func isContent(_ path: String) -> Bool {
        path == "." || path.utf8.suffix(2).elementsEqual("/.".utf8)
    }

    private func send(_ path: String, _ inside: String, _ task: TaskID, _ client: Client, _ terminal: Terminal)
        async throws
    {
        try await client.requireSupportedCluster()
        var pump: FilePump?
        var input: (@Sendable () async -> [UInt8])? = path == "-" ? terminal.readInput : nil
        if path != "-", let stream: Int32 = try Self.laptopStream("send", path, isContent: Self.isContent(path)) {
            input = { await StandardInput.next(of: stream) }
        } else if path != "-" {
            pump = try FilePump.reading(
                terminal.absolutePath(path) + (Self.isContent(path) ? "/." : ""))
        }
        let faults = CopyFaults()
        let code = try await SessionClient(client: client).run(
            .writeFiles(FileTarget(path: inside, isContent: Self.isContent(path), keepsOwner: archive)), in: task,
            SessionClient.Streams(
                input: input, source: pump?.source, output: { _ in },
                errorOutput: faults.add))
        // What could not be read here ended the stream there too early.
        do { try await pump?.finish() } catch let error as ArchiveError where error.number != EPIPE {
            let isThere = access(terminal.absolutePath(path), F_OK) == 0
            throw CLIError(.general, error.message, hint: isThere ? Self.partial : "nothing was copied")
        } catch is ArchiveError {}
        guard code == 0 else { throw faults.error(hint: "\(Self.partial), and the last one may be incomplete") }
    }

    private func fetch(_ inside: String, _ path: String, _ task: TaskID, _ client: Client, _ terminal: Terminal)
        async throws
    {
        let stream: Int32? =
            path == "-" ? nil : try Self.laptopStream("receive", path, isContent: Self.isContent(inside))
        let relayed: ForwardedConnection? = stream.map(ForwardedConnection.init)
        let write: @Sendable ([UInt8]) throws -> Void = { bytes in
            // The launcher's answer below explains a failed write.
            if let relayed { try? relayed.write(bytes) } else { try terminal.writeData(bytes) }
        }
        let options = TarReader.Options(isContent: Self.isContent(inside), keepsOwner: archive)
        let pump =
            path == "-" || stream != nil
            ? nil : try FilePump.writing(Self.kept(terminal.absolutePath(path), path), options)
        let faults = CopyFaults()
        let receive: @Sendable () async throws -> Int = {
            try await SessionClient(client: client).run(
                // Not every tar program that reads standard output knows sparse files.
                .readFiles(inside), in: task, sparse: pump == nil ? nil : true,
                SessionClient.Streams(
                    output: { bytes in if let pump { try pump.write(bytes) } else { try write(bytes) } },
                    errorOutput: faults.add))
        }
        let code: Int?
        do {
            // A write to standard output can block, so there the signal must still end the process.
            if pump == nil { code = try await receive() } else { code = try await terminal.untilInterrupted(receive) }
            if code == 0 { try await pump?.finish() }
        } catch {
            try? await pump?.finish()
            throw (error as? ArchiveError).map { CLIError(.general, $0.message) } ?? error
        }
        // The pump removes the incomplete file when its stream ends early.
        if code != 0 { try? await pump?.finish() }
        guard let code else { throw CLIError(.interrupted, "the copy was interrupted", hint: Self.partial) }
        guard code == 0 else { throw faults.error(hint: Self.partial) }
        guard let stream else { return }
        shutdown(stream, Int32(SHUT_WR))
        let _: Bool = try withExtendedLifetime(relayed) { try Laptop.answer(on: stream) }
    }

    /// Behind the launcher: the connection on which it packs or unpacks the files.
    private static func laptopStream(_ action: String, _ path: String, isContent: Bool) throws -> Int32? {
        guard let stream: Int32 = try Laptop.current?.open(action, [path, isContent ? "content" : ""]) else {
            return nil
        }
        let _: Bool = try Laptop.answer(on: stream)
        return stream
    }

    /// A slash at the end asks for a directory.
    private static func kept(_ absolute: String, _ given: String) -> String {
        given.utf8.last == UInt8(ascii: "/") && absolute.utf8.last != UInt8(ascii: "/") ? "\(absolute)/" : absolute
    }

}
