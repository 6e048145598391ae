// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Compose
import Expectations
import FoundationEssentials
import Glibc
import Model
import TestSupport
import Testing

@testable import Console
@testable import NetworkCommands
@testable import Projects

/// Domains in Compose files.
@Suite struct ProjectRouteTests {
    private static func plan(_ text: String) throws -> ProjectPlan {
        let directory = try TemporaryDirectory("routes")
        defer { directory.remove() }
        try Data(text.utf8).write(to: URL(filePath: directory.file("compose.yaml")))
        let project = try ComposeRequest(environment: ["PORT": "9000"], currentDirectory: directory.path)
            .load(LocalFiles.real.access)
        return ProjectPlan(project, on: ProjectPlan.Ground(isThisMachine: true, files: .real))
    }

    @Test func `a service has the domains that the file gives it, with the words of route add`() throws {
        let plan = try Self.plan(
            """
            name: shop
            services:
              web_server:
                image: web
                expose: ["8080"]
                x-hivemind:
                  routes:
                    - shop.example.com
                    - domain: https://shop.example.com/api/
                      port: ${PORT}
                      https: off
                      strip_path: true
                      timeout: 30s
                      max_body: 20m
                      rate: 5
                      allow: [10.0.0.0/8, 192.168.1.1, "2001:db8::/32"]
                      headers: {X-Team: shop}
              old:
                image: old
                ports: ["80:80"]
                x-hivemind: {routes: {domain: old.example.com, redirect: https://shop.example.com, sticky: false}}
            """)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(
            plan.routes.map(\.address.description), ["shop.example.com", "shop.example.com/api", "old.example.com"])
        expectEqual(plan.routes[0].spec, WebRouteSpec(app: "shop", service: "web-server", port: 8080))
        var api = WebRouteSpec(app: "shop", service: "web-server", port: 9000)
        (api.https, api.stripPath, api.timeoutMilliseconds) = (.off, true, 30_000)
        (api.bodyBytesMax, api.requestsPerSecond, api.headers) = (20 << 20, 5, ["X-Team": "shop"])
        api.allow = [IPSubnet("10.0.0.0/8"), IPSubnet("192.168.1.1"), IPSubnet("2001:db8::/32")].compactMap(\.self)
        expectEqual(plan.routes[1].spec, api)
        var old = WebRouteSpec(app: "shop", service: "old")
        old.redirect = "https://shop.example.com"
        expectEqual(plan.routes[2].spec, old)
        let told = plan.findings.filter { $0.key.hasPrefix("x-hivemind") }
        expectEqual(told.count, 3)
        #expect(told.allSatisfy { $0.verdict == .honoured })
    }

    @Test func `services of a file share a domain, and one has it for some requests`() throws {
        let plan = try Self.plan(
            """
            name: shop
            services:
              web_server:
                image: web
                x-hivemind:
                  routes:
                    - {domain: shop.example.com, port: 80, weights: {web_server: 80, "next:81": 15, beta/api: 5}}
              next:
                image: web
                x-hivemind:
                  routes: {domain: shop.example.com, match_headers: {X-Canary: always}, port: 80}
            """)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(
            plan.routes.map(\.address.description), ["shop.example.com", "shop.example.com#x-canary=always"])
        let spec = plan.routes[0].spec
        expectEqual(spec.weight, 80)
        expectEqual(spec.service, "web-server")
        expectEqual(spec.port, 80)
        expectEqual(
            spec.shares,
            [
                WebShare(app: "beta", service: "api", weight: 5),
                WebShare(app: "shop", service: "next", port: 81, weight: 15),
            ])
        let text = try JSONText.yaml(ComposeExport(app: "shop", plan.services, routes: plan.routes).file)
        let again = try Self.plan(text)
        expectEqual(Set(again.routes), Set(plan.routes), "\(again.refused)\n\(text)")
    }

    @Test(
        arguments: [
            ("x-hivemind: {routes: [shop_.example..com]}", "domain"),
            ("x-hivemind: {routes: [{port: 80}]}", "needs a domain"),
            ("x-hivemind: {routes: [{domain: a.example, prot: 80}]}", "unknown route key `prot`"),
            ("x-hivemind: {routes: [{domain: a.example, port: http}]}", "port"),
            ("x-hivemind: {routes: [{domain: a.example, https: maybe}]}", "auto, only or off"),
            ("x-hivemind: {routes: [{domain: a.example, timeout: 5}]}", "timeout"),
            ("x-hivemind: {routes: [{domain: a.example, redirect: there}]}", "redirect"),
            ("x-hivemind: {routes: [a.example, A.example]}", "duplicate route"),
            ("x-hivemind: {routes: [{domain: a.example, weights: {b: 1}}]}", "own app `a` is missing"),
            ("x-hivemind: {routes: [{domain: a.example, weights: 5}]}", "must be a map"),
            ("x-hivemind: {routes: [{domain: a.example, match_headers: {X Y: a}}]}", "invalid header name"),
            ("x-hivemind: {domains: [a.example]}", "unknown key"), ("x-hivemind: [a.example]", "routes:"),
        ] as [(String, String)])
    func `an entry that cannot be is refused with the reason`(line: String, words: String) throws {
        let plan = try Self.plan("name: a\nservices:\n  a:\n    image: a\n    \(line)\n")
        #expect(plan.refused.count == 1 && plan.refused[0].message.contains(words), "\(plan.findings)")
        expectEqual(plan.refused.first?.line, 5)
    }

