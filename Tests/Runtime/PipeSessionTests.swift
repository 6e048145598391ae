// SPDX-License-Identifier: Apache-2.0
import Expectations
import Glibc
import Model
import Programs
import Synchronization
import Testing

@testable import ContainerRuntime

@Suite struct PipeSessionTests {
    private static func pipe() -> (output: Int32, input: Int32) {
        var ends: [Int32] = [-1, -1]
        _ = Glibc.pipe(&ends)
        return (ends[0], ends[1])
    }

    /// containerd passes each output on by itself, and the program may be gone by then.
    @Test func `what comes late from a program that has ended is not lost`() async throws {
        let (output, errors, process) = (Self.pipe(), Self.pipe(), Self.pipe())
        close(errors.input)
        close(process.input)
        let session = PipeSession(
            PipeSession.Ends(output: output.output, errors: errors.output, process: process.output),
            PipeSession.Peer(exitCode: { 7 }))
        let status = PlainThread.start {
            usleep(100_000)
            write(output.input, "late", 4)
            close(output.input)
        }
        expectEqual(status, 0)
        try await expectEqual(session.read(), .output(Array("late".utf8)))
        try await expectEqual(session.read(), .ended(code: 7))
        try await expectEqual(session.read(), nil)
    }

    @Test func `a program that has ended is not waited for because another holds its output`() async throws {
        let (output, process) = (Self.pipe(), Self.pipe())
        defer { close(output.input) }
        close(process.input)
        let session = PipeSession(PipeSession.Ends(output: output.output, process: process.output), PipeSession.Peer())
        try await expectEqual(session.read(), .ended(code: 0))
    }

    /// `backup >/data/log 2>&1` writes to its outputs no more, and works on.
    @Test func `a program that closes its outputs is waited for`() async throws {
        let (output, errors, process) = (Self.pipe(), Self.pipe(), Self.pipe())
        close(output.input)
        close(errors.input)
        let code = Mutex(-1)
        let session = PipeSession(
            PipeSession.Ends(output: output.output, errors: errors.output, process: process.output),
            PipeSession.Peer(exitCode: { code.withLock { $0 } }))
        let status = PlainThread.start {
            usleep(100_000)
            code.withLock { $0 = 7 }
            close(process.input)
        }
        expectEqual(status, 0)
        try await expectEqual(session.read(), .ended(code: 7))
    }

    @Test func `a session is closed also while its program is silent`() async throws {
        let (output, process) = (Self.pipe(), Self.pipe())
        defer { close(process.input) }
        close(output.input)
        let session = PipeSession(PipeSession.Ends(output: output.output, process: process.output), PipeSession.Peer())
        let reading = Task { try await session.read() }
        await session.close()
        await #expect(throws: CancellationError.self) { _ = try await reading.value }
    }

    @Test func `the end of a process that is gone already is seen at once`() {
        let child = endedProcess()
        let end = ExecutedProgram.end(of: child)
        defer { close(end) }
        var polled = pollfd(fd: end, events: Int16(POLLIN), revents: 0)
        #expect(end >= 0 && poll(&polled, 1, 0) == 1)
        let own = ExecutedProgram.end(of: getpid())
        defer { close(own) }
        polled = pollfd(fd: own, events: Int16(POLLIN), revents: 0)
        #expect(own >= 0 && poll(&polled, 1, 0) == 0)
    }

    /// - Returns: the pid of a process that has ended and was waited for.
    private func endedProcess() -> pid_t {
        var pid = pid_t()
        var arguments: [UnsafeMutablePointer<CChar>?] = [strdup("true"), nil]
        defer { free(arguments[0]) }
        posix_spawnp(&pid, "true", nil, nil, &arguments, environ)
        var status: Int32 = 0
        waitpid(pid, &status, 0)
        return pid
    }
}
