// SPDX-License-Identifier: Apache-2.0
import APIModel
import Compose
import Expectations
import Model
import Testing

@testable import Kubernetes
@testable import Projects

/// Manifests as apps, jobs and schedules.
@Suite struct KubernetesPlanTests {
    @Test func `a shop of many objects is made whole`() throws {
        let plan = try KubernetesSample.plan(KubernetesSample.shop)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        // What the shop speaks of comes before it.
        #expect(plan.apps.map(\.name) == ["postgres", "cache", "web"] && plan.apps[2].after == [0, 1])
        let web = try #require(plan.apps[2].services.first), db = try #require(plan.apps[0].services.first)
        expectEqual(web.name, "web")
        expectEqual(web.image, "shop/web:1.4")
        expectEqual(web.replicas, 3)
        expectEqual(web.command, ["--level", "info"])
        expectEqual(web.entrypoint, nil)
        expectEqual(web.environment["CACHE"], "redis://cache:6379")
        expectEqual(web.environment["DATABASE_URL"], nil)
        expectEqual(
            web.secrets,
            [
                FileSpec(name: "web.DATABASE_URL", variable: "DATABASE_URL"),
                FileSpec(name: "db.password", variable: "DB_PASSWORD"),
            ])
        expectEqual(web.configs?.map { [$0.name, $0.target] }, [["web-config.nginx.conf", "/etc/nginx/nginx.conf"]])
        expectEqual(web.mounts.map(\.target), ["/tmp"])
        expectEqual(web.mounts.first?.emptyDirectory?.isInMemory, false)
        expectEqual(web.resources.cpuMillis, 500)
        expectEqual(web.resources.reservedCpuMillis, 100)
        expectEqual(web.resources.memoryBytes, 128 << 20)
        expectEqual(web.resources.reservedMemoryBytes, 64 << 20)
        expectEqual(web.health?.probe, .http(path: "/healthz", port: 8080))
        expectEqual(web.health?.intervalMilliseconds, 5000)
        expectEqual(web.user, "1000:1000")
        expectEqual(web.noNewPrivileges, true)
        expectEqual(web.stopTimeoutMilliseconds, 45_000)
        #expect(web.ports.isEmpty)
        expectEqual(plan.routes.map(\.address.description), ["shop.example"])
        expectEqual(plan.routes.first?.spec, WebRouteSpec(app: "web", service: "web", port: 8080))
        expectEqual(web.aliases?.contains("web.default.svc.cluster.local"), true)
        expectEqual(
            db.mounts, [MountSpec(source: .volume("data-postgres-{replica}"), target: "/var/lib/postgresql/data")])
        expectEqual(db.endpointMode, .dnsrr)
        expectEqual(db.aliases?.contains("db"), true)
        #expect(db.ports.isEmpty)
        expectEqual(
            db.health?.separate?.liveness,
            RestartProbe(.command(["pg_isready"]), timeoutMilliseconds: 1000, retries: 6))

        let job = try #require(plan.jobs.first)
        expectEqual(plan.jobs.count, 1)
        expectEqual(job.name, "migrate")
        expectEqual(job.spec.retries, 2)
        expectEqual(job.spec.service.entrypoint, ["./migrate"])
        let cron = try #require(plan.crons.first)
        expectEqual(cron.request.schedule, "0 3 * * *")
        expectEqual(cron.request.zone, "Europe/Berlin")
        expectEqual(cron.request.overlap, .skip)
        #expect(!cron.isPaused)
        expectEqual(cron.request.spec.service.mounts, [MountSpec(source: .volume("backups"), target: "/out")])

        let contents = Dictionary(uniqueKeysWithValues: plan.files.map { ($0.file.name, $0.file) })
        expectEqual(contents["db.user"]?.content.bytes, Array("shop".utf8))
        expectEqual(contents["db.user"]?.kind, .secret)
        expectEqual(
            contents["web.DATABASE_URL"]?.content.bytes, Array("postgres://shop:open sesame@db:5432/shop".utf8))
        expectEqual(contents["web-config.LEVEL"]?.kind, .config)
    }

