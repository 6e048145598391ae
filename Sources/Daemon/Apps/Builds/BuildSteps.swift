// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import ClusterAdmin
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
internal import Model

/// Runs the steps of `BuilderScript` in the task of a build.
struct BuildSteps: Sendable {
    struct Ended: Sendable {
        var code: Int = -1
        /// The end of its messages.
        var tail: String = ""

        var lastLine: String { String(tail.split(whereSeparator: \.isNewline).last?.suffix(1_000) ?? "") }
    }

    enum Input: Sendable {
        case bytes([UInt8])
        case file(String)
        case image(ImageArchiveStream)

        func read(_ take: ([UInt8]) async throws -> Void) async throws {
            switch self {
            case .bytes(let bytes): try await take(bytes)
            case .file(let path):
                let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
                guard file >= 0 else { throw APIServerError.system("read", path, errno) }
                defer { close(file) }
                var buffer: [UInt8] = [UInt8](repeating: 0, count: BuildSteps.pieceBytes)
                while case let count = Glibc.read(file, &buffer, BuildSteps.pieceBytes), count != 0 {
                    guard count > 0 else { throw APIServerError.system("read", path, errno) }
                    try await take(Array(buffer[..<count]))
                }
            case .image(let archive): try await archive.forEachPiece(take)
            }
        }
    }

    private static let pieceBytes: Int = 256 << 10

    let backend: NodeBackend
    let task: TaskID

    /// Runs a step that needs no privileges and cannot be influenced by the build.
    func control(_ words: [String]) async throws {
        _ = try await execute(ProgramSpec(command: [BuilderScript.path] + words), nil, log: { _ in }, output: { _ in })
    }

    /// Runs a step in the build's user namespace.
    func run(
        _ words: [String], input: Input? = nil, environment: [String: String] = [:], log: BuildLog = { _ in },
        output: ([UInt8]) throws -> Void = { _ in }
    ) async throws -> Ended {
        let program: ProgramSpec = ProgramSpec(
            command: [BuilderScript.path, "enter"] + words, hasInput: input != nil, environment: environment,
            user: "0:0")
        return try await execute(program, input, log: log, output: output)
    }

    /// Like `run`, for a step that must succeed.
    /// - Parameter action: completes "cannot".
    func require(
        _ words: [String], to action: String, input: Input? = nil, output: ([UInt8]) throws -> Void = { _ in }
    ) async throws {
        let ended: Ended = try await run(words, input: input, output: output)
        guard ended.code != 0 else { return }
        throw Problem(
            .runtimeUnavailable, "the builder cannot \(action) (exit code \(ended.code)): \(ended.lastLine)",
            hint: ended.code == 137 ? "the build may need more memory" : nil)
    }

    private func execute(
        _ program: ProgramSpec, _ input: Input?, log: BuildLog, output: ([UInt8]) throws -> Void
    ) async throws -> Ended {
        let session: any ContainerSession = try await Tasks(backend).openSession(.run(program), in: task)
        let result: Result<Ended, any Error>
        do {
            result = .success(
                try await withTaskCancellationHandler {
                    // A step that prints a lot before it has read its input must not block.
                    async let sent: Void = Self.send(input, to: session)
                    let ended: Ended = try await collect(session, log: log, output: output)
                    if ended.code == 0 { try await sent }
                    return ended
                } onCancel: {
                    // Closing the session ends a read that waits.
                    Task { await session.close() }
                })
        } catch { result = .failure(error) }
        await session.close()
        return try result.get()
    }

    private static func send(_ input: Input?, to session: any ContainerSession) async throws {
        guard let input else { return }
        do { try await input.read { try await session.write(all: $0) } } catch {
            // The step would wait for the rest.
            try? await session.endInput()
            throw error
        }
        try await session.endInput()
    }

    private func collect(_ session: any ContainerSession, log: BuildLog, output: ([UInt8]) throws -> Void) async throws
        -> Ended
    {
        var ended: Ended = Ended()
        var tail: [UInt8] = []
        while let piece = try await session.read() {
            try Task.checkCancellation()
            switch piece {
            case .output(let bytes): try output(bytes)
            case .errorOutput(let bytes):
                tail = Array((tail + bytes).suffix(4_096))
                try await log(String(decoding: bytes, as: UTF8.self))
            case .ended(let code): ended.code = code
            }
        }
        try Task.checkCancellation()
        guard ended.code >= 0 else { throw Problem(.runtimeUnavailable, "the connection to the builder was lost") }
        ended.tail = String(decoding: tail, as: UTF8.self)
        return ended
    }
}
