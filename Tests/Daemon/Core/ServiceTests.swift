// SPDX-License-Identifier: Apache-2.0
import Expectations
import Logging
import Model
import Testing

@testable import DaemonSupport
@testable import Replication

/// The daemon as a service of systemd.
struct ServiceTests {
    @Test func `every line of an entry for the journal bears its level`() {
        expectEqual(Journal.entries("error: no disk\nhint: mount it", .error), "<3>error: no disk\n<3>hint: mount it\n")
        expectEqual(Journal.entries("retried", .warning), "<4>retried\n")
        expectEqual(
            JournalLogHandler.line("task did not start", ["task": "t1", "code": "no_space"]),
            "task did not start code=no_space task=t1")
    }

    private static func file(name: String, host: String?, joined: NodeFile.JoinedCluster? = nil) -> NodeFile {
        NodeFile(id: "n1", name: name, host: host, clusterId: "c1", memberId: 1, joined: joined)
    }

    @Test func `a node alone follows the name of its machine, unless somebody chose another`() throws {
        let renamed = try #require(Self.file(name: "old", host: "old").following(host: "new.example"))
        expectEqual(renamed.name, "new")
        expectEqual(renamed.host, "new.example")
        expectEqual(Self.file(name: "old", host: "old").following(host: "old"), nil)
        expectEqual(Self.file(name: "chosen", host: nil).following(host: "new"), nil)
        // A node of 0.1.0 did not note whose name it has.
        let noted = try #require(Self.file(name: "same", host: nil).following(host: "same"))
        expectEqual(noted.name, "same")
        expectEqual(noted.host, "same")
    }

    @Test func `a node of a cluster keeps its name`() {
        let joined = NodeFile.JoinedCluster(
            advertise: "10.0.0.1", peerPort: 1, apiPort: 2, subnet: IPv4Subnet(IPv4Address(value: 0), prefix: 24),
            ranges: .standard, seeds: [])
        expectEqual(Self.file(name: "old", host: "old", joined: joined).following(host: "new"), nil)
    }
}
