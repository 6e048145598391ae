// SPDX-License-Identifier: Apache-2.0
import Expectations
import TestSupport
import Testing

extension BlackBox {
    /// Pods of Kubernetes manifests, with real containers.
    @Suite struct Pods {
        /// - Parameter pod: the keys of the pod's `spec` in flow style; `IMAGE` stands for the image.
        private static func deployment(_ name: String, replicas: Int = 1, _ pod: String) -> String {
            """
            {apiVersion: apps/v1, kind: Deployment, metadata: {name: \(name)}, spec: {replicas: \(replicas),
              selector: {matchLabels: {app: \(name)}}, template: {metadata: {labels: {app: \(name)}},
              spec: {terminationGracePeriodSeconds: 0, \(pod)}}}}
            """
        }

        @discardableResult
        private static func apply(
            _ objects: String..., image: String, to daemon: TestDaemon, _ flags: [String] = []
        ) async throws -> ShellOutput {
            let text = objects.joined(separator: "\n---\n").replacing("IMAGE", with: "\"\(image)\"")
            return try await daemon.cli(["import", "kube", "-"] + flags, input: text).checked()
        }

        private static func shell(_ target: String, _ script: String, _ daemon: TestDaemon) async throws -> String {
            try await daemon.cli("exec", target, "--", "sh", "-c", script).checked().text
        }

        @Test func `each replica has its own localhost, emptyDir and init run, also across restarts`() async throws {
            try await withNode("pods") { daemon, registry in
                let work = "volumeMounts: [{name: work, mountPath: /work}, {name: ram, mountPath: /ram}]"
                let pod = Self.deployment(
                    "side", replicas: 2,
                    """
                    initContainers: [
                      {name: prep, image: IMAGE, \(work),
                       command: [sh, -c, "cat /proc/sys/kernel/random/uuid >>/work/id; cp /bin/busybox /work/true; echo prepared"]},
                      {name: web, image: IMAGE, \(work), restartPolicy: Always, command: [httpd, -f, -p, "3000", -h, /work]}],
                    containers: [{name: main, image: IMAGE, \(work), command: [sleep, "999"]},
                      {name: helper, image: IMAGE, \(work), command: [sh, -c, "echo $HOSTNAME >/ram/h; exec sleep 999"]}],
                    volumes: [{name: work, emptyDir: {}}, {name: ram, emptyDir: {medium: Memory, sizeLimit: 1Mi}}]
                    """)
                try await Self.apply(pod, image: try await registry.push(.sleeper), to: daemon)
                func ids() async throws -> [String] {
                    var ids: [String] = []
                    for replica in 1...2 {
                        ids.append(
                            try await Self.shell("side/helper.\(replica)", "wget -qO- localhost:3000/id", daemon))
                    }
                    return ids
                }
                let first = try await ids()
                #expect(Set(first).count == 2 && first.allSatisfy { $0.count == 36 }, "\(first)")
                let facts = try await Self.shell(
                    "side.1",
                    "/work/true && stat -c %a /work; stat -f -c %T /ram; [ $(cat /ram/h) = $(hostname) ] && cat /work/id",
                    daemon)
                expectEqual(facts, "777\ntmpfs\n\(first[0])")
                try await expectEqual(
                    daemon.cli("logs", "side/prep").checked().lines.count { $0.hasSuffix("prepared") }, 2)

                let before = try await daemon.waitRunning("side", 2)
                try await daemon.kill9()
                try await daemon.start()
                try await daemon.cli("kill", "side.1").checked()
                try await eventually("the main container runs again") {
                    try await daemon.runningTasks("side").map(\.restarts).sorted() == [0, 1]
                }
                try await expectEqual(ids(), first, "neither a crash nor a new daemon runs the init container again")

                try await daemon.cli("restart", "side").checked()
                let after = try await daemon.waitRunning("side", 2), second = try await ids()
                #expect(Set(first + second).count == 4 && second.allSatisfy { $0.count == 36 }, "\(second)")
                #expect(Set(before.map(\.id)).isDisjoint(with: after.map(\.id)))
                try await daemon.delete("side")
                try await expectEqual(Shell.run(["ls", "-A", "\(daemon.dataDirectory)/pods"]).checked().text, "")
            }
        }

