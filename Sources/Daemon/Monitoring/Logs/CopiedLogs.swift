// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
package import Model
internal import Replication
internal import Store

/// What tasks of a node that is away wrote last, from the neighbour that has the newest copy.
struct CopiedLogs: Sendable {
    /// For one answer of a neighbour.
    private static let patience = Duration.seconds(2)

    struct Copy: Sendable {
        var keeper: NodeRow
        var session: UInt64
        /// The time of its last line.
        var until: Timestamp

        var words: String { "showing the copy on node `\(keeper.name)`, which has the logs up to \(until)" }
    }

    let node: NodeID
    let selection: LogSelection
    let calls: NodeCalls

    /// The lines, and last of all what they are, or why there are none.
    /// - Parameter words: for a person; nil when nobody has a copy.
    func lines(_ words: @escaping @Sendable (Copy?) -> String) -> LogLines {
        let reading = Reading(source: self, words: words)
        return AsyncThrowingStream { await reading.next() }
    }

    /// Nil when nobody has one.
    private func find() async throws -> Copy? {
        // What is asked of web proxies is not copied.
        guard selection.requests == nil else { return nil }
        let nodes: [NodeRow] = try await calls.state.read { try $0.nodes() }
        var newest: Copy?
        for keeper in LogNeighbour.keepers(of: node, among: nodes) {
            let call = LogCall.copiedLogs(CopiedLogsCall(node: node, selection: selection))
            // Whoever has none says so, and whoever does not answer is of no help either.
            guard let answer = try? await calls.ask(call, ofAny: keeper, deadline: Self.patience),
                let session = answer.session, let until = answer.copiedUntil
            else { continue }
            if newest.map({ $0.until < until }) ?? true {
                newest = Copy(keeper: keeper, session: session, until: until)
            }
        }
        return newest
    }

    private func page(of copy: Copy) async throws -> (lines: [AppLogLine], isEnd: Bool) {
        let page = try await calls.ask(
            LogCall.nextLogText(session: copy.session), ofAny: copy.keeper, deadline: RemoteLogs.pageDeadline)
        return (try page.lines ?? page.text.map { try AppLogLine.lines(of: $0) } ?? [], page.isEnd == true)
    }

    private actor Reading {
        private enum Stage {
            case begun
            case open(Copy)
            /// All its lines were said.
            case told(Copy)
            case over
        }

        private let source: CopiedLogs
        private let words: @Sendable (Copy?) -> String
        private var stage = Stage.begun

        init(source: CopiedLogs, words: @escaping @Sendable (Copy?) -> String) {
            self.source = source
            self.words = words
        }

        func next() async -> [AppLogLine]? {
            if case .begun = stage {
                // Without a copy all is as it was before there were any.
                guard let copy = try? await source.find() else { return end(nil) }
                stage = .open(copy)
            }
            while case .open(let copy) = stage {
                // One that breaks off ends there.
                let page = try? await source.page(of: copy)
                if page?.isEnd ?? true { stage = .told(copy) }
                if let lines = page?.lines, !lines.isEmpty { return lines }
            }
            guard case .told(let copy) = stage else { return nil }
            return end(copy)
        }

        private func end(_ copy: Copy?) -> [AppLogLine] {
            stage = .over
            return [AppLogLine(notice: words(copy), at: Clock.now())]
        }
    }
}

/// What is wanted of the tasks of a node that is away.
package struct CopiedLogsCall: Codable, Sendable {
    package var node: NodeID
    var selection: LogSelection
}
