// SPDX-License-Identifier: Apache-2.0
import APIClient
import Expectations
import Testing

@testable import Parse

struct EnvironmentFileTests {
    private func read(_ text: String, _ own: [String: String] = [:]) throws -> [String] {
        try EnvironmentFile.variables(text, name: "my.env") { own[$0] }.map { "\($0.0)=\($0.1)" }
    }

    @Test(
        arguments: [
            // Without quotes a value counts as it stands: so `docker run` reads it.
            ("A=1 # one", "A=1 # one"), ("A= x ", "A= x "), ("A=$HOME", "A=$HOME"), ("A=it's", "A=it's"), ("A=", "A="),
            ("A=b=c", "A=b=c"), ("A=C:\\dir\\", "A=C:\\dir\\"), ("  A=1", "A=1"),
            ("export A=1", "A=1"), ("export\tA=1", "A=1"), ("exported=1", "exported=1"), ("A = 1", "A=1"),
            (#"A="x y""#, "A=x y"), (#"A='x y' # why"#, "A=x y"), (#"A="""#, "A="), ("A = 'x'", "A=x"),
            (#"A='\n $HOME "x"'"#, #"A=\n $HOME "x""#), (#"A='it\'s'"#, "A=it's"),
            (#"A="a\tb\"c\"\\d\$e$$f\g""#, "A=a\tb\"c\"\\d$e$f\\g"), (#"A="5$ or $1""#, "A=5$ or $1"),
            (#"A="$OWN/${OWN}/${NONE:-${OWN}x}/${EMPTY:-e}/${EMPTY-e}/${OWN:+y}${NONE+n}""#, "A=own/own/ownx/e//y"),
        ] as [(String, String)])
    func `a line is read as people of Compose mean it`(line: String, variable: String) throws {
        try expectEqual(read(line, ["OWN": "own", "EMPTY": ""]), [variable])
    }

    @Test func `values in quotes span lines and know what was said before`() throws {
        try expectEqual(
            read("KEY=\"-----BEGIN\r\nabc\r\n-----END\"\r\n# c\r\n\r\nB=\"$KEY\"\r\nC='1\n2'\nD=3"),
            ["KEY=-----BEGIN\nabc\n-----END", "B=-----BEGIN\nabc\n-----END", "C=1\n2", "D=3"])
        try expectEqual(read("OWN=file\nA=\"$OWN\"", ["OWN": "mine"]), ["OWN=file", "A=mine"])
    }

    @Test(arguments: [
        ("A=1\nB=\"x", "my.env:2: `B`: unclosed quote \""), ("A='x' y", "my.env:1: `A`: unexpected `y` after"),
        ("A=1\n\nB=\"pa$word\"", "my.env:3: `B`: the variable `word` is not set"), ("A=\"${x\"", "`${` is not closed"),
        ("A=\"${x:?say x}\"", "`x` is not set: say x"), ("A=\"${x!}\"", "invalid substitution `${x!}`"),
        ("A B=1", "my.env:1: `A B`: a variable name must not contain white space"), ("=1", "missing variable name"),
        ("A: 1", "a variable name must not contain white space"),
        ("\"A\"=1\nNOPE", "my.env:2: `NOPE` has no value and is not set"),
    ])
    func `what cannot be meant so is refused with its line`(text: String, cause: String) {
        let error = #expect(throws: CLIError.self) { try read(text) }
        #expect(error?.exit == .usage && error?.message.contains(cause) == true, "\(error?.message ?? "-")")
        #expect(error?.hint != nil)
    }

    @Test func `a file that is not UTF-8 is rejected with its line`() throws {
        let text = "A=ü€😀\r\nB=2\r\n"
        try expectEqual(TextFile.text([0xef, 0xbb, 0xbf] + text.utf8, name: "f"), text)
        let refused: [([UInt8], String)] = [
            (Array("A=1\nB=".utf8) + [0xfc], "f:2: the text is not UTF-8"), ([0x41, 0], "f:1:"),
            ([0xff, 0xfe], "f:1:"),
        ]
        for (bytes, cause) in refused {
            let error = #expect(throws: CLIError.self) { try TextFile.text(bytes, name: "f") }
            expectEqual(error?.message.contains(cause), true, "\(error?.message ?? "-")")
        }
    }
}
