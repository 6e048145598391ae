// SPDX-License-Identifier: Apache-2.0
internal import Dispatch
internal import HopsFiles
internal import Programs
internal import Synchronization

/// Runs blocking work for each item on a thread of its own.
/// - Returns: the results in order; nil for work that is still running at the deadline. It is left running.
public func concurrently<Item: Sendable, Reply: Sendable>(
    _ items: [Item], within limit: Duration, _ work: @escaping @Sendable (Item) throws -> Reply
) -> [Result<Reply, any Error>?] {
    let (results, group) = (Results<Reply>(), DispatchGroup())
    for (index, item) in items.enumerated() {
        let finish: @Sendable (Result<Reply, any Error>) -> Void = { result in
            results.byIndex.withLock { $0[index] = result }
            group.leave()
        }
        group.enter()
        let status = PlainThread.start { finish(Result { try work(item) }) }
        if status != 0 { finish(.failure(Files.error("start a thread", number: status))) }
    }
    _ = group.wait(timeout: .now() + limit / .seconds(1))
    return results.byIndex.withLock { known in items.indices.map { known[$0] } }
}

private final class Results<Reply: Sendable>: Sendable {
    let byIndex = Mutex<[Int: Result<Reply, any Error>]>([:])
}
