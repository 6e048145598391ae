// SPDX-License-Identifier: Apache-2.0
import Dockerfiles
import Expectations
import FeatureAPI
import HTTPAPI
import Model
import Store
import Testing

@testable import Builds

struct BuildTests {
    private static func request(memory: Int64? = nil, _ build: ImageBuild = ImageBuild(image: "web:1", context: "."))
        throws -> BuildRequest
    {
        var request = try BuildRequest(
            build, from: .archive("/c.tar"), caller: .root, namespace: "team", cacheKey: "key", deadline: 60_000)
        (request.memoryBytes, request.ceiling) = (memory, Resources(cpuMillis: 2_000, memoryBytes: 2 << 30))
        return request
    }

    @Test func `a build stays with its cache while that node only misses heartbeats`() throws {
        func chosen(_ states: NodeRow.Liveness..., cached: NodeID?) throws -> [String] {
            let nodes = zip(["a", "b", "c"], states).map { name, state in
                var node = NodeRow(
                    id: NodeID(name), name: name, member: 1, address: "10.0.0.1",
                    subnet: AddressRanges.standard.firstSubnet, cpuMillis: 1, memoryBytes: 1, version: "")
                (node.liveness, node.platform) = (state, NodePlatform.own)
                return node
            }
            return try Builder.candidates(among: nodes, own: NodeID("a"), cached: cached).map(\.name)
        }
        try expectEqual(chosen(.ready, .suspect, .suspect, cached: NodeID("b")), ["b", "a"])
        try expectEqual(chosen(.ready, .down, .ready, cached: NodeID("b")), ["a", "c"])
        try expectEqual(chosen(.suspect, cached: nil), ["a"])
    }

    @Test func `a build takes what the quota has left, unless its memory is set`() throws {
        var quota = NamespaceQuota()
        (quota.memoryBytes, quota.cpuMillis) = (1 << 30, 1_000)
        let use = NamespaceUse(services: [.init(app: "a", name: "a", tasks: 1, cpuMillis: 250, memoryBytes: 256 << 20)])
        try expectEqual(
            BuildJob.resources(Self.request().terms.limits, quota: nil, use: use),
            Resources(cpuMillis: 2_000, memoryBytes: (2 << 30) + BuildJob.overheadBytes))
        try expectEqual(
            BuildJob.resources(Self.request().terms.limits, quota: quota, use: use),
            Resources(cpuMillis: 561, memoryBytes: 576 << 20)
        )
        try expectEqual(
            BuildJob.resources(Self.request(memory: 4 << 30).terms.limits, quota: quota, use: use).memoryBytes,
            (4 << 30) + BuildJob.overheadBytes)
        quota.memoryBytes = 300 << 20
        try expectEqual(BuildJob.resources(Self.request().terms.limits, quota: quota, use: use).memoryBytes, 256 << 20)
    }

    @Test
    func `the job is valid at the previous feature level, writes to no host path, and stays closed to limited tokens`()
        throws
    {
        let spec = BuildJob.spec(
            cacheKey: "key", digest: "sha256:" + String(repeating: "0", count: 64), files: ["/usr": "/usr"],
            resources: Resources(), node: NodeID("abcdefghijkl"))
        let service = try Validation.job(spec, named: BuildJob.name).service
        #expect(service.level == .previous)
        expectEqual(service.options?.privileged, nil)
        #expect(service.isInCluster)
        #expect(service.mounts.allSatisfy { $0.emptyDirectory != nil || $0.readOnly })
        expectEqual(service.capabilitiesAdd, ["CAP_SYS_ADMIN"])
        #expect(Authorization.reachesNode(service))
    }

    @Test func `stages and the lines of scripts are no base images`() {
        let text = """
            FROM --platform=linux/amd64 ruby:${V} AS Tools
            FROM tools AS second
            COPY --from=composer:2 a b
            COPY --from=0 a b
            COPY --from=second a b
            RUN --mount=type=bind,from=node:22,target=/n --mount=from=tools,target=/t echo from=x
            from os import path
            FROM scratch
            """
        expectEqual(Dockerfile.images(in: text, arguments: ["V": "3"]), ["composer:2", "node:22", "ruby:3"])
    }

    @Test func `arguments, defaults and continued lines give the base images`() {
        let text = """
            ARG REGISTRY=example.com
            ARG BASE="${REGISTRY}/base:${TAG:-1}"
            FROM \\
                # a comment
                $BASE AS tools\r
            ARG STAGE=tools
            FROM ${STAGE}
            RUN --mount=type=secret,id=token \\
                --mount=type=secret,target=/root/.npmrc --mount=type=cache,id=other,target=/c true
            """
        expectEqual(Dockerfile.images(in: text, arguments: [:]), ["example.com/base:1"])
    }

