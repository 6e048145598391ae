// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Model
internal import Programs
internal import Workers

/// `hivemind-log` for a container whose output comes by way of the daemon. containerd starts it for all others, but those have no
/// input, unless by a terminal.
final class TaskLogWriter: Sendable {
    /// Where it reads output and error output.
    private static let first: Int32 = 3

    private let pid: pid_t
    /// Our ends of those.
    private let ends: [Int32]

    /// - Parameter arguments: keys and values, as in the query of its URI.
    init(program: String, _ arguments: [String]) throws(RuntimeError) {
        var (own, given): ([Int32], [Int32]) = ([], [])
        defer { for file in given { close(file) } }
        for _ in 0..<2 {
            var pair: [Int32] = [-1, -1]
            guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
                let failure = TaskFiles.failure("create", "a pair of sockets")
                for file in own { close(file) }
                throw failure
            }
            own.append(pair[0])
            given.append(pair[1])
        }
        var files: [Int32: ProgramStart.File] = [0: .nothing, 1: .same(as: 0), 2: .same(as: 0)]
        for (index, file) in given.enumerated() { files[Self.first + Int32(index)] = .open(file) }
        // Where it says that it is ready.
        files[Self.first + Int32(given.count)] = .same(as: 0)
        let start = ProgramStart(program, arguments, files: files, company: .ours)
        do throws(ProgramFault) { pid = try start.begin() } catch {
            for file in own { close(file) }
            throw RuntimeError(.internal, "cannot start `\(program)`: \(error)")
        }
        ends = own
    }

    deinit {
        for file in ends { close(file) }
        let pid = pid
        // It ends with its input, and stays in the list of processes until somebody asks how.
        _ = PlainThread.start {
            _ = ProgramStart.wait(for: pid)
        }
    }

    /// Its reader takes what comes at once, unless the disk is busy.
    func write(_ bytes: [UInt8], isError: Bool) async {
        let end = ends[isError ? 1 : 0]
        let done = send(bytes[...], to: end, Int32(MSG_DONTWAIT))
        guard done < bytes.count else { return }
        _ = await Blocking.runLong { [self] in send(bytes[done...], to: end, 0) }
    }

    /// - Returns: how many it has taken; all of them when it is gone.
    private func send(_ bytes: ArraySlice<UInt8>, to end: Int32, _ flags: Int32) -> Int {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { all in
                Glibc.send(end, all.baseAddress.map { $0 + done }, all.count - done, Int32(MSG_NOSIGNAL) | flags)
            }
            if count < 0, errno == EINTR { continue }
            if count < 0 { return errno == EAGAIN ? done : bytes.count }
            done += count
        }
        return done
    }

    /// Nothing follows.
    func finish() {
        for end in ends { shutdown(end, Int32(SHUT_WR)) }
    }
}
