// SPDX-License-Identifier: Apache-2.0
internal import Glibc

/// A program whose output a test reads while it runs, through a pipe or a pseudo-terminal.
public final class WatchedProcess {
    public enum Destination: String, CaseIterable, Sendable {
        /// Standard output and error share one pipe. Standard input is empty.
        case pipe
        /// All three streams are a terminal of 120 columns and 40 rows.
        case terminal
    }

    public let process: ChildProcess
    private let reader: Int32
    private var bytes: [UInt8] = []

    public init(
        _ arguments: [String], environment: [String: String], directory: String, into destination: Destination
    ) throws {
        let ends = try destination == .pipe ? ChildProcess.pipe() : Self.openTerminal()
        let null = open("/dev/null", O_RDONLY | O_CLOEXEC)
        defer { for descriptor in [ends[1], null] { close(descriptor) } }
        do {
            process = try ChildProcess(
                arguments, environment: environment, directory: directory,
                descriptors: [0: destination == .pipe ? null : ends[1], 1: ends[1], 2: ends[1]])
        } catch {
            close(ends[0])
            throw error
        }
        reader = ends[0]
        _ = fcntl(reader, F_SETFL, O_NONBLOCK)
    }

    deinit { close(reader) }

    /// Everything that the program has printed so far. Call it regularly: a program blocks when its output is not read.
    @discardableResult
    public func readOutput() -> String {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while case let count = read(reader, &buffer, buffer.count), count > 0 { bytes += buffer[..<count] }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The test's end and the program's end of a new pseudo-terminal. Neither is inherited.
    private static func openTerminal() throws -> [Int32] {
        // Swift does not import these requests from <asm-generic/ioctls.h>: TIOCSPTLCK and TIOCGPTPEER.
        let (setLock, openPeer): (UInt, UInt) = (0x4004_5431, 0x5441)
        let flags = O_RDWR | O_NOCTTY | O_CLOEXEC
        let own = open("/dev/ptmx", flags)
        var lock: Int32 = 0
        var size = winsize(ws_row: 40, ws_col: 120, ws_xpixel: 0, ws_ypixel: 0)
        guard own >= 0, ioctl(own, setLock, &lock) == 0, ioctl(own, UInt(TIOCSWINSZ), &size) == 0,
            case let peer = ioctl(own, openPeer, flags), peer >= 0
        else {
            let reason = String(cString: strerror(errno))
            close(own)
            throw TestFailure("cannot open a pseudo-terminal: \(reason)")
        }
        return [own, peer]
    }
}
