// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FeatureAPI
import Model
import Testing

@Suite struct HelmOwnershipTests {
    private static let release: String = "/v1/helm-releases/shop"
    private static let service: String = #"{"name":"web","image":"web:1","replicas":0}"#
    private static let app: String = #"{"services":[\#(service)]}"#
    /// One object of each kind that has no label, with the request that creates it.
    private static let objects: [(kind: HelmObject.Kind, name: String, path: String, body: String)] = [
        (.app, "web", "/v1/apps/web", app),
        (.schedule, "a", "/v1/crons/a", #"{"schedule":"0 3 * * *","spec":{"service":{"name":"","image":"work:1"}}}"#),
        (.route, "a.example", "/v1/routes/a.example", #"{"app":"other","port":80,"https":"off"}"#),
        (.externalService, "pay", "/v1/external-services/pay", #"{"external":"pay.example.org:443"}"#),
        (.networkPolicy, "a", "/v1/network-policies/a", #"{"to":"other","from":["web"]}"#),
        (.networkDefault, "ingress", "/v1/network-default", #"{"default":"deny"}"#),
        (.config, "a", "/v1/configs/a", #"{"data":"x"}"#), (.secret, "a", "/v1/secrets/a", #"{"data":"x"}"#),
        (.resource, "Box/a", "/v1/resources/boxes/a", "{}"),
    ]
    private static let all: [HelmObject] = objects.map { HelmObject($0.kind, "default", $0.name) }

    private func send(_ method: String, _ path: String, _ body: String? = nil, to server: TestServer) async throws {
        let answer = try await server.request(method, path, body: body)
        try #require((200..<300).contains(answer.status), "\(method) \(path): \(answer.text)")
    }

    private func post(_ verb: String, _ body: some Encodable, to server: TestServer) async throws {
        let text = String(decoding: try JSON.encode(body), as: UTF8.self)
        try await send("POST", "\(Self.release)/\(verb)", text, to: server)
    }

    private func begin(_ action: HelmRelease.Action, after: Int, _ objects: [HelmObject] = []) -> HelmBegin {
        var request = HelmBegin(id: "lock", action: action, after: after)
        request.chart = HelmChart(name: "c", version: "1")
        request.content = HelmContent(
            manifest: Secret(""), values: Secret(""), allValues: Secret(""), notes: Secret(""))
        request.objects = objects
        return request
    }

    private func install(_ server: TestServer) async throws {
        try await send("PUT", "/v1/apps/other", Self.app, to: server)
        try await send(
            "PUT", "/v1/resource-definitions/boxes", #"{"kind":"Box","schema":{"type":"object"}}"#, to: server)
        try await post("begin", begin(.install, after: 0, Self.all), to: server)
        for object in Self.objects { try await send("PUT", object.path, object.body, to: server) }
        try await post("end", HelmEnd(id: "lock", objects: Self.all), to: server)
    }

    private func stored(_ server: TestServer) async throws -> HelmRelease {
        try await server.request("GET", Self.release).json(HelmRelease.self)
    }

    @Test func `an object that is deleted and created again is no longer the release's`() async throws {
        try await withServer { server async throws in
            try await install(server)
            try await expectEqual(stored(server).objects, Self.all)
            for object in Self.objects {
                if object.kind == .networkDefault {
                    try await send("PUT", object.path, #"{"default":"allow"}"#, to: server)
                } else {
                    try await send("DELETE", object.path, to: server)
                }
                if object.kind == .app {
                    #expect(await eventually { (try? await server.request("GET", object.path).status) == 404 })
                }
                try await send("PUT", object.path, object.body, to: server)
            }
            let release = try await stored(server)
            #expect(release.objects == [] && release.replaced == Self.all, "\(release.objects)")
            // A later operation does not make them its own again.
            try await post("begin", begin(.upgrade, after: 1), to: server)
            try await post("end", HelmEnd(id: "lock", failure: "failed"), to: server)
            try await expectEqual(stored(server).objects, [])
        }
    }

    @Test func `a request with limits loses permissions, and invalid limits are rejected`() async throws {
        try await withServer { server async throws in
            for (limits, status) in [
                ("role=viewer", 403), ("namespace=team", 403), ("without=secret", 403), ("without=exec", 201),
                ("role=root", 400), ("user=ana", 400), ("namespace=a; namespace=b", 400),
            ] {
                let answer = try await server.request(
                    "PUT", "/v1/secrets/a?namespace=default", headers: [CallerLimits.header: limits],
                    body: #"{"data":"x"}"#)
                expectEqual(answer.status, status, "\(limits): \(answer.text)")
            }
        }
    }

    @Test func `the daemon records who listed an object and who stored a revision`() async throws {
        try await withServer { server async throws in
            let team = CallerLimits(role: .operator, namespace: "default", without: [.exec])
            func postAsTeam(_ verb: String, _ body: some Encodable) async throws {
                let answer = try await server.request(
                    "POST", "\(Self.release)/\(verb)", headers: [CallerLimits.header: team.text],
                    body: String(decoding: try JSON.encode(body), as: UTF8.self))
                try #require(answer.status < 300, "\(answer.text)")
            }
            var kept = HelmObject(.config, "default", "kept", keep: true)
            var listed = HelmObject(.networkDefault, "default", "egress")
            let own = HelmObject(.config, "default", "own")
            try await post("begin", begin(.install, after: 0, [own, kept]), to: server)
            try await post("end", HelmEnd(id: "lock"), to: server)
            (kept.keep, listed.limits) = (false, CallerLimits(role: .admin))
            try await postAsTeam("begin", begin(.upgrade, after: 1, [listed]))
            try await postAsTeam("end", HelmEnd(id: "lock", objects: [own, kept, listed]))

            let release = try await stored(server)
            expectEqual(release.objects.map(\.limits), [nil, team, team])
            #expect(release.history.allSatisfy { $0.grant == nil })
            for (revision, limits) in [(1, nil), (2, team)] {
                let answer = try await server.request("POST", "\(Self.release)/content?revision=\(revision)")
                try expectEqual(answer.json(HelmContent.self).limits, limits)
            }
            let released = try await server.request(
                "POST", "\(Self.release)/begin", headers: ["User-Agent": "hivemind/0.3.0"],
                body: #"{"id":"old","action":"uninstall","after":2}"#)
            expectEqual(released.status, 403, "\(released.text)")
        }
    }

    @Test func `an object that is only changed stays the release's, unless Compose takes it over`() async throws {
        try await withServer { server async throws in
            try await install(server)
            for path in ["/v1/configs/a", "/v1/secrets/a"] { try await send("PUT", path, #"{"data":"y"}"#, to: server) }
            try await send("PUT", "/v1/apps/web", Self.app.replacing("web:1", with: "web:2"), to: server)
            try await expectEqual(stored(server).objects, Self.all)
            let label = #""labels":{"com.docker.compose.project":"web"},"replicas""#
            try await send("PUT", "/v1/apps/web", Self.app.replacing(#""replicas""#, with: label), to: server)
            try await expectEqual(stored(server).replaced?.map(\.id), ["app/default/web"])
        }
    }
}
