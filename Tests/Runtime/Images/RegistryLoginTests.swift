// SPDX-License-Identifier: Apache-2.0
import Expectations
import HTTPClient
import Model
import Synchronization
import Testing

@testable import ContainerRuntime

/// What registries want to see, and whom it is shown.
@Suite struct RegistryLoginTests {
    private let book = LoginBook()
    private let ada = RegistryLogin(username: "ada", secret: Secret("open sesame"))

    private func client(_ settings: RegistrySettings = RegistrySettings()) -> RegistryClient {
        let client = RegistryClient(http: HTTPClient(), settings: settings)
        client.useLogins { [book] in try book.find($0, refused: $1) }
        return client
    }

    private func fetch(_ client: RegistryClient, _ image: String) async throws {
        let reference = try ImageReference(image)
        _ = try await client.manifest(of: reference, key: reference.manifestKey)
    }

    private func refusal(_ client: RegistryClient, _ image: String) async -> ImageError? {
        await #expect(throws: ImageError.self) { try await fetch(client, image) }
    }

    @Test(arguments: [RegistryMock.Entrance.basic, .bearer])
    func `a registry is shown the cluster's login when it asks, and no more once that is gone`(
        entrance: RegistryMock.Entrance
    ) async throws {
        let registry = try RegistryMock(entrance)
        defer { registry.stop() }
        let client = client()
        let image = "\(registry.host)/team/app:1"
        let stranger = await refusal(client, image)
        expectEqual(stranger?.reason.code, .registryDenied)
        expectEqual(stranger?.registryWithoutLogin, registry.host)
        expectEqual(stranger?.reason.hint?.contains("hivemind registry login \(registry.host)"), true)

        book[registry.host] = ada
        try await fetch(client, image)
        let count = registry.server.requests.count
        try await fetch(client, image)
        expectEqual(registry.server.requests.count, count + 1, "what was given is used again")

        book[registry.host] = nil
        await expectEqual(refusal(client, image)?.registryWithoutLogin, registry.host)
    }

    @Test func `an identity token is exchanged, and stands in no address`() async throws {
        let registry = try RegistryMock(.bearer)
        defer { registry.stop() }
        book[registry.host] = RegistryLogin(
            username: RegistryLogin.tokenUser, secret: Secret(RegistryMock.identityToken))
        try await fetch(client(), "\(registry.host)/team/app:1")
        let exchange = try #require(registry.server.requests.first { $0.path.hasPrefix("/token") })
        expectEqual(exchange.method, "POST")
        expectEqual(exchange.path, "/token")
        #expect(String(decoding: exchange.body, as: UTF8.self).contains("scope=repository%3Ateam%2Fapp%3Apull"))
    }

    @Test(arguments: [RegistryMock.Entrance.basic, .bearer])
    func `a login that is refused is asked for anew, and then named`(entrance: RegistryMock.Entrance) async throws {
        let registry = try RegistryMock(entrance)
        defer { registry.stop() }
        let client = client()
        book[registry.host] = ada
        try await fetch(client, "\(registry.host)/team/app:1")
        registry.change("ada", password: "another")
        // A token that was given before may be good for a while.
        let error = await refusal(client, "\(registry.host)/team/other:1")
        #expect(
            error?.reason.code == .registryDenied && error?.registryWithoutLogin == nil, "\(String(describing: error))")
        expectEqual(error?.reason.message.contains("`ada`"), true)
        expectEqual(book.asked.last, "\(registry.host) refused")
        book[registry.host] = RegistryLogin(username: "ada", secret: Secret("another"))
        try await fetch(client, "\(registry.host)/team/other:1")
    }

    @Test func `a login that is good no more keeps nobody from what is public`() async throws {
        let registry = try RegistryMock(.bearer)
        defer { registry.stop() }
        let client = client()
        book[registry.host] = RegistryLogin(username: "ada", secret: Secret("old"))
        try await fetch(client, "\(registry.host)/public/app:1")
        // Nor does one that cannot be opened now; what is not public is tried again then.
        book.fail(Reason(.registryUnreachable, "nobody opens it"))
        try await fetch(client, "\(registry.host)/public/app:1")
        let reference = try ImageReference("\(registry.host)/team/app:1")
        let error = await #expect(throws: ImageError.self) {
            _ = try await client.manifest(of: reference, key: "1", attempts: 1)
        }
        expectEqual(error?.isTransient, true)
        expectEqual(error?.reason.message.contains("nobody opens it"), true)
        expectEqual(error?.registryWithoutLogin, nil)
    }

    @Test(arguments: RegistryMock.Entrance.allCases)
    func `a login is tried before it is kept`(entrance: RegistryMock.Entrance) async throws {
        let registry = try RegistryMock(entrance)
        defer { registry.stop() }
        let client = client()
        try await client.check(ada, for: registry.host)
        let wrong = RegistryLogin(username: "ada", secret: Secret("wrong"))
        // One that asks for nothing takes everything.
        guard entrance != .open else { return try await client.check(wrong, for: registry.host) }
        let error = await #expect(throws: ImageError.self) { try await client.check(wrong, for: registry.host) }
        expectEqual(error?.reason.code, .registryDenied)
        expectEqual(error?.reason.message.contains("`ada`"), true)
        expectEqual(error.map { "\($0)".contains("wrong") }, false)
    }

    @Test func `what is not a registry stores no login`() async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(404) }
        defer { server.stop() }
        let error = await #expect(throws: ImageError.self) { try await client().check(ada, for: server.host) }
        expectEqual(error?.reason.message.contains("does not respond like an image registry"), true)
    }

    @Test func `a mirror is asked first and never shown the registry's login`() async throws {
        let (mirror, registry) = (try RegistryMock(.basic), try RegistryMock(.basic))
        defer {
            mirror.stop()
            registry.stop()
        }
        let client = client(RegistrySettings(mirrors: [registry.host: ["http://\(mirror.host)"]]))
        book[registry.host] = ada
        try await fetch(client, "\(registry.host)/team/app:1")
        expectEqual(mirror.server.requests.map { $0.headers["authorization"] }, [nil])
        let count = registry.server.requests.count
        // With a login of its own it is enough.
        book[mirror.host] = ada
        try await fetch(client, "\(registry.host)/team/app:1")
        expectEqual(registry.server.requests.count, count)
    }

    @Test func `a mirror that is away is left alone for a while, one that gives something else is not believed`()
        async throws
    {
        let registry = try RegistryMock(.open)
        defer { registry.stop() }
        let asked = Mutex(0)
        let broken = try HTTPTestServer { _, connection in
            asked.withLock { $0 += 1 }
            connection.answer(503)
        }
        let liar = try HTTPTestServer { _, connection in connection.answer(200, [:], Array("{}".utf8)) }
        defer {
            broken.stop()
            liar.stop()
        }
        let client = client(
            RegistrySettings(mirrors: [registry.host: ["http://\(broken.host)", "http://\(liar.host)"]]))
        let reference = try ImageReference("\(registry.host)/team/app:1")
        for _ in 0..<3 {
            let found = try await client.manifest(of: reference, key: Digest.of(RegistryMock.manifest))
            expectEqual(found.bytes, RegistryMock.manifest)
        }
        expectEqual(asked.withLock { $0 }, 1)
    }
}

