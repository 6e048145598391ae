// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Idioms

/// Processes that run, each with its parent. Whoever ends a shell does not end the program it waits for.
struct ProcessTree {
    private let parents: [pid_t: pid_t]
    /// The number of zombies, by their parent.
    private(set) var zombies: [pid_t: Int] = [:]

    /// Of this machine; what has ended and was not asked after does not count.
    init() {
        var parents: [pid_t: pid_t] = [:]
        for name in directoryEntries("/proc") {
            // `7 (a name) S 1 …`; the name may have brackets of its own.
            guard let pid = pid_t(name), let text = HostFacts.text("/proc/\(name)/stat"),
                let end = text.lastIndex(of: ")")
            else { continue }
            let fields = text[text.index(after: end)...].split(separator: " ", maxSplits: 2)
            guard fields.count > 1, fields[0] != "X", let parent = pid_t(fields[1]) else { continue }
            if fields[0] == "Z" { zombies[parent, default: 0] += 1 } else { parents[pid] = parent }
        }
        self.parents = parents
    }

    func contains(_ pid: pid_t) -> Bool { parents[pid] != nil }

    /// What a process has started, and those in turn.
    func descendants(of root: pid_t) -> Set<pid_t> {
        let children = Dictionary(grouping: parents.keys) { parents[$0] ?? 0 }
        var (found, next) = (Set<pid_t>(), [root])
        while let pid = next.popLast() {
            for child in children[pid] ?? [] where found.insert(child).inserted { next.append(child) }
        }
        return found
    }

    /// Ends a process and all it has started, the youngest first: so each is taken note of by who started it. What has lost its
    /// parent falls to the first process of its container, where few programs look after strangers, and counts for ever.
    static func end(_ root: pid_t) async {
        guard root > 1 else { return }
        for _ in 0..<50 {
            let tree = ProcessTree()
            guard tree.contains(root) else { return }
            let all = tree.descendants(of: root)
            let leaves = all.subtracting(all.compactMap { tree.parents[$0] })
            for pid in leaves.isEmpty ? [root] : leaves { kill(pid, SIGKILL) }
            try? await Task.sleep(for: .milliseconds(10))
        }
        // It starts others as fast, or one hangs in the kernel.
        for pid in [root] + ProcessTree().descendants(of: root) { kill(pid, SIGKILL) }
    }
}
