// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import Model
import Testing

struct VersionCheckTests {
    /// Runs a command line against a cluster whose oldest node has this version.
    private func run(_ line: String, level: Int, oldest: String) async -> (result: RunResult, writes: [String]) {
        let cluster: ClusterView = ClusterView(
            id: "c", leader: "a", term: 1, commitIndex: 1, members: [], nodes: 2, featureLevel: level,
            versions: ["a": "0.6.0", "b": oldest])
        let daemon: FakeDaemon = FakeDaemon().on("GET /v1/cluster?", .ok(cluster))
        let words: [String] = line.split(separator: " ").map(String.init)
        let result: RunResult = await hivemind(words, daemon: daemon, options: .init(checksClusterVersion: true))
        return (result, daemon.log.filter { !$0.hasPrefix("GET ") })
    }

    @Test(arguments: ["app scale web 2", "quota set a --apps 1", "auth token create --role viewer"])
    func `a write needs version 0.5.0 on all nodes`(line: String) async {
        let (result, writes) = await run(line, level: 7, oldest: "0.4.0")
        #expect(result.status == 7 && result.err.contains("cluster upgrade") && writes.isEmpty, "\(result)")
        await expectEqual(run(line, level: 8, oldest: "0.5.0").writes.count, 1)
        await expectEqual(run(line, level: 4, oldest: "0.5.0").writes.count, 1, "the level is about to rise")
    }

    @Test(arguments: ["cluster backup snapshot create", "node drain b"])
    func `the steps of an upgrade work with an old cluster`(line: String) async {
        await expectEqual(run(line, level: 7, oldest: "0.4.0").writes.count, 1)
    }
}
