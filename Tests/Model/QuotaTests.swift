// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct QuotaTests {
    private static func use(
        _ tasks: Int, cpu: Int? = 500, memory: Int64? = 1 << 30, apps: Int = 1, volumes: Set<String> = []
    ) -> NamespaceUse {
        NamespaceUse(
            services: [.init(app: "shop", name: "web", tasks: tasks, cpuMillis: cpu, memoryBytes: memory)], apps: apps,
            volumes: volumes)
    }

    @Test func `what is too much is refused with the limit, what is taken, what was asked for and what helps`() throws {
        typealias Case = (NamespaceQuota, NamespaceUse, NamespaceUse, words: String, flag: String)
        let cases: [Case] = [
            (
                NamespaceQuota(tasks: 5), Self.use(4), Self.use(6),
                "is 5 tasks: it uses 4, and this change needs 2 more",
                "--tasks 6"
            ),
            (
                NamespaceQuota(tasks: 1), Self.use(1), Self.use(2),
                "is 1 task: it uses 1, and this change needs 1 more",
                "--tasks 2"
            ),
            (NamespaceQuota(apps: 1), Self.use(1), Self.use(1, apps: 2), "is 1 app: it uses 1,", "--apps 2"),
            (
                NamespaceQuota(volumes: 0), Self.use(1), Self.use(1, volumes: ["a"]), "is 0 volumes: it uses 0,",
                "--volumes 1"
            ),
            (
                NamespaceQuota(cpuMillis: 1250), Self.use(2), Self.use(3),
                "is 1.25 cores: it uses 1, and this change needs 0.5 more", "--cpus 1.5"
            ),
            (
                NamespaceQuota(memoryBytes: 2 << 30), Self.use(1, memory: 512 << 20), Self.use(3),
                "is 2 GiB of memory: it uses 512 MiB, and this change needs 2560 MiB more", "--memory 3Gi"
            ),
        ]
        for (quota, before, after, words, flag) in cases {
            let problem = try #require(quota.refusal(in: "team", before: before, after: after))
            #expect(problem.code == .conflict && problem.detail.contains(words), "\(problem)")
            expectEqual(problem.hint?.hasSuffix("hivemind quota set team \(flag)"), true, "\(problem)")
        }
    }

    @Test func `what does not grow is never refused, however much there is`() {
        let quota = NamespaceQuota(cpuMillis: 1, memoryBytes: 1, apps: 0, tasks: 1, volumes: 0)
        let large = Self.use(9, volumes: ["a", "b"])
        expectEqual(quota.refusal(in: "team", before: large, after: large), nil)
        expectEqual(quota.refusal(in: "team", before: large, after: Self.use(8)), nil)
        let open = Self.use(9, cpu: nil, memory: nil)
        expectEqual(quota.refusal(in: "team", before: open, after: open), nil, "it says nothing, and never did")
        expectEqual(NamespaceQuota().refusal(in: "team", before: NamespaceUse(), after: large), nil)
    }

    @Test func `a service that does not say what it needs gets no more tasks where that counts`() throws {
        let open = Self.use(2, memory: nil), more = Self.use(3, memory: nil)
        let problem = try #require(NamespaceQuota(memoryBytes: 1 << 40).refusal(in: "team", before: open, after: more))
        #expect(problem.detail.contains("service `web` of app `shop` has no memory reservation or limit"), "\(problem)")
        expectEqual(problem.hint?.contains("--reserve-memory 256m"), true)
        expectEqual(NamespaceQuota(cpuMillis: 9_000).refusal(in: "team", before: open, after: more), nil)
        #expect(NamespaceQuota(memoryBytes: 9 << 40).refusal(in: "team", before: Self.use(2), after: open) != nil)
    }

    @Test func `a service grows as far as there is room for all of it`() {
        let use = Self.use(2)
        func most(_ quota: NamespaceQuota, upTo wanted: Int = 10) -> Int {
            quota.tasksMost(of: "web", app: "shop", upTo: wanted, in: use)
        }
        expectEqual(most(NamespaceQuota()), 10)
        expectEqual(most(NamespaceQuota(cpuMillis: 2_600, tasks: 7)), 5)
        expectEqual(most(NamespaceQuota(tasks: 1)), 2, "what there is stays")
        expectEqual(most(NamespaceQuota(tasks: 1), upTo: 1), 2)
    }

    @Test func `amounts beyond all memory are no crash`() {
        let endless = Self.use(1_000_000, memory: 1 << 60)
        expectEqual(endless.memoryBytes, .max)
        let quota = NamespaceQuota(memoryBytes: 1 << 60)
        #expect(quota.refusal(in: "team", before: NamespaceUse(), after: endless) != nil)
    }

    @Test func `a quota limits something, and nothing to less than none`() {
        #expect(throws: Problem.self) { try NamespaceQuota().validate() }
        #expect(throws: Problem.self) { try NamespaceQuota(tasks: -1).validate() }
        #expect(throws: Never.self) { try NamespaceQuota(apps: 0).validate() }
    }
}
