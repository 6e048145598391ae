// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Synchronization
internal import Workers

/// Bytes that come in pieces, as a file that can be read while they come: what an upload needs. In memory is one piece and
/// what a socket holds.
final class UploadPipe: Sendable {
    private let reader: Int32
    private let writer: Int32
    private let state = Mutex<(work: Task<Void, Never>?, fault: (any Error)?)>((nil, nil))

    /// - Parameter next: the bytes from an offset on; asked until all of them are there.
    init(sizeBytes: Int64, next: @escaping @Sendable (_ offset: Int64) async throws -> [UInt8]) throws(ImageError) {
        var pair: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw ImageError(
                .internal, "cannot create a socket for the upload: \(String(cString: strerror(errno)))",
                hint: "raise the open file limit", isTransient: true)
        }
        (reader, writer) = (pair[0], pair[1])
        let work = Task { await fill(sizeBytes, next) }
        state.withLock { $0.work = work }
    }

    private func fill(_ sizeBytes: Int64, _ next: @Sendable (_ offset: Int64) async throws -> [UInt8]) async {
        let writer = writer
        defer { shutdown(writer, Int32(SHUT_WR)) }
        var offset: Int64 = 0
        while offset < sizeBytes {
            do {
                let bytes = try await next(offset)
                guard await Blocking.runLong({ Self.send(bytes, to: writer) }) else { return }
                offset += Int64(bytes.count)
            } catch {
                // After its end whoever gives the bytes is only told to stop.
                if !Task.isCancelled { state.withLock { $0.fault = error } }
                return
            }
        }
    }

    deinit {
        Glibc.close(reader)
        Glibc.close(writer)
    }

    /// Where they can be read, once.
    var path: String { "/dev/fd/\(reader)" }

    /// Ends it, whoever still waits.
    /// - Returns: why not all bytes came, where that was not asked for.
    func end() async -> (any Error)? {
        let work = state.withLock { $0.work }
        work?.cancel()
        shutdown(writer, Int32(SHUT_RDWR))
        await work?.value
        return state.withLock { $0.fault }
    }

    /// False when nobody reads any more.
    private static func send(_ bytes: [UInt8], to socket: Int32) -> Bool {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress.map { $0 + done }, $0.count - done, Int32(MSG_NOSIGNAL))
            }
            if count < 0, errno == EINTR { continue }
            guard count >= 0 else { return false }
            done += count
        }
        return true
    }
}
