// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import ClusterAdmin
internal import DockerReading
internal import Model

/// The streams that a client of `attach` or `exec` has asked for.
struct StreamRelay: Sendable {
    var hasInput: Bool
    var hasOutput: Bool
    var hasErrors: Bool
    var isFramed: Bool
    /// Nil without a terminal, where the input may be binary.
    var keys: DetachKeys?

    func send(_ output: SessionOutput, to stream: DockerStream) async throws {
        switch output {
        case .output(let bytes) where hasOutput:
            try await stream.write(isFramed ? DockerStream.frame(.stdout, bytes) : bytes)
        case .errorOutput(let bytes) where hasErrors:
            try await stream.write(isFramed ? DockerStream.frame(.stderr, bytes) : bytes)
        default: break
        }
    }

    /// Passes the client's input on until it ends.
    /// - Returns: whether the client has pressed the detach keys.
    func receive(from stream: DockerStream, into session: any ContainerSession) async throws -> Bool {
        var keys: DetachKeys? = self.keys
        while let bytes = await stream.read() {
            let (input, detaches) = keys?.filter(bytes) ?? (bytes, false)
            try await session.write(all: input)
            if detaches { return true }
        }
        return false
    }
}

extension DockerStream {
    /// Drops input until it ends or the task is cancelled. After a cancelled read, the connection closes without lingering.
    func discardInput() async { while await read() != nil {} }
}

extension DockerRequest {
    func terminalSize() throws -> TerminalSize {
        guard let columns = try integer("w"), let rows = try integer("h") else {
            throw DockerError(400, "a resize requires the parameters `h` and `w`")
        }
        return TerminalSize(columns: columns, rows: rows)
    }
}

extension TerminalSize {
    /// From Docker's `[HEIGHT, WIDTH]`.
    init?(console: JSONValue?) {
        guard let numbers = console?.array?.compactMap(\.integer), numbers.count == 2 else { return nil }
        self.init(columns: Int(numbers[1]), rows: Int(numbers[0]))
    }
}
