// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Glibc
internal import HopsFiles
internal import HopsModel

/// Finds DuckDB and chooses its memory limit.
public enum EngineSettings {
    /// scripts/setup installs the same version.
    public static let version = "2.0.1"

    /// The path of the DuckDB program.
    public static func program() throws -> String {
        let hint = "install it with `pip install duckdb-cli==\(version)`, or set HOPS_DUCKDB to its path"
        if let path = environmentValue("HOPS_DUCKDB") {
            guard Files.isExecutable(path) else {
                throw HopsError(.failed, "HOPS_DUCKDB names `\(path)`, which is not a program", hint: hint)
            }
            return try unwrapped(path)
        }
        let cache = environmentValue("XDG_CACHE_HOME") ?? environmentValue("HOME").map { $0 + "/.cache" }
        // After an upgrade has replaced a running server's file, the link still names its directory.
        var link = [CChar](repeating: 0, count: 4096)
        let length = readlink("/proc/self/exe", &link, 4096)
        let ownPath = link.prefix(max(length, 0)).map(UInt8.init(truncatingIfNeeded:))
        var directories = ownPath.isEmpty ? [] : [Files.parent(String(decoding: ownPath, as: UTF8.self))]
        directories += environmentValue("PATH")?.splitBytes(at: ":") ?? []
        if let cache { directories.append(cache + "/hivemind/hops-tools/bin") }
        guard let path = directories.map({ $0 + "/duckdb" }).first(where: Files.isExecutable) else {
            throw HopsError(.failed, "cannot find DuckDB, the query engine of hops", hint: hint)
        }
        return try unwrapped(path)
    }

    /// pip installs a Python script that starts the real program. Skipping it saves the start of Python.
    private static func unwrapped(_ path: String) throws -> String {
        let resolved = try Files.resolve(path)
        guard (try? Files.text(resolved, bytesMax: 4096))?.containsBytes("from duckdb_cli") == true else {
            return resolved
        }
        let library = Files.parent(Files.parent(resolved)) + "/lib"
        let candidates = Files.list(library).flatMap { python in
            ["site", "dist"].map { "\(library)/\(python)/\($0)-packages/duckdb_cli/duckdb" }
        }
        return candidates.first(where: Files.isExecutable) ?? resolved
    }

    public static func timeoutSeconds() throws -> Int64 {
        let text = environmentValue("HOPS_QUERY_TIMEOUT") ?? "6h"
        guard let seconds = try? parseSeconds(text), seconds > 0 else {
            throw HopsError(.invalid, "invalid HOPS_QUERY_TIMEOUT `\(text)`", hint: "write it as 90s, 15m or 2h")
        }
        return seconds
    }

    /// HOPS_MEMORY_LIMIT, or half of the available memory: DuckDB does not count all that it allocates.
    static func memoryBytes() throws -> Int64 {
        try bytes(in: "HOPS_MEMORY_LIMIT") ?? max(availableBytes / 2, 64 << 20)
    }

    /// The size in an environment variable. Nil if it is not set.
    public static func bytes(in variable: String) throws -> Int64? {
        guard let text = environmentValue(variable) else { return nil }
        let digits = text.prefix { $0.isNumber || $0 == "." }
        let unit = String(text.dropFirst(digits.count)).trimmed.lowercased()
        var factors: [String: Double] = ["": 1, "b": 1]
        for (prefix, decimal, shift) in [("k", 1e3, 10), ("m", 1e6, 20), ("g", 1e9, 30), ("t", 1e12, 40)] {
            factors[prefix + "b"] = decimal
            for suffix in ["", "i", "ib"] { factors[prefix + suffix] = Double(1 << shift) }
        }
        guard let number = Double(digits), let factor = factors[unit], (1e6...1e15).contains(number * factor) else {
            throw HopsError(.invalid, "invalid \(variable) `\(text)`", hint: "write it as 512MB or 4GiB")
        }
        return Int64(number * factor)
    }

    /// The least of the RAM and the limits of this cgroup and its ancestors.
    private static let availableBytes: Int64 = {
        func lines(_ path: String) -> [String] { (try? Files.text(path))?.splitBytes(at: "\n") ?? [] }
        let kilobytes = lines("/proc/meminfo").first?.splitBytes(at: " ").dropFirst().first.flatMap { Int64($0) }
        var limits = [(kilobytes ?? 1 << 21) * 1024]
        for fields in lines("/proc/self/cgroup").map({ $0.splitBytes(at: ":", maxSplits: 2, omittingEmpty: false) }) {
            guard fields.count == 3, ["", "memory"].contains(fields[1]) else { continue }
            let steps = fields[2].splitBytes(at: "/")
            for depth in 0...steps.count {
                let group = steps.prefix(depth).joined(separator: "/")
                let found =
                    lines("/sys/fs/cgroup/\(group)/memory.max")
                    + lines("/sys/fs/cgroup/memory/\(group)/memory.limit_in_bytes")
                limits += found.compactMap { Int64($0) }
            }
        }
        return limits.min() ?? 0
    }()
}
