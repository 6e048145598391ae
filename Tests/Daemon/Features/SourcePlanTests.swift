// SPDX-License-Identifier: Apache-2.0
import Expectations
import FeatureAPI
import Model
import Raft
import Testing

@testable import SourcePlan

@Suite struct SourcePlanTests {
    private static let shop = ObjectKey(name: "shop")

    @Test(arguments: [
        ("https://git.test/team/shop.git", "../lib.git", "https://git.test/team/lib.git"),
        ("https://git.test/team/shop/", "./lib", "https://git.test/team/shop/lib"),
        ("git@git.test:team/shop.git", "../../other/lib.git", "git@git.test:other/lib.git"),
        ("git@git.test:/srv/shop.git", "../lib.git", "git@git.test:/srv/lib.git"),
        ("ssh://git@git.test:2222/shop.git", "../lib.git", "ssh://git@git.test:2222/lib.git"),
        ("/srv/shop.git", "../lib.git", "/srv/lib.git"),
        ("file:///srv/shop.git", "../lib.git", "file:///srv/lib.git"),
        ("https://git.test:8443/shop", "git@git.test:team/lib.git", "https://git.test:8443/team/lib.git"),
        ("https://git.test/shop", "git@other.test:lib.git", "git@other.test:lib.git"),
        ("https://git.test/shop", "../../other.test/lib", ""), ("https://git.test/shop", "/srv/lib.git", ""),
        ("https://git.test/shop", "file:///srv/lib.git", ""), ("https://git.test/shop", "--upload-pack=x", ""),
        ("https://git.test/shop", "ext::sh -c id", ""), ("https://git.test/shop", "http://other.test/lib", ""),
    ])
    func `the URL of a submodule is resolved or rejected`(parent: String, written: String, expected: String) throws {
        let url: GitURL = try GitURL(parent)
        expectEqual(((try? url.submodule(at: written, root: url))?.text ?? ""), expected)
    }

    @Test func `submodules get their settings by path`() {
        let links: String = ["my lib", "docs", "lost"].map { "160000 commit \(Self.commit(1))\t\($0)\0" }.joined()
        let settings: String =
            "submodule.a.b.url\n../a\0submodule.a.b.path\nmy lib\0submodule.d.path\ndocs\0submodule.d.update\nnone\0"
        let found: [Submodule] = Submodule.all(gitlinks: links, settings: settings)
        expectEqual(found.map(\.url), ["../a", nil, nil])
        expectEqual(found.map(\.isDisabled), [false, true, false])
    }

    private static func commit(_ number: Int) -> String {
        String((String(repeating: "0", count: 40) + "\(number)").suffix(40))
    }

    private static func branches(_ heads: [String: String]) -> Branches {
        Branches(listing: heads.map { "\($1)\trefs/heads/\($0)\n" }.joined())
    }

    private static func source() -> Source {
        var settings = SourceSettings(git: "https://git.test/shop")
        (settings.previewDomain, settings.interval) = ("preview.test", "2s")
        return Source(shop, id: "id", settings: settings, grant: StoredGrant(kind: "socket", name: "ana", role: .admin))
    }

    @Test func `a build memory of 0 removes the setting`() throws {
        var (stored, request) = (SourceSettings(git: "https://git.test/shop"), SourceSettings())
        stored.buildMemoryBytes = 64 << 20
        try expectEqual(stored.applying(request).buildMemoryBytes, stored.buildMemoryBytes)
        request.buildMemoryBytes = 0
        try expectEqual(stored.applying(request).buildMemoryBytes, nil)
    }

