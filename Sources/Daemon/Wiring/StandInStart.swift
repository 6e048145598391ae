// SPDX-License-Identifier: Apache-2.0
internal import Discovery
internal import Glibc
internal import OfflineTools
internal import Programs

/// Begins the process that becomes the stand-in of the name server when this daemon has ended. Until then it is the small
/// `hivemind-log`, and does nothing but wait.
struct StandInStart: Sendable {
    enum Outcome {
        /// For its end to begin when this is closed.
        case waits(Int32)
        case failed(String)
    }

    var dataDirectory: String
    /// Stay the caller's.
    var sockets: NameSockets

    /// - Parameters:
    ///   - waiter: path of `hivemind-log`.
    ///   - shelter: given the process.
    func begin(waiter: String, shelter: (Int32) -> Void) -> Outcome {
        func failure(_ doing: String, _ number: Int32) -> Outcome {
            .failed("cannot \(doing): \(String(cString: strerror(number)))")
        }
        guard let (listener, file) = NameStandIn.listen(dataDirectory) else {
            return failure("create a socket in `\(dataDirectory)`", errno)
        }
        defer { close(listener) }
        // The program as it runs, also when an update has put another one in its place: state and program fit together.
        let program = open("/proc/self/exe", O_RDONLY | O_CLOEXEC)
        guard program >= 0 else { return failure("open the hivemind executable", errno) }
        defer { close(program) }
        var ends: [Int32] = [-1, -1]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &ends) == 0 else {
            return failure("open the file descriptors for the fallback DNS server", errno)
        }
        defer { close(ends[1]) }
        let pid: Int32
        do throws(ProgramFault) {
            pid = try start(waiter, input: ends[1], program, [listener] + sockets.descriptors, file).begin()
        } catch {
            close(ends[0])
            return failure("run `\(waiter)`", error.number)
        }
        shelter(pid)
        // Before it was there, the next daemon would have waited for nobody.
        NameStandIn.show(in: dataDirectory)
        return .waits(ends[0])
    }

    /// - Parameters:
    ///   - program: what it becomes.
    ///   - others: what `NameStandIn` is given.
    private func start(
        _ waiter: String, input: Int32, _ program: Int32, _ others: [Int32], _ socketFile: UInt64
    ) -> ProgramStart {
        // Whoever reads what the daemon says waits for the end of all that have its output.
        var files: [Int32: ProgramStart.File] = [
            0: .open(input), 1: .path("\(dataDirectory)/names.log", flags: O_WRONLY | O_CREAT | O_TRUNC, mode: 0o640),
            2: .same(as: 1),
        ]
        for (index, file) in others.enumerated() { files[NameStandIn.firstFile + Int32(index)] = .open(file) }
        let last = NameStandIn.firstFile + Int32(others.count)
        files[last] = .open(program)
        let words =
            ["await", "/proc/self/fd/\(last)", CommandLine.arguments.first ?? "hivemindd"]
            + NameStandIn.arguments(dataDirectory: dataDirectory, sockets: others.count - 1, file: socketFile)
        return ProgramStart(waiter, words, environment: ["LC_ALL": "C.UTF-8"], files: files, company: .session)
    }
}
