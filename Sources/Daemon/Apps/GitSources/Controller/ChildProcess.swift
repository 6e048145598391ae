// SPDX-License-Identifier: Apache-2.0
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// Runs git or the CLI. The program is killed at its deadline, when the task is cancelled, when the disk is nearly
/// full and when the daemon exits.
struct ChildProcess: Sendable {
    struct Outcome: Sendable {
        var status: Int32
        /// Standard output and standard error.
        var output: [UInt8]
        var secrets: [Secret]

        var text: String { String(decoding: output, as: UTF8.self) }

        func lastLines(_ count: Int) -> [String] {
            Secret.hide(secrets, in: String(decoding: output.suffix(32_768), as: UTF8.self)).split(
                whereSeparator: \.isNewline
            ).suffix(count).map { (line: Substring) -> String in
                // Buildah names the cause at the end of a long line.
                let scalars: Substring.UnicodeScalarView = line.unicodeScalars
                guard scalars.count > 300 else { return oneLine(line, 300) }
                return oneLine(line, 120) + " ... " + oneLine(Substring(scalars.suffix(175)), 175)
            }
        }
    }

    struct Killed: Error {
        enum Cause: Sendable { case deadline, output, disk }

        var cause: Cause
        var log: [String]
    }

    private final class Cancellation: Sendable {
        let isSet = Atomic<Bool>(false)
    }

    /// The Raft log needs the rest of the disk.
    private static let freeBytesMin: Int64 = 512 << 20
    private static let outputBytesMax: Int = 32 << 20
    /// The daemon's umask would make checked-out files unreadable in images, and its OOM score would protect a build.
    private static let prelude: String =
        #"umask 022; echo 500 >/proc/self/oom_score_adj; cd "$0" && exec setpriv --pdeathsig KILL "$@""#

    let directory: String
    var environment: [String: String]
    /// Hidden in `lastLines`.
    var secrets: [Secret] = []

    /// The program gets only the daemon's variables for proxies and certificates, and those in `inheriting`.
    init(in directory: String, inheriting names: [String] = []) {
        self.directory = directory
        let own: [String: String] = ProcessInfo.processInfo.environment
        let kept: [String] = ["HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY", "SSL_CERT_FILE", "SSL_CERT_DIR"] + names
        environment = own.filter { kept.contains($0.key.uppercased()) }
        environment["PATH"] =
            (own["PATH"].map { "\($0):" } ?? "") + "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
        environment.merge(["HOME": directory, "TMPDIR": directory, "LC_ALL": "C"]) { $1 }
    }

    /// - Throws: `Killed` or `CancellationError`.
    func run(_ words: [String], milliseconds: Int64) async throws -> Outcome {
        try Task.checkCancellation()
        let cancellation = Cancellation()
        let result: Result<Outcome, any Error> = await withTaskCancellationHandler {
            await Thread.value {
                Result { try supervise(words, until: Clock.monotonic() + milliseconds, cancellation) }
            }
        } onCancel: {
            cancellation.isSet.store(true, ordering: .relaxed)
        }
        try Task.checkCancellation()
        return try result.get()
    }

    private func supervise(_ words: [String], until end: Int64, _ cancellation: Cancellation) throws -> Outcome {
        let pipe = try ProgramPipe()
        let pid: Int32 = try ProgramStart(
            "/bin/sh", ["-c", Self.prelude, directory] + words, environment: environment,
            files: [1: .open(pipe.writer), 2: .open(pipe.writer)], company: .session
        ).begin()
        pipe.closeWriter()
        var output: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 1 << 16)
        var cause: Killed.Cause?
        while cause == nil {
            var waiting = pollfd(fd: pipe.reader, events: Int16(POLLIN), revents: 0)
            if poll(&waiting, 1, 200) > 0 {
                let count: Int = read(pipe.reader, &buffer, buffer.count)
                if count == 0 { break }
                output += buffer[..<max(0, count)]
            }
            if Clock.monotonic() >= end || cancellation.isSet.load(ordering: .relaxed) { cause = .deadline }
            if output.count > Self.outputBytesMax { cause = .output }
            if let room = DiskRoom(at: directory), room.freeBytes < min(Self.freeBytesMin, room.totalBytes / 10) {
                cause = .disk
            }
        }
        if cause != nil { kill(-pid, SIGKILL) }
        let outcome = Outcome(status: ProgramStart.wait(for: pid), output: output, secrets: secrets)
        if cause == .disk {
            throw SourceFailure(
                "the disk of the leader is nearly full", hint: "free disk space with `hivemind system prune`")
        }
        if let cause { throw Killed(cause: cause, log: outcome.lastLines(30)) }
        return outcome
    }
}

/// Makes a text from a repository or a server safe to store and print.
func oneLine(_ text: some StringProtocol, _ length: Int) -> String {
    String(String.UnicodeScalarView(text.unicodeScalars.prefix(length).map { Validation.isControl($0) ? " " : $0 }))
}
