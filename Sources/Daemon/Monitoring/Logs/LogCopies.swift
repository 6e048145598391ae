// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import DaemonSupport
internal import Glibc
package import Model
internal import Replication
package import Store
internal import TaskLogs

/// What tasks of other nodes wrote last, for whoever asks while their node is away. It goes with the tasks.
package struct LogCopies: Sendable {
    /// In the node's data directory.
    /// At least so much of each task is kept, and at most twice as much.
    static let taskBytesMax = 256 << 10
    /// Of all tasks of one node.
    private static let nodeBytesMax: Int64 = 64 << 20
    /// What runs here needs the disk more.
    private static let freeBytesMin: Int64 = 256 << 20
    /// A node that answers gives its lines to another one by now.
    private static let restSeconds = 600

    private let directory: String

    package init(dataDirectory: String) { directory = "\(dataDirectory)/\(NodeDirectory.logCopiesName)" }

    private func store(of node: NodeID) -> TaskLogStore { TaskLogStore(directory: "\(directory)/\(node.raw)") }

    /// - Returns: tasks of which there is nothing here that the records would go on with.
    /// - Throws: `Problem`, `TaskLogError`.
    package func take(_ call: LogCopyCall, from node: NodeID) async throws -> [TaskID] {
        guard let additions = call.additions else { throw Problem(.badRequest, "the log copy is corrupt") }
        if mkdir(directory, 0o700) != 0, errno != EEXIST {
            throw Problem(.internal, "cannot create `\(directory)`: \(errorText(errno))")
        }
        if let room = DiskRoom(at: directory), room.freeBytes < Self.freeBytesMin {
            throw Problem(.noSpace, "not enough disk space for log copies")
        }
        let store = store(of: node)
        var lacking: [TaskID] = []
        for one in additions {
            let isKept = try await store.add(
                one.parts, of: one.task, isBeginning: one.isBeginning, bytesMax: Self.taskBytesMax)
            if !isKept { lacking.append(one.task) }
        }
        // Its age tells `clear` who is not written to any more.
        utimensat(AT_FDCWD, store.directory, nil, 0)
        return lacking
    }

    /// What there is of the tasks of a node that are wanted.
    /// - Returns: the lines, and the time of the last one there is.
    /// - Throws: `notFound` when there is nothing.
    package func read(
        _ selection: LogSelection, of node: NodeID, _ state: StateMachine
    ) async throws -> (lines: LogLines, until: Timestamp) {
        let store = store(of: node)
        let there = Set(await store.tasks())
        let choices = try await state.read { try selection.choices(in: $0) ?? [] }
            .filter { $0.task.node == node && there.contains($0.task.id) }
        var until: Timestamp?
        for choice in choices {
            guard let last = try await store.tail(task: choice.task.id, lines: 1).last else { continue }
            until = max(until ?? last.at, last.at)
        }
        guard let until else { throw Problem(.notFound, "this node has no copy of these logs") }
        var stored = selection
        stored.follow = false
        let sources = LocalLogs.sources(choices, stored) { store.logs($0) }
        return (
            LogMerger.merge(sources, follow: false, share: try await LogMemory.share(of: selection, in: state)), until
        )
    }

    /// Deletes what nobody will ask for.
    package func clear(_ state: StateMachine, own: NodeID) async throws {
        // There is none before the first copy came.
        let names = directoryEntries(directory)
        for node in names.map({ NodeID($0) }) {
            let store = store(of: node)
            var facts = stat()
            let isOld =
                stat(store.directory, &facts) == 0
                && Clock.now().milliseconds / 1000 - Int64(facts.st_mtim.tv_sec) > Self.restSeconds
            let tasks = try await state.read { view -> Set<TaskID> in
                let nodes = try view.nodes()
                let isThere = nodes.contains { $0.id == node && $0.liveness == .ready }
                if isOld, isThere, LogNeighbour.keepers(of: node, among: nodes).first?.id != own { return [] }
                return Set(try view.loggedTasks(node: node).map(\.id))
            }
            try await store.keep(only: tasks, bytesMax: Self.nodeBytesMax)
            // Only one that is empty goes.
            rmdir(store.directory)
        }
    }
}
