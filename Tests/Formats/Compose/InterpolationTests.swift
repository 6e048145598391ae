// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

@Suite struct InterpolationTests {
    private static let variables = ["X": "value", "E": "", "Y": "other", "URL": "http://a:80/?b=c"]

    private func expand(_ text: String) throws -> String {
        var interpolation = Interpolation { Self.variables[$0] }
        return try interpolation.expand(text)
    }

    @Test(
        arguments: [
            ("$X", "value"), ("${X}", "value"), ("a$X/b", "avalue/b"), ("$N", ""), ("${N}", ""),
            ("${X:-a}", "value"), ("${E:-a}", "a"), ("${N:-a}", "a"), ("${E-a}", ""), ("${N-a}", "a"),
            ("${X:?no}", "value"), ("${E?no}", ""), ("${X:+a}", "a"), ("${E:+a}", ""), ("${E+a}", "a"), ("${N+a}", ""),
            ("$$X", "$X"), ("$$$$", "$$"), ("$ ", "$ "), ("^x$", "^x$"), ("$1", "$1"), ("$", "$"), ("a{b}", "a{b}"),
            ("${N:-b?c}", "b?c"), ("${N:-http://h:80/?a=b-c}", "http://h:80/?a=b-c"), ("${N:-$X}", "value"),
            ("${N:-${M:-${X}}}", "value"), ("${N:-{\"a\": {}}}", "{\"a\": {}}"), ("${N:-}", ""), ("${N:-ä}ö", "äö"),
            ("${X}${Y}", "valueother"), ("${N:-{}", "{"),
        ] as [(String, String)])
    func `variables are put in`(written: String, result: String) throws {
        try expectEqual(expand(written), result)
    }

    @Test(arguments: ["${", "${ X}", "${X!}", "${}", "${X:}", "a ${X", "${1}", "${X:=a}"])
    func `what cannot be understood is an error`(written: String) {
        #expect(throws: Interpolation.Failure.self) { try expand(written) }
    }

    @Test func `a variable that must be there says why`() {
        #expect(throws: Interpolation.Failure.required(name: "E", reason: "set value")) { try expand("${E:?set $X}") }
        #expect(throws: Interpolation.Failure.required(name: "N", reason: "")) { try expand("${N?}") }
    }

    @Test func `variables do not add more than there is room for`() {
        var interpolation = Interpolation { _ in String(repeating: "a", count: 1 << 20) }
        #expect(throws: Interpolation.Failure.tooLarge) {
            try interpolation.expand(String(repeating: "$A", count: 100_000))
        }
    }

    @Test func `defaults do not nest for ever`() {
        let text = String(repeating: "${N:-", count: 100_000) + String(repeating: "}", count: 100_000)
        #expect(throws: Interpolation.Failure.nestedTooDeeply) { try expand(text) }
    }

    @Test(arguments: UInt64(1)...200)
    func `no text is too strange`(seed: UInt64) {
        var random = Dice(seed: seed)
        let parts = ["$", "{", "}", ":", "-", "?", "+", "X", "N", " ", "ä", "$$", "${X:-", "1"]
        let text = (0..<random.next(below: 30)).map { _ in parts[random.next(below: parts.count)] }.joined()
        let result = try? expand(text)
        if !text.contains("$") { expectEqual(result, text, "seed \(seed)") }
    }

    @Test func `keys and comments are left alone`() throws {
        let web = try service("environment:\n  $X: 1  # ${\nlabels:\n  ${Y}: a")
        expectEqual(web.variable("$X"), "1")
        expectEqual(web.labels, ["${Y}": "a"])
    }

    @Test func `a variable that is nowhere set is empty, with one remark`() throws {
        let project = try project(web("user: \"${UID}:${GID}\"\nhostname: a$UID"))
        expectEqual(project.services[0].user, ":")
        expectEqual(
            project.remarks.map(\.message),
            ["UID", "GID"].map { "environment variable `\($0)` is not set and defaults to an empty string" })
        expectEqual(project.remarks[0].service, "web")
        expectEqual(project.remarks[0].key, "services.web.user")
        expectEqual(project.remarks[0].place?.line, 4)
    }

    @Test func `a file counts whole: also what a profile turns off must have its variables`() {
        let text = web("tty: true") + "  off:\n    image: ${MUST:?tell me}\n    profiles: [x]\n"
        expectEqual(
            fault(text),
            """
            /app/compose.yaml:6: services.off.image: environment variable `MUST` is not set: tell me
            hint: set MUST in the shell or in `.env`
            """)
    }

    @Test func `the name of the project and PWD are always set`() throws {
        let web = try service("labels:\n  a: $COMPOSE_PROJECT_NAME\n  b: ${PWD}")
        expectEqual(web.labels, ["a": "app", "b": "/app"])
    }

    @Test func `text of a variable is not read as YAML`() throws {
        let web = try service("environment:\n  A: ${V}\n  B: '${V}'", environment: ["V": "1.10"])
        expectEqual(web.variable("A"), "1.10")
        expectEqual(web.variable("B"), "1.10")
    }
}

/// A small generator, so that a seed gives the same texts everywhere.
struct Dice: RandomNumberGenerator {
    private var state: UInt64
    init(seed: UInt64) { state = seed }

    mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ (mixed >> 30)) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ (mixed >> 27)) &* 0x94D0_49BB_1331_11EB
        return mixed ^ (mixed >> 31)
    }

    mutating func next(below end: Int) -> Int { Int(next() % UInt64(end)) }
}
