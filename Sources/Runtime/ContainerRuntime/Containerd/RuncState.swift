// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import FoundationEssentials
internal import Glibc
internal import Programs

/// The state that runc or crun stores for a container. It suffices to stop one without its shim.
struct RuncState: Hashable, Sendable {
    var id: String
    var process: ProcessIdentity
    /// Annotations of the container's document.
    var annotations: [String: String]
    /// Directories of its control groups.
    var groups: [String]

    /// Nil when there is no such file or it is not whole, as after a crash.
    static func read(directory: String) -> RuncState? {
        struct File: Decodable {
            struct Configuration: Decodable { var labels: [String]? }
            var id: String
            var init_process_pid: Int32
            var init_process_start: UInt64
            var config: Configuration
            var cgroup_paths: [String: String]?
        }
        guard let data = FileManager.default.contents(atPath: "\(directory)/state.json"),
            let file = try? JSONDecoder().decode(File.self, from: data),
            file.init_process_pid > 0
        else { return readCrun(directory) }
        var annotations: [String: String] = [:]
        for label in file.config.labels ?? [] {
            let parts = label.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            if parts.count == 2 { annotations[String(parts[0])] = String(parts[1]) }
        }
        return RuncState(
            id: file.id, process: ProcessIdentity(pid: file.init_process_pid, startTicks: file.init_process_start),
            annotations: annotations,
            groups: (file.cgroup_paths ?? [:]).values.sorted())
    }

    private static func readCrun(_ directory: String) -> RuncState? {
        struct Status: Decodable {
            var pid: Int32
            var `process-start-time`: UInt64
            var `cgroup-path`: String
        }
        struct Document: Decodable { var annotations: [String: String]? }
        func decode<Value: Decodable>(_ name: String) -> Value? {
            FileManager.default.contents(atPath: "\(directory)/\(name)").flatMap {
                try? JSONDecoder().decode(Value.self, from: $0)
            }
        }
        guard let status: Status = decode("status"), let document: Document = decode("config.json"), status.pid > 0
        else { return nil }
        let trees: [String] = (try? FileManager.default.contentsOfDirectory(atPath: CgroupFacts.root)) ?? []
        return RuncState(
            id: URL(filePath: directory).lastPathComponent,
            process: ProcessIdentity(pid: status.pid, startTicks: status.`process-start-time`),
            annotations: document.annotations ?? [:],
            groups: (["."] + trees).map { "\(CgroupFacts.root)/\($0)\(status.`cgroup-path`)" })
    }

    /// The `-id` that its shim may have. A container whose group has died starts a shim under its own ID.
    var shimNames: [String] { [id, annotations[SharedShims.annotation] ?? id] }

    /// Its first process lives. After a boot another one may have the same number and even the same start, but not in a
    /// control group of ours.
    var isRunning: Bool {
        process.isRunning && (HostFacts.text("/proc/\(process.pid)/cgroup") ?? "").contains("/hivemind/")
    }
}
