// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct WeightsNamesTests {
    @Test(arguments: [
        ("https://hub.example", "https://hub.example", "hub.example", true),
        ("http://127.0.0.1:8080/", "http://127.0.0.1:8080", "127.0.0.1:8080", true),
        ("http://hub.example/mirror//", "http://hub.example/mirror", "hub.example", false),
    ])
    func `a hub is an address, and one without https elsewhere is shown no token`(
        _ row: (text: String, address: String, host: String, takesToken: Bool)
    ) throws {
        let hub = try HubAddress(row.text)
        expectEqual(hub.description, row.address)
        expectEqual(hub.host, row.host)
        expectEqual(hub.takesToken, row.takesToken)
    }

    @Test(arguments: [
        "", "hub.example", "ftp://hub.example", "https://", "https://me:pw@hub.example", "https://a/?b=c",
    ])
    func `what is no address of a hub is refused`(text: String) {
        #expect(throws: Problem.self) { try HubAddress(text) }
    }

    @Test(
        arguments: [
            ("/api/x?etag=1", "https://hub.example/api/x?etag=1"),
            ("https://cdn.example/y?s=1", "https://cdn.example/y?s=1"),
            ("//cdn.example/y", "https://cdn.example/y"), ("other", "https://hub.example/a/other"),
            ("http://cdn.example/y", nil), ("", nil), ("ftp://cdn.example", nil),
        ] as [(String, String?)])
    func `a redirect is followed as browsers do, but never to where everybody can listen`(
        _ row: (location: String, next: String?)
    ) {
        expectEqual(HubAddress.next(row.location, from: "https://hub.example/a/b?c=/d"), row.next)
    }

    @Test func `only the hub itself is its origin`() throws {
        let hub = try HubAddress("https://hub.example")
        #expect(hub.isOrigin(of: "https://HUB.example/a"))
        for url in ["http://hub.example/a", "https://hub.example.org/a", "https://hub.example:444/a"] {
            #expect(!hub.isOrigin(of: url), "\(url)")
        }
    }

    @Test(arguments: [
        ("Qwen/Qwen3-0.6B", "qwen3-0-6b"), ("gpt2", "gpt2"), ("a/B__c..d", "b-c-d"), ("a/---", "model"),
        ("a/a-very-long-name-of-a-model-that-goes-on", "a-very-long-name-of-a-model-th"),
    ])
    func `a model gets a name that volumes can have`(id: String, name: String) throws {
        expectEqual(HubModelName.short(id), name)
        try HubModelName.check(name: name)
        for volume in HubModelName.volumes(of: name, count: 100) { try Validation.name(volume, kind: "volume") }
        expectEqual(HubModelName.volumes(of: name, count: 1), ["model-\(name)"])
    }

    @Test(arguments: ["", "a/b/c", "/a", "a/", "a/..", "a b", "a/b?c", "../a", ".git/a"])
    func `what is no id of a model is refused`(id: String) {
        #expect(throws: Problem.self) { try HubModelName.check(id) }
    }

    @Test(arguments: [
        ("*.safetensors", "model.safetensors", true), ("*.safetensors", "sub/model.safetensors", true),
        ("*.json", "config.jsonl", false), ("model-?????-of-2.bin", "model-00001-of-2.bin", true),
        ("[a-c]*", "b.txt", true), ("[!a-c]*", "b.txt", false), ("onnx/", "onnx/model.onnx", true),
        ("[", "[", true), ("a*b*c", "aXbYc", true), ("a*b*c", "aXbY", false), ("*", "", true), ("", "a", false),
    ])
    func `patterns choose files as those of shells do`(_ row: (pattern: String, path: String, isWanted: Bool)) throws {
        guard !row.pattern.isEmpty else {
            #expect(throws: Problem.self) { try FileSelection(include: [row.pattern]) }
            return
        }
        try expectEqual(FileSelection(include: [row.pattern]).contains(row.path), row.isWanted)
        #expect(try FileSelection(exclude: [row.pattern]).contains(row.path) != row.isWanted)
    }

    @Test func `a pattern with many stars takes no longer than its length allows`() throws {
        let selection = try FileSelection(include: [String(repeating: "*a", count: 200) + "b"])
        #expect(!selection.contains(String(repeating: "a", count: 500)))
    }

    @Test(arguments: [
        "../x", "a/../../x", "/etc/passwd", "a//b", "./a", "", "a/", ".hivemind/x", "a\nb",
        String(repeating: "a", count: 300),
    ])
    func `a file that would lie elsewhere is refused`(path: String) {
        #expect(WeightsFile.fault(ofPath: path) != nil)
    }

    @Test(arguments: ["config.json", "onnx/model.onnx", ".gitattributes", "a..b", "größe.txt"])
    func `other files may lie where the hub has them`(path: String) {
        expectEqual(WeightsFile.fault(ofPath: path), nil)
    }
}
