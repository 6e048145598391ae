// SPDX-License-Identifier: Apache-2.0
import Compose
import Expectations
import Model
import Testing

@testable import Kubernetes
@testable import Projects

/// References to Secrets and ConfigMaps of the cluster, and values that charts render for options that are off.
@Suite struct KubernetesExistingTests {
    private static func plan(
        _ container: String, pod: String = "", more: String = "", secrets: Set<String> = []
    ) throws -> KubePlan {
        let text = """
            kind: Pod
            metadata: {name: a, labels: {app: a}}
            spec: {containers: [{name: a, image: a, \(container)}], \(pod)}
            ---
            \(more)
            """
        var existing = KubeExisting()
        existing.secrets[nil] = secrets.union(["login.PASSWORD", "login-other.X"])
        existing.configs[nil] = ["settings.MODE": "strict", "login.EMPTY": ""]
        return KubePlan(
            try PlainDocuments.read(Array(text.utf8), file: "a.yaml"), namespace: "default", existing: existing,
            level: .newest)
    }

    @Test func `variables come from the cluster, and a missing optional one is left out`() throws {
        let plan = try Self.plan(
            """
            envFrom: [{secretRef: {name: login}}, {configMapRef: {name: settings}, prefix: X_},
                {secretRef: {name: absent, optional: true}}],
              env: [{name: A, valueFrom: {secretKeyRef: {name: login, key: PASSWORD, optional: true}}},
                {name: B, valueFrom: {secretKeyRef: {name: login, key: absent, optional: true}}},
                {name: URL, value: "db://$(A)"}]
            """)
        let service = try #require(plan.apps.first?.services.first, "\(plan.refused)")
        #expect(plan.refused.isEmpty && plan.files.isEmpty && plan.needs.isEmpty)
        expectEqual(service.environment, ["EMPTY": "", "X_MODE": "strict", "URL": "db://$(A)"])
        expectEqual(
            service[.secret].map { "\($0.variable ?? "")=\($0.name)" },
            [
                "A=login.PASSWORD", "PASSWORD=login.PASSWORD",
            ])
    }

    @Test func `a projected volume has the keys that the cluster has`() throws {
        let plan = try Self.plan(
            "volumeMounts: [{name: v, mountPath: /v}]",
            pod: "volumes: [{name: v, projected: {sources: [{secret: {name: login}}, {configMap: {name: settings}}]}}]")
        let service = try #require(plan.apps.first?.services.first, "\(plan.refused)")
        expectEqual(service[.secret].map(\.target), ["/v/PASSWORD"])
        expectEqual(service[.config].map(\.target), ["/v/EMPTY", "/v/MODE"])
    }

    @Test func `a key with a shortened name is found by a reference, and is never left out in silence`() throws {
        let key = String(repeating: "k", count: 70), name = KubeData.name(.secret, "login", key)
        let one = try Self.plan(
            "env: [{name: A, valueFrom: {secretKeyRef: {name: login, key: \(key), optional: true}}}]", secrets: [name])
        expectEqual(one.apps.first?.services.first?[.secret].map(\.name), [name])
        let all = try Self.plan("envFrom: [{secretRef: {name: login}}]", secrets: [name])
        expectEqual(all.refused.first?.message.contains("shortened"), true)
        try expectEqual(Self.plan("envFrom: [{configMapRef: {name: absent}}]").refused.count, 1)
    }

    @Test func `an Ingress uses the certificate of an earlier import`() throws {
        let earlier = try KubernetesSample.plan(
            """
            kind: Secret
            metadata: {name: tls}
            type: kubernetes.io/tls
            stringData: {tls.crt: "-----BEGIN CERTIFICATE-----", tls.key: "-----BEGIN PRIVATE KEY-----"}
            """)
        let ingress = """
            kind: Service
            metadata: {name: a}
            spec: {selector: {app: a}, ports: [{port: 80}], loadBalancerSourceRanges: []}
            ---
            kind: Ingress
            metadata: {name: a}
            spec: {tls: [{secretName: tls}],
              rules: [{host: a.example, http: {paths: [{backend: {service: {name: a, port: {number: 80}}}}]}}]}
            """
        let plan = try Self.plan("", more: ingress, secrets: Set(earlier.files.map(\.file.name)))
        #expect(plan.refused.isEmpty && plan.routes.map(\.spec.certificate) == ["tls.pem"], "\(plan.refused)")
    }

    @Test func `a chart's unknown key or dangling path is a warning, and an import's is an error`() throws {
        let text = """
            kind: Pod
            metadata: {name: a, labels: {app: a}}
            spec: {containers: [{name: a, image: a, securityContext: {enabled: true}}]}
            ---
            kind: Service
            metadata: {name: a}
            spec: {selector: {app: a}, ports: [{port: 80}]}
            ---
            kind: Ingress
            metadata: {name: a}
            spec: {rules: [{host: a.example, http: {paths: [{backend: {serviceName: a, servicePort: 80}},
              {path: /off, backend: {serviceName: a, servicePort: 81}}]}}]}
            """
        let documents = try PlainDocuments.read(Array(text.utf8), file: "a.yaml")
        let chart = KubePlan(documents, namespace: "default", isRelease: true)
        #expect(chart.refused.isEmpty && chart.routes.map(\.address.description) == ["a.example"], "\(chart.refused)")
        expectEqual(chart.findings.count { chart.impact(of: $0) == .breaking }, 2)
        expectEqual(KubePlan(documents, namespace: "default").refused.count, 2)
    }

    @Test func `mounts are propagated`() throws {
        let plan = try Self.plan(
            "volumeMounts: [{name: v, mountPath: /v, mountPropagation: HostToContainer}]",
            pod: "volumes: [{name: v, hostPath: {path: /srv}}]")
        expectEqual(plan.apps.first?.services.first?.mounts.map(\.propagation), [.rslave], "\(plan.refused)")
    }
}
