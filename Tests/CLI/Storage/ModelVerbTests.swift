// SPDX-License-Identifier: Apache-2.0
import APIClient
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@testable import CommandSupport

struct ModelVerbTests {
    private static let hub = ["HF_ENDPOINT": "http://127.0.0.1:1/", "HF_TOKEN": "hf_secret\n"]

    private static func volume(
        _ phase: WeightsVolumeView.Phase, _ reason: Reason? = nil, bytes: Int64? = nil, usedBy: [String] = [],
        check: WeightsCheckView? = nil
    ) -> WeightsVolumeView {
        WeightsVolumeView(
            volume: "model-m", node: "alpha", phase: phase, reason: reason, usedBy: usedBy, receivedBytes: bytes,
            bytesPerSecond: 1 << 20, check: check)
    }

    private static func model(_ volume: WeightsVolumeView, name: String = "m") -> WeightsView {
        WeightsView(
            name: name, namespace: "default", model: "a/M", endpoint: "http://127.0.0.1:1", revision: "main",
            commit: "c0ffee", sizeBytes: 4 << 20, fileCount: 1,
            files: [WeightsFile(path: "m.bin", sizeBytes: 4 << 20, digest: nil)], volumes: [volume],
            createdAt: Sample.start)
    }

    @Test func `a model is followed until it is there, and its token is in no word of the request's address`()
        async throws
    {
        let daemon = FakeDaemon().on("POST /v1/weights", .ok(Self.model(Self.volume(.fetching)), status: 202))
            .on("GET /v1/weights/m", .ok(Self.model(Self.volume(.fetching, bytes: 2 << 20))))
            .on("GET /v1/weights/m", .ok(Self.model(Self.volume(.ready))))
        let result = await hivemind(
            ["model", "install", "a/M", "--include", "*.bin", "--node", "alpha", "--node", "beta"], daemon: daemon,
            options: .init(environment: Self.hub))
        #expect(result.status == 0 && result.out == "model `m` installed in volume `model-m` on `alpha`\n", "\(result)")
        #expect(
            result.err.contains("50 % of 4 MiB") && result.err.contains("model init --weights m --runtime vllm"),
            "\(result.err)")
        #expect(!(result.out + result.err + daemon.log.joined()).contains("hf_secret"))
        let request = InstallWeightsRequest(
            model: "a/M", include: ["*.bin"], nodes: ["alpha", "beta"], endpoint: "http://127.0.0.1:1",
            token: Secret("hf_secret"))
        expectEqual(daemon.requests.first?.body, .bytes(Array(try JSON.encode(request))))
    }

    @Test func `a model that does not come says why`() async {
        let reason = Reason(.registryDenied, "model `a/M` is gated", hint: "accept its terms")
        let daemon = FakeDaemon().on("POST /v1/weights", .ok(Self.model(Self.volume(.failed, reason)), status: 202))
        let result = await hivemind("model", "install", "a/M", daemon: daemon)
        #expect(result.status == 1 && result.err.contains("is gated") && result.err.contains("accept its terms"))
    }

    @Test func `a name is that of an installed model, and an id is asked of the hub`() async {
        let view = HubModelView(
            model: "a/M", revision: "main", commit: "c0ffee", isGated: true, license: "mit", sizeBytes: 5, files: [],
            nodes: [
                WeightsRoomView(
                    node: "alpha", volumes: 0, sizeBytes: 0, unusedBytes: 0, freeBytes: 1, totalBytes: 9, hasRoom: false
                )
            ])
        let daemon = FakeDaemon().on("POST /v1/hub/model", .ok(view))
            .on("GET /v1/weights/m", .ok(Self.model(Self.volume(.ready, usedBy: ["chat"]))))
        let found = await hivemind("model", "info", "a/M", daemon: daemon)
        #expect(found.out.contains("gated") && found.out.contains("not enough"), "\(found)")
        let installed = await hivemind("model", "info", "m", daemon: daemon)
        #expect(installed.out.contains("model-m") && installed.out.contains("chat"), "\(installed)")
        expectEqual(daemon.log, ["POST /v1/hub/model", "GET /v1/weights/m"])
    }

    @Test func `damage that is found names the files and what brings them back`() async {
        let under = Self.model(Self.volume(.ready, check: WeightsCheckView(checkedBytes: 1)))
        let bad = Self.model(Self.volume(.failed, check: WeightsCheckView(isOver: true, damaged: ["m.bin"])))
        let good = Self.model(Self.volume(.ready, check: WeightsCheckView(checkedBytes: 4 << 20, isOver: true)))
        for (end, status) in [(bad, Int32(1)), (good, 0)] {
            let daemon = FakeDaemon().on("POST /v1/weights/m/verify", .ok(under, status: 202))
                .on("GET /v1/weights/m", .ok(end))
            let result = await hivemind("model", "verify", "m", daemon: daemon)
            expectEqual(result.status, status, "\(result)")
            if status != 0 {
                #expect(
                    result.err.contains("`m.bin`") && result.err.contains("model install a/M --name m"), "\(result)")
            }
        }
    }

    @Test func `a verification fails if one copy has no result`() async {
        var view = Self.model(Self.volume(.ready, check: WeightsCheckView(checkedBytes: 4 << 20, isOver: true)))
        view.volumes.append(Self.volume(.ready))
        let daemon = FakeDaemon().on("POST /v1/weights/m/verify", .ok(view, status: 202))
        let result = await hivemind("model", "verify", "m", daemon: daemon)
        #expect(result.status == 1 && result.err.contains("reported no result"), "\(result)")
    }

    @Test func `what is removed is asked for, and a cancelled one need not be`() async {
        let daemon = FakeDaemon().on("DELETE /v1/weights/m", .empty).on("DELETE /v1/weights/m?unfinished=true", .empty)
        await expectEqual(hivemind("model", "uninstall", "m", daemon: daemon).status, 2)
        await expectEqual(hivemind("model", "uninstall", "m", "--yes", daemon: daemon).status, 0)
        await expectEqual(hivemind("model", "cancel", "m", daemon: daemon).status, 0)
        expectEqual(daemon.log, ["DELETE /v1/weights/m", "DELETE /v1/weights/m?unfinished=true"])
    }

    @Test func `what failed and what nobody uses is pruned, and the rest stays`() async {
        let models = [
            Self.model(Self.volume(.ready, usedBy: ["chat"]), name: "used"),
            Self.model(Self.volume(.ready), name: "old"),
            Self.model(Self.volume(.fetching), name: "new"), Self.model(Self.volume(.failed), name: "bad"),
        ]
        let daemon = FakeDaemon().on("GET /v1/weights", .ok(ItemList(items: models, index: 9)))
            .on("DELETE /v1/weights/old?namespace=default", .empty).on(
                "DELETE /v1/weights/bad?namespace=default", .empty)
        let listed = await hivemind("model", "prune", "--dry-run", "-o", "name", daemon: daemon)
        expectEqual(listed.out, "old\nbad\n", "\(listed)")
        let result = await hivemind("model", "prune", "--yes", daemon: daemon)
        #expect(result.status == 0 && result.out == "removed 2 models\n", "\(result)")
        expectEqual(
            daemon.log.suffix(2),
            [
                "DELETE /v1/weights/old?namespace=default", "DELETE /v1/weights/bad?namespace=default",
            ])
    }

    @Test func `the way to serve a model names the file that llama.cpp reads, unless a shell would run it`() {
        var model = Self.model(Self.volume(.ready))
        model.files = ["a;b.gguf", "mmproj.gguf", "q4/m.gguf"].map { WeightsFile(path: $0, sizeBytes: 1, digest: nil) }
        expectEqual(ModelText.serve(model), "model init --weights m --file q4/m.gguf > chat.yaml")
        model.volumes[0].volume = "model-m-1"
        model.files = [WeightsFile(path: "$(x).gguf", sizeBytes: 1, digest: nil)]
        expectEqual(ModelText.serve(model), "model init --weights 'm-{replica}' --runtime vllm > chat.yaml")
        model.files = [WeightsFile(path: "onnx/model.onnx", sizeBytes: 1, digest: nil)]
        expectEqual(ModelText.serve(model), "model init --weights 'm-{replica}' --runtime custom > chat.yaml")
    }

    @Test func `what a silent hub said before is shown with its age, and asked for anew`() async {
        let daemon = FakeDaemon()
        let found = HubSearchView(items: [HubModelSummary(model: "a/M")], index: 9, answeredAt: Sample.start)
        daemon.on("POST /v1/hub/search", .ok(found))
        let renewed = HubRefreshView(
            question: "a/M", revision: "main", commit: "c0ffee", isNew: true, answeredAt: Sample.start)
        let away = Reason(.registryUnreachable, "it is away")
        let silent = HubRefreshView(question: "a/N", revision: "main", answeredAt: Sample.start, reason: away)
        daemon.on("POST /v1/hub/refresh", .ok(ItemList(items: [renewed], index: 9)))
        daemon.on("POST /v1/hub/refresh", .ok(ItemList(items: [renewed, silent], index: 9)))
        let search = await hivemind("model", "search", "m", daemon: daemon)
        #expect(search.out.contains("a/M") && search.err.contains("the model hub is not responding"), "\(search)")
        let one = await hivemind("model", "refresh", "a/M", daemon: daemon)
        #expect(one.status == 0 && one.out.contains("new") && one.out.contains("c0ffee"), "\(one)")
        let all = await hivemind("model", "refresh", daemon: daemon)
        #expect(all.status == 1 && all.out.contains("old") && all.err.contains("it is away"), "\(all)")
    }

    @Test func `where a model fits says its disk and its GPUs`() async {
        let node = WeightsRoomView(
            node: "alpha", volumes: 0, sizeBytes: 0, unusedBytes: 0, freeBytes: 9 << 30, totalBytes: 9 << 30,
            hasRoom: true, gpuCount: 2, gpuMemoryBytes: 48 << 30, hasGpuMemory: false)
        let view = HubModelView(
            model: "a/M", revision: "main", commit: "c0ffee", isGated: false, license: nil, sizeBytes: 5, files: [],
            gpuMemoryBytes: 60 << 30, nodes: [node])
        let found = await hivemind("model", "info", "a/M", daemon: FakeDaemon().on("POST /v1/hub/model", .ok(view)))
        #expect(found.out.contains("about 60 GiB") && found.out.contains("48 GiB"), "\(found)")
        #expect(found.out.contains("not enough"), "\(found)")
    }

    @Test func `an address that is none is refused before anything is asked`() async {
        let daemon = FakeDaemon()
        let result = await hivemind("model", "search", "qwen", "--endpoint", "hub.example", daemon: daemon)
        #expect(result.status == 2 && result.err.contains("invalid hub URL") && daemon.log.isEmpty)
    }
}