    @Test func `every key has a word with its object and line`() throws {
        let plan = try KubernetesSample.plan(KubernetesSample.shop)
        func finding(_ object: String, _ key: String) -> KeyFinding? {
            plan.findings.first { $0.service == object && $0.key == key }
        }
        expectEqual(finding("Deployment/web", "spec.replicas")?.verdict, .honoured)
        expectEqual(finding("Deployment/web", "spec.template.spec.containers[nginx].image")?.line, 32)
        expectEqual(finding("Service/web", "spec.ports[0].port")?.verdict, .honoured)
        expectEqual(finding("StatefulSet/postgres", "spec.serviceName")?.verdict, .honoured)
        expectEqual(finding("PersistentVolumeClaim/backups", "spec.resources")?.verdict, .ignored)
        expectEqual(finding("Namespace/default", "kind")?.verdict, .honoured)
        #expect(plan.findings.allSatisfy { $0.verdict == .honoured || !$0.message.isEmpty })
    }

    // MARK: - Containers

    @Test(
        arguments: [
            ("volumeMounts: [{name: x, mountPath: /x}]", "spec.template.spec.containers[a].volumeMounts[/x]"),
            ("lifecycle: {postStart: {httpGet: {port: 80}}}", "spec.template.spec.containers[a].lifecycle.postStart"),
            ("volumeDevices: [{name: x, devicePath: /x}]", "spec.template.spec.containers[a].volumeDevices"),
            ("imagePullPolice: Always", "spec.template.spec.containers[a].imagePullPolice"),
            ("command: run", "spec.template.spec.containers[a].command"),
            ("env: [{name: A, value: 1}]", "spec.template.spec.containers[a].env[A].value"),
            (
                "env: [{name: A, valueFrom: {fieldRef: {fieldPath: status.phase}}}]",
                "spec.template.spec.containers[a].env[A].valueFrom.fieldRef.fieldPath"
            ),
            (
                "env: [{name: A, valueFrom: {configMapKeyRef: {name: no, key: a}}}]",
                "spec.template.spec.containers[a].env[A].valueFrom.configMapKeyRef"
            ),
            ("envFrom: [{secretRef: {name: no}}]", "spec.template.spec.containers[a].envFrom[0].secretRef"),
            ("resources: {limits: {memory: much}}", "spec.template.spec.containers[a].resources.limits.memory"),
            (
                "readinessProbe: {httpGet: {port: web}}",
                "spec.template.spec.containers[a].readinessProbe.httpGet.port"
            ),
        ] as [(String, String)])
    func `what cannot be done is refused by name`(line: String, key: String) throws {
        let plan = try KubernetesSample.app(line)
        expectEqual(plan.refused.map(\.key), [key], "\(plan.refused)")
        #expect(plan.refused.allSatisfy { !$0.message.isEmpty && $0.service == "Deployment/a" && $0.line == 4 })
    }

    @Test func `a restriction is enforced or refused`() throws {
        let plan = try KubernetesSample.app("securityContext: {runAsNonRoot: true}")
        expectEqual(plan.apps.first?.services.first?.options?.nonRoot, true)
        let pod = "hostUsers: false, runtimeClassName: gvisor, securityContext: {seccompProfile: {localhostProfile: a}}"
        try expectEqual(KubernetesSample.app(pod: pod, spec: "paused: true").refused.count, 4)
    }

    @Test func `variables stand for those before them, and amounts for those of the container`() throws {
        let plan = try KubernetesSample.app(
            """
            args: ["$(A)", "$$(A)", "$(NO)", "a$b"], resources: {limits: {memory: 64Mi, cpu: 1500m}}, env: [
            {name: A, value: one}, {name: B, value: "$(A)-$(LATER)"}, {name: LATER, value: ""},
            {name: M, valueFrom: {resourceFieldRef: {resource: limits.memory, divisor: 1Mi}}},
            {name: C, valueFrom: {resourceFieldRef: {resource: limits.cpu}}},
            {name: N, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}},
            {name: L, valueFrom: {fieldRef: {fieldPath: "metadata.labels['app']"}}}]
            """)
        let service = try #require(plan.apps.first?.services.first)
        expectEqual(service.command, ["one", "$(A)", "$(NO)", "a$b"])
        expectEqual(
            service.environment,
            [
                "A": "one", "B": "one-$(LATER)", "LATER": "", "M": "64", "C": "2", "N": "default", "L": "a",
            ])
        expectEqual(service.resources.reservedCpuMillis, 1500)
    }

