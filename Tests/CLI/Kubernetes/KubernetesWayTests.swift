// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import Kubernetes
@testable import Projects

/// Ingresses, autoscalers and network policies as routes, autoscalers and policies.
@Suite struct KubernetesWayTests {
    private static let certificate = """
        kind: Secret
        metadata: {name: shop-tls}
        type: kubernetes.io/tls
        stringData: {tls.crt: "-----BEGIN CERTIFICATE-----", tls.key: "-----BEGIN PRIVATE KEY-----"}
        ---

        """

    /// Apps `web` and `api`, each with a Service at port 80 for 8080, and more.
    private static func plan(_ more: String, container: String = "") throws -> KubePlan {
        let apps = ["web", "api"].map { name in
            """
            kind: Deployment
            metadata: {name: \(name)}
            spec:
              template:
                metadata: {labels: {app: \(name)}}
                spec: {containers: [{name: c, image: i, ports: [{name: http, containerPort: 8080}]\(container)}]}
            ---
            kind: Service
            metadata: {name: \(name)}
            spec: {selector: {app: \(name)}, ports: [{port: 80, targetPort: http}]}
            ---

            """
        }
        return try KubernetesSample.plan(apps.joined() + more)
    }

    private static func path(_ text: String, _ service: String = "web", type: String = "Prefix") -> String {
        "{path: '\(text)', pathType: \(type), backend: {service: {name: \(service), port: {number: 80}}}}"
    }

    private static func ingress(_ spec: String, notes: String = "") -> String {
        "kind: Ingress\nmetadata: {name: shop, annotations: {\(notes)}}\nspec: {\(spec)}\n"
    }

    // MARK: - Domains

    @Test func `hosts and paths become routes, with the certificate that is given`() throws {
        let plan = try Self.plan(
            Self.certificate
                + Self.ingress(
                    """
                    tls: [{hosts: [shop.example.com], secretName: shop-tls}, {hosts: ["*.example.org"]}], rules: [
                    {host: shop.example.com, http: {paths: [\(Self.path("/")), \(Self.path("/api/", "api"))]}},
                    {host: www.example.org, http: {paths: [\(Self.path("/", "api"))]}}]
                    """))
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(
            plan.routes.map(\.address.description), ["shop.example.com", "shop.example.com/api", "www.example.org"])
        expectEqual(plan.routes.map(\.spec.app), ["web", "api", "api"])
        #expect(plan.routes.allSatisfy { $0.spec.port == 8080 })
        expectEqual(plan.routes.map(\.spec.certificate), ["shop-tls.pem", "shop-tls.pem", nil])
        let pair = try #require(plan.files.first { $0.file.name == "shop-tls.pem" }?.file)
        expectEqual(pair.kind, .secret)
        expectEqual(
            String(decoding: pair.content.bytes, as: UTF8.self),
            "-----BEGIN CERTIFICATE-----\n-----BEGIN PRIVATE KEY-----")
        // The nodes need their port 80 for the domains.
        #expect(plan.apps.flatMap(\.services).allSatisfy { $0.ports.isEmpty })
    }

    @Test func `domains lead to apps with the network of their nodes, too`() throws {
        let plan = try KubernetesSample.plan(
            """
            kind: Deployment
            metadata: {name: edge}
            spec:
              template:
                metadata: {labels: {app: edge}}
                spec: {hostNetwork: true, containers: [{name: c, image: i, ports: [{containerPort: 8080}]}]}
            ---
            kind: Service
            metadata: {name: edge}
            spec: {selector: {app: edge}, ports: [{port: 80, targetPort: 8080}]}
            ---
            \(Self.ingress("rules: [{host: a.example, http: {paths: [\(Self.path("/", "edge"))]}}]"))
            """)
        #expect(plan.refused.isEmpty && plan.routes.map(\.spec.port) == [8080], "\(plan.refused)")
    }

    @Test func `a certificate that is elsewhere is made by the cluster, and said so`() throws {
        let plan = try Self.plan(
            Self.ingress(
                "tls: [{secretName: made-by-somebody}], rules: [{host: a.example, http: {paths: [\(Self.path("/"))]}}]")
        )
        #expect(plan.refused.isEmpty && plan.routes.count == 1 && plan.routes[0].spec.certificate == nil)
        let said = plan.findings.first { $0.key == "spec.tls[0].secretName" }
        expectEqual(said?.verdict, .changed)
        expectEqual(said?.message.contains("secret set made-by-somebody.pem"), true)
    }

