// SPDX-License-Identifier: Apache-2.0
internal import APIClient
public import APIModel
internal import HopsCluster
internal import HopsModel
internal import HopsTerminal
internal import Model

extension Platform {
    /// The running tasks of the namespace.
    public func tasks() throws -> [TaskView] {
        let namespace = try namespace()
        return try call(TaskAPI.list).items
            .filter { $0.namespace == namespace && $0.state == "running" }
    }
}

extension Cluster {
    /// Streams the lines of `GET /v1/logs`. A notice about missing lines becomes a warning.
    func eachLogLine(_ query: Client.Query, timeout: Duration, _ receive: (AppLogLine) throws -> Void) throws {
        try withoutActuallyEscaping(receive) { receive in
            // This thread is blocked while the task uses the closure, and it clears the reference afterwards.
            nonisolated(unsafe) var shared: ((AppLogLine) throws -> Void)? = receive
            defer { shared = nil }
            try run { client in
                try await client.logs(app: nil, query, timeout: timeout) { line, _ in
                    if let notice = line.notice { Output.warn(notice) } else { try shared?(line) }
                }
            }
        }
    }

    /// Copies a tar file into a directory of a running container.
    func copy(archive path: String, into directory: String, of task: TaskView) throws {
        let purpose = SessionPurpose.writeFiles(FileTarget(path: directory))
        let session = try call(SessionAPI.create, body: SessionRequest(task: task.id.raw, purpose: purpose)).id
        try run { client in
            let limit = Duration.seconds(600)
            async let sent = client.send(
                client.request(SessionAPI.streamInput.description, [session], body: .file(path), timeout: limit))
            var frames = SessionFrame.Reader()
            var (isCopied, reason) = (false, "the connection was closed")
            try await client.pieces(SessionAPI.output, session, timeout: limit) { piece in
                frames.feed(piece)
                while let frame = try frames.next() {
                    if frame == .ended(code: 0) { isCopied = true }
                    if case .failed(let problem) = frame { reason = (try? Value(json: problem))?.text("message") ?? "" }
                }
            }
            guard isCopied else { throw HopsError(.failed, "cannot copy the files into the job: \(reason)") }
            _ = try? await sent
        }
    }
}
