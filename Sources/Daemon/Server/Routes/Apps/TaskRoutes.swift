// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import AppManagement
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Telemetry

/// Tasks, what they write, and the services they are replicas of.
package enum TaskRoutes {
    package static func routes(_ backend: NodeBackend, logs: AppLogs) -> [Route] {
        [
            Route(TaskAPI.list, reads: .local) { request in
                let list = try await Tasks(backend).tasks(
                    namespace: try request.namespaceFilter(), app: try request.app(), all: try request.flag("all"))
                return try .json(list, index: list.index)
            },
            Route(TaskAPI.get, reads: .linearizable) { request in
                let index = await backend.appliedIndex()
                let id = request.names["id"] ?? ""
                let task = try await Tasks(backend).task(id)
                guard request.isVisible(task.namespace) else {
                    throw Problem(.notFound, "no task \(Validation.shown(id))")
                }
                return try .json(task, index: index)
            },
            Route(TaskAPI.logs, reads: .local) { request in
                let selection = try request.logSelection()
                var reply = APIReply(.ok, index: await backend.appliedIndex())
                reply.body = .stream(
                    LogStream(lines: try await logs.read(selection), follow: selection.follow))
                return reply
            },
            Route(TaskAPI.kill) { request in
                // A body is not needed: without one it is SIGKILL.
                let given = request.body.readableBytes > 0 ? try request.json(for: TaskAPI.kill).signal : nil
                let signal = try SignalName.asked(given ?? "SIGKILL")
                let id = request.names["id"] ?? ""
                let task = try await Tasks(backend).task(id)
                guard request.isVisible(task.namespace) else {
                    throw Problem(.notFound, "no task \(Validation.shown(id))")
                }
                try await Tasks(backend).signal(task.id, signal)
                return APIReply(.noContent)
            },
            Route(TaskAPI.pause) { request in try await pause(request, backend, true) },
            Route(TaskAPI.unpause) { request in try await pause(request, backend, false) },
            Route(TaskAPI.processes, reads: .local) { request in
                let id = request.names["id"] ?? ""
                let task = try await Tasks(backend).task(id)
                guard request.isVisible(task.namespace) else {
                    throw Problem(.notFound, "no task \(Validation.shown(id))")
                }
                let list = try await CPUShare.scan { try await TaskStats(backend).processes(of: task.id) }
                return try .json(list, index: list.index)
            },
            Route(TaskAPI.stats, reads: .local) { request in
                let ids = request.query["task"]?.split(separator: ",").map(String.init)
                let list = try await TaskStats(backend).stats(
                    namespace: try request.namespaceFilter(), app: try request.app(), tasks: ids)
                return try .json(list, index: list.index)
            },
            Route(ServiceAPI.list, reads: .local) { request in
                let list = try await Tasks(backend).services(
                    namespace: try request.namespaceFilter(), app: try request.app())
                return try .json(list, index: list.index)
            },
            Route(ServiceAPI.get, reads: .linearizable) { request in
                let key = try request.key("service"), app = try request.app()
                let index = await backend.appliedIndex()
                let service = try await Tasks(backend).service(key, app: app)
                return try .json(service, index: index, version: service.version)
            },
        ]
    }

    private static func pause(_ request: APIRequest, _ backend: NodeBackend, _ paused: Bool) async throws -> JSONReply<
        TaskView
    > {
        let id = request.names["id"] ?? ""
        let task = try await Tasks(backend).task(id)
        guard request.isVisible(task.namespace) else { throw Problem(.notFound, "no task \(Validation.shown(id))") }
        let written = try await Tasks(backend).pause(task.id, paused)
        return try .json(written.value, index: written.index)
    }
}

extension SignalName {
    /// - Throws: `badRequest` for what is none.
    static func asked(_ text: String) throws(Problem) -> String {
        if let signal = normalised(text) { return signal }
        throw Problem(
            .badRequest, "\(Validation.shown(text)) is not a signal",
            hint: "use a name like SIGTERM or SIGRTMIN+3, or a number")
    }
}
