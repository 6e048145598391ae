// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
internal import FeatureAPI
package import HTTPAPI
internal import Model
internal import Store

extension [Route] {
    /// Makes `why app` say that an app waits for a restore. The core takes it for an app that a user has stopped.
    package func explainingRestores(_ backend: NodeBackend) -> [Route] {
        wrapping(SystemAPI.why.description) { request, next in
            let reply: APIReply = try await next()
            guard request.names["kind"] == "app" else { return reply }
            let app: ObjectKey = ObjectKey(
                namespace: try request.namespaceFilter() ?? ObjectKey.defaultNamespace, name: request.names["id"] ?? "")
            guard let reason = try await backend.state.read({ try $0.restoreWait(of: app) }) else { return reply }
            return try reply.changing(WhyView.self) { why in
                let item: WhyView.Item = WhyView.Item(about: "app \(app.name)", reason: reason)
                why.items = [item] + why.items.filter { $0.reason?.code != .stopped }
                why.causes = WhyView.Cause.grouped([item]) + (why.causes ?? []).filter { $0.reason.code != .stopped }
                why.answer = "app `\(app.name)` \(reason.message)"
                why.summary = "app `\(app.name)` waits for `hivemind cluster restore`"
            }
        }
    }
}

extension StateView {
    /// Nil unless a restore has yet to start the app.
    fileprivate func restoreWait(of app: ObjectKey) throws -> Reason? {
        for name in [RestoreRecord.name(ofCopy: app), RestoreRecord.wholeName] {
            guard try get(RestorePart.records, "\(name)/\(RestorePart.id(.app, app))")?.value.item.state == .waiting,
                let items = try StoredRestore(name, self)?.plan(now: Clock.now()).items
            else { continue }
            let found: Reason? = items.first {
                $0.kind == .app && $0.namespace == app.namespace && $0.name == app.name
            }?
            .reason
            return Reason(
                .waiting, found?.message ?? "waits for the restore to start it",
                hint: found?.hint ?? "an admin can follow the restore by running `hivemind cluster restore` again")
        }
        return nil
    }
}
