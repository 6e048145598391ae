// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Model
package import Replication
package import Store
internal import Synchronization

/// A session into a container of another node. A connection that breaks for a moment loses nothing.
package final class RemoteSession: ContainerSession {
    private static let openLimit = Duration.seconds(30)
    private static let answerLimit = Duration.seconds(5)
    /// So long it is tried to reach the other node again.
    private static let patience = Duration.seconds(15)

    private struct Output {
        var reader = SessionFrame.Reader()
        var sequence: UInt32 = 0
        var isOver = false
    }

    private let calls: NodeCalls
    private let node: NodeRow
    private let number: UInt64
    private let output = Mutex(Output())
    private let written = Mutex<UInt32>(0)
    private let company = Mutex<Task<Void, Never>?>(nil)

    /// - Parameter opening: a call whose answer names a session there.
    package init<Call: NodeCall>(_ opening: Call, on node: NodeRow, _ calls: NodeCalls) async throws
    where Call.Answer: SessionAnswer {
        let answer = try await calls.ask(opening, of: node, deadline: Self.openLimit)
        guard let number = answer.session else { throw Problem(.internal, "node `\(node.name)` returned no session") }
        (self.calls, self.node, self.number) = (calls, node, number)
        company.withLock {
            $0 = Task {
                while !Task.isCancelled {
                    do { try await Task.sleep(for: .seconds(5)) } catch { return }
                    _ = try? await calls.ask(SessionCall.session(number, .stay), of: node, deadline: Self.answerLimit)
                }
            }
        }
    }

    /// Like `init`, but reports an unreachable node as a `Problem`.
    /// - Parameter subject: the task or volume that the node has.
    package static func open<Call: NodeCall>(_ opening: Call, on node: NodeRow, of subject: String, _ calls: NodeCalls)
        async throws -> RemoteSession where Call.Answer: SessionAnswer
    {
        do { return try await RemoteSession(opening, on: node, calls) } catch let error as PeerError {
            throw Problem(
                .runtimeUnavailable, "node `\(node.name)`, which has \(subject), is not responding: \(error.message)",
                hint: "run `hivemind node ls` to check the nodes"
            ).because(error)
        }
    }

    package func read() async throws -> SessionOutput? {
        while true {
            try Task.checkCancellation()
            let (frame, isOver) = try output.withLock { output in (try output.reader.next(), output.isOver) }
            switch frame {
            case .output(let bytes): return .output(bytes)
            case .errorOutput(let bytes): return .errorOutput(bytes)
            case .ended(let code):
                output.withLock { $0.isOver = true }
                return .ended(code: code)
            case .failed(let problem): throw try JSON.decode(Problem.self, from: .init(problem))
            case nil: break
            }
            if isOver { return nil }
            let sequence = output.withLock { output in
                output.sequence += 1
                return output.sequence
            }
            let bytes = try await exchange(SessionTraffic(sequence: sequence, session: number))
            output.withLock { $0.reader.feed(bytes) }
        }
    }

    package func write(_ bytes: [UInt8], within limit: Duration) async throws -> Int {
        let deadline = ContinuousClock.now + limit
        while true {
            let sequence = written.withLock { written in
                written += 1
                return written
            }
            let answer = try await exchange(SessionTraffic(sequence: sequence, session: number, input: bytes))
            guard let taken = Int(String(decoding: answer, as: UTF8.self)) else {
                throw Problem(.internal, "node `\(node.name)` sent an invalid response to session input")
            }
            if taken > 0 || bytes.isEmpty || ContinuousClock.now >= deadline { return taken }
        }
    }

    private func exchange(_ traffic: SessionTraffic) async throws -> [UInt8] {
        let deadline = ContinuousClock.now + Self.patience
        while true {
            do {
                return try await calls.exchange(traffic, with: node, deadline: Self.answerLimit)
            } catch let error as PeerError where ContinuousClock.now < deadline {
                _ = error
                try await Task.sleep(for: .milliseconds(200))
            }
        }
    }

    package func endInput() async throws { try await order(.endInput) }
    package func resize(_ size: TerminalSize) async throws { try await order(.resize(size)) }
    package func signal(_ signal: String) async throws { try await order(.signal(signal)) }

    private func order(_ order: SessionOrder) async throws {
        try await calls.ask(SessionCall.session(number, order), of: node, deadline: Self.answerLimit)
    }

    package func close() async {
        company.withLock { task in
            task?.cancel()
            task = nil
        }
        // A node that does not hear of it ends the session by itself, soon.
        // A cancelled task would not send the call.
        await Task { _ = try? await order(.close) }.value
    }
}