    @Test func `an exact path is a route where it makes no difference`() throws {
        func plan(_ paths: String) throws -> KubePlan {
            try Self.plan(Self.ingress("rules: [{host: a.example, http: {paths: [\(paths)]}}]"))
        }
        let same = try plan("\(Self.path("/login", type: "Exact")), \(Self.path("/"))")
        #expect(same.refused.isEmpty)
        expectEqual(same.routes.map(\.address.path), ["/"])
        for paths in [
            Self.path("/login", type: "Exact"), "\(Self.path("/login", "api", type: "Exact")), \(Self.path("/"))",
        ] {
            let other = try plan(paths)
            expectEqual(other.refused.map(\.key), ["spec.rules[0].http.paths[0].pathType"], "\(other.refused)")
        }
    }

    @Test func `what nginx is told is done by the route`() throws {
        let nginx = "nginx.ingress.kubernetes.io"
        let plan = try Self.plan(
            Self.ingress(
                "rules: [{host: a.example, http: {paths: [\(Self.path("/api(/|$)(.*)", type: "ImplementationSpecific"))]}}]",
                notes: """
                    \(nginx)/rewrite-target: /$2, \(nginx)/proxy-body-size: 20m, \(nginx)/proxy-read-timeout: "300",
                    \(nginx)/whitelist-source-range: "10.0.0.0/8,192.0.2.7", \(nginx)/enable-cors: "true"
                    """))
        var spec = WebRouteSpec(app: "web", service: "web", port: 8080)
        (spec.stripPath, spec.bodyBytesMax, spec.timeoutMilliseconds) = (true, 20 << 20, 300_000)
        spec.allow = [IPSubnet("10.0.0.0/8"), IPSubnet("192.0.2.7")].compactMap(\.self)
        #expect(plan.refused.isEmpty && plan.routes.map(\.address.path) == ["/api"], "\(plan.refused)")
        expectEqual(plan.routes.first?.spec, spec)
        #expect(plan.findings.contains { $0.key.hasSuffix("enable-cors") && $0.verdict == .changed })
    }

    @Test(arguments: [
        ("load-balancer.hetzner.cloud/use-private-ip: 'true'", 0),
        ("service.beta.kubernetes.io/aws-load-balancer-name: internal-api", 0),
        ("service.beta.kubernetes.io/load-balancer-source-ranges: 0.0.0.0/0", 0),
        ("service.beta.kubernetes.io/load-balancer-source-ranges: 10.0.0.0/8", 1),
        ("service.beta.kubernetes.io/aws-load-balancer-internal: 0.0.0.0/0", 1),
        ("service.beta.kubernetes.io/do-loadbalancer-network: INTERNAL", 1),
        ("load-balancer.hetzner.cloud/disable-public-network: 'true'", 1),
    ])
    func `only a load balancer that must be private is refused`(annotation: String, count: Int) throws {
        let plan = try Self.plan(
            "kind: Service\nmetadata: {name: out, annotations: {\(annotation)}}\n"
                + "spec: {type: LoadBalancer, selector: {app: web}, ports: [{port: 8080}]}\n")
        expectEqual(plan.refused.count, count, "\(plan.refused)")
    }

    @Test(arguments: [
        ("nginx.ingress.kubernetes.io/auth-url", "x"), ("traefik.ingress.kubernetes.io/router.middlewares", "x"),
        ("nginx.ingress.kubernetes.io/auth-type", "basic"), ("haproxy.org/allow-list", "10.0.0.0/8"),
        ("nginx.ingress.kubernetes.io/server-snippet", "deny all;"), ("konghq.com/plugins", "keys"),
        ("alb.ingress.kubernetes.io/scheme", "internal"),
    ])
    func `who is kept out does not come in by a route that knows nothing of it`(note: String, value: String) throws {
        let plan = try Self.plan(
            Self.ingress("rules: [{host: a.example, http: {paths: [\(Self.path("/"))]}}]", notes: "\(note): \(value)"))
        expectEqual(plan.refused.map(\.key), ["metadata.annotations.\(note)"])
        #expect(plan.routes.isEmpty)
    }

