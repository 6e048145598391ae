// SPDX-License-Identifier: Apache-2.0
internal import CProfiler
internal import FeatureAPI
internal import Glibc
internal import Model

/// A recorded profile, with function names in place of addresses. Nodes exchange this compact form, not the graphs.
struct SampledStacks: Codable, Sendable {
    struct Stack: Codable, Sendable {
        /// Indexes into `names`, outermost first.
        var path: [Int]
        var amount: Int64
    }

    /// For each graph. It keeps a profile below the 8 MiB that a reply between nodes may have.
    private static let framesMax: Int = 200_000

    private var startedAt: Timestamp
    private var names: [String]
    private var cpu: [Stack]
    private var allocated: [Stack]
    private var retained: [Stack]

    /// Reads the profiler's table and the program's symbols, so it blocks. Sampling must have stopped.
    init(startedAt: Timestamp) {
        var samples: [(addresses: [UInt], amounts: hm_profile_stack)] = []
        var distinct: Set<UInt> = []
        var cursor: Int = 0
        var stack = hm_profile_stack()
        while hm_profile_next(&cursor, &stack) {
            let addresses: [UInt] = Array(UnsafeBufferPointer<UInt>(start: stack.frames, count: stack.depth))
            distinct.formUnion(addresses)
            samples.append((addresses, stack))
        }
        let (names, indexes): ([String], [UInt: Int]) = Self.names(of: distinct.sorted())
        var cpu: [[Int]: Int64] = [:]
        var allocated: [[Int]: Int64] = [:]
        var retained: [[Int]: Int64] = [:]
        for (addresses, amounts) in samples {
            // After an address outside of all code, the chain of frame pointers cannot be trusted.
            var path: [Int] = []
            for address in addresses {
                guard let index = indexes[address] else { break }
                path.append(index)
            }
            path = path.isEmpty ? [0] : Array(path.reversed())
            if amounts.cpu_samples > 0 { cpu[path, default: 0] += amounts.cpu_samples }
            if amounts.allocated_bytes > 0 { allocated[path, default: 0] += amounts.allocated_bytes }
            if amounts.retained_bytes > 0 { retained[path, default: 0] += amounts.retained_bytes }
        }
        self.startedAt = startedAt
        self.names = names
        self.cpu = Self.largest(cpu)
        self.allocated = Self.largest(allocated)
        self.retained = Self.largest(retained)
    }

    /// Draws the graphs, which may take a second.
    func view(_ type: ProfileRequest.Kind?, node: String, seconds: Int) -> ProfileView {
        func graph(_ name: String, _ title: String, _ unit: String, _ stacks: [Stack]) -> ProfileView.Graph {
            var graph = FlameGraph(names: names, stacks: [:], unit: unit)
            for stack in stacks where stack.path.allSatisfy({ names.indices.contains($0) }) {
                graph.stacks[stack.path, default: 0] += stack.amount
            }
            return ProfileView.Graph(
                name: name, unit: unit, total: graph.total,
                svg: graph.svg(title: "\(title): \(node), \(seconds) s from \(startedAt)"), folded: graph.folded())
        }
        var graphs: [ProfileView.Graph] = []
        if type != .memory { graphs.append(graph("cpu", "CPU time", "samples", cpu)) }
        if type != .cpu {
            graphs.append(graph("memory", "Allocated memory", "bytes", allocated))
            graphs.append(graph("retained", "Memory allocated and not freed", "bytes", retained))
        }
        return ProfileView(node: node, startedAt: startedAt, seconds: seconds, graphs: graphs)
    }

    /// Sums the stacks beyond `framesMax` under `FlameGraph.other`.
    private static func largest(_ amounts: [[Int]: Int64]) -> [Stack] {
        var kept: [Stack] = []
        var rest = Stack(path: [0], amount: 0)
        var frames: Int = 0
        for (path, amount) in amounts.sorted(by: { $0.value > $1.value }) {
            // The keys and the amount take as much JSON as five frames.
            frames += path.count + 5
            if frames <= framesMax { kept.append(Stack(path: path, amount: amount)) } else { rest.amount += amount }
        }
        return rest.amount > 0 ? kept + [rest] : kept
    }

    /// - Returns: the distinct names, starting with `FlameGraph.other`, and the index of each address's name.
    private static func names(of addresses: [UInt]) -> ([String], [UInt: Int]) {
        var found: [UnsafeMutablePointer<CChar>?] = Array(repeating: nil, count: addresses.count)
        hm_profile_names(addresses, addresses.count, &found)
        var names: [String] = [FlameGraph.other]
        var byShortName: [String: Int] = [:]
        var byFullName: [String: Int] = [:]
        var indexes: [UInt: Int] = [:]
        for (address, pointer) in zip(addresses, found) {
            guard let pointer else { continue }
            let full: String = String(cString: pointer)
            free(pointer)
            if byFullName[full] == nil {
                let short: String = FunctionName.short(full)
                if byShortName[short] == nil {
                    byShortName[short] = names.count
                    names.append(short)
                }
                byFullName[full] = byShortName[short]
            }
            indexes[address] = byFullName[full]
        }
        return (names, indexes)
    }
}
