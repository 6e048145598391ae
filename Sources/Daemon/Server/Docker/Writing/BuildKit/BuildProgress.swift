// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DaemonSupport
internal import Model

/// Turns the builder's log into BuildKit's status messages, with one vertex for each step.
actor BuildProgress {
    let messages: AsyncStream<ProtoMessage>
    private let output: AsyncStream<ProtoMessage>.Continuation
    private var vertex: ProtoMessage?
    private var line: [UInt8] = []

    /// A client that does not keep up loses messages.
    init() { (messages, output) = AsyncStream<ProtoMessage>.makeStream(bufferingPolicy: .bufferingNewest(1_024)) }

    private static var now: ProtoMessage {
        let milliseconds: Int = Int(Clock.now().milliseconds)
        return ProtoMessage().with(1, milliseconds / 1_000).with(2, milliseconds % 1_000 * 1_000_000)
    }

    func begin(_ name: String) {
        end()
        let digest: String = "sha256:\(Hexadecimal.text((0..<32).map { _ in UInt8.random(in: 0...255) }))"
        let started: ProtoMessage = ProtoMessage().with(1, digest).with(3, name).with(5, Self.now)
        vertex = started
        output.yield(ProtoMessage().with(1, started))
    }

    func end(error: String = "") {
        if let vertex { output.yield(ProtoMessage().with(1, vertex.with(6, Self.now).with(7, error))) }
        vertex = nil
    }

    func finish() { output.finish() }

    func log(_ text: String) {
        var lines: String = ""
        func flush() {
            guard let vertex, !lines.isEmpty else { return }
            let entry: ProtoMessage = ProtoMessage().with(1, vertex.text(1)).with(2, Self.now).with(3, 1).with(4, lines)
            output.yield(ProtoMessage().with(3, entry))
            lines = ""
        }
        for byte in text.utf8 {
            line.append(byte)
            guard byte == 10 || line.count >= 8_192 else { continue }
            let whole: String = String(decoding: line, as: UTF8.self)
            line = []
            if whole.hasBytePrefix("STEP ") || whole.hasBytePrefix("[") && whole.containsBytes("] STEP ") {
                flush()
                begin(String(whole.dropLast().prefix(1_000)))
            } else {
                if whole.hasBytePrefix("--> Using cache") { vertex = vertex?.with(4, 1) }
                lines += whole
            }
        }
        flush()
    }
}
