// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import Synchronization

/// A connection to a builder as a session, for the CLI or for another node.
final class BuildSession: ContainerSession {
    /// Has one reader.
    private final class Queue<Element: Sendable>: Sendable {
        private let (elements, sink) = AsyncStream<(Element, bytes: Int)>.makeStream()
        private let bytes: Atomic<Int> = Atomic(0)

        var isFull: Bool { bytes.load(ordering: .relaxed) > 2 << 20 }

        func add(_ element: Element, bytes count: Int) {
            guard case .enqueued = sink.yield((element, count + 64)) else { return }
            bytes.add(count + 64, ordering: .relaxed)
        }

        func next() async -> Element? {
            for await (element, count) in elements {
                bytes.subtract(count, ordering: .relaxed)
                return element
            }
            return nil
        }

        func finish() { sink.finish() }
    }

    private static let pause: Duration = .milliseconds(2)

    private let input: Queue<[UInt8]>
    private let output: Queue<Result<SessionOutput, any Error>>
    private let work: Task<Void, Never>

    /// - Parameter serve: runs until the input ends or the session is closed. The reader gets its error.
    init(_ serve: @escaping @Sendable (BuildClient) async throws -> Void) {
        let (input, output) = (Queue<[UInt8]>(), Queue<Result<SessionOutput, any Error>>())
        let send: @Sendable (SessionOutput, Int) async throws -> Void = { piece, count in
            while output.isFull { try await Task.sleep(for: Self.pause) }
            output.add(.success(piece), bytes: count)
        }
        let client = BuildClient(
            read: { await input.next() }, write: { try await send(.output($0), $0.count) },
            report: { event in
                let bytes = Array(try JSON.encode(event))
                try await send(.errorOutput(bytes), bytes.count)
            })
        (self.input, self.output) = (input, output)
        work = Task {
            do {
                try await serve(client)
                output.add(.success(.ended(code: 0)), bytes: 0)
            } catch { output.add(.failure(error), bytes: 0) }
            output.finish()
        }
    }

    func read() async throws -> SessionOutput? { try await output.next()?.get() }

    func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        let deadline = ContinuousClock.now + limit
        while input.isFull {
            guard .now < deadline else { return 0 }
            try await Task.sleep(for: Self.pause)
        }
        input.add(bytes, bytes: bytes.count)
        return bytes.count
    }

    func endInput() { input.finish() }
    func resize(_ size: TerminalSize) {}
    func signal(_ signal: String) {}
    func close() { work.cancel() }
}