    @Test func `only addresses of servers and absolute paths are git URLs`() throws {
        for text in ["https://a.test/b%20c.git", "git://[::1]:9418/b", "git@a.test:b/c.git", "ssh://git@a.test:22/~b"] {
            _ = try GitURL(text)
        }
        for text in ["/srv/a b.git", "/a:b", "file:///a"] { try expectEqual(GitURL(text).scheme, .file) }
        let bad = [
            "", "--help", "./a", "~/a", "/a\n", "a", "file://a/b", "FILE:///a", "a/b:c", "file::/a", "ext::a",
            "ssh://-v/a", "ssh://-v@a/b", "a:-v", "https://u:p@a/b",
            "git://a/b%0a", "https://a/b\n",
        ]
        for text in bad { #expect(throws: Problem.self, "\(text)") { try GitURL(text) } }
    }

    @Test func `a source gains permissions only on purpose or with another repository`() {
        let team = StoredGrant(kind: "token", name: "team", role: .operator, namespace: "default")
        let admin = StoredGrant(kind: "socket", name: "root", role: .admin)
        let same = SourceSettings(git: "https://git.test/shop")
        let source = Source(Self.shop, id: "id", settings: same, grant: team)
        var (interval, branch) = (SourceSettings(), SourceSettings())
        (interval.interval, branch.branch) = ("1m", "next")
        for request in [interval, branch, same] { #expect(!source.passes(to: admin, for: request), "\(request)") }
        for request in [SourceSettings(), SourceSettings(git: "https://git.test/other")] {
            #expect(source.passes(to: admin, for: request), "\(request)")
        }
        var colleague = team
        colleague.name = "colleague"
        #expect(source.passes(to: colleague, for: branch) && !source.passes(to: colleague, for: interval))
    }

    @Test func `an open attempt is not shown as deploying while the repository is away`() {
        var source = Self.source()
        let now = Timestamp(milliseconds: 0)
        source.observe(.success(Self.branches(["main": Self.commit(1)])), revision: 1, now: now)
        source[Self.shop]?.begin("run", revision: 1)
        expectEqual(source.view(current: nil, pause: nil, now: now).deployingCommit, Self.commit(1))
        source.observe(.failure(SourceFailure("away")), revision: 1, now: now)
        let view = source.view(current: nil, pause: nil, now: now)
        expectEqual(view.deployingCommit, nil)
        expectEqual(view.error?.message, "away")
        expectEqual(view.notes, ["the deploy of commit 000000000000 has not finished"])
    }

    @Test func `patterns match branch names`() {
        let matching = ["*", "feature/*", "*/a*b", "feature/ab"], others = ["feature", "*a", "fix/*", "feature/ab*b"]
        expectEqual((matching + others).filter { Branches.matches("feature/ab", $0) }, matching)
    }

    @Test func `a partial listing knows the branch of HEAD, and takes no other for the only one`() {
        let commit = String(repeating: "a", count: 40)
        let head = Branches(listing: "ref: refs/heads/trunk\tHEAD\n\(commit)\tHEAD\n", isComplete: false)
        expectEqual(head.defaultBranch, "trunk")
        expectEqual(head.commits, ["trunk": commit])
        let line = "\(commit)\trefs/heads/feature\n"
        expectEqual(Branches(listing: line, isComplete: false).defaultBranch, nil)
        expectEqual(Branches(listing: line).defaultBranch, "feature")
    }

    @Test func `previews are limited, and similar branches get different names`() throws {
        var source = Self.source()
        let names = ["main", "A/b", "a-b", "_", String(repeating: "b-", count: 99)] + (1...9).map { "x\($0)" }
        let heads = Dictionary(uniqueKeysWithValues: names.map { ($0, Self.commit(1)) })
        source.observe(.success(Self.branches(heads)), revision: 1, now: Timestamp(milliseconds: 0))
        expectEqual(Set(source.deployments.compactMap(\.domain)).count, 10)
        expectEqual(source.skippedBranches, 3)
        for preview in source.deployments.dropFirst() {
            try Validation.key(preview.app, kind: "app")
            _ = try WebAddress(preview.domain ?? "")
        }
    }

    @Test func `the schedule names the time of the next check, and of the end of a deploy's patience`() {
        var source = Self.source(), schedule = SourceSchedule()
        func step(_ now: Int64) -> [SourceSchedule.Slot] {
            schedule.step([source], paused: [], now: now).start.map(\.slot)
        }
        expectEqual(step(0), [.check(Self.shop)])
        expectEqual(schedule.wakeAt, nil)
        source.observe(.success(Self.branches(["main": Self.commit(1)])), revision: 1, now: Timestamp(milliseconds: 0))
        schedule.end(.check(Self.shop), now: 100)
        expectEqual(step(100), [.change(Self.shop)])
        expectEqual(schedule.wakeAt, 2_100)
        schedule.requestCheck(of: Self.shop)
        #expect(step(200).isEmpty)
        expectEqual(schedule.wakeAt, 1_100)
        expectEqual(step(1_100), [.check(Self.shop)])
        expectEqual(schedule.wakeAt, 30_100)
    }

    @Test func `the webhook of a deleted source is forgotten`() {
        var schedule = SourceSchedule()
        schedule.requestCheck(of: Self.shop)
        _ = schedule.step([], paused: [], now: 0)
        #expect(schedule.requested.isEmpty)
    }

    @Test func `the hung checks, deploys and previews of other namespaces delay no namespace's first`() {
        func sources(in namespace: String, count: Int, branches: [String]) -> [Source] {
            (0..<count).map { number in
                let key = ObjectKey(namespace: namespace, name: "app\(number)")
                var source = Source(key, id: "\(key)", settings: Self.source().settings, grant: Self.source().grant)
                let heads = Dictionary(uniqueKeysWithValues: branches.map { ($0, Self.commit(1)) })
                source.observe(.success(Self.branches(heads)), revision: 1, now: Timestamp(milliseconds: 0))
                return source
            }
        }
        var schedule = SourceSchedule(), all: [Source] = []
        /// Nothing ends, so this counts the work that starts beside all earlier work.
        func add(_ more: [Source]) -> Int {
            all += more
            return schedule.step(all, paused: [], now: 0).start.count
        }
        // A check, production and two previews.
        expectEqual(add(sources(in: "hung", count: 1, branches: ["main", "a", "b", "c"])), 4)
        // The other 7 checks, and the last deploy.
        expectEqual(add(sources(in: "stuck", count: 9, branches: ["main"])), 8)
        // A check and a deploy.
        expectEqual(add(sources(in: "shop", count: 1, branches: ["main"])), 2)

        // Production is up to date in this namespace, so only its check and its preview are due.
        var blog = sources(in: "blog", count: 1, branches: ["main", "a"])[0]
        let (key, success) = (
            blog.key, Deployment.Success(commit: Self.commit(1), subject: "", at: Timestamp(milliseconds: 0))
        )
        blog[key]?.begin("run", revision: 1)
        blog[key]?.end("run", .success(success))
        expectEqual(add([blog]), 2)
    }

    /// Work of a former leader keeps running and reports late.
    @Test(arguments: UInt64(1)...20)
    func `apps reach their branches through pushes, outages, syncs and new leaders`(seed: UInt64) {
        struct Running {
            var work: SourceSchedule.Work
            var id: String
            var leader: Int
            var heads: [String: String]
        }
        var random = SplitMix64(seed: seed), source = Self.source(), schedule = SourceSchedule()
        var heads = ["main": Self.commit(0)], live: [ObjectKey: String] = [:], running: [Running] = [], leader = 0
        for tick in 1...600 {
            let now = Int64(tick) * 1_000, time = Timestamp(milliseconds: now)
            func fault(_ oneIn: UInt64) -> Bool { tick < 200 && random.next() % oneIn == 0 }
            for branch in ["main", "a", "b"] where fault(12) { heads[branch] = Self.commit(tick) }
            if fault(30) { heads["a"] = nil }
            if fault(40) { source.revision += 1 }
            if fault(25) { (schedule, leader) = (SourceSchedule(), leader + 1) }
            source.retirePreviews(now: time)
            for work in schedule.step([source], paused: [], now: now).start {
                if case .change(let app) = work.slot, source[app]?.phase == .live {
                    let revision = source.revision
                    source[app]?.begin("\(tick)", revision: revision)
                }
                running.append(Running(work: work, id: "\(tick)", leader: leader, heads: heads))
            }
            for index in running.indices.reversed() where random.next() % 3 == 0 {
                let run = running.remove(at: index)
                if run.leader == leader { schedule.end(run.work.slot, now: now) }
                guard case .change(let app) = run.work.slot else {
                    source.observe(
                        fault(5) ? .failure(SourceFailure("away")) : .success(Self.branches(run.heads)),
                        revision: run.work.source.revision, now: time)
                    continue
                }
                if run.work.source[app]?.phase == .removing, source[app]?.phase == .removing {
                    source[app]?.phase = .removed
                    live[app] = nil
                }
                guard source.allows(run.id, of: app) else { continue }
                guard let commit = run.heads[source[app]?.branch ?? ""], !fault(5) else {
                    source[app]?.end(run.id, .failure(SourceFailure("away")))
                    continue
                }
                #expect(commit >= live[app] ?? "", "an older commit replaced a newer one")
                live[app] = commit
                source[app]?.end(run.id, .success(Deployment.Success(commit: commit, subject: "", at: time)))
            }
        }
        #expect(live.values.sorted() == heads.values.sorted() && live[Self.shop] == heads["main"])
        #expect(source.deployments.allSatisfy { $0.state == .synced })
    }
}
