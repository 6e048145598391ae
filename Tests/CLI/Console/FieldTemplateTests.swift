// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Console

/// `-o jsonpath=…`.
@Suite struct FieldTemplateTests {
    private static let json =
        #"{"items":[{"name":"a","n":1,"l":{"x y":true}},{"name":"b","n":2.5,"l":null}],"s":"q\"t","a.b":{"c":3}}"#

    @Test(arguments: [
        ("{.items[*].name}", "a b"), ("{.items[0].name}", "a"), ("{.items[-1]['name']}", "b"), ("{.items[7].name}", ""),
        ("{$.s}", "q\"t"), ("n={.items[*].n};", "n=1 2.5;"), ("{.items[0].l['x y']}", "true"), ("plain", "plain"),
        (#"{range .items[*]}{.name}{"\t"}{.n}{"\n"}{end}"#, "a\t1\nb\t2.5\n"), ("{.items[0].l}", #"{"x y":true}"#),
        (#"{"}"}"#, "}"), ("{.none.at.all}", ""), (#"{.a\.b.c}"#, "3"), ("{..name}", "a b"), ("{..c}", "3"),
        (#"{.items[?(@.name=="b")].n}"#, "2.5"), ("{.items[?(@.name==b)].n}", "2.5"),
        ("{.items[?(@.name != 'b')].n}", "1"), ("{.items[?(@.n>1)].name}", "b"), ("{.items[?(@.l)].name}", "a"),
        ("{.items[0:1].name}", "a"), ("{.items[-1:].name}", "b"), ("{.items[:].name}", "a b"),
        ("{.items[::2].name}", "a"), ("{.items[5:].name}", ""),
    ])
    func `a template takes what it names`(template: String, expected: String) throws {
        let value = try JSONText.value(Array(Self.json.utf8))
        try expectEqual(FieldTemplate(template).filled(with: value), expected)
    }

    @Test(arguments: [
        "{.a", "{a}", "{.a[}", "{.a[x]}", "{end}", "{range .a}{.b}", "{.a[?(@.b]}", #"{.a[?(@.b="c")]}"#,
        #"{.a[?(@.b=="c" && @.d=="e")]}"#, "{.a[1:x]}",
    ])
    func `what is not a template is refused`(template: String) async {
        #expect(throws: FieldTemplate.Flaw.self) { try FieldTemplate(template) }
        let result = await hivemind("app", "ls", "-o", "jsonpath=\(template)")
        expectEqual(result.status, 2, "\(result)")
        // Not only which formats there are.
        #expect(result.err.contains(OutputFormat.flaw(in: "jsonpath=\(template)") ?? "nothing"), "\(result)")
    }

    @Test func `verbs show it in place of their table`() async {
        let daemon = FakeDaemon().on("GET /v1/apps", .ok(Sample.list(Sample.app())))
        let result = await hivemind("app", "ls", "-o", "jsonpath={.items[*].replicas.desired}", daemon: daemon)
        #expect(result.status == 0 && result.out == "3" && result.err.isEmpty, "\(result)")
    }
}
