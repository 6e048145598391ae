// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Testing

/// Secrets and configs of a service: where they come to, and what is refused.
@Suite struct FileRulesTests {
    private func checked(_ secrets: [FileSpec], _ configs: [FileSpec] = []) throws -> ServiceSpec {
        try Validation.service(
            ServiceSpec(
                name: "web", image: "nginx", environment: ["SET": "1"],
                mounts: [MountSpec(source: .volume("data"), target: "/data")], secrets: secrets, configs: configs))
    }

    @Test func `a secret lies below run secrets unless a path is said`() throws {
        let service = try checked(
            [
                FileSpec(name: "db_password"), FileSpec(name: "a", target: "other/"),
                FileSpec(name: "a", target: "/etc/a.key"), FileSpec(name: "a", variable: "A"),
            ], [FileSpec(name: "nginx/site.conf", target: "/etc/site.conf", version: 7)])
        expectEqual(
            service.secrets?.map(\.target), ["/run/secrets/db_password", "/run/secrets/other", "/etc/a.key", nil])
        expectEqual(service.configs, [FileSpec(name: "nginx/site.conf", target: "/etc/site.conf", version: 7)])
    }

    @Test func `none is absent, also in JSON`() throws {
        let service = try checked([])
        expectEqual(service.secrets, nil)
        expectEqual(service.configs, nil)
        #expect(!String(decoding: try JSON.encode(service), as: UTF8.self).contains("secrets"))
    }

    @Test(
        arguments: [
            ([FileSpec(name: "a/b")], [], "contains `/`"), ([FileSpec(name: "..")], [], "starts with `.`"),
            ([FileSpec(name: "a", target: "../x")], [], "contains `//`, `.` or `..`"),
            ([FileSpec(name: "a", target: "/data")], [], "two files or mounts have the target `/data`"),
            (
                [FileSpec(name: "a"), FileSpec(name: "b", target: "a")], [],
                "two files or mounts have the target `/run/secrets/a`"
            ),
            ([FileSpec(name: "a"), FileSpec(name: "b", target: "a/b")], [], "below `/run/secrets/a`, which is a file"),
            ([FileSpec(name: "a", target: "/proc/x")], [], "cannot put a file at"),
            ([FileSpec(name: "a", variable: "SET")], [], "is also set in `environment`"),
            ([FileSpec(name: "a", variable: "A=B")], [], "is not a valid environment variable name"),
            (
                [FileSpec(name: "a", variable: "X"), FileSpec(name: "b", variable: "X")], [],
                "two secrets set the environment variable"
            ),
            ([FileSpec(name: "a", target: "b", variable: "X")], [], "a target and an environment variable"),
            ([], [FileSpec(name: "a")], "has no target"),
            ([], [FileSpec(name: "a", variable: "X")], "not an environment variable"),
        ] as [([FileSpec], [FileSpec], String)])
    func `what cannot be is refused with why`(secrets: [FileSpec], configs: [FileSpec], why: String) {
        let problem = #expect(throws: Problem.self) { try checked(secrets, configs) }
        expectEqual(problem?.detail.contains(why), true, "\(String(describing: problem))")
    }

    @Test func `a secret keeps every byte and tells nobody`() throws {
        let bytes = SecretBytes([0, 255, 10, 13, 10])
        try expectEqual(JSON.decode(SecretBytes.self, from: JSON.encode(bytes)), bytes)
        try expectEqual(PutSecretRequest(bytes).content(), bytes)
        try expectEqual(PutSecretRequest(data: Secret("pass\n")).content().bytes, Array("pass\n".utf8))
        var dumped = ""
        dump(PutSecretRequest(data: Secret("sesame")), to: &dumped)
        dump(ContainerFile(kind: .secret, spec: FileSpec(name: "a"), content: SecretBytes([115, 101])), to: &dumped)
        #expect(!dumped.contains("sesame") && !dumped.contains("115") && "\(bytes)" == "<redacted>")
    }

    @Test func `a secret has 0 to 512,000 bytes`() throws {
        try Validation.secretData(SecretBytes([UInt8](repeating: 1, count: 512_000)))
        let large = #expect(throws: Problem.self) {
            try Validation.secretData(SecretBytes([UInt8](repeating: 1, count: 512_001)))
        }
        expectEqual(large?.code, .payloadTooLarge)
        expectEqual(large?.detail.contains("512001 bytes"), true)
        #expect(throws: Never.self) { try Validation.secretData(SecretBytes([])) }
        #expect(throws: Problem.self) { try PutSecretRequest(data: Secret("?"), encoding: .base64).content() }
    }
}