    @Test func `the routes of a file are in the specs of their services`() throws {
        let plan = try Self.plan(
            "name: a\nservices: {a: {image: a}, b: {image: b, x-hivemind: {routes: [b.example]}}}\n")
        let route = DeclaredRoute(address: "b.example", spec: WebRouteSpec(app: "a", service: "b"))
        expectEqual(plan.services.map(\.routes), [nil, [route]])
    }

    @Test func `a mounted file that another one has replaced makes its service another one`() throws {
        let directory = try TemporaryDirectory("mounted")
        defer { directory.remove() }
        func label() throws -> String? {
            let text = "name: a\nservices: {a: {image: a, volumes: ['\(directory.file("conf")):/conf']}}\n"
            return try Self.plan(text).services.first?.labels[ProjectPlan.filesLabel]
        }
        try directory.write("one", to: "conf")
        let first = try label()
        #expect(try first != nil && label() == first)
        // As editors do: the old file is there for as long as a container has it.
        try directory.write("two", to: "new")
        expectEqual(rename(directory.file("new"), directory.file("conf")), 0)
        #expect(try label() != first)
    }

    @Test func `a service says how its releases come in, and an export says it again`() throws {
        let plan = try Self.plan(
            """
            name: shop
            services:
              web:
                image: web
                x-hivemind: {before_release: python manage.py migrate, before_release_timeout: 20m}
              api:
                image: api
                x-hivemind:
                  before_release: [sh, -c, "a && b"]
                  update_mode: blue-green
                  keep_old: 1m
                  balance: source
                  reload_signal: HUP
            """)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        let services = Dictionary(plan.services.map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        let web = ReleaseCommand(command: ["python", "manage.py", "migrate"], timeoutMilliseconds: 1_200_000)
        expectEqual(services["web"]?.beforeRelease, web)
        expectEqual(services["api"]?.beforeRelease, ReleaseCommand(command: ["sh", "-c", "a && b"]))
        expectEqual(services["api"]?.update, UpdateRules(mode: .blueGreen, keepOldMilliseconds: 60_000))
        let again = try Self.plan(try JSONText.yaml(ComposeExport(app: "shop", plan.services).file))
        expectEqual(Set(again.services.map(\.beforeRelease)), Set(plan.services.map(\.beforeRelease)))
        expectEqual(Set(again.services.map(\.update)), Set(plan.services.map(\.update)))
        expectEqual(services["api"]?.reloadSignal, "SIGHUP")
        #expect(again.services.contains { $0.reloadSignal == "SIGHUP" })
        expectEqual(services["api"]?.balance, .source)
        expectEqual(Set(again.services.map(\.balance)), Set(plan.services.map(\.balance)))
    }

    @Test(arguments: [
        ("{before_release: a && b}", "needs a shell"), ("{before_release: {a: b}}", "expected a command"),
        ("{before_release_timeout: 1m}", "requires before_release"), ("{update_mode: green}", "blue-green"),
        ("{keep_old: long}", "keep_old"), ("{balance: least}", "round-robin"),
    ])
    func `what says nothing of a release is refused`(value: String, words: String) throws {
        let plan = try Self.plan("name: a\nservices:\n  a:\n    image: a\n    x-hivemind: \(value)\n")
        #expect(plan.refused.count == 1 && plan.refused[0].message.contains(words), "\(plan.findings)")
    }

    @Test func `one domain leads to one service, and no domain to the whole file`() throws {
        let twice = try Self.plan(
            """
            name: a
            services:
              a: {image: a, x-hivemind: {routes: [a.example]}}
              b: {image: b, x-hivemind: {routes: [a.example]}}
            """)
        expectEqual(twice.refused.map(\.service), ["b"], "\(twice.refused)")
        let top = try Self.plan("name: a\nx-hivemind: {routes: [a.example]}\nservices: {a: {image: a}}\n")
        expectEqual(top.refused.map(\.key), ["x-hivemind.routes"])
    }

    @Test func `who asks an app for least connections is sent to its route`() async {
        let result = await hivemind("app", "deploy", "web", "--image", "web:1", "--balance", "least-connections")
        #expect(result.status == 2 && result.err.contains("route create DOMAIN"), "\(result)")
    }

    @Test func `routes that are exported and read again are the same`() throws {
        var spec = WebRouteSpec(app: "shop", service: "web", port: 8080)
        (spec.https, spec.certificate, spec.stripPath, spec.maintenance) = (.only, "tls", true, true)
        (spec.timeoutMilliseconds, spec.bodyBytesMax, spec.requestsPerSecond, spec.users) = (90_500, 1001, 7, "people")
        (spec.allow, spec.sticky, spec.http2) = ([IPSubnet("2001:db8::/32")].compactMap(\.self), true, true)
        (spec.logQueries, spec.balance, spec.public) = (true, .leastConnections, true)
        (spec.tracing, spec.traceSampleRate, spec.circuitBreaker) = (false, 0.25, 5)
        (spec.proxyProtocol, spec.headers) = (true, ["X-Price": "$5 & more: #1"])
        let routes = [ProjectRoute(address: try WebAddress("shop.example.com/api"), spec: spec)]
        let services = [ServiceSpec(name: "web", image: "web:1"), ServiceSpec(name: "db", image: "db:1")]
        let text = try JSONText.yaml(ComposeExport(app: "shop", services, routes: routes).file)
        let plan = try Self.plan(text)
        #expect(plan.refused.isEmpty && plan.routes == routes, "\(plan.refused)\n\(text)")
    }

    @Test func `labels for Traefik are named with what means the same here`() throws {
        let plan = try Self.plan(
            """
            name: a
            services:
              a:
                image: a
                labels:
                  - traefik.http.routers.a.rule=Host(`a.example.com`)
                  - traefik.http.services.a.loadbalancer.server.port=8080
            """)
        let finding = try #require(plan.findings.first { $0.key.hasPrefix("labels[") })
        expectEqual(finding.verdict, .changed)
        #expect(finding.message.contains("x-hivemind: {routes: [{domain: a.example.com, port: 8080}]}"))
        #expect(plan.routes.isEmpty, "whoever moves may have that proxy still")
    }

    @Test(arguments: [("", 1), (", allow: 10.0.0.0/8", 1), (", users: staff", 0), (", public: true", 0)])
    func `a route must not drop the login of its Traefik router`(keys: String, rejections: Int) throws {
        let plan = try Self.plan(
            """
            name: a
            services:
              proxy: {image: b, labels: {traefik.http.middlewares.staff.basicauth.usersfile: /users}}
              a:
                image: a
                x-hivemind: {routes: [{domain: a.example.com\(keys)}]}
                labels:
                  - traefik.http.routers.a.rule=Host(`a.example.com`)
                  - traefik.http.routers.a.middlewares=gzip@file, staff@docker
            """)
        expectEqual(plan.refused.count, rejections, "\(plan.refused)")
    }

    @Test(arguments: [
        ("Host(`a.example`)", ["a.example"]), ("Host(`a.example`, `b.example`)", ["a.example", "b.example"]),
        ("Host(`a.example`) || Host(\"b.example\")", ["a.example", "b.example"]),
        ("Host(`a.example`) && PathPrefix(`/api`)", ["a.example/api"]),
        ("PathPrefix(`/`) && Host(`a.example`)", ["a.example"]), ("HostRegexp(`.*`)", []), ("PathPrefix(`/api`)", []),
        ("Host(`a.example`) && !Path(`/x`)", []), ("(Host(`a`) || Host(`b`)) && PathPrefix(`/x`)", []), ("", []),
        ("Host(a.example)", []), ("Host(", []), ("Host()", []),
    ])
    func `a simple rule of Traefik is read, any other is left alone`(rule: String, addresses: [String]) {
        let rules = TraefikLabels.rules(["traefik.http.routers.x.rule": rule])
        expectEqual(rules.map(\.addresses), [addresses])
    }

    @Test func `the port is that of the service which the router names, or the only one`() {
        var labels = [
            "traefik.http.routers.x.rule": "Host(`a.example`)",
            "traefik.http.services.one.loadbalancer.server.port": "81",
        ]
        expectEqual(TraefikLabels.rules(labels).first?.port, 81)
        labels["traefik.http.services.two.loadbalancer.server.port"] = "82"
        expectEqual(TraefikLabels.rules(labels).first?.port, nil)
        labels["traefik.http.routers.x.service"] = "two"
        expectEqual(TraefikLabels.rules(labels).first?.port, 82)
        labels["traefik.enable"] = "false"
        #expect(TraefikLabels.rules(labels).isEmpty)
    }
}
