// SPDX-License-Identifier: Apache-2.0
import APIModel
import Compose
import Expectations
import Model
import Testing

@testable import Console
@testable import Kubernetes
@testable import Projects

/// The containers and volumes of pods.
@Suite struct KubernetesPodTests {
    private static let data = """
        kind: ConfigMap
        metadata: {name: conf}
        data: {a: first, b: second}
        ---

        """

    private static let pod = """
        {securityContext: {fsGroup: 2000, runAsGroup: 3000},
          initContainers: [{name: fetch, image: git, volumeMounts: [{name: html, mountPath: /out, subPath: site}]},
            {name: proxy, image: envoy, restartPolicy: Always, volumeMounts: [{name: conf, mountPath: /conf}]}],
          containers: [{name: web, image: nginx, volumeMounts: [{name: html, mountPath: /html}]},
            {name: logs, image: tail, env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}],
             volumeMounts: [{name: html, mountPath: /own, subPathExpr: "logs/$(POD)"},
               {name: conf, mountPath: /b, subPath: b}]}],
          volumes: [{name: html, emptyDir: {}}, {name: conf, configMap: {name: conf, defaultMode: 0400}}]}
        """

    private static func service(_ text: String) throws -> ServiceSpec {
        let plan = try KubernetesSample.plan(data + text)
        #expect(plan.refused.isEmpty, "\(plan.refused)\n\(text)")
        let all = plan.apps.flatMap(\.services) + plan.jobs.map(\.spec.service) + plan.crons.map(\.request.spec.service)
        expectEqual(all.count, 1)
        return try Validation.app(AppSpec(key: ObjectKey(name: "a"), services: all)).services[0]
    }

    @Test(arguments: ["Pod", "Deployment", "StatefulSet", "DaemonSet", "Job", "CronJob"])
    func `a pod of any workload is one service with all of its containers`(kind: String) throws {
        let template = "{template: {spec: \(Self.pod)}}"
        let spec = ["Pod": Self.pod, "CronJob": "{schedule: '@daily', jobTemplate: {spec: \(template)}}"][kind]
        let service = try Self.service("{kind: \(kind), metadata: {name: a}, spec: \(spec ?? template)}")
        expectEqual(service.name, "a")
        expectEqual(service.containerNames, ["web", "fetch", "proxy", "logs"])
        expectEqual(service.otherContainers.map(\.role), [.initial, .sidecar, .regular])
        expectEqual(service.pod?.fileGroup, 2000)
        let html = service.mounts.filter { $0.emptyDirectory == EmptyDirectory(name: "html") }
        expectEqual(html.map { $0.subPath ?? $0.subPathExpression }, [nil, "site", "logs/$(POD)"])
        expectEqual(service.mounts.filter { $0.target == "/dev/shm" }.map(\.container), [nil, "proxy", "logs"])
        expectEqual(service[.config].map(\.target), ["/conf/a", "/conf/b", "/b"])
        #expect(service[.config].allSatisfy { $0.mode == "440" && $0.owner == "0:2000" })
        #expect(service.containers.allSatisfy { $0.user == ":3000" && $0.options?.groupAdd == ["2000"] })
    }

    @Test func `a pod that is exported and imported again is the same`() throws {
        let before = try Self.service("{kind: Deployment, metadata: {name: a}, spec: {template: {spec: \(Self.pod)}}}")
        let text = try KubeExport(app: "a", [before]).objects.map { try JSONText.yaml($0) }.joined(separator: "---\n")
        let after = try Self.service(text)
        #expect(after.pod == before.pod && after.mounts == before.mounts && after.configs == before.configs, "\(text)")
    }

    @Test(arguments: ["subPath: ../x", "subPath: /x", "subPathExpr: $(UNSET)", "subPathExpr: $(UP)/x"])
    func `a subpath that could leave its volume is refused`(key: String) throws {
        let plan = try KubernetesSample.app(
            "env: [{name: UP, value: ..}], volumeMounts: [{name: v, mountPath: /v, \(key)}]",
            pod: "volumes: [{name: v, persistentVolumeClaim: {claimName: v}}]")
        #expect(plan.refused.count == 1 && plan.refused.first?.key.contains(".subPath") == true, "\(plan.refused)")
    }

    @Test(arguments: [("", KeyFinding.Verdict.changed), ("medium: Memory, ", .honoured)])
    func `a size limit is honoured in memory and reported on disk`(medium: String, verdict: KeyFinding.Verdict) throws {
        let plan = try KubernetesSample.app(
            "volumeMounts: [{name: v, mountPath: /v}]", pod: "volumes: [{name: v, emptyDir: {\(medium)sizeLimit: 1Mi}}]"
        )
        expectEqual(plan.findings.first { $0.key.hasSuffix("sizeLimit") }?.verdict, verdict)
    }

    @Test func `a subpath that names no key is an empty directory, with a warning`() throws {
        let plan = try KubernetesSample.plan(
            Self.data + """
                {kind: Pod, metadata: {name: a}, spec: {volumes: [{name: v, configMap: {name: conf}}],
                  containers: [{name: a, image: a, volumeMounts: [{name: v, mountPath: /v, subPath: c}]}]}}
                """)
        let service = try #require(plan.apps.first?.services.first)
        expectEqual(service.configs, nil)
        expectEqual(service.mounts.map(\.target), ["/v"])
        #expect(plan.findings.contains { $0.verdict == .changed && $0.message.contains("no `c`") })
    }

    @Test func `the downward API gives files that are the same for all replicas`() throws {
        func plan(_ field: String) throws -> KubePlan {
            try KubernetesSample.app(
                "volumeMounts: [{name: v, mountPath: /v}]",
                pod: "volumes: [{name: v, downwardAPI: {items: [{path: f, fieldRef: {fieldPath: \(field)}}]}}]")
        }
        try expectEqual(plan("metadata.labels").files.map(\.file.content.bytes), [Array("app=\"a\"".utf8)])
        try expectEqual(plan("metadata.namespace").apps.first?.services.first?.configs?.first?.target, "/v/f")
        try expectEqual(plan("metadata.name").refused.count, 1)
    }
}