    @Test func `without a domain an app has a port of the nodes, or is to get one`() throws {
        let open = try Self.plan(Self.ingress("rules: [{http: {paths: [\(Self.path("/"))]}}]"))
        #expect(open.refused.isEmpty && open.routes.isEmpty)
        expectEqual(
            open.apps.first { $0.name == "web" }?.services[0].ports, [PortSpec(hostPort: 80, containerPort: 8080)])
        let part = try Self.plan(Self.ingress("rules: [{http: {paths: [\(Self.path("/api"))]}}]"))
        expectEqual(part.refused.map(\.key), ["spec.rules[0].http.paths[0]"])
        let rest = try Self.plan(
            Self.ingress(
                """
                defaultBackend: {service: {name: web, port: {number: 80}}},
                rules: [{host: a.example, http: {paths: [\(Self.path("/api", "api"))]}}]
                """))
        expectEqual(rest.routes.map { "\($0.address) \($0.spec.app)" }, ["a.example/api api", "a.example web"])
    }

    // MARK: - Replicas

    @Test(arguments: [
        ("metrics: [{type: Resource, resource: {name: cpu, target: {type: Utilization, averageUtilization: 80}}}]", 20),
        ("targetCPUUtilizationPercentage: 40", 10), ("behavior: {}", 20),
        ("metrics: [{type: Resource, resource: {name: cpu, target: {averageValue: 200m}}}]", 50),
    ])
    func `an autoscaler follows as much as it did, of what a replica may use`(line: String, percent: Int) throws {
        let plan = try Self.plan(
            """
            kind: HorizontalPodAutoscaler
            metadata: {name: any}
            spec: {scaleTargetRef: {kind: Deployment, name: web}, minReplicas: 2, maxReplicas: 6, \(line)}
            """, container: ", resources: {requests: {cpu: 100m}, limits: {cpu: 400m}}")
        let scaler = try #require(plan.autoscalers.first)
        #expect(plan.refused.isEmpty)
        expectEqual(scaler.app, "web")
        expectEqual(scaler.rule, AutoscaleRequest(service: "web", min: 2, max: 6, cpuPercent: percent))
        expectEqual(plan.apps.first { $0.name == "web" }?.services[0].replicas, 2)
    }

    @Test func `an autoscaler of something else is said with its command`() throws {
        let plan = try Self.plan(
            """
            kind: HorizontalPodAutoscaler
            metadata: {name: a}
            spec: {scaleTargetRef: {name: web}, maxReplicas: 6, metrics: [{type: Pods, pods: {metric: {name: x}}}]}
            ---
            kind: HorizontalPodAutoscaler
            metadata: {name: b}
            spec: {scaleTargetRef: {name: gone}, maxReplicas: 6}
            """)
        #expect(plan.autoscalers.isEmpty && plan.refused.isEmpty)
        for (object, key) in [("a", "spec.metrics[0]"), ("b", "spec.scaleTargetRef")] {
            let said = plan.findings.first { $0.service == "HorizontalPodAutoscaler/\(object)" && $0.key == key }
            expectEqual(said?.message.contains("hivemind app autoscale"), true, "\(object): \(plan.findings)")
        }
    }

    // MARK: - Policies

    private static func policy(_ name: String, _ spec: String) -> String {
        "kind: NetworkPolicy\nmetadata: {name: \(name)}\nspec: {\(spec)}\n---\n"
    }

    private static let api = "podSelector: {matchLabels: {app: api}}"

    @Test(arguments: [
        ("from: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: http}]", ["api:8080 web"]),
        ("from: [{podSelector: {}}, {ipBlock: {cidr: 192.0.2.0/24}}]", ["api 192.0.2.0/24 namespace:default"]),
        (
            "from: [{namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ops}}}], ports: [{port: 1}, {port: 2, protocol: UDP}]",
            ["api:1 namespace:ops", "api:2/udp namespace:ops"]
        ),
    ])
    func `a policy says the same here`(rule: String, policies: [String]) throws {
        let plan = try Self.plan(Self.policy("guard", "\(Self.api), ingress: [{\(rule)}]"))
        #expect(plan.refused.isEmpty)
        let found = plan.policies.map { "\($0.spec.to) \($0.spec.from.map(\.description).joined(separator: " "))" }
        expectEqual(found, policies, "\(plan.findings)")
        expectEqual(Set(plan.policies.map(\.name)).count, policies.count)
    }

    private static let ops = "namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ops}}"

