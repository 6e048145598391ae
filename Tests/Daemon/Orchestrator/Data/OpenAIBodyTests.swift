// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@testable import Orchestrator

@Suite struct OpenAIBodyTests {
    @Test(
        arguments: [
            (#"{"model":"chat"}"#, "chat", #"{"model":"x"}"#),
            (
                #" { "messages" : [{"model":"no","a":"}"}], "model" : "chat" , "n":1 } "#, "chat",
                #" { "messages" : [{"model":"no","a":"}"}], "model" : "x" , "n":1 } "#
            ),
            (
                #"{"a":"\"model\":\"no\"","n":1e5,"t":true,"model":"c\u0068at"}"#, "chat",
                #"{"a":"\"model\":\"no\"","n":1e5,"t":true,"model":"x"}"#
            ),
            (#"{"model":"first","model":"last"}"#, "last", #"{"model":"first","model":"x"}"#),
            (#"{"prompt":"{[\\","model":"blue/chat"}"#, "blue/chat", #"{"prompt":"{[\\","model":"x"}"#),
        ] as [(String, String, String)])
    func `the model is found and renamed, and all else stays as it came`(
        _ row: (text: String, model: String, renamed: String)
    ) throws {
        let body = try OpenAIBody(Array(row.text.utf8))
        expectEqual(body.model, row.model)
        expectEqual(String(decoding: try body.asking(for: "x"), as: UTF8.self), row.renamed)
        try expectEqual(body.asking(for: row.model), Array(row.text.utf8))
    }

    @Test(arguments: [
        "", "{", "[]", "{}", "null", #"{"model":}"#, #"{"model":7}"#, #"{"model":null}"#, #"{"model":"a"#,
        #"{"model":"a""#,
        #"{"model" "a"}"#, #"{"messages":[{"model":"a"}]}"#, #"{"a":[1,"model":"b"}"#, #"{"model":"\q"}"#, #"{"a":"\"#,
    ])
    func `a body that names no model is refused`(text: String) {
        #expect(throws: Problem.self) { try OpenAIBody(Array(text.utf8)) }
    }

    @Test func `a name of a model is looked for where whoever asks is, unless it says where`() {
        expectEqual(ServedModel.key(named: "chat", in: nil), ObjectKey(name: "chat"))
        expectEqual(ServedModel.key(named: "chat", in: "blue"), ObjectKey(namespace: "blue", name: "chat"))
        expectEqual(ServedModel.key(named: "red/chat", in: "blue"), ObjectKey(namespace: "red", name: "chat"))
    }
}
