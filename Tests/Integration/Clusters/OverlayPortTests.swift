// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// UDP 4789 belongs to another program of the machine.
    @Suite struct OverlayPort {
        private static func take(
            _ port: Int, on daemon: TestDaemon, kind: String = "DGRAM"
        ) async throws -> ChildProcess {
            let program = """
                import socket, time
                taken = socket.socket(socket.AF_INET, socket.SOCK_\(kind))
                taken.bind(("0.0.0.0", \(port)))
                if "\(kind)" == "STREAM": taken.listen()
                print("taken", flush=True)
                time.sleep(600)
                """
            let name = "port\(port)"
            let process = try ChildProcess(
                daemon.node.prefix + ["python3", "-c", program], log: daemon.directory.file(name))
            try await eventually("port \(port) is taken") { try daemon.directory.read(name).contains("taken") }
            return process
        }

        @Test func `a cluster begins only with ports that its node can listen on`() async throws {
            try await withTestDaemon("ownports", ["--runtime", "simulated"]) { daemon in
                let other = try await Self.take(4_999, on: daemon, kind: "STREAM")
                for (port, status) in [("-1", 400), ("65536", 400), ("4483", 400), ("4999", 409)] {
                    let body = #"{"advertise":"\#(TestDaemon.nodeAddress)","peer_port":\#(port)}"#
                    let refused = try await daemon.api("POST", "/v1/cluster/init", body: body)
                    expectEqual(refused.status, status, "\(port): \(refused)")
                }
                try await daemon.restart()
                try await daemon.cli("cluster", "init", "--advertise", TestDaemon.nodeAddress).checked()
                try await daemon.waitReady()
                try await other.kill9()
            }
        }

        private static func port(_ daemon: TestDaemon) async throws -> String? {
            let link = try await daemon.node.run("ip", "-d", "link", "show", "hm.vx")
            return link.stdout.split(separator: "dstport ").dropFirst().first.map { String($0.prefix { $0 != " " }) }
        }

        @Test func `a cluster takes another port, before it begins and when a node finds its own taken`() async throws {
            try await withTestDaemon("overlay") { daemon in
                let first = try await Self.take(4_789, on: daemon)
                let begin = ["cluster", "init", "--advertise", TestDaemon.nodeAddress]
                let refused = try await daemon.cli(begin)
                #expect(refused.status == 7 && refused.stderr.contains("--overlay-port"), "\(refused)")
                try await daemon.cli("cluster", "set", "--overlay-port", "4790").checked()
                try await daemon.cli(begin).checked()
                try await eventually("the overlay has the port") { try await Self.port(daemon) == "4790" }
                let back = try await daemon.cli("cluster", "set", "--overlay-port", "4789")
                #expect(back.status == 7 && back.stderr.contains("used by another program on"), "\(back)")

                try await daemon.stop()
                try await daemon.node.run("ip", "link", "delete", "hm.vx").checked()
                let second = try await Self.take(4_790, on: daemon)
                try await daemon.start()
                let conditions = try await daemon.json("status")["conditions"].array.compactMap(\.string)
                #expect(conditions.contains { $0.contains("UDP port 4790 is in use") }, "\(conditions)")
                try await daemon.cli("cluster", "set", "--overlay-port", "4791").checked()
                try await eventually("the overlay is back") { try await Self.port(daemon) == "4791" }
                for process in [first, second] { try await process.kill9() }
            }
        }
    }
}
