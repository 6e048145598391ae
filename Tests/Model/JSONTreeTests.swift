// SPDX-License-Identifier: Apache-2.0
import BaseText
import Expectations
import FoundationEssentials
import Model
import Testing

struct JSONTreeTests {
    @Test(arguments: [
        "null", "true", " [ ] ", "{}", "-12", "1.5", "-2.5e-3", "18446744073709551615", "-9223372036854775808",
        #""a\n\"\\\/\u00e9 \ud83d\udc1d""#, #"{"b": [1, {"c": null}, false], "a": "é"}"#,
    ])
    func `the parser and the writer agree with Foundation`(text: String) throws {
        let value = try #require(JSONValue(parsing: text))
        try expectEqual(JSON.decodeExact(JSONValue.self, from: Data(text.utf8)), value)
        expectEqual(Array(value.jsonText.utf8), Array(try JSON.encodeExact(value)))
    }

    @Test(arguments: [
        "", "{", "[1,", "[1,]", "[1] 2", "nul", "-", #"{"a"}"#, #"{"a":}"#, #""a"#, #""\x""#, #""\ud83d""#,
        #""\udc1d""#, #""\ud83d\u0041""#, #""\ud83d"#,
    ])
    func `the parser rejects malformed text`(text: String) { expectEqual(JSONValue(parsing: text), nil) }

    @Test func `the parser limits nesting`() {
        func nested(_ depth: Int) -> String {
            String(repeating: "[", count: depth) + String(repeating: "]", count: depth)
        }
        #expect(JSONValue(parsing: nested(64)) != nil)
        expectEqual(JSONValue(parsing: nested(65)), nil)
    }

    @Test func `the writer keeps the given order of members`() {
        var json = JSONWriter()
        json.put(object: [("b", "1.50"), ("a", "[]")]) { $0.put($1) }
        expectEqual(
            String(decoding: JSONWriter.indented(json.bytes), as: UTF8.self), "{\n  \"b\": 1.50,\n  \"a\": []\n}")
    }
}
