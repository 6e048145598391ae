// SPDX-License-Identifier: Apache-2.0
package import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// A temporary directory for the files of a build or an import. It is deleted with its last reference.
package final class BuildDirectory: Sendable {
    private static let timeLimit: Duration = .seconds(7200)
    private static let outputBytesMax: Int = 256 << 20
    static let searchPath: String =
        (ProcessInfo.processInfo.environment["PATH"].map { "\($0):" } ?? "")
        + "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

    package let path: String
    private let configuration: DaemonConfiguration
    private let descriptor: Int32

    private static func root(_ configuration: DaemonConfiguration) -> String {
        "\(configuration.dataDirectory)/docker-builds"
    }

    static func removeAll(_ configuration: DaemonConfiguration) {
        removeIfPossible(root(configuration))
    }

    package init(_ configuration: DaemonConfiguration) throws {
        self.configuration = configuration
        path = "\(Self.root(configuration))/\(String(UInt64.random(in: 0...UInt64.max), radix: 36))"
        try ensureDirectory(path, mode: 0o700)
        descriptor = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
    }

    deinit {
        close(descriptor)
        Thread.spawn { [path] in try? FileManager.default.removeItem(atPath: path) }
    }

    /// The directory's own path may be too long for a socket.
    func socketPath(_ name: String) -> String { "/proc/self/fd/\(descriptor)/\(name)" }

    /// The CLI beside the daemon's executable.
    package static func cli() throws -> String {
        let own: String = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        return "/" + (own.split(separator: "/").dropLast() + ["hivemind"]).joined(separator: "/")
    }

    /// Runs a short program of the system.
    /// - Returns: the reason for a failure.
    static func fault(of start: ProgramStart) async -> String? {
        await Thread.value {
            do {
                guard let outcome = try start.run(bytesMax: 4_096, within: .seconds(600)) else {
                    return "it took over 10 minutes"
                }
                return outcome.status == 0 ? nil : String(outcome.text.split(separator: "\n").last ?? "it failed")
            } catch { return "\(error)" }
        }
    }

    /// Runs a program as root, and passes its messages to `show`. Cancelling the task ends the program.
    package func run(
        _ words: [String], settings: [String: String] = [:], show: (String) async throws -> Void = { _ in }
    )
        async throws
    {
        var environment: [String: String] = ProcessInfo.processInfo.environment.filter {
            !$0.key.hasPrefix("HIVEMIND_")
        }
        environment.merge(["HIVEMIND_SOCKET": configuration.socketPath, "HIVEMIND_OUTPUT": "name", "TMPDIR": path]) {
            $1
        }
        environment.merge(settings) { $1 }
        environment["NOTIFY_SOCKET"] = nil
        let output: Int32 = open("\(path)/output", O_RDWR | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0o600)
        guard output >= 0 else { throw APIServerError.system("create a file in", path, errno) }
        defer { close(output) }
        let pid: Int32 = try ProgramStart(
            words[0], Array(words.dropFirst()), environment: environment, files: [2: .open(output)]
        ).begin()
        let deadline: ContinuousClock.Instant = .now + Self.timeLimit
        var (status, offset, hasEnded): (Int32, Int, Bool) = (0, 0, false)
        var tail: String = ""
        var bytes: [UInt8] = [UInt8](repeating: 0, count: 1 << 16)
        defer { if !hasEnded { end(pid) } }
        while !hasEnded {
            try await Task.sleep(for: .milliseconds(50))
            hasEnded = waitpid(pid, &status, WNOHANG) != 0
            while offset < Self.outputBytesMax, case let count = pread(output, &bytes, 1 << 16, offset), count > 0 {
                offset += count
                let text: String = String(utf8: bytes[..<count])
                tail = String((tail + text).suffix(1000))
                try await show(text)
            }
            guard ContinuousClock.now < deadline, offset < Self.outputBytesMax else {
                throw Problem(.timeout, "the build exceeded its limit of 2 hours or 256 MiB of output")
            }
        }
        guard status != 0 else { return }
        let reason: Substring? = tail.split(separator: "\n").first { $0.lowercased().hasPrefix("error: ") }?.dropFirst(
            7)
        throw Problem(
            .runtimeUnavailable,
            reason.map(String.init) ?? "`\(words[0])` exited with code \(ProgramStart.code(of: status))")
    }

    /// The builder gets a few seconds to remove its working containers.
    private func end(_ pid: Int32) {
        kill(-pid, SIGTERM)
        Thread.spawn { [self] in
            sleep(3)
            kill(-pid, SIGKILL)
            withExtendedLifetime(self) { _ = ProgramStart.wait(for: pid) }
        }
    }
}
