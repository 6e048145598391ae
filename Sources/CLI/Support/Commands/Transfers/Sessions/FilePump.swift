// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Archive
internal import Glibc
internal import Programs
internal import Synchronization

/// Files of this machine on one side, a tar stream on the other, without a copy in between. The files are read or written on a
/// thread of their own.
package final class FilePump: Sendable {
    private struct Outcome {
        var error: ArchiveError?
        var isOver = false
        var waiter: CheckedContinuation<Void, Never>?
    }

    private let socket: Int32
    private let outcome = Mutex(Outcome())

    /// The files at `path`, to be read from `source`.
    package static func reading(_ path: String) throws(CLIError) -> FilePump {
        try FilePump { (socket, root) throws(ArchiveError) in
            try TarWriter.write(source: path, in: root, sparse: true) { (bytes) throws(ArchiveError) in
                try send(bytes, to: socket)
            }
        }
    }

    /// Makes the files of what `write` is given.
    package static func writing(_ path: String, _ options: TarReader.Options) throws(CLIError) -> FilePump {
        try FilePump { (socket, root) throws(ArchiveError) in
            try TarReader.read(to: path, of: root, options, socket: socket)
        }
    }

    /// Like `writing`, but no name or link of the stream leads out of the directory.
    package static func unpacking(into directory: String, _ options: TarReader.Options = TarReader.Options())
        throws(CLIError) -> FilePump
    {
        try FilePump(root: directory) { (socket, root) throws(ArchiveError) in
            try TarReader.read(to: "/", of: root, options, socket: socket)
        }
    }

    private init(
        root directory: String = "/",
        _ work: @escaping @Sendable (_ socket: Int32, _ root: Int32) throws(ArchiveError) -> Void
    ) throws(CLIError) {
        var pair: [Int32] = [-1, -1]
        let root = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard root >= 0, StreamSocket.openPair(&pair) else {
            let why = errorText(errno)
            if root >= 0 { close(root) }
            throw CLIError(.general, "cannot copy: \(why)")
        }
        socket = pair[0]
        let other = pair[1]
        let status = PlainThread.start { [self] in
            var error: ArchiveError?
            do throws(ArchiveError) { try work(other, root) } catch let fault { error = fault }
            close(other)
            close(root)
            let waiter = outcome.withLock { outcome in
                outcome.error = error
                outcome.isOver = true
                defer { outcome.waiter = nil }
                return outcome.waiter
            }
            waiter?.resume()
        }
        guard status == 0 else {
            close(other)
            close(root)
            throw CLIError(.general, "cannot start a thread for the copy: \(errorText(status))")
        }
    }

    deinit { close(socket) }

    private static func send(_ bytes: UnsafeRawBufferPointer, to socket: Int32) throws(ArchiveError) {
        var done = 0
        while done < bytes.count {
            let count = StreamSocket.send(socket, bytes.baseAddress.map { $0 + done }, count: bytes.count - done)
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { throw ArchiveError("the copy was interrupted", errno: errno) }
            done += count
        }
    }

    /// Where they can be read, once.
    package var source: String { "/dev/fd/\(socket)" }

    package func write(_ bytes: [UInt8]) throws {
        // What the thread met says more than that it is gone.
        let result = bytes.withUnsafeBytes { all in Result { () throws(ArchiveError) in try Self.send(all, to: socket) }
        }
        if case .failure(let error) = result { throw outcome.withLock { $0.error } ?? error }
    }

    /// Nothing more is written; waits until all files are there.
    /// - Throws: `ArchiveError`.
    package func finish() async throws {
        // What it wants to write and nobody reads any more ends it, too.
        shutdown(socket, Int32(SHUT_RDWR))
        await withCheckedContinuation { continuation in
            let isOver = outcome.withLock { outcome in
                if !outcome.isOver { outcome.waiter = continuation }
                return outcome.isOver
            }
            if isOver { continuation.resume() }
        }
        if let error = outcome.withLock({ $0.error }) { throw error }
    }
}
