// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// Imported manifests in real containers.
    @Suite struct Manifests {
        private static func workload(
            _ kind: String, _ name: String, _ image: String, _ script: String, container: String = "", spec: String = ""
        ) -> String {
            """
            kind: \(kind)
            metadata: {name: \(name)}
            spec:
              \(spec)
              template:
                metadata: {labels: {app: \(name)}}
                spec:
                  terminationGracePeriodSeconds: 2
                  containers: [{name: c, image: "\(image)", command: [/bin/sh, -c, '\(script)'], \(container)}]
            ---

            """
        }

        private static let serve = "exec /bin/busybox httpd -f -p 8080 -h /tmp"

        @Test func `replicas find each other before they are ready, behind a deny-all policy and a forwarded port`()
            async throws
        {
            try await withSharedNode("stateful") { daemon, registry in
                let image = try await registry.push(.hello)
                // A replica is ready only after it has fetched the page of the other.
                let text =
                    Self.workload(
                        "StatefulSet", "db", image, "echo $(NAME) $FULL >/tmp/index.html; \(Self.serve)",
                        container: """
                            env: [{name: NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}, {name: FULL, value: "$(NAME).peers"}], \
                            readinessProbe: {timeoutSeconds: 20, exec: {command: [/bin/busybox, wget, -qO-, \
                            "http://db-0.peers:8080/", "http://db-1.peers:8080/", "http://$(NAME).peers:8080/"]}}
                            """, spec: "serviceName: peers\n  replicas: 2\n  podManagementPolicy: Parallel")
                    + Self.workload("Deployment", "client", image, Self.serve) + """
                        kind: Service
                        metadata: {name: peers}
                        spec: {clusterIP: None, publishNotReadyAddresses: true, selector: {app: db}}
                        ---
                        kind: Service
                        metadata: {name: sql}
                        spec: {selector: {app: db}, ports: [{port: 80, targetPort: 8080}]}
                        ---
                        kind: NetworkPolicy
                        metadata: {name: deny}
                        spec: {podSelector: {matchExpressions: [{key: app, operator: Exists}]}, policyTypes: [Ingress, Egress]}
                        ---
                        kind: NetworkPolicy
                        metadata: {name: allow}
                        spec: {podSelector: {matchExpressions: [{key: app, operator: Exists}]}, egress: [{}], ingress: [{ports: [{port: 8080}]}]}
                        """
                try await daemon.cli(["import", "kube", "-"], input: text).checked()
                let client = try await daemon.waitRunning("client", 1)[0]
                func fetch(_ host: String) async throws -> String {
                    try await daemon.inContainer(client, "wget", "-qO-", "http://\(host)/").checked().stdout
                }
                try await expectEqual(fetch("db-1.peers.stateful.svc.cluster.local:8080"), "db-1 db-1.peers\n")
                try await expectEqual(
                    [fetch("sql"), fetch("sql")].sorted(), ["db-0 db-0.peers\n", "db-1 db-1.peers\n"])
                let full = try await daemon.cli("exec", "db.1", "--", "/bin/busybox", "hostname", "-f").checked()
                expectEqual(full.stdout, "db-0.peers.stateful.svc.cluster.local\n")
                let lookup = try await daemon.inContainer(
                    client, "nslookup", "-type=a", "sql.stateful.svc.cluster.local",
                    "kube-dns.kube-system.svc.cluster.local")
                #expect(lookup.stdout.contains("Address: 10.211."), "\(lookup)")
            }
        }

        @Test func `readiness stops traffic, liveness restarts, and hooks run around the deploy`() async throws {
            try await withSharedNode("probes") { daemon, registry in
                let image = try await registry.push(.hello)
                func hook(_ event: String, _ script: String) -> String {
                    Self.workload("Job", event, image, script, spec: "backoffLimit: 0")
                        .replacing("{name: \(event)}", with: "{name: \(event), annotations: {helm.sh/hook: \(event)}}")
                }
                let fetch = "/bin/busybox wget -qO- http://web:8080/ready"
                let text =
                    hook("post-install", fetch) + hook("pre-delete", "true") + hook("pre-install", "true")
                    + Self.workload(
                        "Deployment", "web", image,
                        "echo >/tmp/alive; /bin/busybox sleep 2; echo >/tmp/ready; \(Self.serve)",
                        container: """
                            lifecycle: {postStart: {exec: {command: [/bin/sh, -c, "echo start >>/tmp/hooks"]}}, \
                            preStop: {exec: {command: [/bin/sh, -c, "echo stop >/proc/1/fd/1"]}}}, \
                            startupProbe: {tcpSocket: {port: 8080}, periodSeconds: 1, failureThreshold: 60}, \
                            readinessProbe: {httpGet: {path: /ready, port: 8080}, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 20}, \
                            livenessProbe: {httpGet: {path: /alive, port: 8080}, periodSeconds: 1, failureThreshold: 1, timeoutSeconds: 20}
                            """)
                try await daemon.cli(["import", "kube", "-"], input: text).checked()
                let jobs = try await daemon.json("job", "ls")["items"].array.map { $0["name"].string }
                #expect(jobs.count == 2 && jobs.contains("pre-install") && jobs.contains("post-install"))
                let task = try await daemon.waitRunning("web", 1)[0]
                try await expectEqual(daemon.inContainer(task, "cat", "/tmp/hooks").stdout, "start\n")
                try await daemon.inContainer(task, "rm", "/tmp/ready").checked()
                try await eventually("it is not ready") {
                    try await daemon.cli("ps", "web", "-o", "json").stdout.contains("its readiness probe is failing")
                }
                // The node changes its rules after the state has changed.
                try await eventually("it gets no traffic") {
                    try await daemon.inContainer(task, "wget", "-qO-", "http://web:8080/alive").status != 0
                }
                try await expectEqual(daemon.runningTasks("web").map(\.pid), [task.pid])
                try await daemon.inContainer(task, "rm", "/tmp/alive").checked()
                try await eventually("it restarts") {
                    try await daemon.runningTasks("web").contains { $0.restarts == 1 }
                }
                try await eventually("its preStop hook ran") {
                    try await daemon.cli("logs", "web", "--previous").stdout.contains("stop")
                }
            }
        }
    }
}
