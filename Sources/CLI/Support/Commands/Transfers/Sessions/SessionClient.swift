// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import APIModel
package import Model

/// One session with a task, from its opening to its end.
package struct SessionClient: Sendable {
    package let client: Client

    package init(client: Client) {
        self.client = client
    }

    /// What goes in and where what comes out goes.
    package struct Streams: Sendable {
        /// The next input, waited for; empty at its end. Nil: there is none. It may pause for as long as it likes.
        var input: (@Sendable () async -> [UInt8])?
        /// All of the input, instead, in one request: a file, or what is open as `/dev/fd/N`. Only for what is there and for a
        /// reader that sees when it is cut off: the daemon ends a request that is silent for a minute.
        package var source: String?
        package var output: @Sendable ([UInt8]) throws -> Void
        var errorOutput: @Sendable ([UInt8]) throws -> Void
        /// Waits until `source` can be named. Nil for no input.
        var laterSource: (@Sendable () async -> String?)?
        /// Of the terminal, whenever it changes.
        var sizes: AsyncStream<TerminalSize>?
        /// Names of signals for the program.
        var signals: AsyncStream<String>?

        package init(
            input: (@Sendable () async -> [UInt8])? = nil, source: String? = nil,
            output: @escaping @Sendable ([UInt8]) throws -> Void,
            errorOutput: @escaping @Sendable ([UInt8]) throws -> Void, sizes: AsyncStream<TerminalSize>? = nil,
            signals: AsyncStream<String>? = nil
        ) {
            self.input = input
            self.source = source
            self.output = output
            self.errorOutput = errorOutput
            self.sizes = sizes
            self.signals = signals
        }
    }

    /// - Parameter removesApp: should this end before the program does, its app goes.
    /// - Returns: the exit code of what was run.
    /// - Throws: `CLIError`; what the streams throw.
    package func run(
        _ purpose: SessionPurpose, in task: TaskID, removesApp: Bool = false, sparse: Bool? = nil, _ streams: Streams
    ) async throws -> Int {
        try await run(
            try await client.call(
                SessionAPI.create, query: [("remove", removesApp ? "true" : nil)],
                body: SessionRequest(task: task.raw, purpose: purpose, sparse: sparse)),
            "task `\(task)`", streams)
    }

    /// With `stop`, the daemon first waits up to two minutes for the volume's apps.
    private static let openLimit: Duration = .seconds(180)

    /// All files of a volume, out or in.
    package func run(
        _ purpose: FilePurpose, volume name: String, freeze: Bool? = nil, stop: Bool = false, _ streams: Streams
    ) async throws
        -> Int
    {
        let reply = try await client.send(
            VolumeAPI.transferFiles, name,
            query: [("to", purpose.rawValue), ("freeze", freeze.map { "\($0)" }), ("stop", stop ? "true" : nil)],
            timeout: Self.openLimit)
        return try await run(try client.decode(reply), "volume `\(name)`", streams)
    }

    /// Work of a node on all files of a volume; `CopyProgress` knows what comes out.
    package func work<Body: Codable & Sendable>(
        _ endpoint: Endpoint<Body, SessionView>, on name: String, _ request: Body, stop: Bool = false,
        _ streams: Streams
    ) async throws -> Int {
        try await run(
            try await client.call(
                endpoint, name, query: [("stop", stop ? "true" : nil)], body: request, timeout: Self.openLimit),
            "volume `\(name)`", streams)
    }

    func run(_ opened: Answer<SessionView>, _ subject: String, _ streams: Streams) async throws -> Int {
        do {
            return try await exchange(opened.value.id, subject, streams)
        } catch let error as CLIError where error.exit == .connection {
            // The daemon closes the stream of a revoked or expired token without a reason.
            guard let rejection = await tokenRejection() else { throw error }
            throw CLIError(
                .authentication, "the connection to \(subject) was closed, because the token is no longer valid",
                hint: rejection.hint, code: rejection.code)
        }
    }

    /// Nil if the daemon still accepts the token, or does not respond.
    private func tokenRejection() async -> CLIError? {
        do {
            _ = try await client.call(TokenAPI.whoAmI, timeout: .seconds(3))
            return nil
        } catch {
            guard let failure = error as? CLIError, failure.exit == .authentication else { return nil }
            return failure
        }
    }

    private func exchange(_ id: String, _ subject: String, _ streams: Streams) async throws -> Int {
        let company = Task { await feed(id, streams) }
        defer { company.cancel() }
        var reader = SessionFrame.Reader()
        var code: Int?
        try await client.pieces(SessionAPI.output, id, timeout: nil) { piece in
            reader.feed(piece)
            while let frame = try reader.next() {
                switch frame {
                case .output(let bytes): try streams.output(bytes)
                case .errorOutput(let bytes): try streams.errorOutput(bytes)
                case .ended(let ended): code = ended
                case .failed(let problem):
                    throw Client.error(
                        APIReply(status: 500, body: problem), client.request(SessionAPI.output.description, [id]))
                }
            }
        }
        guard let code else {
            throw CLIError(
                .connection, "lost the connection to \(subject)",
                hint: "its node or the daemon may have stopped; run `hivemind node ls` to check the nodes")
        }
        return code
    }

    /// Until the input ends, or the session.
    private func feed(_ id: String, _ streams: Streams) async {
        await withDiscardingTaskGroup { group in
            if let sizes = streams.sizes {
                group.addTask {
                    for await size in sizes {
                        // The next one makes up for a size that did not arrive.
                        _ = try? await client.send(SessionAPI.resize, id, body: size)
                    }
                }
            }
            if let signals = streams.signals {
                group.addTask {
                    for await name in signals {
                        // What has ended hears none. Whoever waits for an effect in vain has another Ctrl-C.
                        _ = try? await client.send(SessionAPI.signal, id, body: SessionSignalRequest(signal: name))
                    }
                }
            }
            if streams.source != nil || streams.laterSource != nil {
                group.addTask {
                    guard let source = await streams.laterSource?() ?? streams.source else { return }
                    // As below. What cannot be read here, as a closed standard input, is the end of it.
                    do {
                        _ = try await client.send(SessionAPI.streamInput, id, body: .file(source), timeout: nil)
                    } catch {
                        try? await send([], id)
                    }
                }
            }
            if let input = streams.input {
                group.addTask {
                    while !Task.isCancelled {
                        let bytes = await input()
                        // What cannot be sent has a session that ended: whoever reads its output hears why.
                        do { try await send(bytes, id) } catch { return }
                        if bytes.isEmpty { return }
                    }
                }
            }
        }
    }

    /// No bytes are the end.
    private func send(_ bytes: [UInt8], _ id: String) async throws {
        var rest = bytes[...]
        repeat {
            let reply = try await client.send(
                SessionAPI.writeInput, id, query: [("end", bytes.isEmpty ? "true" : nil)], body: .bytes(Array(rest)))
            let answer: Answer<SessionInputView> = try client.decode(reply)
            rest = rest.dropFirst(answer.value.taken)
        } while !rest.isEmpty && !Task.isCancelled
    }

}