    @Test func `a container is told its name, address and node, also inside commands and variables`() throws {
        let facts = """
            env: [{name: N, valueFrom: {fieldRef: {fieldPath: metadata.name}}},
            {name: A, valueFrom: {fieldRef: {fieldPath: status.podIP}}},
            {name: H, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]
            """
        let plan = try KubernetesSample.app(facts)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(plan.apps.first?.services.first?.options?.facts, ["N": .hostname, "A": .address, "H": .node])
        let more = facts.dropLast() + #", {name: URL, value: "$(N).peers"}], args: ["$(A):80", "$(URL)"]"#
        let service = try #require(try KubernetesSample.app(String(more)).apps.first?.services.first)
        expectEqual(service.command, ["$(A):80", "$(N).peers"])
        expectEqual(service.environment, ["URL": "$(N).peers"])
        expectEqual(service.options?.expand, ["A", "N"])
    }

    @Test func `a secret that is elsewhere must be there, and one in a command is not shown`() throws {
        let reference = "env: [{name: P, valueFrom: {secretKeyRef: {name: db, key: pass}}}]"
        let plan = try KubernetesSample.app(reference)
        #expect(plan.refused.isEmpty)
        expectEqual(plan.needs.map(\.name), ["db.pass"])
        expectEqual(plan.apps.first?.services.first?.secrets, [FileSpec(name: "db.pass", variable: "P")])
        let shown = try KubernetesSample.app("\(reference), args: [\"$(P)\"]")
        expectEqual(shown.apps.first?.services.first?.command, ["$(P)"])
        expectEqual(shown.apps.first?.services.first?.options?.expand, ["P"])
        let optional = try KubernetesSample.app(
            "env: [{name: P, valueFrom: {secretKeyRef: {name: db, key: pass, optional: true}}}]")
        #expect(optional.refused.isEmpty && optional.needs.isEmpty)
    }

    @Test func `volumes become files, memory, paths and volumes`() throws {
        let plan = try KubernetesSample.plan(
            """
            kind: ConfigMap
            metadata: {name: site}
            data: {a.txt: a, run.sh: "#!/bin/sh"}
            binaryData: {logo: AP8=}
            ---
            kind: DaemonSet
            metadata: {name: agent}
            spec:
              template:
                spec:
                  hostNetwork: true
                  hostPID: true
                  containers:
                    - name: agent
                      image: agent
                      volumeMounts:
                        - {name: site, mountPath: /site}
                        - {name: all, mountPath: /all/, readOnly: true}
                        - {name: logs, mountPath: /logs, subPath: pods, readOnly: true}
                        - {name: data, mountPath: /data}
                  volumes:
                    - {name: site, configMap: {name: site, defaultMode: 0755}}
                    - {name: all, projected: {sources: [{configMap: {name: site, items: [{key: a.txt, path: sub/b}]}}]}}
                    - {name: logs, hostPath: {path: /var/log}}
                    - {name: data, emptyDir: {medium: Memory}}
            """)
        let agent = try #require(plan.apps.first?.services.first)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(agent.mode, .global)
        expectEqual(agent.options?.network, .host)
        expectEqual(agent.options?.hostProcesses, true)
        expectEqual(agent.configs?.compactMap(\.target), ["/site/a.txt", "/site/run.sh", "/all/sub/b"])
        expectEqual(agent.configs?.map(\.mode), ["755", "755", "644"], "\(agent.configs ?? [])")
        expectEqual(agent.secrets?.map { [$0.name, $0.target, $0.mode] }, [["site.logo", "/site/logo", "755"]])
        var logs = MountSpec(source: .bind("/var/log"), target: "/logs", readOnly: true)
        logs.subPath = "pods"
        expectEqual(
            agent.mounts,
            [
                MountSpec(source: .tmpfs(sizeBytes: nil), target: "/site", readOnly: true, mode: "755"),
                MountSpec(source: .tmpfs(sizeBytes: nil), target: "/all/", readOnly: true, mode: "755"), logs,
                MountSpec(source: .emptyDirectory(EmptyDirectory(name: "data", isInMemory: true)), target: "/data"),
            ])
    }

