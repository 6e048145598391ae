// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import HTTPTypes
import Logging
import Model
import NIOCore
import NIOPosix
import ServiceLifecycle
import Store
import Synchronization
import TestSupport
import Testing

@testable import AppManagement
@testable import Backend
@testable import DaemonSupport
@testable import HTTPAPI
@testable import Replication

/// The API on TCP, with real TLS on loopback and `curl` as the client.
@Suite(.enabled(if: Host.program("curl") != nil, "needs curl")) struct APIIdentityTests {
    private let issued = IssuedTokens()

    /// Tokens of a test, by what they are.
    private struct IssuedTokens: Sendable {
        let viewer = Self.make(1), worker = Self.make(2), admin = Self.make(3)
        let bound = Self.make(4), expired = Self.make(5), stranger = Self.make(6)

        private static func make(_ byte: UInt8) -> APIToken? {
            APIToken(
                identity: [UInt8](repeating: byte, count: APIToken.identityBytes),
                secret: [UInt8](repeating: byte &* 7, count: APIToken.secretBytes))
        }

        func register(on node: SimulatedNode) async throws {
            func put(_ token: APIToken?, _ role: APIRole, namespace: String? = nil, life: Int64 = 3_600_000)
                async throws
            {
                try await node.putToken(
                    try #require(token), name: "\(role)", role: role, namespace: namespace, lifeMilliseconds: life)
            }
            try await put(viewer, .viewer)
            try await put(worker, .operator)
            try await put(admin, .admin)
            try await put(bound, .operator, namespace: "shop")
            try await put(expired, .admin, life: -1_000)
        }
    }

    private struct Listener: Sendable {
        var port: Int
        var directory: TemporaryDirectory
        var node: SimulatedNode
        var recorder: PeerRecorder

        struct Answer: Sendable {
            var status: Int
            var text: String
            var problem: Problem? { try? JSON.decode(Problem.self, from: Data(text.utf8)) }
            func json<Value: Decodable>(_ type: Value.Type) throws -> Value {
                try JSON.decode(type, from: Data(text.utf8))
            }
        }

        func request(
            _ method: String, _ target: String, token: String? = nil, body: String? = nil, _ more: String...
        ) async throws -> Answer {
            var arguments = [
                "curl", "-sS", "-m", "20", "--noproxy", "*", "--tlsv1.3", "--cacert", directory.file("ca.pem"),
                "--resolve", "n1:\(port):127.0.0.1", "-X", method, "-w", "\n%{http_code}",
                "https://n1:\(port)\(target)",
            ]
            if let token { arguments += ["-H", "Authorization: Bearer \(token)"] }
            if let body { arguments += ["-H", "Content-Type: application/json", "--data-binary", body] }
            let output = try await Shell.run(arguments + more).checked().stdout
            let lines = output.split(separator: "\n", omittingEmptySubsequences: false)
            return Answer(
                status: Int(lines.last ?? "") ?? 0, text: lines.dropLast().joined(separator: "\n"))
        }
    }

    private func withListener(
        limits: RequestLimits = RequestLimits(), handler: TestHandler? = nil,
        _ body: @Sendable (Listener) async throws -> Void
    ) async throws {
        // A node has a certificate authority to publish only when it is told to listen. Its own listener is not started.
        let address = try #require(ListenAddress("127.0.0.1:4483"))
        try await withSimulatedNode(SimulatedNode.Options(configure: { $0.listen = address })) { node in
            try await issued.register(on: node)
            let directory = try node.directory.subdirectory("listener")
            let recorder = PeerRecorder(), port = Noted<Int?>(nil)
            try Spool(dataDirectory: directory.path, limits: limits).prepare()
            let listener = TLSListener(
                address: PeerAddress(host: "127.0.0.1", port: 0), dataDirectory: directory.path,
                routes: try node.routes(replacing: handler), node: node.backend,
                certificates: try await issueCertificates(of: node.backend.identity, in: directory),
                eventLoopGroup: MultiThreadedEventLoopGroup.singleton,
                logger: Logger(label: "test") { _ in RecordingLog(recorder: recorder) }, limits: limits,
                metrics: APIMetrics(), onListening: { port.value = $0 })
            try await withServices([.init(service: listener, successTerminationBehavior: .gracefullyShutdownGroup)]) {
                _ in
                let port: Int = try await eventually("the listener has a port") { port.value }
                try await body(Listener(port: port, directory: directory, node: node, recorder: recorder))
            }
        }
    }

    /// Writes the certificates of the node `n1` and of `gone`, which is not in the cluster.
    private func issueCertificates(of identity: NodeIdentity, in directory: TemporaryDirectory) async throws
        -> PeerCertificates
    {
        let authority = try CertificateAuthority.make(clusterID: identity.clusterID, now: Date())
        try directory.write(authority.certificateText, to: "ca.pem")
        for (name, id) in [("n1", identity.id.raw), ("gone", "gone-id")] {
            let request = try CertificateRequest(name: name)
            let subject = CertificateAuthority.Subject(name: name, node: id, clusterID: identity.clusterID)
            let certificate = try authority.issue(request.request, to: subject, now: Date())
            try directory.write(try CertificateAuthority.text(of: certificate), to: "\(name).pem")
            try directory.write(try request.keyText, to: "\(name).key")
        }
        return try await PeerCertificates.load(
            CertificateFiles(
                authority: directory.file("ca.pem"), certificate: directory.file("n1.pem"),
                key: directory.file("n1.key")), name: "n1")
    }

    /// Whatever it has open ends then, as a program in a container.
    @Test func `a client that vanishes is noticed`() async throws {
        try await withListener { listener in
            let client = try await ClientBootstrap(group: MultiThreadedEventLoopGroup.singleton)
                .connect(host: "127.0.0.1", port: listener.port).get()
            let digits = String(listener.port, radix: 16, uppercase: true)
            let port = ":" + String(repeating: "0", count: 4 - digits.count) + digits
            try await eventually("the kernel asks for signs of life") {
                let table = try await Shell.run(["cat", "/proc/net/tcp"]).checked().stdout
                return table.split(separator: "\n").contains { line in
                    let words = line.split(separator: " ")
                    return words.count > 5 && words[1].hasSuffix(port) && words[3] == "01" && words[5].hasPrefix("02:")
                }
            }
            try await client.close()
        }
    }

    // MARK: - Who

    @Test func `without a token only what is for anybody is answered`() async throws {
        try await withListener { listener in
            for target in ["/health", "/ready", "/version", "/v1/authority", "/v1/schema/app"] {
                try await expectEqual(listener.request("GET", target).status, 200, "\(target)")
            }
            for (method, target) in [
                ("GET", "/v1/apps"), ("GET", "/metrics"), ("POST", "/v1/query"), ("GET", "/v1/whoami"),
            ] {
                let answer = try await listener.request(method, target)
                #expect(answer.status == 401 && answer.problem?.code == .unauthenticated, "\(target): \(answer)")
                expectEqual(answer.problem?.detail.contains("no token"), true)
                expectEqual(answer.problem?.hint?.contains("auth token create"), true)
            }
        }
    }

    @Test func `a token that is malformed, unknown or expired is refused by name, and nothing of it is logged`()
        async throws
    {
        let (viewer, expired, stranger) = (
            try #require(issued.viewer), try #require(issued.expired), try #require(issued.stranger)
        )
        // The id of one token with the secret of another.
        let mixed = "hm_\(viewer.id)_\(Base32.text(stranger.secret))"
        let cases = [
            ("nonsense", "malformed"), (String(viewer.text.dropLast(3)), "malformed"), ("", "malformed"),
            ("hmj_0123", "malformed"), (String(repeating: "x", count: 4_000), "malformed"),
            (stranger.text, "unknown token"), (mixed, "unknown token"), (expired.text, "expired at"),
        ]
        try await withListener { listener in
            for (token, says) in cases {
                let answer = try await listener.request("GET", "/v1/apps", token: token)
                expectEqual(answer.status, 401, "\(token): \(answer)")
                expectEqual(answer.problem?.detail.contains(says), true, "\(token): \(answer)")
                expectEqual(answer.problem?.hint?.isEmpty, false)
            }
            let log = listener.recorder.log
            #expect(log.contains { $0.contains("request denied") && $0.contains("from=127.0.0.1") })
            // The same from the same once a minute, however often it comes.
            expectEqual(log.filter { $0.contains("request denied") }.count, 1)
            for secret in [viewer.secret, expired.secret, stranger.secret] {
                #expect(!log.contains { $0.contains(Base32.text(secret)) })
            }
        }
    }

    @Test func `a good token says who it is, until it is revoked`() async throws {
        let (worker, admin) = (try #require(issued.worker), try #require(issued.admin))
        try await withListener { listener in
            let who = try await listener.request("GET", "/v1/whoami", token: worker.text).json(IdentityView.self)
            #expect(who.kind == "token" && who.token == worker.id && who.role == "operator" && who.expiresAt != nil)
            // Upper case and look-alikes are the same token: it may have been read out.
            let shouted = "hm_\(worker.id.uppercased())_\(Base32.text(worker.secret).uppercased())"
            try await expectEqual(listener.request("GET", "/v1/apps", token: shouted).status, 200)
            try await expectEqual(listener.request("DELETE", "/v1/tokens/\(worker.id)", token: admin.text).status, 204)
            try await expectEqual(listener.request("GET", "/v1/apps", token: worker.text).status, 401)
        }
    }

    @Test func `a stream without an end goes on as long as its token is good`() async throws {
        let (worker, admin) = (try #require(issued.worker), try #require(issued.admin))
        var limits = RequestLimits()
        (limits.bookmark, limits.recheck) = (.milliseconds(50), .milliseconds(50))
        try await withListener(limits: limits) { listener in
            let path = listener.directory.file("events")
            let stream = Task {
                try await listener.request("GET", "/v1/events", token: worker.text, body: nil, "-N", "-o", path)
            }
            try await eventually("it says something") {
                (FileManager.default.contents(atPath: path)?.count ?? 0) > 0
            }
            try await expectEqual(listener.request("DELETE", "/v1/tokens/\(worker.id)", token: admin.text).status, 204)
            do {
                Issue.record("the body is left unfinished, not ended: \(try await stream.value)")
            } catch { #expect(!"\(error)".contains("timed out"), "\(error)") }
        }
    }

    @Test func `the certificate of a node is an admin's, that of a removed one or of another cluster is none`()
        async throws
    {
        try await withListener { listener in
            func with(_ name: String) async throws -> Listener.Answer {
                try await listener.request(
                    "GET", "/v1/tokens", token: nil, body: nil, "--cert", listener.directory.file("\(name).pem"),
                    "--key", listener.directory.file("\(name).key"))
            }
            try await expectEqual(with("n1").status, 200)
            let gone = try await with("gone")
            #expect(gone.status == 401 && gone.problem?.detail.contains("does not identify a node") == true, "\(gone)")
            let identity = listener.node.backend.identity
            let foreign = try CertificateAuthority.make(clusterID: identity.clusterID, now: Date())
            let request = try CertificateRequest(name: "n1")
            let certificate = try foreign.issue(
                request.request,
                to: CertificateAuthority.Subject(name: "n1", node: identity.id.raw, clusterID: identity.clusterID),
                now: Date())
            try listener.directory.write(try CertificateAuthority.text(of: certificate), to: "foreign.pem")
            try listener.directory.write(try request.keyText, to: "foreign.key")
            // The handshake ends it.
            await #expect(throws: (any Error).self) { _ = try await with("foreign") }
        }
    }

    // MARK: - What

    @Test func `a viewer reads, an operator runs apps, an admin does everything, each refusal says who may`()
        async throws
    {
        let (viewer, worker, admin) = (
            try #require(issued.viewer), try #require(issued.worker), try #require(issued.admin)
        )
        let spec = #"{"services":[{"name":"web","image":"nginx"}]}"#
        try await withListener { listener in
            for token in [viewer, worker, admin] {
                try await expectEqual(listener.request("GET", "/v1/apps", token: token.text).status, 200)
                let query = try await listener.request(
                    "POST", "/v1/query", token: token.text, body: #"{"sql":"select 1"}"#)
                expectEqual(query.status, 200)
            }
            let deploy = try await listener.request("PUT", "/v1/apps/web", token: viewer.text, body: spec)
            #expect(
                deploy.status == 403 && deploy.problem?.detail.contains("an operator or an admin") == true, "\(deploy)")
            expectEqual(deploy.problem?.hint?.contains("--role operator"), true)
            #expect(try await Apps(listener.node.backend).apps(namespace: nil).items.isEmpty, "nothing changed")
            try await expectEqual(listener.request("PUT", "/v1/apps/web", token: worker.text, body: spec).status, 202)
            for (method, target) in [
                ("GET", "/v1/tokens"), ("DELETE", "/v1/nodes/n1"), ("POST", "/v1/snapshots"), ("POST", "/v1/backup"),
                ("POST", "/v1/cluster/tokens"), ("POST", "/v1/cluster/restores"),
            ] {
                let answer = try await listener.request(method, target, token: worker.text)
                #expect(
                    answer.status == 403 && answer.problem?.detail.contains("an admin") == true, "\(target): \(answer)")
            }
            let pin = try await listener.request(
                "PATCH", "/v1/nodes/n1", token: worker.text, body: #"{"role":"voter"}"#)
            expectEqual(pin.status, 403, "\(pin)")
            let drain = try await listener.request(
                "PATCH", "/v1/nodes/n9", token: worker.text, body: #"{"availability":"drained"}"#)
            expectEqual(drain.status, 404, "may, but there is none: \(drain)")
            try await expectEqual(listener.request("GET", "/v1/tokens", token: admin.text).status, 200)
        }
    }

    @Test func `a token of a namespace works in it, and nowhere else`() async throws {
        let bound = try #require(issued.bound)
        let spec = #"{"services":[{"name":"web","image":"nginx"}]}"#
        let host =
            #"{"services":[{"name":"web","image":"nginx","mounts":[{"type":"bind","source":"/etc","target":"/e"}]}]}"#
        let strong = #"{"services":[{"name":"web","image":"nginx","capabilities_add":["sys_admin"]}]}"#
        try await withListener { listener in
            func ask(_ method: String, _ target: String, _ body: String? = nil) async throws -> Listener.Answer {
                try await listener.request(method, target, token: bound.text, body: body)
            }
            // Without a namespace its own is meant.
            try await expectEqual(ask("PUT", "/v1/apps/web", spec).status, 202)
            try await expectEqual(Apps(listener.node.backend).apps(namespace: nil).items.map(\.namespace), ["shop"])
            try await expectEqual(ask("GET", "/v1/apps?namespace=shop").status, 200)
            for (method, target, body) in [
                ("GET", "/v1/apps?namespace=default", nil), ("PUT", "/v1/apps/web?namespace=default", spec),
                ("POST", "/v1/query", #"{"sql":"select 1"}"#), ("GET", "/v1/system/df", nil),
                ("GET", "/v1/why/node/n1", nil),
                ("PATCH", "/v1/nodes/n1", "{}"), ("GET", "/metrics", nil), ("PUT", "/v1/apps/web", host),
                ("PUT", "/v1/apps/web", strong),
            ] {
                let answer = try await ask(method, target, body)
                #expect(
                    answer.status == 403 && answer.problem?.detail.contains("`shop`") == true, "\(target): \(answer)")
            }
            try await expectEqual(ask("GET", "/v1/nodes").status, 200)
            try await expectEqual(ask("GET", "/v1/metrics/range?name=hivemind_node_load_1m").status, 403)
            try await expectEqual(ask("GET", "/v1/metrics/range?name=cpu_percent&namespace=default").status, 403)
            try await expectEqual(ask("GET", "/v1/metrics/range?name=cpu_percent").status, 200)
            // Nodes, and the apps and operations of another namespace, are as if they were not there.
            let other = AppSpec(key: ObjectKey(name: "other"), services: [ServiceSpec(name: "other", image: "nginx")])
            let operation = try #require(
                try await Deployer(listener.node.backend).putApp(other).operation)
            let range = "/v1/metrics/range?name=cpu_percent&target="
            try await expectEqual(ask("GET", "\(range)web").status, 200)
            for target in ["\(range)n1", "\(range)other", "/v1/operations/\(operation)"] {
                try await expectEqual(ask("GET", target).status, 404, "\(target)")
                try await expectEqual(
                    listener.request("GET", target, token: issued.worker?.text).status, 200, "\(target)")
            }
        }
    }

    @Test func `whether one may is answered before one tries`() async throws {
        let (viewer, bound) = (try #require(issued.viewer), try #require(issued.bound))
        try await withListener { listener in
            func can(_ token: APIToken, _ query: String) async throws -> Listener.Answer {
                try await listener.request("GET", "/v1/can-i?\(query)", token: token.text)
            }
            #expect(try await can(viewer, "verb=list&kind=apps").json(PermissionView.self).allowed)
            let refused = try await can(viewer, "verb=deploy&kind=app").json(PermissionView.self)
            #expect(!refused.allowed)
            expectEqual(refused.reason?.contains("an operator"), true)
            #expect(try await can(bound, "verb=deploy&kind=app").json(PermissionView.self).allowed)
            #expect(try await !can(bound, "verb=deploy&kind=app&namespace=x").json(PermissionView.self).allowed)
            for query in ["verb=fly&kind=app", "verb=get&kind=moon", ""] {
                try await expectEqual(can(viewer, query).status, 400, "\(query)")
            }
        }
    }

    @Test func `uploads and streams work over TLS, and an upload of a stranger is not stored`() async throws {
        let worker = try #require(issued.worker)
        let bytes = 3 << 20
        let files = ImportedFiles()
        try await withListener(handler: files.handler) { listener in
            let archive = try listener.directory.write(String(repeating: "x", count: bytes), to: "a.tar")
            let stranger = try await listener.request("POST", "/v1/images/import?name=app:1", body: "@\(archive)")
            expectEqual(stranger.status, 401, "\(stranger)")
            #expect(files.sizes.isEmpty)
            let taken = try await listener.request(
                "POST", "/v1/images/import?name=app:1", token: worker.text, body: "@\(archive)")
            #expect(taken.status == 200 && files.sizes == [bytes], "\(taken)")
            try await listener.node.deployWebWithLines()
            let lines = try await listener.request("GET", "/v1/apps/web/logs", token: worker.text)
            #expect(lines.status == 200 && lines.text.contains("line 3"), "\(lines)")
        }
    }

    // MARK: - Bounds

    @Test func `long heads and clients that do not come to an end are cut off`() async throws {
        var limits = RequestLimits()
        limits.idle = .milliseconds(300)
        try await withListener(limits: limits) { listener in
            let long = try await Shell.run([
                "curl", "-sS", "-m", "20", "--noproxy", "*", "-k", "https://127.0.0.1:\(listener.port)/health", "-H",
                "X-Long: \(String(repeating: "a", count: 40_000))", "-o", "/dev/null", "-w", "%{http_code}",
            ])
            #expect(!long.succeeded || Int(long.stdout) ?? 0 >= 400, "\(long)")
            // TCP without TLS, and TLS without a request.
            let silent = try await RawPeer.dial(listener.port, nil)
            #expect(await eventually { silent.seen.withLock { $0.isClosed } })
            // On a busy machine the short limit can also cut off this client.
            #expect(await eventually { (try? await listener.request("GET", "/health").status) == 200 })
        }
    }
}

@Suite struct AuthorizationTests {
    @Test func `every path that changes something is refused to a viewer, and every path is known`() async throws {
        let routes = try await allRoutes().routes
        let viewer = Caller(kind: .token, name: "v", role: .viewer)
        var open: [String] = []
        for route in routes {
            let (verb, kind) = (route.verb, route.kind)
            if route.isPublic {
                open.append("\(route.method.rawValue) \(route.parts)")
                continue
            }
            #expect(kind != .other, "\(route.method) \(route.parts) is in no row of the table")
            if verb == .write {
                #expect(throws: Problem.self) { try Authorization.judge(viewer, route, namespace: nil) }
            }
            try Authorization.judge(.root, route, namespace: nil)
        }
        // Health, readiness, version, the authority, what became of a cluster, what a machine says that is to join, and
        // what a node says whose certificate opens nothing; what an app is made of; the page, its files, and the ways in and
        // out of it; seven steps of single sign-on; the webhook of a git source.
        expectEqual(open.count, 24, "\(open)")
    }

    @Test func `a token does lacks the permissions it was made without, and gives them to no container`() async throws {
        var caller = Caller(kind: .token, name: "ci", token: "t", role: .operator)
        caller.without = [.secret, .forward]
        let service = ServiceSpec(name: "web", image: "web:1")
        let key = ObjectKey(namespace: "team", name: "web")
        try Authorization.judge(caller, .write, .app, namespace: nil)
        try Authorization.judge(caller, .write, .exec, namespace: nil)
        try Authorization.judge(caller, AppSpec(key: key, services: [service]))
        for kind in [Authorization.Kind.secret, .forward] {
            let refusal = #expect(throws: Problem.self) {
                try Authorization.judge(caller, .read, kind, namespace: nil)
            }
            expectEqual(refusal?.detail.contains("lacks the permission `\(kind.rawValue)`"), true)
        }
        var (curious, strong) = (service, service)
        curious.secrets = [FileSpec(name: "db", target: "/run/secrets/db")]
        strong.identity = .operator
        for spec in [curious, strong] {
            let app = AppSpec(key: key, services: [spec])
            #expect(throws: Problem.self) { try Authorization.judge(caller, app) }
            try Authorization.judge(.root, app)
        }
        // What a session is for is judged when its body was read: ports do not take the right to programs.
        caller.without = [.exec]
        let routes = try await allRoutes().routes
        let session = try #require(routes.first { $0.kind == .exec })
        try Authorization.judge(caller, session, namespace: nil)
        try Authorization.judge(caller, .write, .forward, namespace: nil)
        #expect(throws: Problem.self) { try Authorization.judge(caller, .write, .exec, namespace: nil) }
    }

    @Test func `whoever is bound to a namespace gets neither devices nor processes of a node`() throws {
        var caller = Caller(kind: .token, name: "t", role: .operator)
        caller.namespace = "team"
        let wishes: [(inout ServiceSpec) -> Void] = [
            { $0.options = ContainerOptions(devices: [DeviceSpec(source: "nvidia.com/gpu=all")]) },
            { $0.resources.reservedDevices = [DeviceReservation(kind: "nvidia.com/gpu", count: 1)] },
            { $0.options = ContainerOptions(hostProcesses: true) },
            { $0.options = try? JSON.decode(ContainerOptions.self, from: Data(#"{"host_namespaces": ["ipc"]}"#.utf8)) },
            { $0.options = try? JSON.decode(ContainerOptions.self, from: Data(#"{"oom_score_adjustment": -1}"#.utf8)) },
            {
                $0.options = try? JSON.decode(
                    ContainerOptions.self, from: Data(#"{"device_cgroup_rules": ["a *:* r"]}"#.utf8))
            },
            { $0.options = ContainerOptions(unconfined: [.seccomp]) },
        ]
        for wish in wishes {
            var service = ServiceSpec(name: "web", image: "web:1")
            let key = ObjectKey(namespace: "team", name: "web")
            try Authorization.judge(caller, AppSpec(key: key, services: [service]))
            wish(&service)
            let app = AppSpec(key: key, services: [service])
            #expect(throws: Problem.self) { try Authorization.judge(caller, app) }
            try Authorization.judge(.root, app)
        }
    }

    @Test func `a token is read back from its text, and shown to nobody`() throws {
        let token = try #require(APIToken(identity: [1, 2, 3, 4, 5], secret: [UInt8](0..<20)))
        expectEqual(APIToken(token.text), token)
        #expect(token.text.hasPrefix("hm_\(token.id)_"))
        var dumped = ""
        dump(token, to: &dumped)
        for text in ["\(token)", dumped, String(reflecting: token)] {
            #expect(!text.contains(Base32.text(token.secret)), "\(text)")
        }
        for slip in [
            "", "hm_", "hm__", "hm_a_b", "\(token.text)0", String(token.text.dropLast()), "x\(token.text)",
            "\(token.text)_",
        ] {
            expectEqual(APIToken(slip), nil, "\(slip)")
        }
        expectEqual(APIToken(identity: [], secret: token.secret), nil)
    }
}
