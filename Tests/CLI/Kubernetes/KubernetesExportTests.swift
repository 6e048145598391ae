// SPDX-License-Identifier: Apache-2.0
import Compose
import Expectations
import Model
import Testing

@testable import Console
@testable import Kubernetes
@testable import Projects

/// Apps as manifests, and back again.
@Suite struct KubernetesExportTests {
    private static func export(_ services: ServiceSpec...) throws -> (export: KubeExport, text: String) {
        let export = KubeExport(app: "shop", services)
        return (export, try export.objects.map { try JSONText.yaml($0) }.joined(separator: "---\n"))
    }

    @Test func `routes become an Ingress, and what that cannot say is named`() throws {
        let open = WebRouteSpec(app: "shop", service: "web", port: 80)
        var guarded = open
        guarded.users = "staff"
        let routes = [
            ProjectRoute(address: WebAddress(domain: "shop.example", path: "/admin"), spec: open),
            ProjectRoute(address: WebAddress(domain: "own.example", path: "/"), spec: guarded),
            ProjectRoute(address: WebAddress(domain: "vague.example", path: "/"), spec: WebRouteSpec(app: "shop")),
        ]
        let export = KubeExport(app: "shop", [ServiceSpec(name: "web", image: "web:1")], routes: routes)
        let text = try JSONText.yaml(try #require(export.objects.last))
        for word in ["Ingress", "shop.example", "/admin", "web-routed", "shop-tls"] { #expect(text.contains(word)) }
        #expect(!text.contains("vague.example") && !text.contains("own.example"))
        for word in ["own.example", "vague.example", "shop-tls"] {
            #expect(export.losses.contains { $0.contains(word) }, "\(export.losses)")
        }
    }

    @Test func `a service without a network gets a policy that closes the pod's`() throws {
        var spec = ServiceSpec(name: "web", image: "a", options: ContainerOptions())
        spec.options?.network = ContainerNetworkMode.none
        let text: String = try Self.export(spec).text
        for word in ["NetworkPolicy", "- Ingress", "- Egress"] { #expect(text.contains(word), "\(text)") }
    }

    @Test func `what is exported and imported again is the same app`() throws {
        var web = ServiceSpec(
            name: "web", image: "nginx:1.27", replicas: 2, entrypoint: ["/run"], command: ["a $(HOME)", "$$b"],
            environment: ["A": "$x", "B": ""], user: "1000:1000", workingDirectory: "/srv",
            mounts: [
                MountSpec(source: .volume("data"), target: "/data"),
                MountSpec(source: .bind("/etc/localtime"), target: "/etc/localtime", readOnly: true),
                MountSpec(
                    source: .emptyDirectory(EmptyDirectory(name: "t", isInMemory: true, sizeBytes: 1 << 20)),
                    target: "/t"),
            ], ports: [PortSpec(hostPort: 8080, containerPort: 80)],
            resources: Resources(
                cpuMillis: 250, memoryBytes: 64 << 20, reservedCpuMillis: 50, reservedMemoryBytes: 1 << 20,
                reservedDevices: [DeviceReservation(kind: "nvidia.com/gpu", count: 2)]),
            readOnlyRoot: true, capabilitiesAdd: ["CAP_NET_ADMIN"], capabilitiesDrop: ["ALL"],
            stopTimeoutMilliseconds: 15_000)
        web.placement = Placement(
            constraints: ["node.labels.zone == a"], spread: ["rack"], tolerations: ["gpu"], maxReplicasPerNode: 1)
        web.noNewPrivileges = true
        web.health = HealthCheck(.http(path: "/up", port: 80), startPeriodMilliseconds: 0)
        web.options = ContainerOptions(
            sysctls: ["net.core.somaxconn": "9"], extraHosts: [ExtraHost(name: "a", address: "192.0.2.1")],
            groupAdd: ["7"])
        web.secrets = [
            FileSpec(name: "key.pem", target: "/run/secrets/key"), FileSpec(name: "key.word", variable: "WORD"),
        ]
        web.configs = [FileSpec(name: "site.nginx.conf", target: "/etc/nginx.conf")]
        web.secrets?[0].owner = "0:0"
        web.configs?[0].owner = "0:0"
        let (export, text) = try Self.export(web)
        let secret = "---\nkind: Secret\nmetadata: {name: key}\nstringData: {pem: p, word: w}\n"
        let config = "---\nkind: ConfigMap\nmetadata: {name: site}\ndata: {nginx.conf: c}\n"
        // Secrets are not exported, and may be there already.
        let apart = try KubernetesSample.plan(text + config)
        #expect(apart.refused.isEmpty && apart.needs.map(\.name) == ["key.pem", "key.word"], "\(apart.refused)")
        let plan = try KubernetesSample.plan(text + secret + config)
        #expect(plan.refused.isEmpty, "\(plan.refused)\n\(text)")
        expectEqual(export.losses.count { $0.contains("kubectl create") }, 2, "\(export.losses)")
        let app = try #require(plan.apps.first)
        var after = try #require(
            try Validation.app(AppSpec(key: ObjectKey(name: app.name), services: app.services)).services.first)
        var before = try #require(
            try Validation.app(AppSpec(key: ObjectKey(name: "web"), services: [web])).services.first)
        // Names and labels it gets as every app of manifests does; the time for the first answer is its patience.
        (after.aliases, after.labels) = (nil, [:])
        #expect(after.health?.separate?.liveness?.probe == web.health?.probe && after.health?.separate?.startup != nil)
        after.health?.startPeriodMilliseconds = 0
        after.health?.separate = nil
        after.discovery = nil
        // It writes a volume, so it is exported with the strategy Recreate.
        before.update = UpdateRules(parallelism: 0, order: .stopFirst)
        before.secrets?.sort { $0.name < $1.name }
        after.secrets?.sort { $0.name < $1.name }
        let changes = try SpecChange.between([before], [after])
        expectEqual(changes, [], "\(changes)\n\(text)")
    }

    @Test func `each kind of service has its workload, and what is lost is said`() throws {
        var agent = ServiceSpec(name: "agent", image: "a", mode: .global)
        agent.options = ContainerOptions(ulimits: ["nofile": ResourceLimit(soft: 1, hard: 1)])
        let store = ServiceSpec(
            name: "store", image: "a", replicas: 3,
            mounts: [MountSpec(source: .volume("data-{replica}"), target: "/data")],
            ports: [PortSpec(hostPort: 5432, containerPort: 5432, hostAddress: IPAddress("127.0.0.1"))])
        let once = ServiceSpec(name: "once", image: "a", restart: .no)
        let (export, text) = try Self.export(agent, store, once)
        for word in ["kind: DaemonSet", "kind: StatefulSet", "kind: Job", "volumeClaimTemplates:", "name: data\n"] {
            #expect(text.contains(word), "\(word) in\n\(text)")
        }
        // What only the nodes reach is not opened to the world.
        #expect(!text.contains("LoadBalancer"))
        #expect(export.losses.contains { $0.hasPrefix("store: port 127.0.0.1:5432") })
        #expect(export.losses.contains("agent: ulimits are not exported"))
    }
}