    @Test func `what is said of nodes is asked of their labels and taints`() throws {
        let plan = try KubernetesSample.app(
            pod: """
                nodeSelector: {disk: ssd, kubernetes.io/os: linux, topology.kubernetes.io/zone: a},
                tolerations: [{key: gpu, operator: Exists}, {key: node.kubernetes.io/not-ready, operator: Exists}],
                topologySpreadConstraints: [{maxSkew: 1, topologyKey: rack, whenUnsatisfiable: ScheduleAnyway}],
                affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
                [{topologyKey: kubernetes.io/hostname}]}, nodeAffinity: {requiredDuringSchedulingIgnoredDuringExecution:
                {nodeSelectorTerms: [{matchExpressions: [{key: arch, operator: NotIn, values: [arm]}]}]}}}
                """)
        let placement = try #require(plan.apps.first?.services.first?.placement)
        #expect(plan.refused.isEmpty, "\(plan.refused)")
        expectEqual(
            placement.constraints,
            [
                "node.labels.disk == ssd", "node.labels.zone == a", "node.labels.arch != arm",
            ])
        expectEqual(placement.tolerations, ["gpu"])
        expectEqual(placement.spread, ["rack"])
        expectEqual(placement.maxReplicasPerNode, 1)
    }

    // MARK: - Ways in

    @Test func `ports are published as their Service says, each once`() throws {
        func service(_ name: String, _ more: String) -> String {
            """
            ---
            kind: Deployment
            metadata: {name: \(name)}
            spec: {template: {metadata: {labels: {app: \(name)}}, spec: {containers: [{name: x, image: x}]}}}
            ---
            kind: Service
            metadata: {name: \(name)-service}
            spec: {selector: {app: \(name)}, \(more)}

            """
        }
        let plan = try KubernetesSample.plan(
            service("a", "type: LoadBalancer, ports: [{port: 443, targetPort: 8443}]")
                + service("b", "type: LoadBalancer, ports: [{port: 443, targetPort: 8443}]")
                + service("c", "type: NodePort, ports: [{port: 53, protocol: UDP, nodePort: 30053}, {port: 53}]"))
        let ports = Dictionary(
            uniqueKeysWithValues: plan.apps.map { ($0.name, $0.services[0].ports.map(\.description)) })
        expectEqual(ports, ["a": ["443:8443/tcp"], "b": ["8443/tcp"], "c": ["30053:53/udp", "53/tcp"]])
        #expect(plan.refused.isEmpty && plan.findings.contains { $0.message.contains("used by another app") })
    }

    @Test(arguments: [
        ("spec: {tls: [{secretName: x}], defaultBackend: {service: {name: no}}}", "spec.defaultBackend"),
        (
            "spec: {rules: [{http: {paths: [{path: /api, backend: {service: {name: a, port: {number: 80}}}}]}}]}",
            "spec.rules[0].http.paths[0]"
        ),
        ("spec: {defaultBackend: {service: {name: no, port: {number: 80}}}}", "spec.defaultBackend"),
        ("spec: {ingressClassName: nginx-internal}", "spec.ingressClassName"),
    ])
    func `a way in that would open more than it says is refused`(spec: String, key: String) throws {
        let plan = try KubernetesSample.plan("kind: Ingress\nmetadata: {name: a}\n\(spec)\n")
        expectEqual(plan.refused.map(\.key), [key], "\(plan.refused)")
    }

