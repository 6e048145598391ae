// SPDX-License-Identifier: Apache-2.0
internal import Glibc
internal import Idioms
package import Model
internal import Programs

/// The cgroup freezer of one container, in cgroup v1 or v2. It works without containerd and takes about a millisecond.
package struct Freezer: Hashable, Sendable {
    package enum State: Sendable { case thawed, freezing, frozen, gone }

    package let container: ContainerID
    package let task: TaskID
    private let path: String

    /// - Parameter roots: directories with a cgroup for each container.
    package static func all(in roots: [String]) -> [Freezer] {
        roots.flatMap { (root: String) -> [Freezer] in
            children(of: root).compactMap { (name: String) -> Freezer? in
                let id: ContainerID = ContainerID(name)
                return id.parts.map { Freezer(container: id, task: $0.task.pod, path: "\(root)/\(name)") }
            }
        }
    }

    package var state: State {
        if let text = readText("\(path)/freezer.state") {
            return text.hasPrefix("FROZEN") ? .frozen : text.hasPrefix("THAWED") ? .thawed : .freezing
        }
        guard let wanted = readText("\(path)/cgroup.freeze"), let events = readText("\(path)/cgroup.events") else {
            return .gone
        }
        return wanted.hasPrefix("0")
            ? .thawed : events.split(separator: "\n").contains("frozen 1") ? .frozen : .freezing
    }

    /// `state` shows whether it has taken effect.
    package func set(frozen: Bool) {
        writeText(frozen ? "FROZEN" : "THAWED", to: "\(path)/freezer.state")
        writeText(frozen ? "1" : "0", to: "\(path)/cgroup.freeze")
    }

    package var processes: [Int32] { Self.processes(below: path, depth: 0) }

    /// Ends frozen processes without letting them run again. In cgroup v1 they exit only after a thaw.
    package func kill() {
        for pid in processes { Glibc.kill(pid, SIGKILL) }
        set(frozen: false)
    }

    private static func processes(below path: String, depth: Int) -> [Int32] {
        guard depth < 8, let text = readText("\(path)/cgroup.procs") else { return [] }
        let own: [Int32] = text.split(separator: "\n").compactMap { Int32($0) }.filter { $0 > 0 }
        return own + children(of: path).flatMap { processes(below: "\(path)/\($0)", depth: depth + 1) }
    }

    /// A cgroup can disappear at any moment.
    private static func children(of path: String) -> [String] {
        directoryEntries(path)
    }
}

func availableBytes(of file: Int32) -> [UInt8] {
    var all: [UInt8] = []
    var part: [UInt8] = [UInt8](repeating: 0, count: 4096)
    while case let count = read(file, &part, 4096), count > 0 { all += part[..<count] }
    return all
}
