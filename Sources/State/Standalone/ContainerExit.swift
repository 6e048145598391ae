// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// The end of one attempt of a standalone container.
///
/// The newest exits outlive their tasks, so a waiting client learns the exit code of a container that was already restarted or removed.
public struct ContainerExit: Hashable, Codable, Sendable {
    /// The exit code of a standalone container.
    public static let records: RecordType<ContainerID, ContainerExit> = RecordType(
        "container-exit", coding: .exact, limits: RecordLimits(keepNewest: 256))

    public var container: ContainerID
    public var code: Int
    public var at: Timestamp
    public var isOutOfMemory: Bool
    /// Why the container did not start; nil if it ran.
    public var failure: Reason?

    public init(container: ContainerID, code: Int, at: Timestamp, isOutOfMemory: Bool = false, failure: Reason? = nil) {
        self.container = container
        self.code = code
        self.at = at
        self.isOutOfMemory = isOutOfMemory
        self.failure = failure
    }

    public var attempt: Int { container.parts?.attempt ?? 0 }
}

extension StateView {
    /// Oldest first.
    public func exits(of task: TaskID) throws -> [ContainerExit] {
        try list(ContainerExit.records, prefix: "\(task.raw).").map(\.value)
            .sorted { $0.attempt < $1.attempt }
    }

    /// The task of the standalone container with this name.
    public func standalone(named name: String, in namespace: String) throws -> TaskID? {
        try db.row(
            """
            SELECT json_extract(spec, '$.standalone.task') AS task FROM specs
            WHERE namespace = ?1 AND instr(spec, ?2) > 0 AND json_extract(spec, '$.standalone.name') = ?2
            """, [namespace, name]
        ).map { TaskID($0.text("task")) }
    }
}

extension Applier {
    /// The first report of an exit counts.
    func recordExit(_ exit: ContainerExit, in namespace: String) throws {
        guard try StateView(db: db).version(ContainerExit.records, exit.container) == nil else { return }
        var exit = exit
        exit.failure = exit.failure?.plain
        _ = try changeRecords(
            ChangeRecords([try ContainerExit.records.put(exit.container, exit).counted(in: namespace)]))
    }
}
