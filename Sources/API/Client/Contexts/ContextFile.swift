// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// Where contexts are kept: `contexts.json` in `HIVEMIND_CONFIG_DIR`, else in `~/.config/hivemind`. It holds tokens, so only
/// its owner may read it.
public struct ContextFile: Sendable {
    static let bytesMax = 4 << 20

    /// Nil when the environment names no place.
    public let directory: String?

    /// Finds the directory. It reads no file yet.
    public init(environment: Environment) {
        func setting(_ name: String) -> String? { environment(name)?.nilIfEmpty }
        directory = setting("HIVEMIND_CONFIG_DIR") ?? setting("HOME").map { "\($0)/.config/hivemind" }
    }

    private func path(_ directory: String) -> String { "\(directory)/contexts.json" }

    /// Empty when there is no file.
    public func read() throws(CLIError) -> SavedContexts {
        guard let directory else { return SavedContexts() }
        let path = path(directory)
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else {
            if errno == ENOENT || errno == ENOTDIR { return SavedContexts() }
            throw Self.fault("read", path, errno)
        }
        defer { close(file) }
        var status = stat()
        guard fstat(file, &status) == 0 else { throw Self.fault("read", path, errno) }
        guard status.st_mode & 0o077 == 0 else {
            throw CLIError(
                .general, "\(path) contains tokens and is accessible to other users",
                hint: "run chmod 600 \(path), then revoke the tokens")
        }
        guard status.st_size <= Self.bytesMax else {
            throw CLIError(
                .general, "\(path) is larger than \(Self.bytesMax) bytes",
                hint: "delete the file and add the contexts again")
        }
        var bytes = [UInt8](repeating: 0, count: Int(status.st_size))
        var filled = 0
        while filled < bytes.count {
            let count = bytes.withUnsafeMutableBytes {
                pread(file, $0.baseAddress?.advanced(by: filled), $0.count - filled, off_t(filled))
            }
            if count < 0, errno == EINTR { continue }
            guard count > 0 else { break }
            filled += count
        }
        do {
            return try JSON.decode(SavedContexts.self, from: Data(bytes.prefix(filled)))
        } catch {
            throw CLIError(
                .general, "cannot parse \(path): \(error)", hint: "rename the file and add the contexts again")
        }
    }

    /// Reads, changes and writes the file under a lock, so that no process overwrites a token that another one renewed.
    public func update(_ change: (inout SavedContexts) throws -> Void) throws {
        // Without a directory there is no file yet, and no token to lose.
        let lock: Int32 = directory.map { open($0, O_RDONLY | O_DIRECTORY | O_CLOEXEC) } ?? -1
        defer { if lock >= 0 { close(lock) } }
        // A file system without locks gives another error, and the change proceeds.
        if lock >= 0, !FileLock.acquire(lock, within: .seconds(30)), errno == EWOULDBLOCK {
            throw CLIError(.timeout, "another process has locked the saved contexts", hint: "try again")
        }
        var list: SavedContexts = try read()
        let before: SavedContexts = list
        try change(&list)
        if list != before { try write(list) }
    }

    /// Whole or not at all: another process never sees a half of it.
    public func write(_ list: SavedContexts) throws {
        guard let directory else {
            throw CLIError(.general, "cannot save contexts: HOME is not set", hint: "set HIVEMIND_CONFIG_DIR")
        }
        guard list.contexts.count <= SavedContexts.countMax else {
            throw CLIError(
                .conflict, "the limit of \(SavedContexts.countMax) contexts is reached",
                hint: "remove unused contexts: hivemind context rm NAME")
        }
        try Self.makeDirectory(directory)
        let bytes = Array(try JSON.encode(list, pretty: true)) + [UInt8(ascii: "\n")]
        try NewFile(path(directory)) { Self.fault("write", $1, $2) }.finish(with: bytes)
    }

    /// Makes missing parents with the usual rights, the last directory for its owner alone.
    private static func makeDirectory(_ path: String) throws(CLIError) {
        var made = path.hasPrefix("/") ? "" : "."
        let parts = path.split(separator: "/")
        for (index, part) in parts.enumerated() {
            made += "/\(part)"
            if mkdir(made, index == parts.count - 1 ? 0o700 : 0o755) != 0, errno != EEXIST {
                throw fault("make", made, errno)
            }
        }
    }

    private static func fault(_ verb: String, _ path: String, _ number: Int32) -> CLIError {
        CLIError(
            number == EACCES || number == EPERM ? .permission : .general,
            "cannot \(verb) \(path): \(errorText(number))",
            hint: "check its permissions, or set HIVEMIND_CONFIG_DIR to another directory")
    }
}