    @Test func `a Service port that the container uses itself is rewritten in its clients`() throws {
        let plan = try KubernetesSample.app(
            """
            args: ["--api=a-api:80,my-a-api:80"], env: [{name: A, value: "http://a-api/v1 a-api:8080 a-api:80"},
            {name: B, value: "http://a-api.default.svc.cluster.local:80/"}, {name: C, value: "https://a-api/"},
            {name: P, valueFrom: {secretKeyRef: {name: db, key: word}}}, {name: S, value: "http://u:$(P)@a-api:80"}]
            """,
            spec: """
                replicas: 1
                ---
                kind: Service
                metadata: {name: a-api}
                spec: {selector: {app: a}, ports: [{port: 80, targetPort: 3000}, {port: 81, targetPort: 80}]}
                ---
                kind: Secret
                metadata: {name: db}
                stringData: {word: open}
                """)
        let service = try #require(plan.apps.first?.services.first)
        expectEqual(service.command, ["--api=a-api:3000,my-a-api:80"])
        expectEqual(
            service.environment,
            [
                "A": "http://a-api:3000/v1 a-api:8080 a-api:3000",
                "B": "http://a-api.default.svc.cluster.local:3000/", "C": "https://a-api/",
            ])
        let made = plan.files.first { $0.file.name == "a.S" }
        expectEqual(made?.file.content.bytes, Array("http://u:open@a-api:3000".utf8))
        #expect(plan.findings.contains { $0.message.hasPrefix("`a-api:80` is rewritten to `a-api:3000`") })
    }

    // MARK: - Work that ends

    @Test func `jobs keep their copies, tries and order`() throws {
        let plan = try KubernetesSample.plan(
            """
            kind: Job
            metadata: {generateName: import-}
            spec:
              completions: 20
              parallelism: 4
              activeDeadlineSeconds: 7200
              template:
                spec:
                  restartPolicy: Never
                  initContainers: [{name: fetch, image: git}]
                  containers: [{name: load, image: loader}]
            ---
            kind: CronJob
            metadata: {name: a-name-that-is-longer-than-a-schedule-can-have}
            spec: {schedule: "@daily", suspend: true, jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}}
            ---
            kind: CronJob
            metadata: {name: never}
            spec: {schedule: "every day", jobTemplate: {spec: {template: {spec: {containers: [{name: a, image: a}]}}}}}
            """)
        expectEqual(plan.jobs.map(\.name), ["import"])
        let load = try #require(plan.jobs.first).spec
        expectEqual(load.service.replicas, 20)
        expectEqual(load.parallel, 4)
        expectEqual(load.retries, 6)
        expectEqual(load.deadlineMilliseconds, 7_200_000)
        expectEqual(load.service.containerNames, ["load", "fetch"])
        let cron = try #require(plan.crons.first)
        #expect(plan.crons.count == 1 && cron.isPaused && cron.name.count <= Validation.jobNameMax)
        // Side by side is what Kubernetes does where nothing is said.
        expectEqual(cron.request.overlap, .wait)
        #expect(plan.findings.contains { $0.message.contains("the next job waits") })
        expectEqual(plan.refused.map(\.key), ["spec.schedule"])
    }

    // MARK: - Namespaces and kinds

    @Test func `namespaces stay apart, and the usual one needs no name`() throws {
        func config(_ namespace: String) -> String {
            "kind: ConfigMap\nmetadata: {name: a, namespace: \(namespace)}\ndata: {k: \(namespace)}\n---\n"
        }
        let plan = try KubernetesSample.plan(config("shop") + config("Other_Space"), namespace: "shop")
        expectEqual(plan.files.map(\.namespace), [nil, "other-space"])
        #expect(plan.findings.contains { $0.key == "metadata.namespace" && $0.verdict == .changed })
    }

