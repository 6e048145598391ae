// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Store
import TestSupport
import Testing

@testable import Backend
@testable import VolumeData

/// Each operation answers with its status. The requests of a test run in order on one node.
@Suite struct APIStatusTests {
    private static func spec(_ image: String, _ more: String = "") -> String {
        #"{\#(more)"services":[{"name":"web","image":"\#(image)","replicas":2}]}"#
    }

    @Test func `a restore rejects a time that its record cannot store`() async throws {
        try await withServer { server async throws in
            let body: String = #"{"from":"","recovery_code":"code","to_time":"9999-12-31T23:59:59-01:00"}"#
            let answer = try await server.request("POST", "/v1/cluster/restores", body: body)
            #expect(answer.status == 400 && answer.text.contains("to_time"), "\(answer.text)")
        }
    }

    @Test func `apps are scaled, restarted, stopped and deleted`() async throws {
        try await withServer { server async throws in
            try await server.node.deploy(
                "web", [ServiceSpec(name: "web", image: "nginx"), ServiceSpec(name: "db", image: "redis")])
            try await server.expect([
                ("GET", "/v1/services", "", 200), ("GET", "/v1/services/web", "", 200),
                ("GET", "/v1/why/app/web", "", 200), ("GET", "/v1/why/controllers", "", 200),
                ("GET", "/v1/findings", "", 200), ("GET", "/v1/declarations", "", 200), ("GET", "/v1/grants", "", 200),
                ("POST", "/v1/grants/take", #"{"kind":"schedule","name":"absent"}"#, 404),
                ("POST", "/v1/grants/take", #"{"kind":"other","name":"absent"}"#, 400),
                ("GET", "/v1/apps/web/recommendation", "", 200), ("GET", "/v1/apps/web/autosize", "", 200),
                ("PUT", "/v1/apps/web/autosize", "{}", 422), ("DELETE", "/v1/apps/none/autosize", "", 404),
                ("HEAD", "/v1/apps", "", 200), ("GET", "/v1/logs?target=web", "", 200),
                ("POST", "/v1/apps/web/scale", #"{"replicas":3}"#, 202), ("POST", "/v1/apps/web/restart", "", 202),
                ("POST", "/v1/apps/web/stop?service=db", "", 202), ("POST", "/v1/apps/web/stop?service=D%20B", "", 400),
                ("POST", "/v1/apps/web/stop", "", 202), ("POST", "/v1/apps/web/start", "", 202),
                ("GET", "/v1/apps/web/job-spec", "", 200), ("GET", "/v1/apps/web/job-spec?service=none", "", 400),
                ("GET", "/v1/apps/web/releases", "", 200), ("DELETE", "/v1/apps/web", "", 202),
            ])
        }
    }

    @Test func `releases are planned, rolled back and promoted`() async throws {
        try await withServer { server async throws in
            func rollOut(_ rows: (method: String, target: String, body: String, status: Int)...) async throws {
                try await server.expect(rows)
                try await server.node.waitForRollout(of: "web")
            }
            try await rollOut(("PUT", "/v1/apps/web", Self.spec("nginx:1"), 202))
            let plan = try await server.request("POST", "/v1/apps/web/plan", body: Self.spec("nginx:2"))
            expectEqual(plan.status, 200)
            let id = try plan.json(AppPlanView.self).id
            try await rollOut(
                ("PUT", "/v1/apps/web?plan=\(id)", Self.spec("nginx:2"), 202),
                ("POST", "/v1/apps/web/plan?plan=\(id)", Self.spec("nginx:3"), 412),
                ("PUT", "/v1/apps/web?plan=\(id)", Self.spec("nginx:3"), 412),
                ("POST", "/v1/apps/web/files", #"{"kind":"config","name":"web.a","data":"YQ=="}"#, 200),
                ("POST", "/v1/apps/web/files", #"{"kind":"config","name":"web.a","data":"/w=="}"#, 400),
                ("PUT", "/v1/apps/web/project", "", 400), ("GET", "/v1/apps/web/project", "", 404),
                ("POST", "/v1/apps/web/project/edit", #"{"version":1}"#, 404),
                ("GET", "/v1/apps/web/build-log", "", 404), ("GET", "/v1/domain-checks/-", "", 400),
                ("POST", "/v1/apps/web/source/plan", "{}", 400),
                ("PUT", "/v1/apps/web", Self.spec("nginx:3", #""files":[{"kind":"config","name":"unused"}],"#), 422),
                ("POST", "/v1/apps/web/plan", #"{"services":[]}"#, 422))
            try await rollOut(("POST", "/v1/apps/web/rollback", "", 202))
            try await rollOut(("POST", "/v1/apps/web/rollback", #"{"to":2}"#, 202))
            try await rollOut(
                ("PUT", "/v1/apps/web", Self.spec("nginx:3", #""canary":"1","#), 202),
                ("POST", "/v1/apps/web/rollout", #"{"step":"hurry"}"#, 400),
                ("POST", "/v1/apps/web/rollout", #"{"step":"promote"}"#, 202))
            try await server.expect([
                ("POST", "/v1/apps/web/rename", #"{"name":"-"}"#, 400),
                ("POST", "/v1/apps/web/rename", #"{"name":"shop"}"#, 200),
            ])
        }
    }

    @Test func `tasks are listed, measured, paused and signalled`() async throws {
        try await withServer { server async throws in
            let task = try await server.node.deployWeb().raw
            let range = "/v1/metrics/range?name=cpu_percent"
            try await server.expect([
                ("GET", "/v1/tasks?app=web&all=true", "", 200),
                ("GET", "/v1/tasks/\(task)/processes", "", 200), ("GET", "/v1/tasks/absent0/processes", "", 404),
                ("GET", "/v1/stats?app=web&task=\(task),t2", "", 200), ("GET", "/v1/stats?app=no/name", "", 400),
                ("GET", "\(range)&target=web&from=2026-03-01T12:30:05Z&to=2026-03-01T13:30:05Z&step=600", "", 200),
                ("GET", "/v1/metrics/range", "", 400), ("GET", "\(range)&step=fast", "", 400),
                ("GET", "\(range)&from=yesterday", "", 400), ("GET", "/v1/metrics/targets", "", 200),
                ("POST", "/v1/tasks/\(task)/pause", "", 200), ("POST", "/v1/tasks/\(task)/unpause", "", 200),
                ("POST", "/v1/tasks/\(task)/kill", #"{"signal":"SIGNAL"}"#, 400),
                ("POST", "/v1/tasks/\(task)/kill", "", 204),
                ("GET", "/v1/sessions/none/output", "", 404), ("POST", "/v1/sessions/none/input", "x", 404),
                ("PUT", "/v1/sessions/none/input", "x", 404),
                ("POST", "/v1/sessions/none/resize", #"{"columns":1,"rows":1}"#, 404),
                ("POST", "/v1/sessions/none/signal", #"{"signal":"SIGINT"}"#, 404),
            ])
        }
    }

    @Test func `the node, the cluster and quotas are read and changed`() async throws {
        try await withServer { server async throws in
            let labels = #"{"labels": {"zone": "eu", "old": null}}"#
            try await server.expect([
                ("GET", "/version", "", 200), ("GET", "/health", "", 200), ("GET", "/ready", "", 200),
                ("GET", "/healthz", "", 200), ("GET", "/api/k8s/nodes", "", 200), ("GET", "/api/k8s/pods", "", 200),
                ("GET", "/api/k8s/namespaces", "", 200), ("GET", "/api/k8s/deployments", "", 200),
                ("GET", "/api/k8s/services", "", 200), ("GET", "/api/k8s/logs/default/none", "", 404),
                ("POST", "/api/k8s/proxy", #"{"method":"GET","path":"/api/v1/nodes"}"#, 200),
                ("GET", "/graphql?query=%7B__typename%7D", "", 200),
                ("POST", "/graphql", #"{"query":"{ models { id } }"}"#, 200),
                ("GET", "/metrics", "", 200), ("GET", "/v1/schema/app", "", 200), ("GET", "/v1/status", "", 200),
                ("GET", "/v1/cluster", "", 200), ("GET", "/v1/nodes", "", 200),
                ("POST", "/v1/nodes/n1/profile", #"{"seconds":1,"type":"memory"}"#, 200),
                ("POST", "/v1/nodes/n9/profile", "", 404),
                ("PATCH", "/v1/nodes/n9", labels, 404), ("PATCH", "/v1/nodes/n1", labels, 200),
                ("GET", "/v1/system/df", "", 200), ("GET", "/v1/system/prune?volumes=true", "", 200),
                ("GET", "/v1/system/prune?volumes=all", "", 400), ("POST", "/v1/system/prune", #"{"items":[]}"#, 200),
                ("POST", "/v1/system/prune", "{}", 400),
                ("GET", "/v1/snapshots", "", 200), ("POST", "/v1/snapshots", "", 201), ("POST", "/v1/backup", "", 200),
                ("GET", "/v1/cluster/backup", "", 404), ("PUT", "/v1/cluster/backup", "{}", 400),
                ("DELETE", "/v1/cluster/backup", "", 404), ("POST", "/v1/cluster/backup/test", "", 404),
                ("GET", "/v1/cluster/recovery-code", "", 200), ("POST", "/v1/cluster/recovery-code/show", "", 200),
                ("POST", "/v1/cluster/recovery-code/confirm", #"{"recovery_code":"ABCD"}"#, 400),
                ("POST", "/v1/cluster/restores", "{}", 400), ("GET", "/v1/cluster/restores/cluster", "", 404),
                ("POST", "/v1/query", #"{"sql":"select 1"}"#, 200),
                // A single node issues no certificates and has no other voter.
                ("POST", "/v1/renew", #"{"certificate":"","request":"","signature":""}"#, 409),
                ("POST", "/v1/cluster/transfer-leader", "", 409),
                ("POST", "/v1/cluster/discover", #"{"ca_digest": "00", "domain": "a b"}"#, 400),
                ("GET", "/v1/cluster/discovery", "", 200), ("PATCH", "/v1/cluster/discovery", #"{"mdns": false}"#, 200),
                ("GET", "/v1/compliance", "", 200), ("GET", "/v1/compliance/html", "", 200),
                ("GET", "/v1/audit/export?format=xml", "", 400), ("GET", "/v1/audit/retention", "", 200),
                ("GET", "/v1/cluster/address", "", 200), ("PUT", "/v1/cluster/address", #"{"address": "x"}"#, 400),
                ("POST", "/v1/admission-policies/p/plan", #"{"max_gpus":1}"#, 200),
                ("PUT", "/v1/admission-policies/p", #"{"max_gpus":1}"#, 201),
                ("PUT", "/v1/admission-policies/p", "{}", 422), ("GET", "/v1/admission-policies", "", 200),
                ("GET", "/v1/admission-policies/p", "", 200), ("DELETE", "/v1/admission-policies/p", "", 204),
                ("DELETE", "/v1/admission-policies/p", "", 404),
                ("POST", "/v1/helm-releases/h/begin", helmBegin, 200), ("GET", "/v1/helm-releases", "", 200),
                ("GET", "/v1/helm-releases/h", "", 200), ("POST", "/v1/helm-releases/h/content?revision=1", "", 200),
                ("POST", "/v1/helm-releases/h/renew", #"{"id":"a"}"#, 204),
                ("POST", "/v1/helm-releases/h/renew", #"{"id":"a","revoke":true}"#, 409),
                ("POST", "/v1/helm-releases/h/run", #"{"action":"install"}"#, 400),
                ("POST", "/v1/manifest-runs", "{}", 400), ("POST", "/v1/manifest-runs/a/interrupt", "", 404),
                ("POST", "/v1/helm-releases/h/end", #"{"id":"a","purge":true}"#, 204),
                ("GET", "/v1/template-sources", "", 200), ("GET", "/v1/template-sources/a", "", 404),
                ("PUT", "/v1/template-sources/a", #"{"location":""}"#, 400),
                ("POST", "/v1/template-sources/a/update", "", 404), ("DELETE", "/v1/template-sources/a", "", 404),
                ("GET", "/v1/templates", "", 200), ("GET", "/v1/templates/a", "", 404),
                ("POST", "/v1/apps/a/template", "{}", 400),
                ("GET", "/v1/fleet", "", 200), ("DELETE", "/v1/fleet", "", 204),
                ("PUT", "/v1/fleet", #"{"url": "hub", "name": "prod", "token": "t"}"#, 400),
                ("GET", "/v1/quotas", "", 200), ("GET", "/v1/quotas/team", "", 200),
                ("GET", "/v1/quotas/T%20", "", 400),
                ("PUT", "/v1/quotas/team", #"{"tasks":5}"#, 201), ("PUT", "/v1/quotas/team", "{}", 422),
                ("PUT", "/v1/quotas/team", #"{"memory_bytes":-1}"#, 422), ("DELETE", "/v1/quotas/team", "", 204),
            ])
        }
    }

    @Test func `single sign-on is off until it is set`() async throws {
        try await withServer { server async throws in
            try await server.expect([
                ("GET", "/v1/oidc", "", 200), ("GET", "/v1/oidc/provider", "", 404),
                ("PUT", "/v1/oidc/provider", "{}", 400), ("DELETE", "/v1/oidc/provider", "", 404),
                ("GET", "/v1/oidc/trust-rules", "", 200), ("PUT", "/v1/oidc/trust-rules/ci", "{}", 400),
                ("DELETE", "/v1/oidc/trust-rules/ci", "", 404), ("POST", "/v1/oidc/device", "", 404),
                ("POST", "/v1/oidc/device/token", #"{"device_code":"a.b"}"#, 404),
                ("POST", "/v1/oidc/exchange", #"{"token":"a"}"#, 401), ("DELETE", "/v1/oidc/session", "", 400),
            ])
        }
    }

    @Test func `the steps of an upgrade need its lock and a package`() async throws {
        try await withServer { server async throws in
            let (lock, step) = (#"{"id":"a","timeout_milliseconds":1000}"#, #"{"lock":"a","sha256":"0"}"#)
            try await server.expect([
                ("GET", "/v1/cluster/upgrade", "", 200), ("POST", "/v1/nodes/n1/prepare-upgrade", step, 409),
                ("POST", "/v1/cluster/upgrade/begin", lock, 204), ("POST", "/v1/cluster/upgrade/renew", lock, 204),
                ("POST", "/v1/cluster/upgrade/upload?lock=a&sha256=0", "text", 400),
                ("POST", "/v1/nodes/n1/prepare-upgrade", step, 404), ("POST", "/v1/nodes/n1/upgrade", step, 409),
                ("POST", "/v1/cluster/upgrade/end", lock, 204), ("DELETE", "/v1/cluster/upgrade", "", 409),
                ("POST", "/v1/cluster/upgrade/packages?sha256=0", "text", 400),
                ("POST", "/v1/cluster/upgrade/packages", "text", 201),
                ("POST", "/v1/cluster/upgrade", #"{"packages":["../lock.json"]}"#, 400),
            ])
        }
    }

    @Test func `volumes are created, listed, cloned, renamed and deleted`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb(volume: "data")
            _ = try server.node.directory.subdirectory("data/volumes/default/data/a")
            try await server.expect([
                ("GET", "/v1/volumes", "", 200), ("GET", "/v1/volumes/data", "", 200),
                ("POST", "/v1/volumes/data/files?to=here", "", 400),
                ("POST", "/v1/volumes/none/files?to=write", "", 404),
                ("GET", "/v1/volumes/data/files?path=a", "", 200), ("GET", "/v1/volumes/data/files?path=%00", "", 400),
                ("PUT", "/v1/volumes/data/file?path=a/b", "text", 204),
                ("GET", "/v1/volumes/data/file?path=a/b", "", 200),
                ("DELETE", "/v1/volumes/data/file?path=a", "", 409),
                ("DELETE", "/v1/volumes/data/file?path=a/b", "", 204),
                ("POST", "/v1/volumes/data/clone", #"{"name":"copy"}"#, 201),
                ("POST", "/v1/volumes/data/clone", #"{"name":"A copy"}"#, 400),
                ("PUT", "/v1/volumes/new", "", 201), ("PUT", "/v1/volumes/new", "", 200),
                ("PUT", "/v1/cluster/backup/exclusions/new", "", 204),
                ("DELETE", "/v1/cluster/backup/exclusions/new", "", 204),
                ("PUT", "/v1/cluster/backup/exclusions/none", "", 404),
                ("DELETE", "/v1/volumes/new/backups/files", "", 400),
                ("DELETE", "/v1/volumes/new/backups/files?data_id=abc", "", 404),
                ("GET", "/v1/standbys", "", 200), ("GET", "/v1/volumes/new/standby", "", 404),
                ("PUT", "/v1/volumes/new/standby", #"{"every_seconds":0}"#, 422),
                ("PUT", "/v1/volumes/new/standby", #"{"every_seconds":60}"#, 200),
                ("POST", "/v1/volumes/new/standby/sync", "", 202), ("POST", "/v1/volumes/new/failover", "", 409),
                ("DELETE", "/v1/volumes/new/standby", "", 204),
                ("POST", "/v1/volumes/new/rename", #"{"name":"My notes"}"#, 400),
                ("POST", "/v1/volumes/new/rename", #"{"name":"notes"}"#, 200), ("DELETE", "/v1/volumes/notes", "", 204),
            ])
            // The request reaches the runtime, and only a real one copies files.
            let files = try await server.request("POST", "/v1/volumes/data/files?to=read")
            expectEqual(files.status, 409)
            expectEqual(files.problem?.detail, "a simulated node cannot copy files")
            // A restore that fails leaves no app stopped.
            try await expectEqual(server.request("POST", "/v1/volumes/data/files?to=write&stop=true").status, 409)
            #expect(try await Apps(server.node.backend).app(ObjectKey(name: "web")).status != .stopped)
        }
    }

    @Test func `a restore does not stop an app that a policy would not let start again`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb(volume: "data")
            try await server.expect([
                ("PUT", "/v1/admission-policies/p", #"{"registries":{"allow":["ghcr.io"]}}"#, 201),
                ("POST", "/v1/apps/web/start?dry_run=true", "", 403),
                ("POST", "/v1/volumes/data/files?to=write&stop=true", "", 403),
                ("POST", "/v1/volumes/data/restore", #"{"from":"latest","stop":true}"#, 403),
            ])
            #expect(try await Apps(server.node.backend).app(ObjectKey(name: "web")).status != .stopped)
        }
    }

    @Test func `a move of a volume is started, shown and cancelled`() async throws {
        // Without the mover, the move stays in its first phase.
        let options = SimulatedNode.Options(omitted: [VolumeMover.self, VolumeMoveController.self])
        try await withServer(options) { server async throws in
            try await server.node.deployWeb(volume: "data")
            let other = NodeRow(
                id: "other", name: "n2", member: 2, address: "127.0.0.2",
                subnet: try #require(IPv4Subnet("127.1.1.0/24")),
                cpuMillis: 1000, memoryBytes: 1 << 30, version: BuildInfo.version)
            try await server.node.write(.putNode(other))
            try await server.expect([
                ("POST", "/v1/volumes/data/move", "{}", 400), ("POST", "/v1/volumes/data/move", #"{"to":"none"}"#, 404),
                ("POST", "/v1/volumes/data/move", #"{"to":"n2"}"#, 202), ("GET", "/v1/volumes/data/move", "", 200),
                ("DELETE", "/v1/volumes/data/move", "", 200),
            ])
        }
    }

    @Test func `git sources are set, synced and deleted`() async throws {
        try await withServer { server async throws in
            let (source, body) = ("/v1/apps/web/source", #"{"git":"git://127.0.0.1:1/web"}"#)
            try await server.expect([
                ("GET", source, "", 404), ("PUT", source, "{}", 400), ("PUT", source, body, 201),
                ("PUT", source, body, 200), ("GET", source, "", 200), ("GET", "/v1/sources", "", 200),
                ("POST", "\(source)/sync", "", 202), ("POST", "\(source)/webhook", "{}", 401),
                ("DELETE", source, "", 204),
            ])
        }
    }

    @Test func `secrets are linked, refreshed and unlinked`() async throws {
        let store = try await LoopbackServer.start { bytes, _ in
            LoopbackServer.request(&bytes) == nil ? [] : [.say("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\npw")]
        }
        defer { store.close() }
        try await withServer { server async throws in
            try await server.expect([
                ("PUT", "/v1/secrets/db/source", #"{"kind":"url","url":"http://127.0.0.1:\#(store.port)/db"}"#, 201),
                ("POST", "/v1/secrets/db/refresh", "", 200), ("DELETE", "/v1/secrets/db/source", "", 204),
                ("POST", "/v1/secrets/db/refresh", "", 409), ("POST", "/v1/tokens/aaaaaaaa/rotate", "", 404),
                ("POST", "/v1/whoami/renew", #"{"secret":"a"}"#, 400),
            ])
        }
    }

    @Test func `backups of volumes are scheduled, started and restored`() async throws {
        let bucket = try TestHub { _ in TestHub.Reply(status: 403) }
        defer { bucket.stop() }
        try await withServer { server async throws in
            let place = try await server.node.putVolumeWithBackup(ObjectKey(name: "data"))
            let (backups, restore) = ("/v1/volumes/data/backups", "/v1/volumes/data/restore")
            let keys = #""bucket":{"credentials":"keys","endpoint":"\#(bucket.url)"}"#
            try await server.expect([
                (
                    "PUT", "/v1/secrets/keys", #"{"data":"[default]\naws_access_key_id=a\naws_secret_access_key=b"}"#,
                    201
                ),
                ("DELETE", backups, "", 204),
                ("PUT", backups, #"{"schedule":"@daily","directory":"\#(place.path)"}"#, 201),
                ("PUT", backups, #"{"schedule":"@daily","directory":"mnt"}"#, 400),
                ("PUT", backups, #"{"schedule":"@daily","directory":"/mnt","keep":0}"#, 400),
                ("GET", backups, "", 200), ("GET", "\(backups)?look=true", "", 200),
                ("POST", restore, #"{"from":"latest"}"#, 201),
                ("POST", restore, #"{"from":"s3://b/p/f.tar","test":true,\#(keys)}"#, 201),
                ("POST", restore, #"{"from":"f.tar"}"#, 400),
                (
                    "POST", backups,
                    #"{"directory":"restic:\#(place.path)/r","creates":true,"bucket":{"credentials":"keys"}}"#, 201
                ),
                ("POST", backups, #"{"directory":"/r","creates":true}"#, 400),
                ("POST", backups, #"{"directory":"s3://b/p",\#(keys)}"#, 201),
                ("POST", backups, #"{"directory":"/mnt","bucket":{"credentials":"keys"}}"#, 400),
                ("POST", backups, #"{"directory":"s3://b/../p"}"#, 400),
            ])
        }
    }

    @Test func `a model whose files add up to an impossible size is rejected`() async throws {
        let most: Int64 = 1 << 46
        let cases: [(sizes: [Int64], status: Int, text: String)] = [
            ([most, most, most, most - 1], 200, "281474976710655"),
            ([most, most, most, most], 409, "impossible size for model"),
            ([Int64.min, Int64.min], 409, "has no size"),
        ]
        try await withServer { server async throws in
            for (index, item) in cases.enumerated() {
                var files: [String] = []
                for size in item.sizes { files.append(#"{"rfilename":"f\#(files.count)","size":\#(size)}"#) }
                let list: String = files.joined(separator: ",")
                let model: [UInt8] = Array(#"{"sha":"c0","siblings":[\#(list)]}"#.utf8)
                let hub = try TestHub { _ in TestHub.Reply(body: model) }
                defer { hub.stop() }
                let body: String = #"{"model":"a/m\#(index)","endpoint":"\#(hub.url)"}"#
                let answer = try await server.request("POST", "/v1/hub/model", body: body)
                expectEqual(answer.status, item.status, "\(answer.text)")
                #expect(answer.text.contains(item.text), "\(answer.text)")
            }
        }
    }

    @Test func `models are searched, installed, verified and removed`() async throws {
        try await withModelHub { hub in
            try await withServer { server async throws in
                try await server.node.installCompleteModel(from: hub)
                let endpoint = #""endpoint":"\#(hub)""#
                try await server.expect([
                    ("POST", "/v1/hub/search", #"{"query":"qwen",\#(endpoint)}"#, 200),
                    ("POST", "/v1/hub/search", "{}", 400),
                    ("POST", "/v1/hub/model", #"{"model":"a/m",\#(endpoint)}"#, 200),
                    ("POST", "/v1/hub/refresh", "{\(endpoint)}", 200),
                    ("POST", "/huggingface/refresh", "{\(endpoint)}", 200), ("GET", "/v1/schema/model", "", 200),
                    ("GET", "/v1/hub/collections", "", 200), ("GET", "/v1/hub/cache", "", 200),
                    ("PUT", "/v1/hub/settings", "{\(endpoint)}", 200), ("PUT", "/v1/hub/settings", "{}", 400),
                    ("GET", "/v1/hub/settings", "", 200), ("DELETE", "/v1/hub/settings", "", 204),
                    ("POST", "/v1/weights", #"{"model":"a/m",\#(endpoint)}"#, 202),
                    ("POST", "/v1/weights", #"{"model":"a/there",\#(endpoint)}"#, 200),
                    ("GET", "/v1/weights", "", 200), ("GET", "/v1/weights/m", "", 200),
                    ("POST", "/v1/weights/there/verify", "", 202), ("DELETE", "/v1/weights/m", "", 204),
                    ("DELETE", "/v1/weights/there?unfinished=true", "", 409), ("GET", "/v1/weights-rooms", "", 200),
                    ("GET", "/openai/v1/models", "", 200), ("GET", "/openai/v1/models/none", "", 404),
                    ("POST", "/openai/v1/chat/completions", #"{"model":"none"}"#, 404),
                    ("POST", "/openai/v1/completions", "", 400),
                    ("POST", "/openai/v1/responses", #"{"input":"a"}"#, 400),
                    ("POST", "/openai/v1/embeddings", #"{"input":"a"}"#, 400),
                ])
            }
        }
    }

    @Test func `images are pulled, tagged, pushed and removed, and registries take logins`() async throws {
        try await withServer { server async throws in
            try await server.expect([
                ("POST", "/v1/images/pull", #"{"image":"nginx"}"#, 200),
                ("POST", "/v1/images/pull", #"{"image":"redis"}"#, 200),
                ("GET", "/v1/images", "", 200), ("GET", "/v1/images/pulls", "", 200),
                ("GET", "/v1/images/pulls?all=true", "", 200),
                ("GET", "/v1/images/outdated", "", 200), ("GET", "/v1/images/outdated?max_age=-1", "", 400),
                ("GET", "/v1/images/builder", "", 200), ("POST", "/v1/images/build", "tar", 409),
                ("GET", "/v1/images/blobs", "", 400), ("GET", "/v1/images/blobs?digest=sha256:0a", "", 400),
                ("GET", "/v1/image-scanner", "", 404), ("POST", "/v1/image-scans", #"{"image":"nginx"}"#, 404),
                ("POST", "/v1/images/sbom", #"{"image":"nginx"}"#, 404), ("GET", "/v1/image-scans", "", 200),
                ("GET", "/v1/image-scans/absent", "", 404), ("PUT", "/v1/image-scanner", #"{"every":"1s"}"#, 400),
                ("PUT", "/v1/image-scanner", #"{"image":"trivy:local","database":"/db"}"#, 200),
                ("GET", "/v1/image-scanner", "", 200), ("DELETE", "/v1/image-scanner", "", 204),
                ("GET", "/v1/images/pushes", "", 200), ("GET", "/v1/images/details?name=nginx", "", 200),
                ("GET", "/v1/images/details", "", 400), ("GET", "/v1/images/archive?name=nginx,redis", "", 200),
                ("POST", "/v1/images/tag", #"{"image":"nginx","target":"web:1"}"#, 200),
                ("POST", "/v1/images/tag", #"{"image":"nginx","target":"web 1"}"#, 400),
                ("POST", "/v1/images/push", #"{"image":"nginx"}"#, 200), ("DELETE", "/v1/images?name=nginx", "", 204),
                ("GET", "/v1/registries", "", 200), ("DELETE", "/v1/registries/absent.example", "", 404),
                ("PUT", "/v1/registries/reg.example:5000", #"{"username":"ada","password":"right"}"#, 200),
                ("PUT", "/v1/registries/reg.example", #"{"username":"ada","password":"wrong"}"#, 422),
                ("PUT", "/v1/registries/no_host", #"{"username":"ada","password":"right"}"#, 400),
            ])
        }
    }

    @Test func `the timeline, alerts, and targets of notifications and logs are read and removed`() async throws {
        let receiver = try await LoopbackServer.start { bytes, _ in
            LoopbackServer.request(&bytes) == nil ? [] : [.say("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n")]
        }
        defer { receiver.close() }
        let url = "http://127.0.0.1:\(receiver.port)"
        try await withServer { server async throws in
            try await server.expect([
                ("GET", "/v1/timeline?app=web", "", 200), ("GET", "/v1/timeline?limit=0", "", 400),
                ("GET", "/v1/audit?since=yesterday", "", 400), ("GET", "/v1/audit", "", 200),
                ("GET", "/v1/alerts", "", 200),
                ("PUT", "/v1/notify/team", #"{"kind":"webhook","url":"\#(url)/hook"}"#, 201),
                ("GET", "/v1/notify", "", 200), ("DELETE", "/v1/notify/team", "", 204),
                ("PUT", "/v1/log-targets/loki", #"{"url":"loki+\#(url)"}"#, 201), ("GET", "/v1/log-targets", "", 200),
                ("POST", "/v1/log-targets/loki/test", "", 200), ("DELETE", "/v1/log-targets/loki", "", 204),
            ])
        }
    }

    @Test func `a database without a primary is listed and rejects requests`() async throws {
        try await withServer { server async throws in
            let path = "/v1/databases/db"
            try await server.expect([
                ("PUT", path, "{}", 201), ("PUT", path, "{}", 409), ("GET", path, "", 200),
                ("GET", "/v1/databases", "", 200), ("GET", "/v1/risks", "", 200),
                ("GET", "/v1/risks?node=absent", "", 404),
                ("POST", "\(path)/switchover", "{}", 409), ("POST", "\(path)/backup", "{}", 400),
                ("POST", "\(path)/restore", "{}", 409), ("DELETE", "\(path)/backup", "", 204),
                ("DELETE", "\(path)/data", "", 409), ("POST", "\(path)/verify", "", 409),
                ("POST", "\(path)/restore", #"{"empty":true}"#, 409),
                ("POST", "\(path)/upgrade", "{}", 400), ("POST", "\(path)/upgrade", #"{"undo":true}"#, 409),
            ])
        }
    }

    @Test func `custom resources are defined, written, given apps and deleted`() async throws {
        try await withServer { server async throws in
            try await server.node.deployWeb()
            let kind = "/v1/resource-definitions/boxes", box = "/v1/resources/boxes/a"
            try await server.expect([
                ("PUT", kind, #"{"kind":"Box","schema":{"type":"object"}}"#, 201), ("GET", kind, "", 200),
                ("GET", "/v1/resource-definitions", "", 200), ("GET", "\(kind)/schema?version=v1", "", 200),
                ("PUT", "\(box)?apply=true", "{}", 201), ("PATCH", box, #"{"spec":{"a":1}}"#, 200),
                ("PUT", "\(box)/status", #"{"status":{}}"#, 200), ("PATCH", "\(box)/status", #"{"status":{}}"#, 200),
                ("GET", box, "", 200), ("GET", "/v1/resources/boxes?selector=a", "", 200),
                ("PUT", "\(box)/apps/web", "", 200), ("GET", "\(box)/apps", "", 200),
                ("DELETE", "\(box)/apps/web", "", 204), ("DELETE", box, "", 200), ("DELETE", kind, "", 204),
            ])
        }
    }

    @Test func `web routes, policies and external services are read and removed`() async throws {
        // A route check sends a request to the node's web port.
        let proxy = try TestHub { _ in TestHub.Reply() }
        defer { proxy.stop() }
        let port = try #require(proxy.url.split(separator: ":").last.flatMap { UInt16($0) })
        try await withServer(SimulatedNode.Options(configure: { $0.webPorts.http = port })) { server async throws in
            try await server.node.deployWeb()
            let route = #"{"app":"web","port":80,"https":"off"}"#
            let names = ["a.example", "a.example/b", "*.a.example", "a.example%23x-canary=always"]
            try await server.expect(names.map { ("PUT", "/v1/routes/\($0)", route, 201) })
            try await server.expect([
                ("GET", "/v1/routes", "", 200), ("GET", "/v1/routes/a.example/b", "", 200),
                ("GET", "/v1/routes/a..b", "", 400),
                ("GET", "/v1/routes/a.example%23x-canary=always", "", 200),
                ("GET", "/v1/routes/a.example%23x%20y", "", 400),
                ("GET", "/v1/route-logs?route=a.example&tail=5", "", 200),
                ("GET", "/v1/route-logs?route=a..b", "", 400),
                ("GET", "/v1/route-logs?target=web", "", 400),
                // The check of a wildcard makes no DNS query.
                ("GET", "/v1/route-checks/*.a.example", "", 200), ("DELETE", "/v1/routes/a.example", "", 204),
                ("GET", "/v1/certificate-authority", "", 200), ("DELETE", "/v1/certificate-authority", "", 204),
                ("GET", "/v1/app-domains/shop", "", 409), ("PATCH", "/v1/cluster", #"{"domain":"apps.example"}"#, 200),
                ("GET", "/v1/app-domains/shop", "", 200), ("PATCH", "/v1/cluster", #"{"domain":""}"#, 200),
                ("GET", "/v1/route-fronts", "", 200), ("DELETE", "/v1/route-fronts", "", 204),
                ("PUT", "/v1/network-policies/guard", #"{"to":"shop","from":["web"]}"#, 201),
                ("GET", "/v1/network-policies", "", 200), ("GET", "/v1/network-matrix?namespace=team", "", 200),
                ("DELETE", "/v1/network-policies/guard", "", 204), ("DELETE", "/v1/network-policies/No", "", 400),
                ("GET", "/v1/egress-policies", "", 200),
                ("PUT", "/v1/external-services/pay", #"{"external":"pay.example.org:443"}"#, 201),
                ("GET", "/v1/external-services", "", 200), ("DELETE", "/v1/external-services/pay", "", 204),
            ])
        }
    }
}

private let helmBegin: String = """
    {"id": "a", "action": "install", "after": 0, "chart": {"name": "c", "version": "1"},
     "content": {"manifest": "", "values": "{}", "all_values": "{}", "notes": ""}}
    """
