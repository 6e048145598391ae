// SPDX-License-Identifier: Apache-2.0
internal import GRDB
public import Model

/// A version of a secret or config that containers have, or may get again.
public struct FileUse: Hashable, Sendable {
    public var app: ObjectKey
    public var name: String
    public var version: UInt64
}

extension FileUse {
    /// SQL: a service or a task that has not ended uses the spec `g`.
    static let isSpecInUse: String = """
        (EXISTS (SELECT 1 FROM services s WHERE s.namespace = g.namespace AND s.app = g.app
            AND s.name = g.service AND s.generation = g.generation AND s.removed = 0)
        OR EXISTS (SELECT 1 FROM tasks t WHERE t.namespace = g.namespace AND t.app = g.app
            AND t.service = g.service AND t.generation = g.generation AND t.state NOT IN ('stopped', 'failed')))
        """

    /// By services as they are, tasks that have not ended, and releases that a rollout may go back to. Sorted by app.
    /// - Complexity: reads the specs of the namespace that have such files.
    static func all(_ kind: FileKind, namespace: String?, _ db: Database) throws -> [FileUse] {
        // Narrows it down; the spec itself decides.
        let key = kind == .secret ? "\"secrets\":" : "\"configs\":"
        var uses: Set<FileUse> = []
        func add(_ spec: ServiceSpec, _ row: Row) {
            let app = ObjectKey(namespace: row.text("namespace"), name: row.text("app"))
            for file in spec[kind] { uses.insert(FileUse(app: app, name: file.name, version: file.version ?? 0)) }
        }
        let specs = try db.rows(
            """
            SELECT g.namespace, g.app, g.spec FROM specs g
            WHERE \(equalsUnlessNull("g.namespace")) AND instr(g.spec, ?) > 0 AND \(isSpecInUse)
            """, [namespace, key])
        for row in specs { add(try decodeSpec(row.text("spec")), row) }
        let releases = try db.rows(
            """
            SELECT e.namespace, e.app, e.services FROM rollouts r
            JOIN releases e ON e.namespace = r.namespace AND e.app = r.app AND e.release = r.previous_release
            WHERE r.state = 'running' AND \(equalsUnlessNull("r.namespace")) AND instr(e.services, ?) > 0
            """, [namespace, key])
        for row in releases {
            for service in try ReleaseService.all(row.text("services")) { add(service.spec, row) }
        }
        return uses.sorted { ($0.app, $0.name, $0.version) < ($1.app, $1.name, $1.version) }
    }
}
