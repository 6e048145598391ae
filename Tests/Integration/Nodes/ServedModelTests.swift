// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// A model on a real node: a small server that says what it was asked.
    @Suite struct ServedModels {
        /// Streams the version it has and `model` of the request.
        private static let server = """
            length=0 method=
            while read -r name value; do
              [ -n "$method" ] || method=$name
              value=$(printf %s "$value" | tr -d '\\r')
              case "$name" in
                Content-Length:) length=$value;;
                "$(printf '\\r')") break;;
              esac
            done
            if [ "$method" = GET ]; then printf 'HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\n\\r\\n'; exit; fi
            asked=$(head -c "$length" | sed 's/.*"model":"\\([^"]*\\)".*/\\1/')
            printf 'HTTP/1.1 200 OK\\r\\nContent-Type: text/event-stream\\r\\nConnection: close\\r\\n\\r\\n'
            printf 'data: {"choices":[{"delta":{"content":"%s "}}]}\\n\\n' "$VERSION" "$asked" "$(cat /models/weights)"
            printf 'data: [DONE]\\n\\n'
            """

        /// Puts the script that follows into a file, which answers each connection.
        private static let start =
            #"printf '%s\n' '#!/bin/sh' "$0" >/tmp/answer; chmod +x /tmp/answer; trap 'exit 0' TERM; "#
            + "nc -ll -p 8080 -e /tmp/answer & wait"

        @Test func `a model is served, asked by name, changed without a gap, and rests`() async throws {
            try await withNode("model") { daemon, registry in
                let image = try await registry.push(.hello)
                func define(_ version: String) throws -> String {
                    let lines = Self.server.split(separator: "\n").map { "      \($0)" }.joined(separator: "\n")
                    return try daemon.directory.write(
                        """
                        name: chat
                        runtime: custom
                        image: \(image)
                        port: 8080
                        health: /health
                        weights: small
                        called: small-{name}
                        env: {VERSION: \(version)}
                        command:
                          - sh
                          - -c
                          - \(Self.start)
                          - |
                        \(lines)
                        """, to: "\(version).yaml")
                }
                let first = try define("one")
                let empty = try await daemon.cli("model", "validate", "-f", first)
                #expect(empty.status == 2 && empty.stdout.contains("weights"), "\(empty)")
                #expect(try await daemon.cli("model", "apply", "-f", first).status != 0)

                // As an installation would.
                try await daemon.cli(
                    "job", "run", "fill", "--image", image, "--volume", "model-small:/to", "--", "sh", "-c",
                    "echo heavy >/to/weights"
                ).checked()
                try await daemon.cli("model", "validate", "-f", first).checked()
                try await daemon.cli("model", "apply", "-f", first).checked()
                try await expectEqual(
                    daemon.cli("model", "call", "chat", "Hi").checked().stdout, "one small-chat heavy \n")
                let models = try await daemon.api("GET", "/openai/v1/models").json()
                expectEqual(models["data"][0]["id"].string, "chat", "\(models)")

                let second = try define("two")
                #expect(try await daemon.cli("model", "diff", "-f", second).checked().stdout.contains("VERSION"))
                try await daemon.cli("model", "apply", "-f", second).checked()
                #expect(try await daemon.cli("model", "call", "chat", "Hi").checked().stdout.hasPrefix("two "))
                try await expectEqual(daemon.json("model", "status", "chat")["version"].int, 2)

                try await daemon.cli("model", "deactivate", "chat").checked()
                let resting = try await daemon.cli("model", "call", "chat", "Hi")
                #expect(resting.status != 0 && resting.stderr.contains("not active"), "\(resting)")
                try await daemon.cli("model", "activate", "chat").checked()
                try await daemon.cli("model", "call", "chat", "Hi").checked()
                try await daemon.cli("model", "undeploy", "chat", "--yes").checked()
                try await expectEqual(daemon.ask("/v1/volumes").items.count, 1, "weights stay")
            }
        }
    }
}
