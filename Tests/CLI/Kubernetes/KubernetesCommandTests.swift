// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import TestSupport
import Testing

@testable import Projects

/// `import kube` and the ways to `app export`, without a daemon.
@Suite struct KubernetesCommandTests {
    private static let web = """
        kind: ConfigMap
        metadata: {name: site}
        data: {motd: hello}
        ---
        kind: Deployment
        metadata: {name: web}
        spec: {template: {spec: {containers: [{name: web, image: "nginx:1.27", stdin: true}]}}}
        """

    private static func options(_ text: String) -> FakeTerminal.Options {
        FakeTerminal.Options(environment: ["PWD": "/srv"], files: ["web.yaml": text], input: text)
    }

    private static func daemon() -> FakeDaemon {
        DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("GET /v1/configs/site.motd", .problem(Problem(.notFound, "no")))
            .on(
                "PUT /v1/configs/site.motd",
                .ok(
                    ConfigView(
                        name: "site.motd", namespace: "default", data: "hello", version: 1)))
    }

    @Test func `an import writes configs, then apps, and says what it changes`() async throws {
        for arguments in [
            ["import", "kube", "web.yaml"], ["import", "kube", "-"], ["import", "kube", "-f", "web.yaml"],
        ] {
            let daemon = Self.daemon()
            let result = await hivemind(arguments, daemon: daemon, options: Self.options(Self.web))
            #expect(result.status == 0 && result.out.contains("app `web` is running"), "\(result)")
            #expect(result.err.contains("containers[web].stdin: the container has no standard input"), "\(result)")
            expectEqual(daemon.log.filter { $0.hasPrefix("PUT") }, ["PUT /v1/configs/site.motd", "PUT /v1/apps/web"])
            try expectEqual(daemon.written.first?.services.first?.labels[OriginLabel.kubernetes], "kube")
        }
    }

    @Test func `what is refused stops it before anything is written, unless it is left out`() async throws {
        let text = Self.web + "\n---\nkind: Certificate\nmetadata: {name: tls}\n"
        let daemon = Self.daemon()
        let refused = await hivemind("import", "kube", "web.yaml", daemon: daemon, options: Self.options(text))
        #expect(refused.status == 2 && refused.err.contains("Certificate/tls"), "\(refused)")
        #expect(refused.err.contains("--skip-unsupported") && daemon.log.allSatisfy { $0.hasPrefix("GET ") })
        let partly = await hivemind(
            "import", "kube", "web.yaml", "--skip-unsupported", daemon: daemon, options: Self.options(text))
        #expect(partly.status == 0 && partly.err.contains("skipped: Certificate/tls"), "\(partly)")
    }

    @Test func `a dry run shows what would be made, and writes nothing`() async throws {
        let daemon = FakeDaemon()
        let shown = await hivemind(
            "import", "kube", "web.yaml", "--dry-run", daemon: daemon, options: Self.options(Self.web))
        #expect(
            shown.status == 0 && shown.out.contains("nginx:1.27, 1 replica") && shown.out.contains("stdin"), "\(shown)")
        let json = await hivemind(
            "import", "kube", "web.yaml", "--dry-run", "-o", "json", daemon: daemon, options: Self.options(Self.web))
        #expect(json.out.contains(#""verdict": "changed""#) && json.out.contains(#""image": "nginx:1.27""#), "\(json)")
        let names = await hivemind(
            "import", "kube", "-", "--dry-run", "-o", "name", daemon: daemon, options: Self.options(Self.web))
        expectEqual(names.out, "config/site.motd\napp/web\n")
        #expect(daemon.log.allSatisfy { $0.hasPrefix("GET ") || $0.hasSuffix("/plan") }, "\(daemon.log)")
    }

    @Test func `an app that was not imported is replaced only after a yes`() async throws {
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: false)
        let text = "kind: Pod\nmetadata: {name: web}\nspec: {containers: [{name: web, image: a}]}\n"
        let refused = await hivemind("import", "kube", "web.yaml", daemon: daemon, options: Self.options(text))
        #expect(refused.status == 2 && refused.err.contains("replace `web`"), "\(refused)")
        #expect(!daemon.log.contains { $0.hasPrefix("PUT") })
        let yes = await hivemind("import", "kube", "web.yaml", "-y", daemon: daemon, options: Self.options(text))
        expectEqual(yes.status, 0, "\(yes)")
    }

    @Test func `directories are read, and what holds no manifest is said`() async throws {
        let directory = try TemporaryDirectory("kube")
        defer { directory.remove() }
        let empty = await hivemind("import", "kube", directory.path)
        #expect(empty.status == 6 && empty.err.contains(".yaml"), "\(empty)")
        try Data(Self.web.utf8).write(to: URL(filePath: directory.file("a.yaml")))
        try Data("no manifest: {{".utf8).write(to: URL(filePath: directory.file("notes.txt")))
        let read = await hivemind("import", "kube", directory.path, "--dry-run", "-o", "name")
        #expect(read.out.contains("app/web"), "\(read)")
        let chart = await hivemind("import", "kube", "-", options: Self.options("kind: {{ .Values.kind }}\n"))
        #expect(chart.status == 2 && chart.err.contains("helm template"), "\(chart)")
        let nothing = await hivemind("import", "kube")
        #expect(nothing.status == 2 && nothing.err.contains("no manifests were specified"), "\(nothing)")
        let link = await hivemind("import", "kube", "https://example.org/a.yaml")
        #expect(link.status == 2 && link.err.contains("curl"), "\(link)")
    }

    @Test func `an app is exported by flag or by word`() async throws {
        let daemon = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app()))
            .on("GET /v1/apps/kube", .ok(Sample.app("kube")))
        for arguments in [["web", "--as", "kube"], ["kube", "web"], ["kube", "--name", "web"]] {
            let result = await hivemind(["app", "export"] + arguments, daemon: daemon)
            #expect(result.status == 0 && result.out.contains("kind: Deployment"), "\(arguments): \(result)")
        }
        for arguments in [["web"], ["compose", "web"], ["kube"]] {
            let result = await hivemind(["app", "export"] + arguments, daemon: daemon)
            #expect(result.status == 0 && result.out.contains("services:"), "\(arguments): \(result)")
        }
        await expectEqual(hivemind("app", "export", "web", "db", daemon: daemon).status, 2)
    }

    @Test func `the schema is the daemon's`() async {
        let daemon = FakeDaemon().on("GET /v1/schema/app", .ok(["title": "App"]))
        let result = await hivemind("app", "schema", daemon: daemon)
        #expect(result.status == 0 && result.out.contains(#""title": "App""#), "\(result)")
    }
}
