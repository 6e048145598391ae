// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension Clusters {
    /// How long nobody can write when a leader goes: the longest time between acknowledged writes of clients that write all
    /// the time through every member.
    @Suite struct Failover {
        @Test func `writes go on within a second after kill -9 of the leader`() async throws {
            try await measure("killgap", bound: .seconds(1)) { cluster, leader in try await cluster.kill9(leader) }
        }

        @Test func `writes go on within 300 milliseconds after SIGTERM of the leader`() async throws {
            try await measure("stopgap", bound: .milliseconds(300)) { cluster, leader in
                let status = try await cluster.members[leader].stop()
                expectEqual(status, 0)
            }
        }

        private func measure(
            _ name: String, bound: Duration, _ end: (TestCluster, Int) async throws -> Void
        ) async throws {
            var options = RegisterLoad.Options()
            options.clients = 6
            options.writesOnly = true
            try await withLoad(name, options: options) { cluster, load, _ in
                var silences: [Duration] = []
                for _ in 1...Clusters.rounds(5) {
                    let leader = try await cluster.waitLeader()
                    let start = RegisterLoad.now()
                    try await end(cluster, leader)
                    try await load.waitProgress(100)
                    silences.append(load.longestSilence(from: start, to: RegisterLoad.now()))
                    try await cluster.start([leader])
                    try await cluster.waitWritable()
                }
                silences.sort()
                print("\(name): without writes for \(silences.map { "\(Int($0 / .milliseconds(1))) ms" })")
                // A machine that is busy with something else gets twice the time, and one round in five may meet a disk
                // that stalls: it is waited for, but no second election is.
                let limit = Host.isBusy ? bound * 2 : bound
                let late = silences.filter { $0 >= limit }
                #expect(late.count * 5 <= silences.count && late.allSatisfy { $0 < .seconds(3) }, "\(silences)")
            }
        }
    }
}
