// SPDX-License-Identifier: Apache-2.0
import HTTPAPI
import Model
import Testing

@testable import Builds

struct BuildTests {
    private static func request(memory: Int64? = nil) -> BuildRequest {
        var request = BuildRequest(
            caller: .root, namespace: "team", names: ["web:1"], context: "/c", dockerfile: "/c/Dockerfile",
            cacheKey: "key", deadline: 60_000)
        (request.memoryBytes, request.ceiling) = (memory, Resources(cpuMillis: 2_000, memoryBytes: 2 << 30))
        return request
    }

    @Test func `a build takes what the quota has left, unless its memory is set`() {
        var quota = NamespaceQuota()
        (quota.memoryBytes, quota.cpuMillis) = (1 << 30, 1_000)
        let use = NamespaceUse(services: [.init(app: "a", name: "a", tasks: 1, cpuMillis: 250, memoryBytes: 256 << 20)])
        #expect(
            BuildJob.resources(Self.request(), quota: nil, use: use)
                == Resources(cpuMillis: 2_000, memoryBytes: (2 << 30) + BuildJob.overheadBytes))
        #expect(
            BuildJob.resources(Self.request(), quota: quota, use: use)
                == Resources(cpuMillis: 561, memoryBytes: 576 << 20)
        )
        #expect(
            BuildJob.resources(Self.request(memory: 4 << 30), quota: quota, use: use).memoryBytes
                == (4 << 30) + BuildJob.overheadBytes)
        quota.memoryBytes = 300 << 20
        #expect(BuildJob.resources(Self.request(), quota: quota, use: use).memoryBytes == 256 << 20)
    }

    @Test func `the job is valid at feature level 6, has no host path, and stays closed to limited tokens`() throws {
        let spec = BuildJob.spec(
            Self.request(), digest: "sha256:" + String(repeating: "0", count: 64), resources: Resources(),
            node: NodeID("abcdefghijkl"), now: 0)
        let service = try Validation.job(spec, named: BuildJob.name).service
        #expect(service.level <= .level6)
        #expect(service.options?.privileged == nil && service.isInCluster)
        #expect(service.mounts.allSatisfy { $0.emptyDirectory != nil })
        #expect(service.capabilitiesAdd == ["CAP_SYS_ADMIN"] && Authorization.reachesNode(service))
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
        #expect(Dockerfile.images(in: text, arguments: ["V": "3"]) == ["composer:2", "node:22", "ruby:3"])
    }
}
