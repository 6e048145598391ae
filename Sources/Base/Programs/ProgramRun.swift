// SPDX-License-Identifier: Apache-2.0
internal import Glibc

extension ProgramStart {
    public struct Outcome: Hashable, Sendable {
        /// Its exit code, or 128 and the signal that ended it.
        public var status: Int32
        /// What it wrote, errors included.
        public var output: [UInt8]

        public var text: String { String(decoding: output, as: UTF8.self) }
    }

    /// Runs it until nobody writes to its output any more and it has ended. Blocks the thread.
    /// - Parameters:
    ///   - bytesMax: what it writes beyond is thrown away.
    ///   - limit: then it is killed, with all that it has started if it has a group or a session of its own.
    /// - Returns: nil when it was killed.
    public func run(bytesMax: Int, within limit: Duration?) throws(ProgramFault) -> Outcome? {
        let pipe = try ProgramPipe()
        var heard = self
        (heard.files[1], heard.files[2]) = (.open(pipe.writer), .open(pipe.writer))
        let pid = try heard.begin()
        pipe.closeWriter()
        let output = pipe.receive(bytesMax: bytesMax, drains: true, until: limit.map { ContinuousClock.now + $0 })
        // Its children hold the pipe, too.
        if output == nil { kill(company == .ours ? pid : -pid, SIGKILL) }
        let status = Self.wait(for: pid)
        return output.map { Outcome(status: status, output: $0) }
    }

    /// - Returns: its exit code, or 128 and the signal that ended it.
    public static func wait(for pid: Int32) -> Int32 {
        var status: Int32 = 0
        while waitpid(pid, &status, 0) < 0, errno == EINTR {}
        return code(of: status)
    }

    /// - Parameter status: as `waitpid` gives it.
    public static func code(of status: Int32) -> Int32 {
        status & 0x7f == 0 ? status >> 8 & 0xff : 128 + (status & 0x7f)
    }
}
