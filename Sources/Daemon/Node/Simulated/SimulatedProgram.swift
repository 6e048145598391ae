// SPDX-License-Identifier: Apache-2.0
internal import Model

/// Says what it is told until its input ends. `exit N` ends at once, with that code.
actor SimulatedProgram: ContainerSession {
    private var outputs: [SessionOutput] = []
    private var isOver = false
    private var reader: CheckedContinuation<Void, Never>?

    init(_ program: ProgramSpec) {
        if program.command[0] == "exit" {
            outputs = [.ended(code: program.command.dropFirst().first.flatMap(Int.init) ?? 0)]
        } else {
            outputs = [.output(Array("\(program.command.joined(separator: " "))\n".utf8))]
            if !program.hasInput { outputs.append(.ended(code: 0)) }
        }
    }

    func read() async throws -> SessionOutput? {
        while outputs.isEmpty, !isOver { await withCheckedContinuation { reader = $0 } }
        guard !outputs.isEmpty else { return nil }
        let next = outputs.removeFirst()
        if case .ended = next { isOver = true }
        return next
    }

    private func say(_ output: SessionOutput) {
        outputs.append(output)
        reader?.resume()
        reader = nil
    }

    func write(_ bytes: [UInt8], within limit: Duration) -> Int {
        say(.output(bytes))
        return bytes.count
    }

    func endInput() { say(.ended(code: 0)) }
    func resize(_ size: TerminalSize) {}
    func signal(_ signal: String) { say(.ended(code: 143)) }

    func close() {
        isOver = true
        reader?.resume()
        reader = nil
    }
}