    @Test(arguments: [
        ("from: [{\(ops), podSelector: {matchLabels: {app: web}}}]", ["api api"]),
        ("from: [{namespaceSelector: {}, podSelector: {matchLabels: {app: web}}}]", ["api web"]),
        ("from: [{namespaceSelector: {matchLabels: {name: ops}}}]", ["api api"]),
        ("from: [{namespaceSelector: {matchLabels: {team: a}}}]", ["api namespace:one"]),
        ("from: [{\(ops)}], ports: [{port: 8000, endPort: 9000}]", ["api:8080 namespace:ops"]),
        ("from: [{\(ops)}], ports: [{protocol: UDP}]", ["api api"]),
        ("from: [{\(ops)}], ports: [{protocol: UDP}, {protocol: TCP}]", ["api namespace:ops"]),
        ("from: [{\(ops)}], ports: [{port: http, protocol: UDP}]", ["api api"]),
        ("from: [{ipBlock: {cidr: '::/0'}}]", ["api ::/0"]),
    ])
    func `an ingress rule never allows more than it says`(rule: String, policies: [String]) throws {
        let namespace = "kind: Namespace\nmetadata: {name: one, labels: {team: a}}\n---\n"
        let plan = try Self.plan(namespace + Self.policy("guard", "\(Self.api), ingress: [{\(rule)}]"))
        let found = plan.policies.map { "\($0.spec.to) \($0.spec.from.map(\.description).joined(separator: " "))" }
        expectEqual(found, policies, "\(plan.refused)")
    }

    @Test(arguments: [
        "podSelector: {matchLabels: {app: other}}",
        "podSelector: {matchExpressions: [{key: app, operator: Like, values: [api]}]}",
        "\(api), ingress: [{from: [{}]}]",
        "\(api), ingress: [{from: [{podSelector: {matchExpressions: [{key: pod-template-hash, operator: DoesNotExist}]}}]}]",
    ])
    func `a policy that cannot be enforced is rejected`(spec: String) throws {
        try expectEqual(Self.plan(Self.policy("guard", spec)).refused.count, 1)
    }

    @Test func `a policy for all pods also closes the namespace for later apps`() throws {
        let plan = try Self.plan(
            Self.policy("all", "podSelector: {}, ingress: [{from: [{\(Self.ops)}]}], egress: [{to: [{\(Self.ops)}]}]"))
        expectEqual([plan.closed, plan.egressClosed], [[nil], [nil]])
        expectEqual(plan.policies.map(\.spec.to.app), ["web", "api"])
    }

    @Test func `nobody is called by default, and an app that nobody may call hears itself`() throws {
        let plan = try Self.plan(
            Self.policy("deny", "podSelector: {}, policyTypes: [Ingress]") + Self.policy("alone", Self.api))
        expectEqual(plan.closed, [nil])
        expectEqual(plan.policies.map(\.spec.from), [[.app("api", service: nil)]])
    }

    @Test func `the peers and port ranges of policies are counted before they are expanded`() throws {
        let peers = String(repeating: "{podSelector: {}},", count: 2000)
        let ports = String(repeating: "{port: 1, endPort: 32},", count: 2000)
        let plan = try Self.plan(Self.policy("wide", "\(Self.api), ingress: [{from: [\(peers)], ports: [\(ports)]}]"))
        #expect(plan.findings.contains { $0.verdict == .refused && $0.message.contains("pairs of peer and port") })
    }

    private static let everyone = "0.0.0.0/0 ::/0 namespace:*"

