// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import ArgumentParser
import Compose
import Expectations
import Model
import Testing

@testable import Console
@testable import Projects
@testable import StorageCommands

/// Verbs about served models.
@Suite struct ModelServeTests {
    private struct Noun: AsyncParsableCommand {
        static let configuration = ModelCommand.configuration
    }

    /// As `hivemind model` runs them; errors are at the end of `err`.
    private func model(
        _ words: String..., daemon: FakeDaemon = FakeDaemon(), files: [String: String] = [:]
    ) async -> RunResult {
        let fake = FakeTerminal()
        let ended = await Terminal.$current.withValue(fake.terminal(daemon, FakeTerminal.Options(files: files))) {
            () async -> (status: Int32, text: String) in
            do {
                let command = try await Noun.asyncParseAsRoot(words)
                if var command = command as? any AsyncParsableCommand {
                    try await command.run()
                } else {
                    var command = command
                    try command.run()
                }
                return (0, "")
            } catch let error as CLIError {
                return (error.exit.rawValue, "\(error.message)\n\(error.hint ?? "")")
            } catch {
                return ((error as? ExitCode)?.rawValue ?? 2, "\(error)")
            }
        }
        var result = fake.result(ended.status)
        result.err += ended.text
        return result
    }

    private static let file = """
        name: web
        runtime: vllm
        weights: qwen
        context: 8192
        devices: [nvidia.com/gpu=all]
        resources: {cpus: 1.5, memory: 8g}
        env: {LEVEL: debug}
        """

    private static func service() throws -> ServiceSpec {
        try ModelServeFile(Array(file.utf8), file: "a").definition.service()
    }

    private static func volume(_ name: String = "model-qwen", bytes: Int64? = 1 << 30) -> VolumeView {
        VolumeView(
            name: name, namespace: "default", driver: "local", node: "alpha", path: "/v", sizeBytes: 0,
            usedBytes: bytes, usedBy: [], createdAt: Sample.start)
    }

    private static func plan(_ change: (inout ServicePlanView) -> Void = { _ in }) -> AppPlanView {
        var service = ServicePlanView(
            name: "web", action: .changed,
            changes: [
                SpecChange(service: "web", field: "label hivemind.model", from: "{}", to: "{}"),
                SpecChange(service: "web", field: "command", from: "a", to: "b"),
            ])
        service.nodes = [PlacementPlanView(node: "alpha", starts: 1, stays: 0, image: .registry)]
        service.image = ImagePlanView(name: "vllm/vllm-openai:latest")
        change(&service)
        return AppPlanView(
            id: "5-plan", name: "web", namespace: "default", version: 5, services: [service], warnings: nil)
    }

