// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import Model

/// Prints log lines, many at once; a task keeps its colour.
package struct TaskLogPrinter {
    private static let writeBytes = 64 << 10
    private static let colors = ["36", "33", "32", "35", "34", "96", "93", "92", "95", "94"]

    package let output: Output
    package let isTimed: Bool
    /// Set when several tasks are known, or from the first line of a second one on.
    package var isPrefixed = false
    /// Else lines say by themselves what they are about.
    package var mayPrefix = true
    /// With `-o json`, what there is to know about the lines is among them.
    package var hasNoticesAmongLines = true
    /// Tasks by name, in the order of their colours.
    package var names: [String] = []
    /// Of the task that wrote the last line: mostly it wrote the next one, too.
    private var last: (task: TaskID, prefix: [UInt8])?
    private var pending: [UInt8] = []

    package init(output: Output, isTimed: Bool) {
        self.output = output
        self.isTimed = isTimed
    }

    package mutating func write(_ line: AppLogLine, _ json: UnsafeRawBufferPointer) throws {
        if let notice = line.notice, !hasNoticesAmongLines || output.format == .table || output.format == .wide {
            flush()
            return output.terminal.note("note: \(notice.printable)")
        }
        switch output.format {
        case .json: pending.append(contentsOf: json)
        case .yaml: pending.append(contentsOf: "---\n\(try JSONText.yaml(Array(json)))".utf8)
        case .fields(let template): pending.append(contentsOf: try template.filled(withJSON: Array(json)))
        case .rows(let template):
            pending.append(contentsOf: try template.filled(withJSON: Array(json), now: output.terminal.now()))
        case .name where line.notice != nil: return
        case .name: pending.append(contentsOf: line.task.raw.utf8)
        case .table, .wide: add(line)
        }
        switch output.format {
        case .yaml, .rows: break
        default: pending.append(UInt8(ascii: "\n"))
        }
        if pending.count >= Self.writeBytes { flush() }
    }

    /// Shows what was written. Called whenever no more lines are there yet.
    package mutating func flush() {
        guard !pending.isEmpty else { return }
        output.terminal.write(pending)
        pending.removeAll(keepingCapacity: true)
    }

    private mutating func add(_ line: AppLogLine) {
        if mayPrefix, last?.task != line.task { last = (line.task, prefix(of: line)) }
        if mayPrefix, isPrefixed, let last { pending.append(contentsOf: last.prefix) }
        if isTimed {
            line.at.append(to: &pending)
            pending.append(UInt8(ascii: " "))
        }
        if output.terminal.isOutputTTY {
            pending.append(contentsOf: line.text.onTerminal(usesColor: output.terminal.usesColor).utf8)
        } else if line.bytes != nil {
            pending.append(contentsOf: line.exact)
        } else {
            pending.append(contentsOf: line.text.utf8)
        }
    }

    private mutating func prefix(of line: AppLogLine) -> [UInt8] {
        let name = line.name
        let place = names.firstIndex(of: name) ?? names.count
        if place == names.count { names.append(name) }
        if names.count > 1 { isPrefixed = true }
        let prefix = output.format == .wide ? "\(line.app == nil ? line.service : name) \(line.task) |" : "\(name) |"
        guard output.terminal.usesColor else { return Array("\(prefix) ".utf8) }
        return Array("\u{1B}[\(Self.colors[place % Self.colors.count])m\(prefix)\u{1B}[0m ".utf8)
    }
}