    @Test(arguments: [
        "RUN @--mount=type=bind,from=build,target=/in cp /in/a /a",
        "run @--mount=from=0,target=/in [\"cp\", \"/in/a\", \"/a\"]",
        "RUN @--mount=target=/in cp /in/a /a",
        "RUN --network=none @--mount=type=cache,target=/c --mount=type=cache,from=build,target=/d make",
        "RUN\\\r\n  # --mount=note\r\n\r\n  @--mount=type=bind,\\ \r\nfrom=${STAGE},target=/in make\r\n",
        "RUN @--mount=type=bind,target=\"/a b\",'from=tools' make",
        "RUN @--mount=type=bind,$OPTIONS make",
        "RUN @--mount=type=$KIND,target=/in make",
        "RUN @--mount=from=build,target=/in <<END\nmake \\\nEND\nRUN @--mount=from=build,target=/in make",
        "RUN echo $((1 <<2))\nONBUILD RUN @--mount=from=build,target=/in make",
        "# escape=`\nRUN `\n  @--mount=from=build,target=/in make",
        "RUN --mount=type=bind,target=/in --mount=type=cache,target=$HOME/.npm --mount=type=tmpfs,target=/t make",
        "RUN docker run --mount=from=a\n# RUN --mount=from=a\nCOPY --from=build /a /a",
        "COPY <<-'END' /Dockerfile\nRUN --mount=from=build,target=/in make\n\tEND\n",
    ])
    func `a step whose mounted files a local Buildah would miss is found`(marked: String) {
        let text = marked.replacing("@", with: "")
        expectEqual(Dockerfile.hasUncacheableStep(text), (marked != text))
    }

    @Test func `steps use the job's network unless they ask for none, and keep their own proxy`() throws {
        for (given, expected) in [("", "host"), ("none", "none")] {
            let request = ProtoMessage().with(2, "dockerfile.v0")
                .with(3, ["force-network-mode": given, "build-arg:HTTP_PROXY": "own"])
            let proxies = ["HTTP_PROXY": "node", "NO_PROXY": "a"]
            let options = try SolveSettings.withOptions(request, SolveSettings.gateway, proxies: proxies).map(3)
            let keys = ["force-network-mode", "build-arg:HTTP_PROXY", "build-arg:NO_PROXY"]
            expectEqual(keys.map { options[$0] }, [expected, "own", "a"])
        }
    }

    @Test func `an image is neither pushed nor compressed by the builder, and other outputs stay`() throws {
        let image = ProtoMessage().with(1, "moby").with(2, ["name": "a:1,b:2", "push": "true", "compression": "zstd"])
        let files = ProtoMessage().with(1, "local")
        let (request, names) = try SolveSettings.withExporters(ProtoMessage().with(13, image).with(13, files))
        let exporters = try request.messages(13)
        expectEqual(names, ["a:1", "b:2"])
        expectEqual(exporters.map { $0.text(1) }, ["image", "local"])
        try expectEqual([exporters[0].map(2)["push"], exporters[0].map(2)["compression"]], [nil, "uncompressed"])
        try expectEqual(SolveSettings.withExporters(ProtoMessage().with(13, files)).names, nil)
    }

    @Test func `a builder ends when a build needs other limits, but not while it is used`() async {
        let builder = WarmBuilder(cache: "/nonexistent", limits: BuildTerms.Limits())
        #expect(builder.join(BuildTerms.Limits()))
        await builder.leave()
        #expect(!builder.retireIfUnused())
        #expect(builder.join(BuildTerms.Limits()) && !builder.join(BuildTerms.Limits(memoryBytes: 1)))
        #expect(!builder.retireIfUnused())
        await builder.leave()
        #expect(builder.retireIfUnused() && !builder.join(BuildTerms.Limits()))
    }

    @Test func `a build cannot name files outside its source`() throws {
        let changes: [(inout ImageBuild) -> Void] = [
            { $0.context = "/etc" }, { $0.context = "a/../.." }, { $0.file = "../Dockerfile" },
            { $0.contexts = ["a": "/cache"] }, { $0.contexts = ["a": "oci-layout:///cache"] },
            { $0.context = "git@example.com:a.git" }, { $0.secrets = ["a,src=/etc/passwd": SecretBytes([])] },
            { ($0.context, $0.file) = ("https://example.com/a.git", "/etc/shadow") },
            { $0.network = "ns:/proc/1/ns/net" }, { $0.arguments = ["A=" + String(repeating: "a", count: 1 << 20)] },
        ]
        for change in changes {
            var build = ImageBuild(image: "web:1", context: ".")
            change(&build)
            #expect(throws: Problem.self) { try Self.request(build) }
        }
        let bare = ImageBuild(image: "web:1", context: "https://example.com/a.git#v1:web", arguments: ["HOME", "A="])
        try expectEqual(Self.request(bare).build.arguments, ["A="])
        expectEqual(
            GitContext(bare.context).map { [$0.url, $0.reference, $0.folder] },
            [
                "https://example.com/a.git", "v1", "web",
            ])
    }
}
