// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import FoundationEssentials
internal import HTTPAPI
internal import Model
internal import NIOCore
internal import ResourceAPI
internal import ResourcePlan
internal import Store
internal import Synchronization

/// Sends changes as JSON lines. It reads the history page by page, so a slow client costs no memory.
final class WatchStream: BodySource {
    /// A node that is cut off sees no changes. Its clients must learn that, and go to another node.
    private static let leaderlessMillisecondsMax: Int64 = 10_000

    private let backend: NodeBackend
    private let watch: ResourceWatch
    /// It can list all resources, so it counts as an unread reply, and is dropped once it is sent.
    private let first: Mutex<(page: ResourceWatch.Page, unread: UnreadReply?)>

    /// - Throws: `busy`.
    init(_ backend: NodeBackend, _ watch: ResourceWatch, first: ResourceWatch.Page, for caller: Caller) throws {
        let unread = try UnreadReply.counting(size: first.items.reduce(0) { $0 + $1.utf8.count }, for: caller)
        (self.backend, self.watch) = (backend, watch)
        self.first = Mutex((first, unread))
    }

    var contentType: String { "application/x-ndjson" }
    var isEndless: Bool { true }
    var resumes: Bool { true }

    func produce(to writer: BodyStreamWriter, limits: RequestLimits) async throws {
        func send(_ event: WatchEvent) async throws {
            try await writer.write(ByteBuffer(string: event.json.jsonText + "\n"))
        }
        var page: ResourceWatch.Page = first.withLock { $0.page }
        var bookmarkDue: ContinuousClock.Instant = .now
        do {
            while true {
                for item in page.items { try await writer.write(ByteBuffer(string: item + "\n")) }
                page.items = []
                first.withLock { [page] in $0 = (page, nil) }
                let index: UInt64 = page.index
                if ContinuousClock.now >= bookmarkDue {
                    try await send(WatchEvent(.bookmark, index: index))
                    bookmarkDue = .now + limits.bookmark
                }
                if !page.hasMore {
                    // Any write of the cluster wakes the watch. The pause bounds the reads on a busy cluster.
                    try await Task.sleep(for: .milliseconds(20))
                    try await backend.waitForIndex(beyond: index, limit: bookmarkDue - ContinuousClock.now)
                }
                guard backend.leaderlessMilliseconds ?? 0 < Self.leaderlessMillisecondsMax else {
                    throw Problem(
                        .noLeader, "this node has no leader and may miss changes",
                        hint: "resume the watch on another node")
                }
                page = try await backend.state.read { [watch] in try watch.page(after: index, $0) }
            }
        } catch let problem as Problem {
            let text: String = String(decoding: try JSON.encode(problem), as: UTF8.self)
            try await send(WatchEvent(.error, index: nil, object: JSONValue(parsing: text)))
        }
    }
}
