// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct RegistryNameTests {
    @Test(arguments: [
        ("docker.io", "docker.io"), ("https://index.docker.io/v1/", "docker.io"), ("index.docker.io", "docker.io"),
        ("registry-1.docker.io", "docker.io"), ("https://Reg.Example/v2/", "reg.example"),
        ("http://10.0.0.5:5000", "10.0.0.5:5000"), ("localhost:5000", "localhost:5000"), ("[::1]:5000", "[::1]:5000"),
        ("registry.example/team", "registry.example"),
    ])
    func `a registry has one name, however it is written`(text: String, name: String) throws {
        try expectEqual(RegistryName.named(text), name)
    }

    @Test(arguments: ["", "https://", "a b", "reg.example:0", "reg.example:99999", "-a.example", "a_b", "ftp://a"])
    func `what is not a host is refused with an example`(text: String) {
        let problem = #expect(throws: Problem.self) { try RegistryName.named(text) }
        expectEqual(problem?.code, .invalidName)
        expectEqual(problem?.hint?.contains("registry.example:5000"), true)
    }

    @Test(arguments: [
        ("nginx:1.27", "docker.io"), ("team/app", "docker.io"), ("docker.io/team/app", "docker.io"),
        ("ghcr.io/a/b@sha256:00", "ghcr.io"), ("localhost/app", "localhost"), ("host:5000/app:1", "host:5000"),
    ])
    func `an image says which registry it is of`(image: String, registry: String) {
        expectEqual(RegistryName.of(image: image), registry)
    }

    @Test func `mirrors are asked in their order, then the registry, each by its own name`() {
        let settings = RegistrySettings(
            insecure: ["10.0.0.5:5000"],
            mirrors: [
                "docker.io": ["https://mirror.example", "http://10.0.0.5:5000"], "ghcr.io": ["https://cache.example"],
            ])
        expectEqual(
            settings.sources(of: "index.docker.io"),
            [
                .init(host: "mirror.example", scheme: .https, isMirror: true),
                .init(host: "10.0.0.5:5000", scheme: .http, isMirror: true), .init(host: "docker.io", scheme: .https),
            ])
        expectEqual(settings.sources(of: "ghcr.io").map(\.host), ["cache.example", "ghcr.io"])
        expectEqual(settings.sources(of: "quay.io"), [.init(host: "quay.io", scheme: .https)])
        // TLS first, then plain http: to be found out.
        expectEqual(settings.sources(of: "10.0.0.5:5000"), [.init(host: "10.0.0.5:5000", scheme: nil)])
    }

    @Test(arguments: [
        ("docker.io", true), ("reg.example:5000", true), ("own.example", false), ("127.0.0.1:5000", false),
        ("localhost", false), ("[::1]:5000", false), ("127.0.0.1.example", true), ("localhost:6000", true),
    ])
    func `certificates count but on loopback and where people said so`(host: String, isChecked: Bool) {
        let settings = RegistrySettings(insecure: ["own.example"], authorities: ["localhost:6000": "/ca.pem"])
        expectEqual(settings.isChecked(host), isChecked)
    }
}

@Suite struct SecretTests {
    @Test func `a secret is in JSON and in no description`() throws {
        let login = RegistryLogin(username: "ada", secret: Secret("open sesame"))
        var dumped = ""
        dump(login, to: &dumped)
        for text in [
            "\(login)", String(reflecting: login), "\(login.secret)", dumped, "\(Optional(login.secret) as Any)",
        ] {
            #expect(!text.contains("sesame"), "\(text)")
        }
        let json = String(decoding: try JSON.encode(login), as: UTF8.self)
        expectEqual(json, #"{"secret":"open sesame","username":"ada"}"#)
        try expectEqual(JSON.decode(RegistryLogin.self, from: try JSON.encode(login)), login)
    }
}
