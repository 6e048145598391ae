// SPDX-License-Identifier: Apache-2.0
internal import APIModel
package import Backend
internal import DaemonSupport
package import HTTPAPI
internal import HTTPTypes
internal import Model
internal import Sessions
internal import Store
package import VolumeData

/// Programs, files and ports in running containers. A session is opened, then its output is read while its input is sent.
package enum SessionRoutes {
    /// For input nobody reads; what is not taken by then is sent again.
    private static let inputLimit = Duration.seconds(20)

    package static func routes(_ backend: NodeBackend, transfers: VolumeTransfers, sessions local: OpenSessions)
        -> [Route]
    {
        let sessions: SessionRelay = SessionRelay(backend, sessions: local)
        return [
            Route(SessionAPI.create) { request in
                let wanted = try request.json(for: SessionAPI.create)
                request.audit(name: wanted.task)
                try check(wanted.purpose)
                if case .port = wanted.purpose {
                    try request.permit(.write, .forward)
                } else {
                    try request.permit(.write, .exec)
                }
                let task = try await Tasks(backend).task(TaskID(wanted.task).pod.raw)
                guard request.isVisible(task.namespace) else {
                    throw Problem(.notFound, "no task \(Validation.shown(wanted.task))")
                }
                try await backend.permit(request.caller, toEnter: task.id, for: wanted.purpose)
                let isSingleRun = try request.flag("remove")
                guard !isSingleRun || wanted.purpose == .attach else {
                    throw Problem(.badRequest, "`remove` can be used only with `attach`", hint: "omit `remove`")
                }
                var session = try await Tasks(backend).openSession(
                    wanted.purpose, in: TaskID(wanted.task).memberIndex.map(task.id.member) ?? task.id,
                    sparse: wanted.sparse)
                if isSingleRun {
                    let key = ObjectKey(namespace: task.namespace, name: task.app)
                    let caller = request.caller
                    session = SingleRunSession(session) {
                        let act = Act(by: caller, what: "delete", kind: .app, namespace: key.namespace, name: key.name)
                        // Nobody is there to be told. An app that cannot be deleted now is listed as ended.
                        _ = try? await RequestContext(caller: caller, act: act).perform {
                            try await Apps(backend).deleteApp(key, .none)
                        }
                    }
                }
                let id = try await sessions.add(session, for: request)
                await backend.recordDurably(Authorization.entering(task, by: request.caller, for: wanted.purpose))
                return try .json(SessionView(id: id, task: task.id, node: task.node), .created)
            },
            Route(VolumeAPI.transferFiles, isImageWork: true) { request in
                let key = try request.key("volume")
                try Authorization.require(.exec, of: request.caller, to: "copy the files of volumes")
                try await backend.permit(request.caller, toUseContentOf: key)
                guard let purpose = FilePurpose(rawValue: request.query["to"] ?? ""), [.read, .write].contains(purpose)
                else {
                    throw Problem(
                        .badRequest, "parameter `to` must be `read` or `write`", hint: "add ?to=read or ?to=write")
                }
                if purpose == .write { try await backend.permit(toOverwrite: key) }
                let freeze: Bool? = request.query["freeze"] == nil ? nil : try request.flag("freeze")
                CPUShare.countProcessStart()
                return try await sessions.openVolume(
                    key, stops: request.flag("stop"), toOverwrite: purpose == .write, for: request
                ) {
                    try await transfers.openVolume(key, purpose, freeze: freeze)
                }
            },
            Route(SessionAPI.output) { request in
                var reply = APIReply(.ok)
                reply.body = .stream(SessionStream(session: try await sessions.begin(request)))
                return reply
            },
            Route(SessionAPI.writeInput) { request in
                let session = try await sessions.find(request)
                let bytes = request.body.array
                let taken = bytes.isEmpty ? 0 : try await session.write(bytes, within: inputLimit)
                if try request.flag("end"), taken == bytes.count { try await session.endInput() }
                return try .json(SessionInputView(taken: taken))
            },
            Route(SessionAPI.streamInput, endsByItself: true, take: { try await pass($0, sessions, $1) }) { _ in
                APIReply(.noContent)
            },
            Route(SessionAPI.resize) { request in
                let session = try await sessions.find(request)
                try await session.resize(try request.json(for: SessionAPI.resize))
                return APIReply(.noContent)
            },
            Route(SessionAPI.signal) { request in
                let session = try await sessions.find(request)
                try await session.signal(try SignalName.asked(try request.json(for: SessionAPI.signal).signal))
                return APIReply(.noContent)
            },
        ]
    }

    /// All of the input in one request.
    private static func pass(_ request: APIRequest, _ sessions: SessionRelay, _ bytes: [UInt8]) async throws {
        var rest = bytes[...]
        repeat {
            // One that has ended is not found any more.
            let session = try await sessions.find(request)
            guard !bytes.isEmpty else { return try await session.endInput() }
            rest = rest.dropFirst(try await session.write(Array(rest), within: inputLimit))
        } while !rest.isEmpty
    }

    private static func check(_ purpose: SessionPurpose) throws(Problem) {
        switch purpose {
        case .run(let program):
            guard let first = program.command.first, !first.isEmpty else {
                throw Problem(.badRequest, "the command is empty", hint: "specify a command, such as [\"ls\", \"-l\"]")
            }
            guard !program.command.contains(where: { $0.utf8.contains(0) }),
                program.environment.allSatisfy({ name, value in
                    !name.isEmpty && !name.contains("=") && !name.utf8.contains(0) && !value.utf8.contains(0)
                })
            else {
                throw Problem(
                    .badRequest, "an argument or environment variable of the command contains an invalid character")
            }
            if let directory = program.workingDirectory { try absolute(directory) }
        case .readFiles(let path): try absolute(path)
        case .writeFiles(let target): try absolute(target.path)
        case .port(0): throw Problem(.badRequest, "0 is not a valid port", hint: "use a port between 1 and 65535")
        case .port, .attach, .join: break
        }
    }

    private static func absolute(_ path: String) throws(Problem) {
        guard path.hasPrefix("/"), path.utf8.count < 4_096, !path.utf8.contains(0) else {
            throw Problem(
                .badRequest, "\(Validation.shown(path)) is not an absolute path in the container",
                hint: "start the path with /")
        }
    }
}
