// SPDX-License-Identifier: Apache-2.0
import Glibc
import TestSupport

/// A directory that goes away with its owner.
final class OwnedDirectory: Sendable {
    private let directory: TemporaryDirectory
    var path: String { directory.path }

    init() throws { directory = try TemporaryDirectory("images") }

    deinit { directory.remove() }

    func write(_ name: String, _ bytes: [UInt8]) throws -> String {
        let file = "\(path)/\(name)"
        let descriptor = open(file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        guard descriptor >= 0 else { throw TestFailure("cannot open \(file)") }
        defer { close(descriptor) }
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.write(descriptor, $0.baseAddress.map { $0 + done }, $0.count - done)
            }
            guard count > 0 else { throw TestFailure("cannot write \(file)") }
            done += count
        }
        return file
    }
}

func readFile(_ path: String) -> [UInt8]? {
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return nil }
    defer { close(descriptor) }
    var all: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 65536)
    while true {
        let count = read(descriptor, &buffer, buffer.count)
        guard count > 0 else { return all }
        all += buffer[..<count]
    }
}

/// A process that is killed at the latest with its owner.
final class OwnedProcess: Sendable {
    private let process: ChildProcess
    var pid: pid_t { process.pid }

    /// - Parameter descriptors: child's number to ours; 0, 1, 2 are /dev/null unless named.
    init(_ program: String, _ arguments: [String], descriptors: [Int32: Int32] = [:]) throws {
        let null = open("/dev/null", O_RDWR | O_CLOEXEC)
        defer { close(null) }
        process = try ChildProcess(
            [program] + arguments, descriptors: [0: null, 1: null, 2: null].merging(descriptors) { $1 })
    }

    deinit {
        process.signal(SIGKILL)
        _ = wait()
    }

    /// Exit code, or 128 + signal.
    func wait() -> Int32 { process.waitBlocking(timeout: .seconds(600)) ?? -1 }

    func signal(_ number: Int32) { process.signal(number) }

    @discardableResult
    static func run(_ program: String, _ arguments: [String]) throws -> Int32 {
        try OwnedProcess(program, arguments).wait()
    }
}

/// Looks until the condition holds, at most `seconds`.
func eventually(_ seconds: Int = 60, _ condition: () async throws -> Bool) async throws -> Bool {
    let deadline = ContinuousClock.now + .seconds(seconds)
    while ContinuousClock.now < deadline {
        if try await condition() { return true }
        try await Task.sleep(for: .milliseconds(20))
    }
    return false
}