        @Test func `subpaths, file modes and owners are those of the manifest`() async throws {
            try await withSharedNode("subpaths") { daemon, registry in
                let data = """
                    {apiVersion: v1, kind: ConfigMap, metadata: {name: conf}, data: {a: first, b: second}}
                    ---
                    {apiVersion: v1, kind: Secret, metadata: {name: key}, stringData: {pem: secret}}
                    """
                let pod = Self.deployment(
                    "files",
                    """
                    securityContext: {runAsUser: 1000, runAsGroup: 3000, fsGroup: 2000, supplementalGroups: [4000]},
                    containers: [{name: main, image: IMAGE, command: [sleep, "999"],
                      env: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}],
                      volumeMounts: [{name: data, mountPath: /a, subPath: x/a}, {name: data, mountPath: /all},
                        {name: data, mountPath: /own, subPathExpr: "$(POD)"}, {name: work, mountPath: /w, subPath: w},
                        {name: conf, mountPath: /etc/b, subPath: b}, {name: both, mountPath: /usr}]}],
                    volumes: [{name: data, persistentVolumeClaim: {claimName: data}}, {name: work, emptyDir: {}},
                      {name: conf, configMap: {name: conf}},
                      {name: both, projected: {defaultMode: 0400, sources: [{secret: {name: key}},
                        {configMap: {name: conf, items: [{key: a, path: sub/a, mode: 0755}]}}]}}]
                    """)
                try await Self.apply(data, pod, image: try await registry.push(.sleeper), to: daemon)
                let seen = try await Self.shell(
                    "files",
                    """
                    set -e; id -u; id -G | tr ' ' '\\n' | sort | xargs; touch /a/f /own/g /w/h
                    stat -c '%a %u:%g' /etc/b /usr/pem /usr/sub/a; stat -c %u:%g /all/x/a/f /all/$POD/g /w/h
                    cat /etc/b /usr/pem; echo; ls /usr | xargs; touch /usr/new 2>/dev/null || echo read-only
                    """, daemon)
                expectEqual(
                    seen.split(separator: "\n"),
                    [
                        "1000", "2000 3000 4000", "644 0:2000", "440 0:2000", "755 0:2000", "1000:2000", "1000:2000",
                        "1000:2000", "secondsecret", "pem sub", "read-only",
                    ])
            }
        }

        @Test func `a failing init container shows in why and logs, and a job ends despite its sidecar`() async throws {
            try await withSharedNode("inits") { daemon, registry in
                let image = try await registry.push(.sleeper)
                let stuck = Self.deployment(
                    "stuck",
                    """
                    initContainers: [{name: prep, image: IMAGE, command: [sh, -c, "echo no database; exit 3"]}],
                    containers: [{name: main, image: IMAGE, command: [sleep, "999"]}]
                    """)
                try await Self.apply(stuck, image: image, to: daemon, ["--no-wait"])
                try await eventually("it is retried", every: .milliseconds(200)) {
                    try await daemon.cli("logs", "stuck").lines.count { $0.contains("no database") } >= 2
                }
                try await eventually("why names it", every: .milliseconds(200)) {
                    try await daemon.cli("why", "app", "stuck").unwrapped.contains(
                        "init container `prep`: exited with code 3")
                }
                let work = "volumeMounts: [{name: work, mountPath: /work}]"
                let job = """
                    {apiVersion: batch/v1, kind: Job, metadata: {name: once}, spec: {backoffLimit: 0, template: {spec: {
                      restartPolicy: Never, terminationGracePeriodSeconds: 0, volumes: [{name: work, emptyDir: {}}],
                      initContainers: [{name: prep, image: IMAGE, \(work), command: [sh, -c, "echo fetched >/work/f"]},
                        {name: web, image: IMAGE, \(work), restartPolicy: Always, command: [httpd, -f, -p, "3000", -h, /work],
                         startupProbe: {tcpSocket: {port: 3000}, periodSeconds: 1, failureThreshold: 30}}],
                      containers: [{name: main, image: IMAGE, command: [wget, -qO-, "localhost:3000/f"]}]}}}}
                    """
                try await Self.apply(job, image: image, to: daemon)
                try await eventually("the job completes", every: .milliseconds(200)) {
                    try await daemon.json("job", "ls").items.first?["state"].string == "completed"
                }
                #expect(try await daemon.cli("job", "logs", "once").checked().stdout.contains("fetched"))
            }
        }
    }
}
