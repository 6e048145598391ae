// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import Model
import Testing

@testable import SourcePlan

@Suite struct SourceVariablesTests {
    private func changed(_ stored: String, file: String? = nil, _ single: [String: String?] = [:]) throws
        -> SourceVariables
    {
        var variables = SourceVariables(stored: Secret(stored))
        let changes = single.map { KeptProject.Variable(name: $0.key, value: $0.value.map { Secret($0) }) }
        try variables.apply(file: file.map { Secret($0) }, changes)
        return SourceVariables(stored: variables.stored)
    }

    @Test func `a file sets the variables that it names and keeps the others as written`() throws {
        let stored = "# note\nexport KEY = \"a\nB=not a variable\" # end\r\nWORD: old\nRAW='$x'\n"
        let variables = try changed(stored, file: "\u{feff}WORD=new\nRAW\n")
        expectEqual(variables.stored?.text, "KEY=\"a\nB=not a variable\"\nRAW='$x'\nWORD=new\n")
        expectEqual(variables.names, ["KEY", "RAW", "WORD"])
        #expect(variables.cleared.isEmpty)
    }

    @Test func `a variable stays below those that it refers to`() throws {
        let variables = try changed("PW=a\nHOST=db\nURL=${PW}@$HOST\nCOPY=$URL\n", file: "PW=b\nALL=${COPY}\n")
        expectEqual(variables.stored?.text, "HOST=db\nPW=b\nURL=${PW}@$HOST\nCOPY=$URL\nALL=${COPY}\n")
    }

    @Test func `a removal is remembered until the variable is set again`() throws {
        let removed = try changed("A=1\nB=2\nC=3", ["A": nil, "B": "", "NEVER": nil])
        expectEqual(removed.names, ["B", "C"])
        expectEqual(removed.cleared, ["A", "B", "NEVER"])
        try expectEqual(changed(removed.stored?.text ?? "", file: "A=4").cleared, ["B", "NEVER"])
        let emptied = try changed("A=1\nB=2", file: "", ["B": "3"])
        expectEqual(emptied.names, ["B"])
        expectEqual(emptied.cleared, ["A"])
    }

    @Test func `a single value cannot define another variable`() throws {
        try expectEqual(changed("", ["A": "x'\nB=\"$y\\"]).stored?.text, #"A="x'\nB=\"\$y\\""# + "\n")
    }

    @Test(arguments: ["A=1\nB='open", "A=1\nnot valid", "A=1\n=2"])
    func `an invalid line is rejected with its number, but a stored one can be repaired`(text: String) throws {
        let problem = #expect(throws: Problem.self) { try changed("KEY=1", file: text) }
        expectEqual(problem?.detail.contains("line 2"), true)
        try expectEqual(changed(text, ["B": "2"]).stored?.text, "A=1\nB='2'\n")
    }

    @Test func `invalid names and too much data are rejected`() {
        for name in ["", "A B", "A=1", "A\nB"] {
            #expect(throws: Problem.self) { try changed("", [name: "1"]) }
            #expect(throws: Problem.self) { try changed("", [name: nil]) }
        }
        #expect(throws: Problem.self) { try changed("", ["A": String(repeating: "x", count: 200_000)]) }
    }
}
