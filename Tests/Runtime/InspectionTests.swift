// SPDX-License-Identifier: Apache-2.0
import CoreFoundation
import Expectations
import FoundationEssentials
import Glibc
import Model
import TaskInspection
import Testing

@testable import ContainerRuntime

struct InspectionTests {
    @Test func `another node can decode an inspection`() throws {
        var task = InspectedTask()
        (task.usage, task.user) = (InspectedTask.Usage(), InspectedTask.User(uid: 1, gid: 1))
        task.spaces = [.init(target: "/", bytes: 1, freeBytes: 1, inodes: 1, freeInodes: 1)]
        task.files["/myApp/a_b"] = .init("/myApp/a_b", exists: true, entries: [.init("/", mode: 0o040755)])
        try expectEqual(JSON.decode(InspectedTask.self, from: try JSON.encode(task)), task)
    }

    @Test func `both cgroup versions give the same counters`() {
        let shared: [String: String] = [
            "cpu.stat": "nr_periods 9\nnr_throttled 7\n", "pids.current": "3\n", "pids.events": "max 2\n",
        ]
        let stats: [String] = [
            "rss 1\nshmem 1\ntotal_rss 100\ntotal_shmem 20\ntotal_workingset_refault_file 5\n",
            "anon 100\nfile 900\nshmem 20\nanon_thp 0\nworkingset_refault_file 5\n",
        ]
        for text in stats {
            let usage = UsageSample.counters { $1 == "memory.stat" ? text : shared[$1] }
            let found: [Int64] = [
                usage.periods, usage.throttledPeriodsEver, usage.memoryBytes, usage.refaults, usage.threads,
                usage.refusedForks,
            ]
            expectEqual(found, [9, 7, 120, 5, 3, 2])
        }
    }

    @Test func `a loop of long links does not grow the path`() throws {
        let root: String = "\(FileManager.default.temporaryDirectory.path)/view-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: root) }
        try TaskFiles.makeDirectories(root)
        try #require(symlink("loop" + String(repeating: "/a", count: 500), "\(root)/loop") == 0)
        let file: InspectedTask.File = ContainerView(root: root).find("/loop")
        #expect(file.exists == nil && file.path.utf8.count < 5_000)
    }

    @Test func `links stay in the container and lead into its mounts, and a pipe is not opened`() throws {
        let base: String = "\(FileManager.default.temporaryDirectory.path)/view-\(UUID())"
        defer { try? FileManager.default.removeItem(atPath: base) }
        for name in ["root", "volume"] { try TaskFiles.makeDirectories("\(base)/\(name)") }
        try TaskFiles.write("outside", to: "\(base)/file")
        try TaskFiles.write("mounted", to: "\(base)/volume/file")
        for (name, target) in [("up", "../file"), ("host", "\(base)/file"), ("in", "data/file"), ("loop", "loop")] {
            symlink(target, "\(base)/root/\(name)")
        }
        mkfifo("\(base)/root/pipe", 0o600)
        let view = ContainerView(
            root: "\(base)/root", sources: ["/data": "\(base)/volume"], targets: ["/data": "/data"])
        let names: [String] = ["/up", "/host", "/in", "/loop", "/pipe"]
        let exists: [Bool?] = names.map { view.find($0).exists }
        expectEqual(exists, [false, false, true, nil, true])
        expectEqual(names.map(view.text), ["", "", "mounted", "", ""])
        expectEqual(view.find("/in").mount, "/data")
    }
}
