// SPDX-License-Identifier: Apache-2.0
import APIClient
import Admission
import Expectations
import Model
import Projects
import Testing

struct AdmissionTests {
    private func policy(_ rules: String) throws -> AdmissionPolicy {
        try PolicyFile.read(Array("name: p\n\(rules)".utf8), file: "p.yaml")[0]
    }

    @Test func `image patterns match registries, names and tags`() throws {
        let cases: [(pattern: String, image: String, matches: Bool)] = [
            ("nginx", "docker.io/library/nginx:1", true), ("docker.io/nginx", "docker.io/library/nginx:1", true),
            ("nginx", "ghcr.io/nginx:1", false), ("nginx", "docker.io/library/nginx-x:1", false),
            ("ghcr.io", "ghcr.io/a/b:1", true), ("ghcr.io", "ghcr.io.example.com/a:1", false),
            ("ghcr.io/*", "docker.io/ghcr.io/a:1", false), ("vllm/*", "docker.io/vllm/a:1", true),
            ("*:latest", "ghcr.io/a:latest", true), ("r:5000/a", "r:5000/a:1@sha256:00", true),
        ]
        for (pattern, image, matches) in cases {
            let request: AdmissionRequest = AdmissionRequest(
                running: ServiceSpec(name: "a", image: image), installed: [], fullName: { $0 })
            let isAllowed: Bool = try policy("images: {allow: ['\(pattern)']}").violation(by: request) == nil
            let isDenied: Bool = try policy("images: {deny: ['\(pattern)']}").violation(by: request) != nil
            #expect(isAllowed == matches && isDenied == matches, "\(pattern) \(image)")
        }
    }

    @Test func `deny wins, and unknown values fail only allow lists and limits`() throws {
        let known: AdmissionRequest.Weights = .init(
            model: "Qwen/Big", hub: "https://hub.example", license: "mit", sizeBytes: 1024)
        let cases: [(rules: String, passes: [Bool])] = [
            ("models: {allow: [qwen]}", [true, false]), ("models: {allow: [Qwen/*], deny: ['*/big']}", [false, false]),
            ("models: {allow: []}", [false, false]), ("licenses: {deny: [MIT]}", [false, true]),
            ("hubs: {allow: [hub.example]}", [true, false]), ("max_size: 1k", [true, false]),
            ("max_size: 1023", [false, false]), ("max_gpus: 0", [true, true]),
        ]
        for (rules, passes) in cases {
            let policy: AdmissionPolicy = try policy(rules)
            let found: [Bool] = [known, .init()].map { policy.violation(by: AdmissionRequest(installing: $0)) == nil }
            expectEqual(found, passes, "\(rules)")
        }
    }

    @Test func `hub rules judge the host, however it is spelled`() throws {
        let cases: [(rule: String, hub: String, passes: Bool)] = [
            ("allow: ['*.a.test']", "https://hub.a.test", true),
            ("allow: ['*.a.test']", "https://b.test/x.a.test", false),
            ("allow: ['https://*.a.test/*']", "https://b.test/x.a.test/y", false),
            ("deny: [a.test]", "https://a.test:443", false), ("deny: ['https://a.test']", "https://a.test.", false),
            ("allow: [a.test]", "https://a.test:8443", false), ("allow: ['a.test:8443']", "https://a.test:8443", true),
        ]
        for (rule, hub, passes) in cases {
            let request: AdmissionRequest = AdmissionRequest(installing: .init(hub: hub))
            let isAllowed: Bool = try policy("hubs: {\(rule)}").violation(by: request) == nil
            expectEqual(isAllowed, passes, "\(rule) \(hub)")
        }
    }

    @Test func `shared GPUs count against the limit`() throws {
        let cases: [(devices: [String], passes: Bool)] = [
            (["nvidia.com/gpu=0", "/dev/nvidiactl"], true), (["nvidia.com/gpu=all", "/dev/nvidia1"], false),
            (["/dev/nvidia0", "/dev/nvidia1"], false),
        ]
        for (devices, passes) in cases {
            let options: ContainerOptions = ContainerOptions(devices: devices.map { DeviceSpec(source: $0) })
            let request: AdmissionRequest = AdmissionRequest(
                running: ServiceSpec(name: "a", image: "a", options: options), installed: [], fullName: { $0 })
            let isAllowed: Bool = try policy("max_gpus: 1").violation(by: request) == nil
            expectEqual(isAllowed, passes, "\(devices)")
        }
    }

    @Test func `a fault in a file names its line`() {
        let cases: [(rules: String, message: String)] = [
            ("", "p.yaml:1: the policy has no rules"), ("model: {}", "p.yaml:2: `model` is not a valid key"),
            ("models:\n  allow:", "p.yaml:3: `models.allow` must be a list"),
            ("models:\n  deny: a, b", "p.yaml:2: `models` has the invalid pattern `a, b`"),
            ("runtimes: {deny: [vlm]}", "p.yaml:2: `runtimes` has the unknown runtime `vlm`"),
            ("max_size: big", "p.yaml:2: `max_size` must be a size"),
            ("max_gpus: -1", "p.yaml:2: `max_gpus` must not be negative"),
            ("max_gpus: 1\n---\nname: p\nmax_gpus: 2", "p.yaml:4: `name` is used by an earlier policy in this file"),
        ]
        for (rules, message) in cases {
            var found: String?
            do { _ = try policy(rules) } catch { found = (error as? CLIError)?.message }
            expectEqual(found, message)
        }
    }
}
