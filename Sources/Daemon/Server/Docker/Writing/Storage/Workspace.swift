// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import DockerReading
internal import FoundationEssentials
internal import Glibc
internal import HTTPAPI
internal import Model
internal import Programs

/// A temporary directory in which the daemon runs `hivemind` and image builders. It is deleted with its last reference.
final class Workspace: Sendable {
    private static let timeLimit: Duration = .seconds(7200)
    private static let outputBytesMax: Int = 256 << 20

    let path: String
    /// The request's body.
    var upload: String { "\(path)/upload.tar" }
    private let configuration: DaemonConfiguration

    static func root(_ configuration: DaemonConfiguration) -> String { "\(configuration.dataDirectory)/docker-builds" }

    /// The programs run as root on the node, so a limited socket cannot use them.
    init(for request: DockerRequest, _ configuration: DaemonConfiguration) async throws {
        self.configuration = configuration
        path = "\(Self.root(configuration))/\(DockerID.random().prefix(12))"
        try await request.audited(
            "build", .image, ObjectKey(namespace: request.namespace, name: request.query("t") ?? "")
        ) {
            guard request.caller.role == .admin else {
                throw Problem(
                    .forbidden,
                    "a limited Docker socket cannot build or import images, because that runs as root on the node",
                    hint: "use `docker load`, or pull the image from a registry")
            }
        }
        try ensureDirectory(path, mode: 0o700)
        try await request.withUpload { try FileManager.default.moveItem(atPath: $0, toPath: upload) }
    }

    deinit { Thread.spawn { [path] in try? FileManager.default.removeItem(atPath: path) } }

    /// The CLI beside the daemon's executable.
    static func cli() throws -> String {
        let own: String = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        return "/" + (own.split(separator: "/").dropLast() + ["hivemind"]).joined(separator: "/")
    }

    /// Passes the program's messages to `show`. Cancelling the task ends the program.
    func run(_ words: [String], settings: [String: String] = [:], show: (String) async throws -> Void = { _ in })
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
                let text: String = String(decoding: bytes[..<count], as: UTF8.self)
                tail = String((tail + text).suffix(1000))
                try await show(text)
            }
            guard ContinuousClock.now < deadline, offset < Self.outputBytesMax else {
                throw DockerError(500, "the build exceeded its limit of 2 hours or 256 MiB of output")
            }
        }
        guard status != 0 else { return }
        let reason: Substring? = tail.split(separator: "\n").first { $0.lowercased().hasPrefix("error: ") }?.dropFirst(
            7)
        throw DockerError(
            500, reason.map(String.init) ?? "`\(words[0])` exited with code \(ProgramStart.code(of: status))")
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
