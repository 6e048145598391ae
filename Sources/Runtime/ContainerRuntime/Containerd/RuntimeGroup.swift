// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation  // Either this or Glibc owns C structs, by the order files are compiled in.
internal import FoundationEssentials
internal import Glibc
internal import Programs

/// A control group for containerd, its shims and the proxy, outside of the service the daemon runs in: they are meant to stay when
/// that stops, and systemd would warn of them each time.
struct RuntimeGroup: Sendable {
    /// The same group in each tree that systemd keeps; empty when the daemon runs in no service.
    let directories: [String]

    init(node: String) {
        let serviceGroups = Self.serviceGroups(
            HostFacts.text("/proc/self/cgroup") ?? "",
            isUnified: access("/sys/fs/cgroup/cgroup.controllers", F_OK) == 0)
        directories = serviceGroups.map { "\($0.root)/hivemind/\(node)/containerd" }
    }

    /// The groups of systemd services that `/proc/self/cgroup` names. Pure.
    static func serviceGroups(_ text: String, isUnified: Bool) -> [(root: String, path: String)] {
        text.split(separator: "\n").compactMap { line in
            let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false).map(String.init)
            guard parts.count == 3, parts[2].split(separator: "/").contains(where: { $0.hasSuffix(".service") }) else {
                return nil
            }
            switch parts[1] {
            case "": return (isUnified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/unified", parts[2])
            case "name=systemd": return ("/sys/fs/cgroup/systemd", parts[2])
            default: return nil
            }
        }
    }

    func prepare() throws(RuntimeError) {
        for directory in directories { try TaskFiles.makeDirectories(directory) }
    }

    /// Takes in a process that is to outlive the service.
    func take(_ pid: pid_t) {
        for directory in directories where (try? TaskFiles.makeDirectories(directory)) != nil {
            writeText("\(pid)", to: "\(directory)/cgroup.procs")
        }
    }
}