    @Test func `objects that become nothing are named, lists are opened`() throws {
        let plan = try KubernetesSample.plan(
            """
            {"kind": "List", "apiVersion": "v1", "items": [
            \t{"kind": "ServiceAccount", "metadata": {"name": "a"}},
            \t{"kind": "PodDisruptionBudget", "metadata": {"name": "a"}},
            \t{"kind": "Certificate", "metadata": {"name": "a"}},
            \t{"kind": "ConfigMap", "metadata": {"name": "a"}, "data": {"k": "v"}}]}
            """)
        expectEqual(plan.files.map(\.file.name), ["a.k"])
        let words = plan.findings.filter { $0.key == "kind" && $0.service != "ConfigMap/a" }.map(\.verdict)
        expectEqual(words, [.ignored, .changed, .refused])
    }

    // MARK: - Bad input

    @Test(
        arguments: [
            ("just words", "not a Kubernetes object"), ("- a\n- b\n", "not a Kubernetes object"),
            ("name: x\n", "`kind` is missing"),
            ("kind: Deployment\n", "`metadata.name` is required"),
            ("kind: Deployment\nmetadata: {name: a}\n", "no containers"),
            ("kind: Deployment\nmetadata: {name: a}\nspec: {replicas: many}\n", "expected an integer"),
            ("kind: Deployment\nmetadata: {name: a}\nspec: [a]\n", "expected a map"),
            ("kind: Deploymint\nmetadata: {name: a}\n", "kind of object is not supported"),
            ("kind: Secret\nmetadata: {name: a}\ndata: {k: '???'}\n", "invalid Base64"),
            ("kind: ConfigMap\nmetadata: {name: a}\ndata: {k: 1}\n", "put it in quotes"),
            ("kind: Service\nmetadata: {name: a}\nspec: {selector: {app: a}}\n", "include the app in the import"),
            ("kind: Pod\nmetadata: {name: a}\nspec: {containers: [{name: a}]}\n", "image: is empty"),
        ] as [(String, String)])
    func `what is not a manifest is refused with the reason`(text: String, word: String) throws {
        let plan = try KubernetesSample.plan(text)
        #expect(plan.refused.contains { $0.message.contains(word) }, "\(plan.findings)")
        #expect(plan.apps.isEmpty)
    }

    @Test func `tabs and what is not YAML are faults with their line, Windows line ends are none`() throws {
        for (text, line) in [("kind: Pod\nspec:\n\tcontainers: []\n", 3), ("a: b: c\n", 1)] {
            let error = #expect(throws: ComposeError.self) { try KubernetesSample.plan(text) }
            expectEqual(error?.faults.first?.place?.line, line, "\(text): \(error as Any)")
        }
        let text = KubernetesSample.shop.replacing("\n", with: "\r\n")
        try expectEqual(KubernetesSample.plan(text).apps, KubernetesSample.plan(KubernetesSample.shop).apps)
    }

    @Test func `a file that multiplies itself is refused at once`() {
        var bomb = "a0: &a0 [x, x]\n"
        for level in 1...40 { bomb += "a\(level): &a\(level) [*a\(level - 1), *a\(level - 1)]\n" }
        let many = "a: &a x\nb: [" + String(repeating: "*a,", count: 1_000_000) + "]\n"
        let clock = ContinuousClock(), begun = clock.now
        for text in [bomb, many] {
            let error = #expect(throws: ComposeError.self) { try KubernetesSample.plan(text) }
            expectEqual(error?.faults.first?.code, .tooLarge)
        }
        #expect(clock.now - begun < .seconds(60))
    }

    @Test(
        arguments: [
            ("500m", 0.5), ("1", 1), ("1.5Gi", 1_610_612_736), ("1e3", 1000), ("2E", 2e18), ("128974848", 128_974_848),
            ("100k", 100_000), (".5", 0.5),
        ] as [(String, Double)])
    func `amounts are those of Kubernetes`(text: String, value: Double) {
        expectEqual(KubeQuantity.value(text), value)
    }

    @Test(arguments: ["", "much", "0x10", "-1", "inf", "1 Gi", "1gi", "Gi", "99E"])
    func `other texts are no amounts`(text: String) { expectEqual(KubeQuantity.value(text), nil) }
}
