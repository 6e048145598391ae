// SPDX-License-Identifier: Apache-2.0
internal import NIOCore
internal import Synchronization

/// Questions on their way to servers that services named. Whoever asks the same meanwhile waits for that answer: a server that
/// passes a question back to this node makes no loop.
final class SharedQuestions: Sendable {
    struct Key: Hashable, Sendable {
        var question: AnswerCache.Key
        var flags: UInt16
        var overTCP: Bool
        var limit: Int
    }

    /// Pending queries per namespace and server list, so that unreachable servers do not block other queries.
    static let waitingMax = 256

    private struct Queue: Hashable {
        var group: String
        var servers: [SocketAddress]
    }

    private struct State {
        var answers: [Key: EventLoopFuture<[UInt8]?>] = [:]
        var waiting: [Queue: Int] = [:]
    }

    private enum Turn {
        case first(EventLoopPromise<[UInt8]?>)
        case later(EventLoopFuture<[UInt8]?>)
        case tooMany
    }

    private let state = Mutex(State())

    /// - Parameter ask: is called unless the question is on its way; its future ends within a deadline.
    /// - Returns: on `loop`; nil without an answer.
    func answer(
        _ key: Key, for group: String, on loop: any EventLoop, ask: () -> EventLoopFuture<[UInt8]?>
    ) -> EventLoopFuture<[UInt8]?> {
        let queue = Queue(group: group, servers: key.question.servers ?? [])
        let turn: Turn = state.withLock { state in
            guard state.waiting[queue, default: 0] < Self.waitingMax else { return .tooMany }
            state.waiting[queue, default: 0] += 1
            if let known = state.answers[key] { return .later(known) }
            let promise = loop.makePromise(of: [UInt8]?.self)
            state.answers[key] = promise.futureResult
            return .first(promise)
        }
        let answer: EventLoopFuture<[UInt8]?>
        switch turn {
        case .tooMany: return loop.makeSucceededFuture(nil)
        case .later(let known): answer = known.hop(to: loop)
        case .first(let promise):
            answer = promise.futureResult
            answer.whenComplete { _ in self.state.withLock { $0.answers[key] = nil } }
            ask().cascade(to: promise)
        }
        answer.whenComplete { _ in
            self.state.withLock { state in
                let left = state.waiting[queue, default: 1] - 1
                state.waiting[queue] = left > 0 ? left : nil
            }
        }
        return answer
    }
}
