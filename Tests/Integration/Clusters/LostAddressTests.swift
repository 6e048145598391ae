// SPDX-License-Identifier: Apache-2.0
import TestSupport
import Testing

extension BlackBox {
    @Suite struct LostAddress {
        @Test func `a node of a cluster says that its address is gone, runs apps without it, and takes it back`()
            async throws
        {
            try await withTestDaemon("lease", ["--min-healthy", "1s"]) { daemon in
                let own = TestDaemon.nodeAddress
                func ip(_ words: String...) async throws { try await daemon.node.run(["ip"] + words).checked() }
                func isMissed() async throws -> Bool {
                    try await daemon.json("status")["conditions"].array.contains {
                        $0.string?.contains("does not have the address \(own)") == true
                    }
                }
                func answers() async throws -> Bool {
                    try await daemon.node.run("curl", "-sf", "-m", "2", "--noproxy", "*", "http://127.0.0.1:8080/")
                        .succeeded
                }
                let archive = daemon.directory.file("hello.tar")
                try await TestImage.hello.archive(to: archive)
                try await daemon.cli("image", "import", archive).checked()
                try await daemon.cli("cluster", "init").checked()
                try await daemon.cli("app", "deploy", "hello", "--image", "hivemind/hello:1.0", "--port", "8080:8080")
                    .checked()

                // Another lease.
                try await ip("address", "flush", "dev", "uplink")
                try await ip("address", "add", "198.18.0.9/24", "dev", "uplink")
                try await eventually("it is said") { try await isMissed() }
                try await daemon.node.run("nft", "flush", "ruleset").checked()
                try await eventually("rules are put back all the same") { try await answers() }

                // What a boot leaves of the network.
                try await daemon.stop()
                try await ip("link", "delete", "hm.vx")
                try await daemon.node.run("nft", "flush", "ruleset").checked()
                try await daemon.start()
                #expect(try await isMissed())
                try await daemon.cli("app", "restart", "hello").checked()
                try await eventually("the app answers") { try await answers() }

                try await ip("address", "add", "\(own)/24", "dev", "uplink")
                try await eventually("the overlay is there") {
                    try await daemon.node.run("ip", "link", "show", "hm.vx").succeeded
                }
                #expect(try await !isMissed())
                try await eventually("the API is served over TLS") {
                    try await daemon.outside.run(
                        "curl", "-skf", "-m", "2", "--noproxy", "*", "https://\(own):4483/ready"
                    ).succeeded
                }
            }
        }
    }
}
