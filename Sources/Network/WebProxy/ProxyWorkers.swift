// SPDX-License-Identifier: Apache-2.0

/// Processes of the web proxy that a change has replaced, as their master lists them. Pure.
///
/// They take no new connections, but hold requests until those are answered, and take more on connections that were open before.
enum ProxyWorkers {
    static let question = "show proc"
    /// Each ends with its last connection, and within a day: WebSockets and long downloads outlive a change. So many may stay.
    static let formerMax = 32

    private struct Former {
        var pid: Int32
        /// How many changes it has outlived.
        var changes: Int
    }

    /// One line that has each of them say something; nil when there are none.
    /// - Parameter list: the answer to `question`.
    static func ask(_ command: String, ofThoseIn list: String) -> String? {
        let commands = former(list).map { "@!\($0.pid) \(command)" }
        return commands.isEmpty ? nil : commands.prefix(formerMax * 2).joined(separator: "; ")
    }

    /// The oldest of those that are too many or too large together. The newest always stays to finish its requests.
    /// - Parameter size: the private memory of a process.
    static func surplus(in list: String, bytesMax: Int64 = .max, size: (Int32) -> Int64 = { _ in 0 }) -> [Int32] {
        let oldest: [Int32] = former(list).sorted { ($0.changes, $1.pid) > ($1.changes, $0.pid) }.map(\.pid)
        var (kept, bytes): (Int, Int64) = (0, 0)
        for pid in oldest.reversed() {
            bytes += size(pid)
            guard kept == 0 || kept < formerMax && bytes <= bytesMax else { break }
            kept += 1
        }
        return oldest.dropLast(kept)
    }

    private static func former(_ list: String) -> [Former] {
        let lines = list.split(separator: "\n").drop { !$0.hasPrefix("# old workers") }.dropFirst()
            .prefix { !$0.hasPrefix("#") }
        return lines.compactMap { line in
            let words = line.split(separator: " ")
            guard let first = words.first, let pid = Int32(first) else { return nil }
            // `9 worker 3 0d00h01m02s 2.6.12`; HAProxy 2.4 has another column before the changes.
            let uptime = words.lastIndex { $0.hasSuffix("s") && $0.contains("d") && $0.contains("h") } ?? words.count
            return Former(pid: pid, changes: Int(words[uptime - 1]) ?? 0)
        }
    }
}
