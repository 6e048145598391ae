// SPDX-License-Identifier: Apache-2.0

/// Images built by scripts/demo-image; each does one thing.
public enum TestImage: String, Sendable {
    /// HTTP on 8080: `hello <version> from <hostname>` and, with a volume on /data, `visits <n>`.
    case hello
    /// Prints `line 1`, `line 2`, … every `INTERVAL` seconds (0.05), `LINES_MAX` of them (0: without end).
    case writer
    /// Prints `sleeping as <uid>:<gid>` and waits for SIGTERM.
    case sleeper
    /// Prints a line to each stream and exits with `EXIT_CODE` (3).
    case crash
    /// Runs as user `app` (1000) with `VOLUME /data`, owned by it and holding seed.txt; writes /data/written.
    case owner
    /// Fills 1 GiB of memory at once in its first process.
    case oom
    /// A Redis that has written a change to its volume at /data before it answers.
    case redis

    /// Writes an archive for `image import`. Costs about a second.
    /// - Parameters:
    ///   - name: of its repository; nil for `hivemind/<kind>`.
    ///   - format: `oci` or `docker`.
    public func archive(
        name: String? = nil, tag: String = "1.0", format: String = "oci", to path: String
    ) async throws {
        let arguments =
            ["--kind", rawValue, "--tag", tag, "--format", format, "--output", path]
            + (name.map { ["--name", $0] } ?? [])
        try await Shell.run(["python3", Repository.script("demo-image")] + arguments).checked()
    }
}

/// A docker-registry on loopback of one namespace, where a daemon of that namespace finds it without TLS.
public struct TestRegistry: Sendable {
    public let namespace: TestNamespace
    public let port: Int
    public var address: String { "127.0.0.1:\(port)" }
    private let process: ChildProcess

    /// User and password of a registry that `wantsLogin`.
    public static let login = (user: "ada", password: "open sesame")

    /// - Parameter wantsLogin: a second one, on port 5001, with the images of the first.
    public init(
        in namespace: TestNamespace, directory: TemporaryDirectory, wantsLogin: Bool = false
    ) async throws {
        self.namespace = namespace
        port = wantsLogin ? 5001 : 5000
        var entrance = ""
        if wantsLogin {
            let accounts = try directory.write(
                "\(Self.login.user):$2b$05$Zq3vY8nKxT1mWc5LrBd7eu3s69UfGXl0KFVZ8qsMeOqXNKdhaXP5m\n", to: "htpasswd")
            entrance = "auth: {htpasswd: {realm: test, path: \(accounts)}}"
        }
        let configuration = try directory.write(
            """
            version: 0.1
            \(entrance)
            log: {level: warn}
            storage:
              filesystem: {rootdirectory: \(directory.file("registry"))}
              delete: {enabled: true}
            http: {addr: "127.0.0.1:\(port)"}
            """, to: "registry\(port).yml")
        let command = namespace.prefix + ["docker-registry", "serve", configuration]
        process = try ChildProcess(command, log: directory.file("registry\(port).log"))
        let question = [
            "curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", "http://\(address)/v2/",
        ]
        try await eventually("the registry answers") {
            try await namespace.run(question).text == (wantsLogin ? "401" : "200")
        }
    }

    /// - Returns: the reference to deploy, `127.0.0.1:5000/hivemind/<kind>:<tag>`.
    public func push(_ image: TestImage, tag: String = "1.0") async throws -> String {
        let script = ["python3", Repository.script("demo-image"), "--kind", image.rawValue, "--tag", tag]
        try await namespace.run(script + ["--push", address]).checked()
        return "\(address)/hivemind/\(image.rawValue):\(tag)"
    }

    public func stop() async throws { try await process.kill9() }
}
