// SPDX-License-Identifier: Apache-2.0
package import Store
internal import Synchronization

/// Tells one reader in which term this node leads, and what the writes of that term have touched.
package final class LeaderFeed: Sendable {
    package struct News: Sendable {
        /// Nil unless this node leads and has applied an entry of its term.
        package var term: UInt64?
        /// Since the last `take`. Nil if anything may have changed.
        package var touched: Touched? = Touched()
    }

    /// A reader that is further behind lists its objects again.
    private static let changesMax: Int = 10_000

    /// Yields when `take` has news.
    package let signals: AsyncStream<Void>
    private let signal: AsyncStream<Void>.Continuation
    private let news: Mutex<News> = Mutex(News())
    private let leadingTerm: @Sendable () -> UInt64?

    init(leadingTerm: @escaping @Sendable () -> UInt64?) {
        self.leadingTerm = leadingTerm
        (signals, signal) = AsyncStream.makeStream(bufferingPolicy: .bufferingNewest(1))
    }

    package func take() -> News {
        news.withLock { news in
            defer { news.touched = Touched() }
            return news
        }
    }

    /// Called after entries were applied, and after a change of role.
    /// - Parameter touched: nil if the whole state was replaced.
    func note(_ touched: Touched?) {
        let hasNews = news.withLock { news in
            // Read under the lock, so that a slower thread cannot store an older term.
            let term = leadingTerm()
            guard term == news.term else {
                news = News(term: term)
                return true
            }
            guard term != nil else { return false }
            if var touched, news.touched?.changes.count ?? 0 < Self.changesMax {
                // Each holds a read transaction open.
                touched.pictures = []
                news.touched?.formUnion(touched)
            } else {
                news.touched = nil
            }
            return true
        }
        if hasNews { signal.yield() }
    }
}
