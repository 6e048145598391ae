// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import Model
internal import Synchronization

/// Lines of several sources as one stream.
enum LogMerger {
    /// Batches that wait for a reader that follows.
    private static let batchesMax = 16

    /// Stored lines come in order of time over all sources; when following, new lines come as they arrive.
    ///
    /// Reads at most one batch ahead per source, so that a slow reader holds back the files, not memory. `share` is from `LogMemory`.
    /// - Parameter later: asked twice a second while following: what there is to follow by then, nil when nothing will
    ///   be added any more.
    static func merge(
        _ sources: [LogSource], follow: Bool, share: String? = nil,
        later: (@Sendable () async throws -> [LogSource]?)? = nil
    ) -> LogLines {
        if follow { return following(sources, share: share, later: later) }
        if sources.count == 1, share == nil { return sources[0].open() }
        let merge = Merge(sources, share: share)
        return AsyncThrowingStream { try await merge.next() }
    }

    private final class Flag: Sendable { let value: Atomic<Bool> = Atomic(false) }
    private final class OpenSources: Sendable { let ids: Mutex<Set<String>> = Mutex([]) }

    private static func following(
        _ sources: [LogSource], share: String?, later: (@Sendable () async throws -> [LogSource]?)?
    ) -> LogLines {
        let (stream, output) = AsyncThrowingStream.makeStream(
            of: [AppLogLine].self, throwing: (any Error).self,
            bufferingPolicy: .bufferingOldest(share == nil ? batchesMax : 2))
        let hasGiven = Flag()
        // A slow reader holds the files back: nothing is dropped and memory stays bounded.
        @Sendable func give(_ lines: [AppLogLine]) async throws {
            while case .dropped = output.yield(lines) { try await Task.sleep(for: .milliseconds(20)) }
            hasGiven.value.store(true, ordering: .relaxed)
        }
        // The reads of a namespace that has used up its share wait in a queue.
        @Sendable func waitForLastLines() async throws {
            guard let share else { return try await Task.sleep(for: .seconds(1)) }
            for _ in 0..<60 {
                hasGiven.value.store(false, ordering: .relaxed)
                for _ in 0..<2 {
                    await withCheckedContinuation { read in CPUShare.submitLogRead(of: share) { read.resume() } }
                    try await Task.sleep(for: .milliseconds(500))
                }
                if !hasGiven.value.load(ordering: .relaxed) { return }
            }
        }
        let open = OpenSources()
        @Sendable func follow(_ reader: LogReader, of id: String) async {
            defer { open.ids.withLock { _ = $0.remove(id) } }
            do {
                while !Task.isCancelled, let lines = try await reader.next() {
                    if !lines.isEmpty { try await give(lines) }
                }
            } catch is CancellationError {
            } catch {
                output.finish(throwing: error)
            }
        }
        let work = Task {
            let stored = Merge(sources, share: share)
            do {
                while let lines = try await stored.next() { try await give(lines) }
                try await give([])
            } catch {
                return output.finish(throwing: error)
            }
            let current = await stored.current
            await withDiscardingTaskGroup { group in
                open.ids.withLock { $0 = Set(current.map(\.id)) }
                for (id, reader) in current { group.addTask { await follow(reader, of: id) } }
                var known = Set(sources.map(\.id))
                do {
                    while let later, !Task.isCancelled {
                        try await Task.sleep(for: .milliseconds(500))
                        guard let now = try await later() else {
                            try await waitForLastLines()
                            group.cancelAll()
                            break
                        }
                        for source in now where !known.contains(source.id) {
                            // Between a task and its replacement, a node leaves the list while its stream continues.
                            guard open.ids.withLock({ $0.insert(source.id).inserted }) else { continue }
                            group.addTask { await follow(LogReader(source.open(), share: share), of: source.id) }
                        }
                        known = Set(now.map(\.id))
                    }
                } catch is CancellationError {
                } catch {
                    output.finish(throwing: error)
                }
            }
            output.finish()
        }
        output.onTermination = { _ in work.cancel() }
        return stream
    }

    /// What is stored of several sources, by time.
    private actor Merge {
        private static let linesMax = 1_024

        private struct Source {
            let id: String
            let reader: LogReader
            var lines: ArraySlice<AppLogLine> = []
            /// More may come of what is stored.
            var isOpen = true
        }

        private var sources: [Source]
        /// Those that have given all that is stored, and go on.
        private(set) var current: [(id: String, reader: LogReader)] = []

        init(_ sources: [LogSource], share: String?) {
            // All are opened before the first is waited for, so that other nodes are asked at the same time.
            self.sources = sources.map { Source(id: $0.id, reader: LogReader($0.open(), share: share)) }
        }

        func next() async throws -> [AppLogLine]? {
            for index in sources.indices where sources[index].isOpen && sources[index].lines.isEmpty {
                let reader = sources[index].reader
                let lines = try await reader.next()
                sources[index].lines = (lines ?? [])[...]
                sources[index].isOpen = lines?.isEmpty == false
                if lines?.isEmpty == true { current.append((sources[index].id, reader)) }
            }
            var merged: [AppLogLine] = []
            while merged.count < Self.linesMax {
                // The source with the oldest line gives lines until another one has an older one.
                var oldest: (index: Int, at: Timestamp)?, limit: Timestamp?
                for index in sources.indices {
                    guard let at = sources[index].lines.first?.at else { continue }
                    if let best = oldest, best.at <= at {
                        limit = min(limit ?? at, at)
                    } else {
                        if let best = oldest { limit = best.at }
                        oldest = (index, at)
                    }
                }
                guard let index = oldest?.index else { break }
                let lines = sources[index].lines
                let end = limit.flatMap { limit in lines.firstIndex { $0.at > limit } } ?? lines.endIndex
                merged += lines[..<end]
                sources[index].lines = lines[end...]
                if sources[index].lines.isEmpty, sources[index].isOpen { break }
            }
            return merged.nilIfEmpty
        }
    }
}
