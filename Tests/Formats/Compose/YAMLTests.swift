// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

@Suite struct YAMLTests {
    @Test func `anchors are put in, and the merge is shallow`() throws {
        let text = """
            x-base: &base
              restart: always
              environment: {A: 1}
              depends_on: [db]
            services:
              web:
                <<: *base
                image: nginx
                environment: {B: 2}
                depends_on: [cache]
              db: {image: db}
              cache: {image: cache}
            """
        let web = try project(text).services[0]
        expectEqual(web.restart, .always)
        expectEqual(web.environment.map(\.name), ["B"])
        expectEqual(web.dependencies.map(\.service), ["cache"])
        expectEqual(web.place(of: "restart").line, 2)
        expectEqual(web.place(of: "environment").line, 9)
    }

    @Test func `of several maps under one merge key the first wins`() throws {
        let text = """
            x-a: &a {user: a, hostname: a}
            x-b: &b {user: b, domainname: b}
            services:
              web:
                image: nginx
                <<: [*a, *b]
            """
        let web = try project(text).services[0]
        expectEqual(web.user, "a")
        expectEqual(web["domainname"]?.text, "b")
    }

    @Test func `a key twice in one map is an error, in the line of the second`() {
        expectEqual(
            fault("services:\n  web:\n    image: a\n    ports: []\n    image: b\n"),
            """
            /app/compose.yaml:5: image: duplicate key, first defined on line 3
            hint: merge the two entries into one
            """)
        #expect(
            fault("x-a: &a {}\nservices:\n  web:\n    <<: *a\n    <<: *a\n").contains(
                "hint: use `<<: [*one, *other]`"))
    }

    @Test func `several documents are merged in order`() throws {
        let web = try project(web("user: a\ntty: true") + "---\nservices:\n  web:\n    user: b\n").services[0]
        expectEqual(web.user, "b")
        #expect(web.isTerminal)
    }

    @Test func `notes with x- are ignored, but reachable`() throws {
        let text = "x-top: {a: 1.10}\n" + web("x-mine: [yes, 0x10]\nhealthcheck: {x-a: 1, interval: 1s}")
        let project = try project(text)
        expectEqual(project.extensions["x-top"]?["a"]?.content, .number(1.1))
        expectEqual(project.services[0].extensions["x-mine"]?.list?.map(\.content), [.text("yes"), .integer(16)])
    }

    @Test func `a label may begin with x-, and so may a service`() throws {
        let project = try project("services:\n  x-web:\n    image: a\n    labels: {x-a: b}")
        expectEqual(project.services.map(\.name), ["x-web"])
        expectEqual(project.services[0].labels, ["x-a": "b"])
    }

    @Test(arguments: ["\u{FEFF}", ""])
    func `Windows files read alike`(mark: String) throws {
        let text = mark + web("command: |\n  a\n  b")
        let samples = Samples(["compose.yaml": text.replacing("\n", with: "\r\n")])
        let expected = try project(web("command: |\n  a\n  b")).canonicalJSON
        try expectEqual(samples.load().canonicalJSON, expected)
    }

    @Test func `what is not text says so`() {
        var samples = Samples([:])
        samples.files["/app/compose.yaml"] = Array("services:\n  a: \"".utf8) + [0xE4, 0x22]
        #expect(samples.fault().hasPrefix("/app/compose.yaml:2: the text is not UTF-8\nhint: save the file as UTF-8"))
    }

    @Test(arguments: [
        ("services:\n\tweb:\n", 2, "the line is indented with a tab"),
        ("services:\n  web:\n    image: nginx\n   ports: []\n", 4, "did not find expected"),
        ("services:\n  web:\n    image: a: b\n", 3, "mapping values are not allowed"),
        ("services: *none\n", 1, "found undefined alias"),
        ("services:\n  web:\n    image: \"nginx\n", 3, "unclosed quote"),
        ("- a\n", 1, "this is not a Compose file"), ("just text", 1, "this is not a Compose file"),
    ])
    func `broken YAML names its line`(text: String, line: Int, message: String) {
        let fault = fault(text)
        #expect(fault.contains("/app/compose.yaml:\(line): ") && fault.contains(message), "\(fault)")
    }

    @Test func `a file that multiplies itself is refused`() {
        var text = "x-0: &a0 [x, x, x, x, x, x, x, x, x, x]\n"
        for level in 1...12 {
            text +=
                "x-\(level): &a\(level) [\(Array(repeating: "*a\(level - 1)", count: 10).joined(separator: ", "))]\n"
        }
        #expect(fault(text + web("tty: true")).contains("more than 1000000 values after expanding anchors"))
    }

    @Test(arguments: ["? *a15\n: b", "x-b: {*a15 : b}", "x-b: [*a15:b]", "x-b: [*a15 :b]", "? [*a15]\n: b"])
    func `what multiplies itself is no key, and is not compared`(key: String) {
        var text = "x-0: &a0 [x]\n"
        for level in 1...15 { text += "x-\(level): &a\(level) [*a\(level - 1), *a\(level - 1)]\n" }
        #expect(fault(text + key).contains("a key must be a string"))
    }

    @Test(arguments: [("[", "]", 990), ("[", "]", 90), ("{a: ", "}", 90), ("[k: ", "]", 40), ("{<<: ", "}", 90)])
    func `depth counts through aliases and merge keys`(opening: String, closing: String, depth: Int) {
        let (before, after) = (String(repeating: opening, count: depth), String(repeating: closing, count: depth))
        let text = "x-0: &a0 {a: 1}\n" + (1...100).map { "x-\($0): &a\($0) \(before)*a\($0 - 1) \(after)\n" }.joined()
        #expect(fault(text).contains("more than 100 levels deep"))
        let error = #expect(throws: ComposeError.self) { try PlainDocuments.read(Array(text.utf8), file: "m.yaml") }
        expectEqual(error?.description.contains("more than 100 levels deep"), true)
    }

    @Test func `the size counts across merges, documents and included files`() {
        let keys = (1...20_000).map { "k\($0): 1" }.joined(separator: ", ")
        let merges = "x-a: &a {\(keys)}\nx-b: [\(String(repeating: "{<<: *a},", count: 20_000))]"
        #expect(fault(merges).contains("more than 1000000 values after expanding anchors"))
        let shared =
            "x-a: &a [\(String(repeating: "1,", count: 700))]\nx-b: &b [\(String(repeating: "*a,", count: 700))]\n"
        #expect(fault(shared + String(repeating: "---\nx-c: *b\n", count: 500)).contains("more than 1000000 values"))
        let files = ["compose.yaml": "include: [{path: [a, b, c]}]", "a": shared, "b": shared, "c": shared]
        #expect(Samples(files).fault().contains("included and extended files"))
    }

    @Test func `a text with an anchor may be a key`() throws {
        let web = try service("hostname: &name web\nlabels: {*name : a}\ncommand: echo '*' && true")
        expectEqual(web.labels, ["web": "a"])
    }

    @Test func `services that extend a large one are refused together`() {
        let list = String(repeating: "*b,", count: 1000)
        let others = (1...20).map { "  s\($0): {extends: {service: base}}\n" }.joined()
        let text = "x-b: &b '\(String(repeating: "b", count: 6400))'\nservices:\n"
        #expect(fault("\(text)  base: {image: a, command: [\(list)]}\n\(others)").contains("more than 1000000 values"))
    }

    @Test func `too many values, uses of anchors, levels and bytes are refused`() {
        #expect(fault("x-a: [" + String(repeating: "a,", count: 100_001) + "]").contains("more than 100000 values"))
        #expect(
            fault("x-a: &a b\nx-b: [" + String(repeating: "*a,", count: 1_000_000) + "]").contains(
                "more than 100000 uses of anchors"))
        #expect(
            fault("x-a: " + String(repeating: "[", count: 150) + String(repeating: "]", count: 150)).contains(
                "more than 100 levels deep"))
        #expect(fault("x-a: " + String(repeating: "[", count: 100_000)).contains("nested too deeply"))
        #expect(
            fault("#" + String(repeating: " ", count: 5 << 20)).contains("too large: 5 MiB, and the limit is 4 MiB"))
    }
}
