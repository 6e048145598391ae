// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Model
import Testing

@testable import CommandSupport
@testable import Console

/// Docker's file as people have it.
@Suite struct DockerConfigTests {
    typealias Source = DockerConfig.Source

    private func sources(_ text: String, _ registry: String) throws -> [Source] {
        try DockerConfig(Array(text.utf8)).sources(of: registry)
    }

    private func login(_ user: String, _ secret: String) -> Source {
        .login(RegistryLogin(username: user, secret: Secret(secret)))
    }

    /// `docker login` without a helper; `YWRhOnM6ZWNyZXQ=` is `ada:s:ecret`.
    @Test(arguments: ["docker.io", "reg.example:5000", "old.example", "quay.io"])
    func `logins stand in the file under any name of the registry`(registry: String) throws {
        let text = """
            {"auths": {"https://index.docker.io/v1/": {"auth": "YWRhOnM6ZWNyZXQ="},
              "reg.example:5000": {"auth": "YWRhOnM6ZWNyZXQ=", "email": "ada@example.com"},
              "https://old.example/v2/": {"username": "ada", "password": "s:ecret"},
              "http://quay.io": {"auth": "YWRhOnM6ZWNyZXQ="}, "empty.example": {}},
             "HttpHeaders": {"User-Agent": "Docker-Client/19.03.1 (linux)"}, "detachKeys": "ctrl-e,e"}
            """
        try expectEqual(sources(text, registry), [login("ada", "s:ecret")])
        #expect(try sources(text, "other.example").isEmpty)
        #expect(try sources(text, "empty.example").isEmpty)
    }

    @Test func `an identity token is one, whatever user stands beside it`() throws {
        let text = #"{"auths": {"a.azurecr.io": {"auth": "MDAwMDA6", "identitytoken": "eyJ"}}}"#
        try expectEqual(sources(text, "a.azurecr.io"), [login("<token>", "eyJ")])
    }

    @Test func `a helper is asked by the name it knows, the registry's own before the one for all`() throws {
        let text = """
            {"auths": {"https://index.docker.io/v1/": {}, "https://reg.example/v2/": {}}, "credsStore": "desktop",
             "credHelpers": {"gcr.io": "gcloud", "1.dkr.ecr.eu-west-1.amazonaws.com": "ecr-login"}}
            """
        try expectEqual(sources(text, "gcr.io"), [.helper(name: "gcloud", servers: ["gcr.io"])])
        try expectEqual(
            sources(text, "docker.io"), [.helper(name: "desktop", servers: ["https://index.docker.io/v1/"])])
        try expectEqual(
            sources(text, "reg.example"),
            [.helper(name: "desktop", servers: ["reg.example", "https://reg.example/v2/"])])
        let both = #"{"auths": {"a.example": {"auth": "YTpi"}}, "credsStore": "pass"}"#
        try expectEqual(
            sources(both, "a.example"), [.helper(name: "pass", servers: ["a.example"]), login("a", "b")])
    }

    @Test(arguments: [
        "{}", #"{"auths": {}}"#, #"{"auths": {"a.example": {"auth": ""}}}"#,
        #"{"auths": {"a.example": {"auth": "%%"}}}"#,
        #"{"auths": {"a.example": {"auth": "YWRh"}}}"#, #"{"auths": {"a.example": {"username": "ada"}}}"#,
    ])
    func `a file without a secret for it gives nothing`(text: String) throws {
        #expect(try sources(text, "a.example").isEmpty)
    }

    @Test func `a file that is another is an error`() {
        for text in ["", "[]", "auths: {}", #"{"auths": []}"#] {
            #expect(throws: (any Error).self) { try sources(text, "a.example") }
        }
    }
}

@Suite struct CredentialHelperTests {
    @Test func `a helper is asked on its input and answers in JSON`() throws {
        let script =
            #"read server; printf '{"ServerURL":"%s","Username":"ada","Secret":"s"}' "$server"; cat >/dev/null"#
        let output = try CredentialProgram.run(["/bin/sh", "-c", script], input: "reg.example", limit: .seconds(30))
        #expect(String(decoding: output, as: UTF8.self).contains(#""ServerURL":"reg.example""#))
        expectEqual(CredentialProgram.parse(output), RegistryLogin(username: "ada", secret: Secret("s")))
        expectEqual(CredentialProgram.parse(Array("credentials not found in native keychain\n".utf8)), nil)
        expectEqual(CredentialProgram.parse(Array(#"{"Username":"","Secret":""}"#.utf8)), nil)
    }

    @Test func `one that does not answer is ended, one that is not there is named`() {
        let began = ContinuousClock.now
        let slow = #expect(throws: CLIError.self) {
            try CredentialProgram.run(["/bin/sleep", "600"], input: "reg.example", limit: .milliseconds(100))
        }
        expectEqual(slow?.exit, .timeout)
        expectEqual(slow?.message.contains("/bin/sleep"), true)
        #expect(ContinuousClock.now - began < .seconds(60))
        let absent = #expect(throws: CLIError.self) {
            try CredentialProgram.login("hivemind-test-absent", server: "reg.example")
        }
        expectEqual(absent?.message.contains("docker-credential-hivemind-test-absent"), true)
        #expect(throws: CLIError.self) { try CredentialProgram.login("../x", server: "reg.example") }
    }
}