    @Test(arguments: ["vllm", "llama.cpp", "tgi", "ollama", "custom"])
    func `a definition that is printed can be applied as it is`(runtime: String) async throws {
        let text = await model("init", "--runtime", runtime).out
        let file = try ModelServeFile(Array(text.utf8), file: "a.yaml")
        #expect(file.faults.isEmpty, "\(file.faults.map(\.text)) in \(text)")
        expectEqual(file.definition.runtime, runtime)
        expectEqual(file.definition.context, 8192)
        expectEqual(file.definition.weights, (runtime == "ollama" ? nil : "my-model"))
        // What is commented out can be taken in.
        let all = text.split(separator: "\n").dropFirst().map { $0.hasPrefix("# ") ? $0.dropFirst(2) : $0 }
        let whole = try ModelServeFile(Array(all.joined(separator: "\n").utf8), file: "a.yaml")
        #expect(
            !whole.faults.contains { $0.what.message.contains("is not a valid key") }, "\(whole.faults.map(\.text))")
        await expectEqual(model("init", "--runtime", "vlm").status, 2)
    }

    @Test func `a definition can begin with weights that are installed`() async throws {
        let result = await model("init", "--weights", "qwen-{replica}", "--file", "a b.gguf", "--namespace", "blue")
        let definition = try ModelServeFile(Array(result.out.utf8), file: "a.yaml").definition
        #expect(definition.weights == "qwen-{replica}" && definition.file == "a b.gguf", "\(result)")
        await expectEqual(model("init", "--runtime", "ollama", "--weights", "qwen").status, 2)
    }

    @Test func `a definition names the file that is installed, and says when it knows none`() async throws {
        let paths: [String] = ["README.md", "mmproj.gguf", "q4.gguf"]
        let installed = WeightsView(
            name: "qwen", namespace: "default", model: "a/Q", endpoint: "https://hub.example", revision: "main",
            commit: "c0", sizeBytes: 3, fileCount: 3,
            files: paths.map { WeightsFile(path: $0, sizeBytes: 1, digest: nil) }, volumes: [], createdAt: Sample.start)
        let daemon = FakeDaemon().on("GET /v1/weights/qwen", .ok(installed))
            .on("GET /v1/weights/other", .problem(Problem(.notFound, "no model `other`")))
        let known = await model("init", "--weights", "qwen-{replica}", daemon: daemon)
        #expect(known.out.contains("file: q4.gguf"), "\(known)")
        let unknown = await model("init", "--weights", "other", daemon: daemon)
        #expect(unknown.status == 0 && unknown.err.contains("is a placeholder"), "\(unknown)")
    }

    @Test func `weights that are not all there, or lack the file, are said before anything moves`() async {
        func weights(_ phase: WeightsVolumeView.Phase, _ names: String...) -> WeightsView {
            WeightsView(
                name: "qwen", namespace: "default", model: "a/Q", endpoint: "https://hub.example", revision: "main",
                commit: "c0", sizeBytes: 1, fileCount: 1,
                files: [WeightsFile(path: "q4.gguf", sizeBytes: 1, digest: nil)],
                volumes: names.map { WeightsVolumeView(volume: $0, node: "alpha", phase: phase) },
                createdAt: Sample.start)
        }
        let files = ["a.yaml": Self.file.replacing("runtime: vllm", with: "runtime: llama.cpp\nfile: q5.gguf")]
        for (model, volume, word) in [
            (weights(.copying, "model-qwen"), APIReply.ok(Self.volume()), "model info qwen"),
            (weights(.ready, "model-qwen"), .ok(Self.volume()), "such as q4.gguf"),
            (weights(.ready, "model-qwen-1", "model-qwen-2"), .problem(Problem(.notFound, "no")), "qwen-{replica}"),
        ] {
            let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
                .on("GET /v1/volumes/model-qwen", volume).on("GET /v1/weights/qwen", .ok(model))
                .on("GET /v1/weights", .ok(ItemList(items: [model], index: 5)))
            let result = await self.model("apply", "-f", "a.yaml", daemon: daemon, files: files)
            #expect(result.status == 6 && result.err.contains(word), "\(result)")
            #expect(!daemon.log.contains { $0.hasPrefix("PUT") })
        }
    }

    @Test func `the warning about memory counts only the served file and its shards`() async {
        let paths: [String] = ["q4.gguf", "q8-00001-of-00002.gguf", "q8-00002-of-00002.gguf"]
        let installed = WeightsView(
            name: "qwen", namespace: "default", model: "a/Q", endpoint: "https://hub.example", revision: "main",
            commit: "c0", sizeBytes: 15 << 30, fileCount: 3,
            files: paths.map { WeightsFile(path: $0, sizeBytes: 5 << 30, digest: nil) },
            volumes: [WeightsVolumeView(volume: "model-qwen", node: "alpha", phase: .ready)], createdAt: Sample.start)
        for (file, warns) in [(paths[0], false), (paths[1], true)] {
            let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
                .on("GET /v1/volumes/model-qwen", .ok(Self.volume(bytes: 15 << 30)))
                .on("GET /v1/weights/qwen", .ok(installed))
                .on("GET /v1/weights", .ok(ItemList(items: [installed], index: 5)))
            let text = "name: web\nruntime: llama.cpp\nweights: qwen\nfile: \(file)\nresources: {memory: 8g}\n"
            let result = await model("apply", "-f", "a.yaml", daemon: daemon, files: ["a.yaml": text])
            #expect(result.status == 0 && result.err.contains("the weights are 10") == warns, "\(result)")
            expectEqual(result.err.contains("memory limit"), warns, "\(result)")
        }
    }

    @Test func `a model without weights is not served`() async {
        let installed = WeightsView(
            name: "qwen", namespace: "default", model: "a/Q", endpoint: "https://hub.example", revision: "main",
            commit: "c0", sizeBytes: 1, fileCount: 1,
            files: [WeightsFile(path: "README.md", sizeBytes: 1, digest: nil)],
            volumes: [WeightsVolumeView(volume: "model-qwen", node: "alpha", phase: .ready)], createdAt: Sample.start)
        let daemon = DeployTests.daemon(Sample.rollout(.succeeded), isNew: true)
            .on("GET /v1/volumes/model-qwen", .ok(Self.volume())).on("GET /v1/weights/qwen", .ok(installed))
            .on("GET /v1/weights", .ok(ItemList(items: [installed], index: 5)))
        let result = await model("apply", "-f", "a.yaml", daemon: daemon, files: ["a.yaml": Self.file])
        #expect(result.status == 6 && result.err.contains("no weights that vLLM can read among README.md"), "\(result)")
    }

    @Test func `a key that does not exist is named with its line and what was meant`() throws {
        let text = "name: web\nruntime: vllm\nweigths: qwen\nresources: {cpu: 2}\nreplicas: two\nenv: {A: 1.10}\n"
        let faults = try ModelServeFile(Array(text.utf8), file: "a.yaml").faults
        let unknown = try #require(faults.first)
        expectEqual(unknown.text, "a.yaml:3: `weigths` is not a valid key")
        expectEqual(unknown.what.hint, "did you mean `weights`?")
        #expect(faults.contains { $0.what.key == "cpu" && $0.what.hint == "did you mean `cpus`?" })
        #expect(faults.contains { $0.place.line == 5 } && faults.contains { $0.place.line == 6 }, "\(faults)")
        #expect(try !ModelServeFile([], file: "a").faults.isEmpty)
        #expect(try !ModelServeFile(Array("a: 1\n---\nb: 1\n".utf8), file: "a").faults.isEmpty)
    }

    @Test func `validate passes, warns and fails, and ends with 2 on a fail`() async {
        func daemon(_ plan: AppPlanView, _ volume: APIReply) -> FakeDaemon {
            FakeDaemon().on("GET /v1/volumes/model-qwen", volume).on("GET /v1/status", .ok(Sample.status))
                .on("GET /v1/apps/web", .problem(Problem(.notFound, "no"))).on("POST /v1/apps/web/plan", .ok(plan))
        }
        let files = ["a.yaml": Self.file.replacing("devices: [nvidia.com/gpu=all]\n", with: "")]
        let good = await model(
            "validate", "-f", "a.yaml", daemon: daemon(Self.plan(), .ok(Self.volume())), files: files)
        #expect(good.status == 0 && good.out.contains("fits on alpha") && good.out.contains("warn"), "\(good)")
        let full = Self.plan {
            ($0.nodes, $0.unplaced, $0.reason) = ([], 1, Reason(.noNode, "no node has 8 GB left"))
        }
        let bad = await model("validate", "-f", "a.yaml", daemon: daemon(full, .ok(Self.volume())), files: files)
        #expect(bad.status == 2 && bad.out.contains("no node has 8 GB left"), "\(bad)")
        let absent = daemon(Self.plan(), .problem(Problem(.notFound, "no")))
        let lost = await model("validate", "-f", "a.yaml", daemon: absent, files: files)
        #expect(lost.status == 2 && lost.err.contains("hivemind model install"), "\(lost)")
        #expect(!absent.log.contains { $0.hasPrefix("PUT") })
        let wrong = await model("validate", "-f", "a.yaml", files: ["a.yaml": "name: web\nruntime: vlm\n"])
        #expect(wrong.status == 2 && wrong.out.contains("a.yaml:2"), "\(wrong)")
    }

    @Test func `apply deploys an app that is a model, never over weights that are not there or another app`()
        async throws
    {
        let files = ["a.yaml": Self.file]
        func daemon(_ app: AppView?) -> FakeDaemon {
            DeployTests.daemon(Sample.rollout(.succeeded), isNew: app == nil)
        }
        let fresh = daemon(nil).on("GET /v1/volumes/model-qwen", .ok(Self.volume()))
        let result = await model("apply", "-f", "a.yaml", "--canary", "1", daemon: fresh, files: files)
        expectEqual(result.status, 0, "\(result)")
        let written = try #require(try fresh.written.first)
        let service = try Self.service()
        expectEqual(written.canary, "1")
        expectEqual(written.services, [service])

        let lost = daemon(nil).on("GET /v1/volumes/model-qwen", .problem(Problem(.notFound, "no")))
        await expectEqual(model("apply", "-f", "a.yaml", daemon: lost, files: files).status, 6)
        #expect(try lost.written.isEmpty)

        let few = FakeDaemon().on("GET /v1/volumes/model-qwen", .ok(Self.volume())).on(
            "PUT /v1/apps/web", .problem(Problem(.badRequest, "too few", hint: "add one").because(.tooFewReplicas)))
        let byCause = await model("apply", "-f", "a.yaml", "--canary", "1", daemon: few, files: files)
        #expect(byCause.err.contains("`replicas: 2` in the definition"), "\(byCause)")

        let other = FakeDaemon().on("GET /v1/apps/web", .ok(Sample.app()))
        let refused = await model("apply", "-f", "a.yaml", daemon: other, files: files)
        #expect(refused.status == 7 && refused.err.contains("is not a model"), "\(refused)")
        for verb in ["activate", "deactivate", "promote", "undeploy"] {
            await expectEqual(model(verb, "web", daemon: other).status, 7, "\(verb)")
        }
        #expect(!other.log.contains { !$0.hasPrefix("GET") })
    }

    @Test func `diff says what would change but for the label`() async {
        let daemon = FakeDaemon().on("POST /v1/apps/web/plan", .ok(Self.plan()))
        let result = await model("diff", "-f", "a.yaml", daemon: daemon, files: ["a.yaml": Self.file])
        #expect(result.status == 0 && result.out.contains("command"), "\(result)")
        #expect(!result.out.contains("hivemind.model"))
    }

    @Test func `status shows models alone, with their address and why not`() async throws {
        var app = Sample.app(of: try Self.service())
        app.reason = Reason(.waiting, "it still loads")
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app, Sample.app("shop"))))
            .on("GET /v1/apps/web", .ok(app))
        let list = await model("status", daemon: daemon)
        #expect(list.out.contains("http://10.211.0.5:8000/v1") && list.out.contains("it still loads"), "\(list)")
        #expect(!list.out.contains("shop"))
        let one = await model("status", "web", daemon: daemon)
        #expect(one.out.contains("model-qwen") && one.out.contains("8192 tokens"), "\(one)")
    }

    @Test func `status shows the version that runs after a rollback`() async throws {
        var app = Sample.app(of: try Self.service())
        app.release = 78
        app.rollout = Sample.rollout(.rolledBack)
        var running: ServedModelView = try #require(ServedModelView(app))
        running.version = 76
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app))).on("GET /v1/apps/web", .ok(app))
            .on("GET /v1/models", .ok(Sample.list(running)))
        for result in [await model("status", daemon: daemon), await model("status", "web", daemon: daemon)] {
            #expect(result.out.contains("76") && !result.out.contains("78"), "\(result)")
        }
    }

    @Test func `a model whose runtime does not answer yet is loading, and nothing is wrong with it`() async throws {
        var app = Sample.app(of: try Self.service())
        app.reason = Reason(
            .waiting, "its health check has not passed yet: cannot connect to 10.210.0.5:8000", cause: .notYetHealthy)
        app.replicas = ReplicaCounts(desired: 1, running: 1, ready: 0)
        for status in [AppView.Status.degraded, .deploying] {
            app.status = status
            let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(app))).on("GET /v1/apps/web", .ok(app))
            for result in [await model("status", daemon: daemon), await model("status", "web", daemon: daemon)] {
                #expect(result.out.contains("loading") && !result.out.contains("connect"), "\(result)")
            }
        }
        app.replicas = ReplicaCounts(desired: 2, running: 2, ready: 1)
        expectEqual(ServedModelView(app)?.state, "deploying", "the version before answers")
    }

    @Test func `call prints the texts of a stream, and what the model refuses`() async {
        let events = """
            data: {"choices":[{"delta":{"role":"assistant"}}]}

            data: {"choices":[{"delta":{"content":"Hel"}}]}

            : ping
            data: {"choices":[{"delta":{"content":"lo"}}]}

            data: [DONE]

            """
        let path = "POST /openai/v1/chat/completions"
        let daemon = FakeDaemon().on(path, APIReply(status: 200, body: Array(events.utf8)))
        let result = await model("call", "chat", "Hi", daemon: daemon)
        #expect(result.status == 0 && result.out == "Hello\n", "\(result)")
        let refusal = #"{"error":{"message":"no model `chatt`","type":"invalid_request_error"}}"#
        let unknown = FakeDaemon().on(path, APIReply(status: 404, body: Array(refusal.utf8)))
        let refused = await model("call", "chatt", "Hi", daemon: unknown)
        #expect(refused.status == 6 && refused.err.contains("no model `chatt`"), "\(refused)")
    }

    @Test func `call suggests a vector only where the runtime does not talk`() {
        let refusals: [(Int, String, Bool)] = [
            (404, "Not Found", true),
            (400, #"{"error":{"message":"The model does not support Chat Completions API","code":400}}"#, true),
            (400, #"{"error":{"message":"the request exceeds the context","code":400}}"#, false),
            (404, #"{"error":{"message":"no model `a`","code":"model_not_found"}}"#, false),
            (503, #"{"error":{"message":"model `a` is not active","code":"model_not_ready"}}"#, false),
            (401, #"{"error":{"message":"no token"}}"#, false),
        ]
        for (status, body, isSuggested) in refusals {
            let hint: String = ModelServeAnswer.error(Array(body.utf8), status: status).hint ?? ""
            expectEqual(hint.contains("--embed"), isSuggested, "\(body)")
        }
    }

    @Test func `call prints a text as the vector that a model makes of it`() async {
        let path = "POST /openai/v1/embeddings"
        let body = #"{"object":"list","data":[{"index":0,"embedding":[0.25,-1,3e-05]}],"model":"minilm"}"#
        let daemon = FakeDaemon().on(path, APIReply(status: 200, body: Array(body.utf8)))
        let result = await model("call", "minilm", "Hi", "--embed", daemon: daemon)
        #expect(result.status == 0 && result.out == "[0.25, -1.0, 3e-05]\n", "\(result)")
        let whole = await model("call", "minilm", "Hi", "--embed", "-o", "json", daemon: daemon)
        #expect(whole.out.contains("\"object\""), "\(whole)")
        let other = FakeDaemon().on(path, APIReply(status: 200, body: Array(#"{"data":[]}"#.utf8)))
        await expectEqual(model("call", "minilm", "Hi", "--embed", daemon: other).status, 1)
        await expectEqual(model("call", "minilm", "Hi", "--embed", "--system", "a", daemon: daemon).status, 2)
        let unknown = FakeDaemon().on(path, APIReply(status: 404, body: Array(#"{"error":{"message":"none"}}"#.utf8)))
        let refused = await model("call", "minilm", "Hi", "--embed", daemon: unknown)
        #expect(refused.status == 6 && !refused.err.contains("--embed"), "what was done is no advice: \(refused)")
    }

    @Test func `a definition that comes alone is judged by what it says`() {
        let good = ModelServeFile.check(ServedModelCheckRequest(text: Self.file))
        expectEqual(good.items.map(\.verdict), [.pass], "\(good)")
        let wrong = ModelServeFile.check(ServedModelCheckRequest(text: "name: chat\nruntime: vlm\n"))
        #expect(wrong.model == "chat" && wrong.items.first?.detail.hasPrefix("model.yaml:2") == true, "\(wrong)")
        let broken = ModelServeFile.check(ServedModelCheckRequest(text: "a: [\n"))
        expectEqual(broken.items.map(\.verdict), [.fail], "\(broken)")
    }
}
