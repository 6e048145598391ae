// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import StandbyPlan
internal import Store

extension [Route] {
    /// Adds the failovers of the last day to `why app`, because the app looks healthy although it has lost writes.
    package func explainingFailovers(_ backend: NodeBackend) -> [Route] {
        wrapping(SystemAPI.why.description) { request, next in
            let reply: APIReply = try await next()
            guard request.names["kind"] == "app", let name: String = request.names["id"] else { return reply }
            let app = ObjectKey(namespace: try request.namespaceFilter() ?? ObjectKey.defaultNamespace, name: name)
            let found: [WhyView.Item] = try await backend.state.read { try $0.failovers(of: app, now: Clock.now()) }
            guard !found.isEmpty else { return reply }
            return try reply.changing(WhyView.self) { why in
                why.causes = (why.causes ?? []) + WhyView.Cause.grouped(found)
                why.items += found
            }
        }
    }
}

extension StateView {
    fileprivate func failovers(of app: ObjectKey, now: Timestamp) throws -> [WhyView.Item] {
        try StoredStandby.all(self).compactMap { (standby: StoredStandby) -> WhyView.Item? in
            guard let last: StandbyFailover = standby.record.lastFailover, now - last.at < 86_400_000,
                standby.volume.namespace == app.namespace, try volume(standby.volume)?.users.contains(app.name) == true
            else { return nil }
            let newer: VolumeBackupFile? = try ownBackups(of: standby.volume).first {
                $0.at > last.copiedAt && $0.at < last.at
            }
            let message: String =
                "failed over at \(last.at) because node `\(last.from)` was lost; "
                + "it lacks that node's writes after \(last.copiedAt)"
                + (newer.map { "; backup `\($0.path)` is newer (\($0.at))" } ?? "")
            let old: OldCopyRow? = try oldCopies().last {
                try $0.directory == standby.volume && volume($0.volume)?.node.flatMap(node)?.name == last.from
            }
            let hint: String? = old.map { (copy: OldCopyRow) -> String in
                copy.isPending
                    ? "shut `\(last.from)` down or reconnect it; it then keeps its data as volume `\(copy.volume.name)`"
                    : "to recover writes, mount or back up that node's old copy, volume `\(copy.volume.name)`"
            }
            let restore: String? = newer.map {
                "to read that backup: hivemind volume restore NEW_NAME --from \($0.path)"
            }
            let hints: [String] = [restore, hint].compactMap { $0 }
            return WhyView.Item(
                about: "volume \(standby.volume.name)",
                reason: Reason(.replaced, message, hint: hints.isEmpty ? nil : hints.joined(separator: "; ")))
        }
    }
}
