// SPDX-License-Identifier: Apache-2.0
import Dockerfiles
import Expectations
import FeatureAPI
import HTTPAPI
import Model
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

    @Test func `a build takes what the quota has left, unless its memory is set`() throws {
        var quota = NamespaceQuota()
        (quota.memoryBytes, quota.cpuMillis) = (1 << 30, 1_000)
        let use = NamespaceUse(services: [.init(app: "a", name: "a", tasks: 1, cpuMillis: 250, memoryBytes: 256 << 20)])
        try expectEqual(
            BuildJob.resources(Self.request(), quota: nil, use: use),
            Resources(cpuMillis: 2_000, memoryBytes: (2 << 30) + BuildJob.overheadBytes))
        try expectEqual(
            BuildJob.resources(Self.request(), quota: quota, use: use),
            Resources(cpuMillis: 561, memoryBytes: 576 << 20)
        )
        try expectEqual(
            BuildJob.resources(Self.request(memory: 4 << 30), quota: quota, use: use).memoryBytes,
            (4 << 30) + BuildJob.overheadBytes)
        quota.memoryBytes = 300 << 20
        try expectEqual(BuildJob.resources(Self.request(), quota: quota, use: use).memoryBytes, 256 << 20)
    }

    @Test func `the job is valid at feature level 6, has no host path, and stays closed to limited tokens`() throws {
        let spec = try BuildJob.spec(
            Self.request(), digest: "sha256:" + String(repeating: "0", count: 64), resources: Resources(),
            node: NodeID("abcdefghijkl"), now: 0)
        let service = try Validation.job(spec, named: BuildJob.name).service
        #expect(service.level <= .level6)
        expectEqual(service.options?.privileged, nil)
        #expect(service.isInCluster)
        #expect(service.mounts.allSatisfy { $0.emptyDirectory != nil })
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
        expectEqual(Dockerfile.secrets(in: text), [".npmrc", "token"])
    }

    @Test(arguments: [
        ("*.log", "a.log", true), ("*.log", "logs/a.log", false), ("**/*.log", "a.log", true),
        ("**/*.log", "a/b/c.log", true), ("**.log", "a/b.log", true), ("/node_modules/", "node_modules/a/b", true),
        ("./a/../b", "b", true), ("a/**", "a", false), ("a/**", "a/b", true), ("# a", "# a", false),
        ("*\n!src", "src/a", false), ("*\n!src\nsrc/a", "src/a", true), ("temp?\r\n", "temp1", true),
    ])
    func `ignore files have the meaning that Docker gives them`(text: String, path: String, isExcluded: Bool) {
        expectEqual(IgnoreRules(text).excludes(path), isExcluded)
    }

    @Test func `only the flags that Buildah lacks are rewritten`() {
        let same = "FROM a\r\nRUN --mount=type=secret,id=a \\\n  # note\n  true\nCOPY --exclude=*.md . /\n"
        expectEqual(Dockerfile.adaptedForBuildah(same, buildID: "1"), same)
        expectEqual(
            Dockerfile.adaptedForBuildah("COPY --exclude=*.md \\\n ./docs/ /d", buildID: "1"),
            "COPY --exclude=*.md --exclude=docs/*.md ./docs/ /d")
        expectEqual(
            Dockerfile.adaptedForBuildah("RUN --mount=type=secret,id=a,env=A make", buildID: "1"),
            "RUN --mount=type=secret,id=a,target=/run/secrets/.env-A,mode=0444 :; "
                + #"[ ! -e /run/secrets/.env-A ] || export A="$(cat /run/secrets/.env-A)"; make"#)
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
    func `a step whose mounted files are not in its cache key differs in each build`(marked: String) {
        let text = marked.replacing("@", with: "")
        let expected = marked.replacing("@", with: "--mount=type=secret,id=no-cache-x7 ")
        expectEqual(Dockerfile.adaptedForBuildah(text, buildID: "x7"), expected)
        expectEqual(Dockerfile.hasUncacheableStep(text), (marked != text))
    }

    @Test func `a base image gets a history entry for each layer`() throws {
        let config = #"{"rootfs":{"diff_ids":["a","b"]},"history":[{"empty_layer":true},{"created_by":"x"}]}"#
        let completed = try #require(ImageHistory.completed(config))
        #expect(completed.contains("imported") && completed.contains("created_by"))
        expectEqual(ImageHistory.completed(completed), nil)
    }

    @Test func `an excluded directory is read only if an exception can match below it`() {
        let rules = IgnoreRules("*\n!src/*/keep")
        #expect(rules.mayInclude(below: "src") && rules.mayInclude(below: "src/a") && !rules.mayInclude(below: "data"))
    }

    @Test func `a build cannot name files outside its source`() throws {
        let changes: [(inout ImageBuild) -> Void] = [
            { $0.context = "/etc" }, { $0.context = "a/../.." }, { $0.file = "../Dockerfile" },
            { $0.contexts = ["a": "/cache"] }, { $0.contexts = ["a": "oci-layout:///cache"] },
            { $0.context = "git@example.com:a.git" }, { $0.secrets = ["a,src=/etc/passwd": SecretBytes([])] },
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