/// What is made of an answer, and of a wish to be left alone.
@Suite struct RegistryRefusalTests {
    private static let now = Timestamp("2026-03-01T12:00:00Z") ?? Timestamp(milliseconds: 0)

    @Test(
        arguments: [
            ("120", 120), (" 0 ", 0), ("Sun, 01 Mar 2026 12:02:30 GMT", 150), ("Sun, 01 Mar 2026 11:00:00 GMT", 0),
            ("Mon, 2 Mar 2026 12:00:00 GMT", 86_400), ("soon", nil), ("", nil), ("-5", nil), ("Sun, 01 Foo 2026", nil),
            ("99999999999999999999", Int.max),
        ] as [(String, Int?)])
    func `Retry-After is seconds or a date`(header: String, seconds: Int?) {
        expectEqual(RetryAfter.seconds(header, now: Self.now), seconds)
    }

    private func error(
        _ status: Int, image: String = "reg.example/team/app:1", retryAfter: Int? = nil,
        visitor: RegistryVisitor = RegistryVisitor()
    ) throws -> ImageError {
        let reference = try ImageReference(image)
        return RegistryRefusal(
            registry: reference.registry, status: status, said: "WHY: because", retryAfterSeconds: retryAfter,
            visitor: visitor
        ).error("manifest 1", of: reference)
    }

    @Test(
        arguments: [
            (400, .registryDenied, "is an image registry"),
            (401, .registryDenied, "hivemind registry login reg.example"),
            (403, .registryDenied, "hivemind registry login reg.example"),
            (404, .imageNotFound, "check the name and tag"),
            (429, .registryUnreachable, "wait and try again"), (500, .registryUnreachable, "on the registry's side"),
            (503, .registryUnreachable, "try again later"),
        ] as [(Int, Reason.Code, String)])
    func `each refusal says what to do`(status: Int, code: Reason.Code, hint: String) throws {
        let error = try error(status)
        #expect(error.reason.code == code && error.reason.hint?.contains(hint) == true, "\(error)")
        #expect(error.reason.message.contains("because") && error.reason.message.contains("\(status)"))
        expectEqual(error.isTransient, (status >= 429))
        expectEqual((error.registryWithoutLogin != nil), [401, 403].contains(status))
    }

    @Test func `against the limit of Docker Hub a login helps, to whoever has none`() throws {
        let anybody = try error(429, image: "nginx", retryAfter: 90)
        expectEqual(anybody.reason.hint?.contains("hivemind registry login docker.io"), true)
        expectEqual(anybody.reason.hint?.contains("wait 90 s"), true)
        expectEqual(anybody.retryAfterSeconds, 90)
        let known = try error(429, image: "nginx", visitor: RegistryVisitor(user: "ada"))
        expectEqual(known.reason.hint?.contains("registry login"), false)
    }

    @Test func `a registry whose host nobody knows is told from one that is away`() throws {
        let registry = RegistryClient(http: HTTPClient())
        let reference = try ImageReference("registry.example/a/b:1")
        let source = registry.sources.settings.source(of: reference.registry)
        // As libcurl numbers them: no address for the name, and nobody there.
        for (code, isUnknown) in [(6, true), (7, false)] as [(UInt32, Bool)] {
            let fault = HTTPError(code: .couldNotConnect, message: "no", curlCode: code)
            expectEqual(registry.unreachable(fault, reference, source).isHostUnknown, isUnknown)
        }
    }

    @Test func `a registry that wants to be left alone for long is not asked again`() async throws {
        let server = try HTTPTestServer { _, connection in connection.answer(429, ["Retry-After": "3600"]) }
        defer { server.stop() }
        let reference = try ImageReference("\(server.host)/a/b:1")
        let error = await #expect(throws: ImageError.self) {
            _ = try await RegistryClient(http: HTTPClient()).manifest(of: reference, key: "1")
        }
        expectEqual(error?.reason.hint?.contains("wait 3600 s"), true)
        expectEqual(server.requests.count, 1)
    }
}
