// SPDX-License-Identifier: Apache-2.0
import TestSupport
import Testing

extension BlackBox.Compose {
    /// On a node that is there already: what only a guest answers is published by its host, which changes and begins again alone.
    static func lendsItsNetwork(_ daemon: TestDaemon, _ image: String) async throws {
        let directory = daemon.directory.file("vpn")
        try await Shell.run(["mkdir", directory]).checked()
        func up(_ note: String) async throws {
            try daemon.directory.write(
                """
                x-base: &base {image: "\(image)", restart: always, stop_grace_period: 0s}
                services:
                  tunnel: {<<: *base, command: sleep 100000, ports: ["8802:8800"], environment: {NOTE: \(note)}}
                  client: {<<: *base, command: httpd -f -p 8800 -h /etc, network_mode: "service:tunnel"}
                """, to: "vpn/compose.yaml")
            try await daemon.cli("up", directory).checked()
        }
        func expectAnswer(_ when: Comment) async throws {
            let hosts = try await daemon.node.get("http://127.0.0.1:8802/hosts")
            #expect(hosts.contains("localhost"), when)
        }
        try await up("one")
        try await expectAnswer("at first")
        try await up("two")
        try await expectAnswer("after a change")
        try await daemon.cli("restart", "vpn/tunnel").checked()
        try await expectAnswer("after a restart")
        try await daemon.cli("down", directory).checked()
    }
}
