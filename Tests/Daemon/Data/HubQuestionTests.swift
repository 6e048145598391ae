// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Foundation
import Model
import Synchronization
import TestSupport
import Testing

@testable import HTTPAPI
@testable import ModelWeights
@testable import Routes

/// What a hub on loopback is asked about its models, and what is made of its answers.
@Suite struct HubQuestionTests {
    private typealias Fetch = WeightsFetchTests

    @Test func `a hub is searched and asked about a model, and says who may not have it`() async throws {
        let answer = """
            {"id": "a/m", "sha": "c0ffee", "gated": "manual", "tags": ["x", "license:mit"], "siblings": [
            {"rfilename": "config.json", "size": 23, "blobId": "6c2096e21ae474a475c870cd7c637f657f5628f0"},
            {"rfilename": "sub/model.bin", "size": 8000, "blobId": "6c2096e21ae474a475c870cd7c637f657f5628f0", "lfs":
            {"sha256": "7edd0c2dd63c26894c978aa36758a63f3f5ad6cb0e99b75aae1b77deea24e662", "size": 8000, "pointerSize": 9}}]}
            """
        try await Fetch.withHub { request in
            if request.path.hasPrefix("/api/models?search=a%20b&") {
                let found = #"[{"id": "a/m", "pipeline_tag": "text-generation", "downloads": 5, "gated": false}]"#
                return TestHub.Reply(body: Array(found.utf8))
            }
            guard request.headers["authorization"] != nil else {
                return TestHub.Reply(status: 401, headers: ["X-Error-Code": "GatedRepo"])
            }
            return request.path == "/api/models/a/m/revision/refs%2Fpr%2F1?blobs=true"
                ? TestHub.Reply(body: Array(answer.utf8))
                : TestHub.Reply(status: 404, headers: ["X-Error-Code": "RevisionNotFound"])
        } _: { hub, _ in
            let address = try HubAddress(hub.url)
            let found = try await HubClient.shared.search("a b", limit: 5, at: address, token: nil)
            expectEqual(found, [HubModelSummary(model: "a/m", task: "text-generation", downloads: 5, isGated: false)])
            let model = try await HubClient.shared.model("a/m", revision: "refs/pr/1", at: address, token: Secret("t"))
            #expect(model.isGated)
            expectEqual(model.license, "mit")
            expectEqual(model.commit, "c0ffee")
            expectEqual(model.files, [Fetch.files[1], Fetch.files[0]])
            let callers: [(Secret?, HubFault.Kind)] = [(nil, .denied), (Secret("t"), .absent)]
            for (token, kind) in callers {
                let fault = await #expect(throws: HubFault.self) {
                    try await HubClient.shared.model("a/m", revision: "none", at: address, token: token)
                }
                expectEqual(fault?.kind, kind)
            }
        }
    }

    @Test func `a hub that leaves sizes out is asked for its list of files, page by page`() async throws {
        let pages = [
            #"""
            [{"type": "directory", "path": "sub", "size": 0, "oid": "0"}, {"type": "file", "path": "sub/model.bin", "size": 8000,
            "oid": "6c2096e21ae474a475c870cd7c637f657f5628f0", "lfs":
            {"oid": "7edd0c2dd63c26894c978aa36758a63f3f5ad6cb0e99b75aae1b77deea24e662", "size": 8000}}]
            """#,
            #"""
            [{"type": "file", "path": "config.json", "size": 23, "oid": "6c2096e21ae474a475c870cd7c637f657f5628f0"}]
            """#,
        ]
        try await Fetch.withHub { request in
            let tree = "/api/models/a/m/tree/c0ffee?recursive=true"
            let link = "<http://\(request.headers["host"] ?? "")\(tree)&cursor=2>; rel=\"next\""
            return switch request.path {
            case tree: TestHub.Reply(headers: ["Link": link], body: Array(pages[0].utf8))
            case "\(tree)&cursor=2": TestHub.Reply(body: Array(pages[1].utf8))
            default:
                TestHub.Reply(
                    body: Array(#"{"id": "a/m", "sha": "c0ffee", "siblings": [{"rfilename": "config.json"}]}"#.utf8))
            }
        } _: { hub, _ in
            let model = try await HubClient.shared.model(
                "a/m", revision: "main", at: try HubAddress(hub.url), token: nil)
            expectEqual(model.files, Fetch.files)
            expectEqual(model.commit, "c0ffee")
        }
    }

    @Test func `a list of files is followed to its end or refused, and another host is not shown the token`()
        async throws
    {
        let tree = "/api/models/a/m/tree/c0ffee"
        let about = #"{"id": "a/m", "sha": "c0ffee", "siblings": [{"rfilename": "a"}, {"rfilename": "b"}]}"#
        let first: [UInt8] = Array(#"[{"type": "file", "path": "a", "size": 1}]"#.utf8)
        let second: [UInt8] = Array(#"[{"type": "file", "path": "b", "size": 1}]"#.utf8)
        let other = try TestHub { _ in TestHub.Reply(body: second) }
        defer { other.stop() }
        let links: [(link: String, refusal: String?)] = [
            ("<\(tree)?cursor=2>; rel=\"next\"", nil),
            ("<?cursor=0>; rel=\"prev\", <?cursor=2>; rel=next", nil),
            ("<\(other.url)/more>; rel=\"next\"", nil),
            ("<?recursive=true>; rel=\"next\"", "pages"),
            ("<urn:more>; rel=\"next\"", "next page is invalid"),
            ("<?cursor=0>; rel=\"prev\"", "`b` is missing"),
        ]
        for (link, refusal) in links {
            try await Fetch.withHub { request in
                if request.path == "\(tree)?cursor=2" { return TestHub.Reply(body: second) }
                if request.path.hasPrefix(tree) { return TestHub.Reply(headers: ["Link": link], body: first) }
                return TestHub.Reply(body: Array(about.utf8))
            } _: { hub, _ in
                let address = try HubAddress(hub.url)
                if let refusal {
                    let fault = await #expect(throws: HubFault.self) {
                        try await HubClient.shared.model("a/m", revision: "main", at: address, token: Secret("t"))
                    }
                    expectEqual(fault?.message.contains(refusal), true, "\(link)")
                } else {
                    let model = try await HubClient.shared.model(
                        "a/m", revision: "main", at: address, token: Secret("t"))
                    let paths: [String] = model.files.map { $0.path }
                    expectEqual(paths, ["a", "b"], "\(link)")
                }
            }
        }
        expectEqual(other.requests.count, 1)
        expectEqual(other.requests.first?.headers["authorization"], nil)
    }

    @Test(
        arguments: [
            (401, "GatedRepo", false, .denied, "HF_TOKEN"), (403, "GatedRepo", true, .denied, "request access"),
            (401, "RepoNotFound", false, .denied, "check the model name"), (401, nil, true, .denied, "a new token"),
            (403, nil, true, .denied, "read permission"), (404, "RevisionNotFound", false, .absent, "branch"),
            (404, nil, false, .absent, "model search"), (429, nil, false, .busy, "HF_TOKEN"),
            (502, nil, false, .unreachable, "later"), (418, nil, false, .wrong, "Hugging Face"),
        ] as [(Int, String?, Bool, HubFault.Kind, String)])
    func `each refusal says what to do next`(
        _ row: (status: Int, code: String?, hasToken: Bool, kind: HubFault.Kind, hint: String)
    ) throws {
        let question = HubQuestion(
            hub: try HubAddress("https://hub.example"), model: "a/m", revision: "r", file: nil, hasToken: row.hasToken)
        let fault = question.refusal(row.status, code: row.code, retryAfterSeconds: nil)
        #expect(fault.kind == row.kind && fault.hint?.contains(row.hint) == true, "\(fault)")
        expectEqual(fault.isTransient, [.busy, .unreachable].contains(row.kind))
    }

    @Test func `a question is asked again while its fault may pass`() async throws {
        let found = TestHub.Reply(body: Array(#"[{"id": "a/m"}]"#.utf8))
        let busy = TestHub.Reply(status: 429, headers: ["Retry-After": "7"])
        let faults: [(reply: TestHub.Reply, pause: Duration)] = [
            (busy, .seconds(7)), (TestHub.Reply(status: 503), .seconds(1)),
            (TestHub.Reply(body: found.body, breaksAfter: 5), .seconds(1)),
        ]
        for (reply, pause) in faults {
            let count = Fetch.Count(), noted = Fetch.Noted()
            var client = HubClient.shared
            client.pause = { pause in noted.pauses.withLock { $0.append(pause) } }
            let asking = client
            try await Fetch.withHub { _ in
                count.next == 1 ? reply : found
            } _: { hub, _ in
                let models = try await asking.search("m", limit: 5, at: try HubAddress(hub.url), token: nil)
                expectEqual(models.map(\.model), ["a/m"])
                expectEqual(hub.requests.count, 2)
                expectEqual(noted.pauses.withLock { $0 }, [pause])
            }
        }
    }

    @Test func `a hub that stays in trouble, or wants to be left alone for long, is not asked for ever`() async throws {
        let replies: [(reply: TestHub.Reply, tries: Int)] = [
            (TestHub.Reply(status: 503), HubClient.triesMax),
            (TestHub.Reply(status: 429, headers: ["Retry-After": "600"]), 1), (TestHub.Reply(status: 404), 1),
        ]
        for (reply, tries) in replies {
            var client = HubClient.shared
            client.pause = { _ in }
            let asking = client
            try await Fetch.withHub { _ in
                reply
            } _: { hub, _ in
                await #expect(throws: HubFault.self) {
                    try await asking.search("m", limit: 5, at: try HubAddress(hub.url), token: nil)
                }
                expectEqual(hub.requests.count, tries)
            }
        }
    }

    @Test func `a hub elsewhere without https is shown no token, and its refusal says so`() throws {
        let plain = HubQuestion(try HubAddress("http://hub.example"), "a/m", revision: "main", token: Secret("t"))
        let refusals: [(status: Int, code: String?)] = [(401, "GatedRepo"), (401, nil), (403, nil)]
        for (status, code) in refusals {
            let fault = plain.refusal(status, code: code, retryAfterSeconds: nil)
            #expect(
                !fault.message.contains("token") && fault.hint?.contains("only sent to hubs that use https") == true,
                "\(fault)")
        }
        expectEqual(
            plain.refusal(401, code: "GatedRepo", retryAfterSeconds: nil).hint?.contains("accept its terms"), true)
        let secure = HubQuestion(try HubAddress("https://hub.example"), "a/m", revision: "main", token: Secret("t"))
        #expect(secure.hasToken && !plain.hasToken)
    }

    @Test func `who is bound to a namespace does not choose what a node asks`() throws {
        let bound = Caller(kind: .token, name: "a", role: .operator, namespace: "team")
        #expect(throws: Problem.self) { try WeightsRoutes.judge(bound, hub: "http://127.0.0.1:1") }
        try WeightsRoutes.judge(bound, hub: nil)
        try WeightsRoutes.judge(.root, hub: "http://127.0.0.1:1")
    }

    @Test func `what is no answer of a hub is no model`() throws {
        let question = HubQuestion(
            hub: try HubAddress("https://hub.example"), model: "a/m", revision: "main", file: nil, hasToken: false)
        for text in [
            "<html>", "[]", #"{"id": "a/m"}"#, #"{"sha": "../x"}"#, #"{"sha": "c0", "siblings": [{"rfilename": "a"}]}"#,
        ] {
            #expect(throws: HubFault.self, "\(text)") { try HubAnswers.model(Array(text.utf8), of: question) }
        }
    }
}
