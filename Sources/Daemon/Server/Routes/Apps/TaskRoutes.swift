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
            .list(TaskAPI.list) { request in
                try await Tasks(backend).tasks(
                    namespace: request.namespaceFilter(), app: request.app(), all: request.flag("all"))
            },
            .get(TaskAPI.get) { try await visibleTask($0, backend) },
            Route(TaskAPI.logs, reads: .local) { request in
                let selection = try request.logSelection()
                var reply = APIReply(.ok, index: backend.appliedIndex)
                reply.body = .stream(
                    LogStream(lines: try await logs.read(selection), follow: selection.follow))
                return reply
            },
            Route(TaskAPI.kill) { request in
                // A body is not needed: without one it is SIGKILL.
                let given = try request.optionalJSON(for: TaskAPI.kill)?.signal
                let signal = try SignalName.asked(given ?? "SIGKILL")
                let task = try await visibleTask(request, backend)
                try await Tasks(backend).signal(task.id, signal)
                return APIReply(.noContent)
            },
            Route(TaskAPI.pause) { request in try await pause(request, backend, true) },
            Route(TaskAPI.unpause) { request in try await pause(request, backend, false) },
            .list(TaskAPI.processes) { request in
                let task = try await visibleTask(request, backend)
                return try await CPUShare.scan { try await TaskStats(backend).processes(of: task.id) }
            },
            .list(TaskAPI.stats) { request in
                let ids = request.query["task"]?.split(separator: ",").map(String.init)
                return try await TaskStats(backend).stats(
                    namespace: request.namespaceFilter(), app: request.app(), tasks: ids)
            },
            .list(ServiceAPI.list) { request in
                try await Tasks(backend).services(namespace: request.namespaceFilter(), app: request.app())
            },
            .get(ServiceAPI.get, version: \.version) { request in
                let key = try request.key("service"), app = try request.app()
                return try await Tasks(backend).service(key, app: app)
            },
        ]
    }

    private static func pause(_ request: APIRequest, _ backend: NodeBackend, _ paused: Bool) async throws -> JSONReply<
        TaskView
    > {
        let task = try await visibleTask(request, backend)
        let written = try await Tasks(backend).pause(task.id, paused)
        return try .json(written.value, index: written.index)
    }

    private static func visibleTask(_ request: APIRequest, _ backend: NodeBackend) async throws -> TaskView {
        let id = request.names["id"] ?? ""
        let task = try await Tasks(backend).task(id)
        guard request.isVisible(task.namespace) else { throw Problem(.notFound, "no task \(Validation.shown(id))") }
        return task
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