    @Test(
        arguments: [
            ("", ["api \(everyone)"]), ("from: [], ports: [{port: 80}]", ["api:80 \(everyone)"]),
            ("from: [{namespaceSelector: {}}]", ["api namespace:*"]),
            ("from: [{ipBlock: {cidr: 192.0.2.0/24, except: [192.0.2.64/26]}}]", ["api 192.0.2.0/26 192.0.2.128/25"]),
            (
                "from: [{podSelector: {}}], ports: [{port: 1, endPort: 2}]",
                ["api:1 namespace:default", "api:2 namespace:default"]
            ),
        ] as [(String, [String])])
    func `allow rules are kept beside a deny-all policy`(rule: String, policies: [String]) throws {
        let plan = try Self.plan(
            Self.policy("deny", "podSelector: {}") + Self.policy("allow", "\(Self.api), ingress: [{\(rule)}]"))
        let found = plan.policies.map { "\($0.spec.to) \($0.spec.from.map(\.description).joined(separator: " "))" }
        expectEqual(found, policies)
        expectEqual(plan.closed, [nil])
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured }, "\(plan.ranked.prefix(3))")
    }

    @Test(arguments: [
        ("podSelector: {matchLabels: {app: no}}", "from[0]"),
        ("namespaceSelector: {matchLabels: {team: a}}", "from[0].namespaceSelector"),
    ])
    func `a peer that matches nothing here is the first finding, and the other rules stay`(peer: String, key: String)
        throws
    {
        let plan = try Self.plan(
            Self.policy("odd", "\(Self.api), ingress: [{from: [{\(peer)}, {podSelector: {matchLabels: {app: web}}}]}]"))
        expectEqual(plan.policies.map(\.spec.from), [[.app("web", service: nil)]])
        #expect(plan.refused.isEmpty)
        let first = try #require(plan.ranked.first)
        expectEqual(first.key, "spec.ingress[0].\(key)")
        expectEqual(plan.impact(of: first), .breaking)
        #expect(first.message.contains("network policy create"))
    }

    @Test(arguments: [
        ("to: [{podSelector: {matchLabels: {app: web}}}], ports: [{port: 8080}]", ["api web:8080"]),
        ("to: [{podSelector: {}}, {ipBlock: {cidr: 0.0.0.0/0}}]", ["api 0.0.0.0/0 namespace:default"]),
        ("ports: [{port: 53, protocol: UDP}]", ["api api"]), ("{}", ["api \(everyone)"]),
        ("to: [{podSelector: {}}], ports: [{port: http}]", ["api api:8080 web:8080"]),
        ("to: [{ipBlock: {cidr: 0.0.0.0/0}}], ports: [{port: 1000, endPort: 2000}]", ["api api"]),
        ("ports: [{port: 443}]", ["api 0.0.0.0/0:443 [::/0]:443 namespace:*:443"]),
    ])
    func `what a policy says of calls is the same here, and names are always found`(
        rule: String, policies: [String]
    ) throws {
        let rules = rule == "{}" ? "[{}]" : "[{\(rule)}]"
        let plan = try Self.plan(Self.policy("guard", "\(Self.api), policyTypes: [Egress], egress: \(rules)"))
        #expect(plan.refused.isEmpty && plan.policies.isEmpty && plan.closed.isEmpty, "\(plan.findings)")
        let found = plan.limits.map { "\($0.spec.from) \($0.spec.to.map(\.description).joined(separator: " "))" }
        expectEqual(found, policies, "\(plan.findings)")
        #expect(plan.limits.allSatisfy { $0.name == "guard-egress" })
    }

    @Test(arguments: [false, true])
    func `allow-all for a namespace outweighs its deny-all, in either order`(isAllowFirst: Bool) throws {
        let deny = Self.policy("deny", "podSelector: {}, policyTypes: [Ingress, Egress]")
        let allow = Self.policy("allow", "podSelector: {}, policyTypes: [Egress], egress: [{}]")
        let plan = try Self.plan(isAllowFirst ? allow + deny : deny + allow)
        expectEqual(plan.closed, [nil])
        #expect(plan.egressClosed.isEmpty)
        expectEqual(plan.egressOpened, [nil])
        expectEqual(plan.limits.map(\.spec.from.app), ["web", "api"])
    }

    @Test func `a Service that is a name for something outside leads there`() throws {
        let plan = try Self.plan(
            """
            kind: Service
            metadata: {name: db}
            spec: {type: ExternalName, externalName: db.example.org, ports: [{port: 5432}]}
            ---
            kind: Service
            metadata: {name: own}
            spec: {type: ExternalName, externalName: localhost}
            """)
        expectEqual(plan.externals.map { "\($0.name) \($0.place)" }, ["db db.example.org:5432"])
        expectEqual(plan.refused.map(\.key), ["spec.externalName"])
    }

    // MARK: - As a command

    private static let shop = """
        kind: Deployment
        metadata: {name: web}
        spec: {template: {metadata: {labels: {app: web}}, spec: {containers: [{name: web, image: "nginx:1.27"}]}}}
        ---
        kind: Service
        metadata: {name: web}
        spec: {selector: {app: web}, ports: [{port: 80}]}
        ---
        kind: Ingress
        metadata: {name: web}
        spec: {rules: [{host: a.example, http: {paths: [{path: /, backend: {service: {name: web, port: {number: 80}}}}]}}]}
        ---
        kind: NetworkPolicy
        metadata: {name: guard}
        spec: {podSelector: {}, ingress: [{from: [{podSelector: {}}]}]}

        """

    private static func route(_ spec: WebRouteSpec) throws -> WebRouteView {
        WebRouteView(
            address: try WebAddress("a.example"), namespace: "default", spec: spec, url: "https://a.example",
            state: .ready, reason: nil, certificateSource: "local", certificateEndsAt: nil, createdAt: Sample.start,
            version: 1)
    }

    private static func policy(to target: String) -> NetworkPolicyView {
        NetworkPolicyView(
            name: "guard", namespace: "default", to: target, from: ["namespace:default"], services: 1,
            createdAt: Sample.start, version: 1)
    }

    private static func run(_ routes: [WebRouteView], _ policies: [NetworkPolicyView], _ more: String...) async throws
        -> (log: [String], result: RunResult, routes: [DeclaredRoute]?)
    {
        let spec = WebRouteSpec(app: "web", service: "web", port: 80)
        var imported = Sample.app("old")
        imported.services[0].spec.labels[OriginLabel.kubernetes] = "kube"
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("GET /v1/apps/old", .ok(imported)).on("GET /v1/apps/wiki", .ok(Sample.app("wiki"))).on(
                "GET /v1/routes", .ok(ItemList(items: routes, index: 1))
            )
            .on("PUT /v1/routes/a.example", .ok(try route(spec)))
            .on("GET /v1/network-policies", .ok(ItemList(items: policies, index: 1)))
            .on("PUT /v1/network-policies/guard", .ok(policy(to: "web")))
            .on("PUT /v1/network-policies/guard-next", .ok(policy(to: "web")))
            .on("DELETE /v1/network-policies/guard", .empty).on("DELETE /v1/network-policies/guard-next", .empty)
        let result = await hivemind(
            ["import", "kube", "web.yaml"] + more, daemon: daemon,
            options: FakeTerminal.Options(environment: ["PWD": "/srv"], files: ["web.yaml": shop]))
        let writes = daemon.log.filter { !$0.hasPrefix("GET") && !$0.hasSuffix("/plan") }
        return (writes, result, try daemon.written.first?.services.first?.routes)
    }

    @Test func `a policy comes before its app and not again, and a route is part of the app`() async throws {
        let first = try await Self.run([], [])
        expectEqual(first.result.status, 0, "\(first.result)")
        expectEqual(first.log, ["PUT /v1/network-policies/guard", "PUT /v1/apps/web"], "\(first.result)")
        expectEqual(first.routes, [DeclaredRoute(address: "a.example", spec: WebRouteSpec(app: "web", port: 80))])
        var spec = WebRouteSpec(app: "web", service: "web", port: 80)
        spec.certificate = "given-by-hand"
        let again = try await Self.run([try Self.route(spec)], [Self.policy(to: "web")])
        #expect(again.result.status == 0 && again.log == ["PUT /v1/apps/web"], "\(again)")
        expectEqual(again.routes?.first?.spec.certificate, "given-by-hand")
    }

    @Test func `a route of another imported app moves when its new app is ready`() async throws {
        let moved = try await Self.run([try Self.route(WebRouteSpec(app: "old"))], [Self.policy(to: "web")])
        #expect(moved.log == ["PUT /v1/apps/web", "PUT /v1/routes/a.example"] && moved.routes == [], "\(moved)")
    }

    @Test func `another app keeps its domain, and another policy is replaced after a yes`() async throws {
        let other = try await Self.run([try Self.route(WebRouteSpec(app: "wiki"))], [])
        #expect(other.result.status == 7 && other.log.isEmpty && other.result.err.contains("app `wiki`"), "\(other)")
        let refused = try await Self.run([], [Self.policy(to: "web:80")])
        #expect(refused.result.status == 2 && refused.log.isEmpty, "\(refused)")
        let yes = try await Self.run([], [Self.policy(to: "web:80")], "--yes")
        expectEqual(
            yes.log.prefix(4),
            [
                "PUT /v1/network-policies/guard-next", "DELETE /v1/network-policies/guard",
                "PUT /v1/network-policies/guard", "DELETE /v1/network-policies/guard-next",
            ], "\(yes)")
    }

    @Test func `a dry run shows domains and policies`() async throws {
        let shown = try await Self.run([], [], "--dry-run", "-o", "name")
        expectEqual(shown.result.out, "network-policy/guard\napp/web\nroute/a.example\n")
        #expect(shown.log.isEmpty)
    }
}
