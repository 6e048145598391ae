// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

extension Facts {
    /// A smaller task is not worth stopping.
    private static let writerShare: Int64 = 20

    /// Adds the task that has filled most of the node's disk, and the command that stops it.
    func namingWriter(in finding: Finding, on node: NodeRow) throws -> Finding {
        guard let disk = observed.nodes[node.id]?.disk else { return finding }
        for (id, bytes) in (disk.writers ?? [:]).sorted(by: { $0.value > $1.value }) {
            guard bytes >= disk.totalBytes / Self.writerShare else { break }
            guard let task = try state.task(id.pod), isVisible(task.app.namespace) else { continue }
            var named: Finding = finding
            named.message += "; app `\(task.app)` has written about \(bytes >> 20) MiB to it"
            guard task.goal == .run else {
                let delete: String = "hivemind app delete \(task.app.name) --namespace \(task.app.namespace)"
                named.setFix("the writer has stopped, but its data remains; run `\(delete)` and delete its volumes")
                return named
            }
            let isJob: Bool = try state.job(task.app) != nil
            let stop: FixAction = FixAction(
                isJob ? .jobCancel : .appStop, [task.app.name], namespace: task.app.namespace)
            named.setFix("stop the writer; deleting its app and volumes then frees the space", command: "\(stop)")
            return named
        }
        return finding
    }
}
