// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Glibc
internal import Model
internal import Projects

/// For an image that is made of a root file system, as `docker import` has them.
struct FileSystemOptions: ParsableArguments {
    @Option(
        "Apply a Dockerfile instruction to the image, such as USER www-data. Repeatable.", valueName: "line", short: "c"
    )
    var change: [String] = []
    @Option("Comment to record in the image's history.", valueName: "text", short: "m")
    var message: String?
    @Option("Platform of the image (default: this machine's platform).", valueName: "os/arch") var platform: String?

    var isEmpty: Bool { change.isEmpty && message == nil && platform == nil }

    /// - Parameters:
    ///   - file: a tar file, or - for standard input.
    ///   - source: what that is called.
    func archive(of file: String, source: String, _ terminal: Terminal) async throws -> FileSystemArchive {
        let changes = try ImageChanges(change)
        var target = ImagePlatform.own
        if let platform { target = try ImagePlatform(platform) }
        let facts = FileSystemArchive.Facts(
            changes: changes, platform: target, message: message, createdAt: terminal.now())
        let archive = try FileSystemArchive()
        if file == "-" {
            while true {
                let bytes = await terminal.readInput()
                if bytes.isEmpty { break }
                try archive.take(bytes)
            }
        } else {
            try Self.read(file, into: archive)
        }
        try archive.finish(facts, source: source)
        return archive
    }

    private static func read(_ file: String, into archive: FileSystemArchive) throws(CLIError) {
        let descriptor = open(file, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else {
            throw CLIError(.general, "cannot open `\(file)`: \(errorText(errno))")
        }
        defer { close(descriptor) }
        var chunk = [UInt8](repeating: 0, count: 1 << 20)
        while true {
            let count = Glibc.read(descriptor, &chunk, chunk.count)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else {
                throw CLIError(.general, "cannot read `\(file)`: \(errorText(errno))")
            }
            if count == 0 { return }
            try archive.take(Array(chunk.prefix(count)))
        }
    }
}
