// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store
internal import Synchronization

/// A large file comes in several spans at once, as one connection seldom gets all that a line can carry. What is there beyond the
/// first gap is lost when it breaks off.
extension WeightsFetch {
    private static let spansAtOnce = 4
    /// A hub is not asked more often for one file, however large it is.
    private static let spansMax: Int64 = 64

    /// Pure. None for a rest that is worth one connection only.
    static func spans(from start: Int64, to size: Int64, least: Int64) -> [Range<Int64>] {
        let length = max(least, (size - start + spansMax - 1) / spansMax)
        guard size - start > length else { return [] }
        return stride(from: start, to: size, by: Int64.Stride(length)).map { $0..<min($0 + length, size) }
    }

    /// Brings what is missing of a file, all but its digest checked.
    /// - Returns: false when the hub gives whole files only, or the rest is small: what was there before is there still.
    func receiveSpans(_ part: WeightsPart) async throws -> Bool {
        let spans = Self.spans(from: part.count, to: part.file.sizeBytes, least: spanBytes)
        guard !spans.isEmpty else { return false }
        let received = Received()
        do {
            let isDone = try await withThrowingTaskGroup(of: Int?.self) { group in
                var waiting = spans.indices, followed = 0, done: Set<Int> = []
                for _ in 0..<Self.spansAtOnce {
                    if let number = waiting.popFirst() { begin(number, spans[number], part, received, &group) }
                }
                while let result = try await group.next() {
                    guard let number = result else {
                        group.cancelAll()
                        return false
                    }
                    done.insert(number)
                    if let number = waiting.popFirst() { begin(number, spans[number], part, received, &group) }
                    // The digest is made in the order of the bytes, while others come.
                    while done.remove(followed) != nil {
                        try await part.follow(to: spans[followed].upperBound)
                        followed += 1
                    }
                }
                return true
            }
            if isDone { return true }
        } catch {
            count(-received.bytes.withLock { $0 }, false)
            throw error
        }
        count(-received.bytes.withLock { $0 }, false)
        try await part.cut()
        return false
    }

    private final class Received: Sendable {
        let bytes = Mutex<Int64>(0)
    }

    private func begin(
        _ number: Int, _ span: Range<Int64>, _ part: WeightsPart, _ received: Received,
        _ group: inout ThrowingTaskGroup<Int?, any Error>
    ) {
        group.addTask {
            let isThere = try await receive(span, of: part) { bytes in
                received.bytes.withLock { $0 += bytes }
                count(bytes, true)
            }
            return isThere ? number : nil
        }
    }

    /// - Returns: false when the hub does not give it alone.
    private func receive(
        _ span: Range<Int64>, of part: WeightsPart, count: (Int64) -> Void
    ) async throws -> Bool {
        var (at, tries) = (span.lowerBound, 0)
        while at < span.upperBound {
            let before = at
            do {
                let stream = try await hub.open(part.file, of: source, at: at..<span.upperBound, token: token)
                guard stream.status == 206 else { return false }
                do {
                    for try await bytes in stream.body {
                        try Task.checkCancellation()
                        guard at + Int64(bytes.count) <= span.upperBound else { return false }
                        try await part.write(bytes, at: at)
                        at += Int64(bytes.count)
                        count(Int64(bytes.count))
                        try await look(after: Int64(bytes.count))
                    }
                } catch { throw HubClient.fault(error, at: stream.url) }
                guard at < span.upperBound else { return true }
                guard HubFileHead(stream).announces(before..<at) else { throw Self.short(part.file, at) }
                tries = 0
            } catch let fault as HubFault where fault.isTransient {
                if fault.kind == .range { return false }
                tries = at > before ? 1 : tries + 1
                guard tries < Self.triesMax, fault.retryAfterSeconds ?? 0 <= Self.patienceSeconds else { throw fault }
                try await rest(after: tries, fault)
            }
        }
        return true
    }
}
