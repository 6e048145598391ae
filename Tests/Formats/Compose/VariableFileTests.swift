// SPDX-License-Identifier: Apache-2.0
import Expectations
import Testing

@testable import Compose

/// `.env` and `env_file`: one syntax for both.
@Suite struct VariableFileTests {
    private func read(_ text: String, outside: [String: String] = [:], isRaw: Bool = false) -> VariableFile {
        var file = VariableFile(file: ".env") { outside[$0] }
        if isRaw { file.readRaw(text) } else { file.read(text) }
        return file
    }

    private func values(_ text: String, outside: [String: String] = [:], isRaw: Bool = false) -> [String: String] {
        let file = read(text, outside: outside, isRaw: isRaw)
        #expect(file.findings.faults.isEmpty)
        return Dictionary(file.variables.map { ($0.name, $0.value) }) { $1 }
    }

    @Test(arguments: [
        ("A=b", "b"), ("A: b", "b"), ("export A=b", "b"), ("A = b ", "b"), ("  A=b", "b"), ("A=", ""),
        ("A=b # note", "b"),
        ("A=b#c", "b#c"), ("A=\"b # c\" # note", "b # c"), ("A='b $X'", "b $X"),
        ("A=\"b\\n\\tc\\\\ \\\" \\$X\"", "b\n\tc\\ \" $X"),
        ("A=\"b\nc\"", "b\nc"), ("A='b\nc'", "b\nc"), ("A=$X", "x"), ("A=\"${X:-y}\"", "x"), ("A=${N:-y}", "y"),
        ("A=$$X", "$X"), ("A=1=2", "1=2"), ("A=b\nA=c", "c"), ("A=it's", "it's"), ("A=b\\nc", "b\\nc"),
    ])
    func `a variable is written in many ways`(written: String, value: String) {
        expectEqual(values(written, outside: ["X": "x"])["A"], value)
    }

    @Test func `names may have dots and dashes`() {
        expectEqual(values("a.b-c=1\n\n# note\nD_1=2\n"), ["a.b-c": "1", "D_1": "2"])
    }

    @Test func `a name alone takes what is outside, and is unset otherwise`() {
        expectEqual(values("A\nB\nC=1", outside: ["A": "a"]), ["A": "a", "C": "1"])
        expectEqual(values("A", outside: ["A": "a"]), ["A": "a"])
    }

    @Test func `later lines see earlier ones, but what is outside wins`() {
        expectEqual(
            values("A=1\nB=$A\nC=$D\nD=2", outside: ["A": "9", "D": "8"]), ["A": "1", "B": "9", "C": "8", "D": "2"])
        expectEqual(values("A=1\nB=${A}2"), ["A": "1", "B": "12"])
    }

    @Test func `a comment right behind the sign is the value, with a remark`() {
        let file = read("ONE=1\nA= # note\nB=#fff")
        expectEqual(file.variables.map(\.value), ["1", "# note", "#fff"])
        expectEqual(file.findings.remarks.map(\.code), [.commentAsValue])
        expectEqual(file.findings.remarks[0].place, Place(file: ".env", line: 2))
    }

    @Test func `raw files have no quotes, comments or variables`() {
        expectEqual(
            values("A=\"$X\" # no\n# note\nB\n C=1 ", outside: ["B": "b"], isRaw: true),
            [
                "A": "\"$X\" # no", "B": "b", "C": "1 ",
            ])
    }

    @Test(arguments: [
        ("A=1\nB C=2", 2, "unexpected `C=2` after the name `B`"),
        ("A=1\n\nB=\"c", 3, "unclosed quote \" in the value of `B`"),
        ("=x", 1, "invalid environment variable definition `=x`"), ("A=1\nB=${", 2, "invalid variable reference `${`"),
        ("A=${B:?why}", 1, "environment variable `B` is not set: why"),
        ("A=\"1\n2\"\nB;=1", 3, "unexpected `;=1` after the name `B`"),
    ])
    func `a fault names its line`(text: String, line: Int, message: String) {
        let faults = read(text).findings.faults
        expectEqual(faults.map(\.place), [Place(file: ".env", line: line)])
        expectEqual(faults.map(\.message), [message])
    }

    @Test(arguments: UInt64(1)...200)
    func `no file is too strange`(seed: UInt64) {
        var random = Dice(seed: seed)
        let parts = ["A", "=", ":", "\"", "'", "\\", "\n", " ", "#", "$", "{", "}", "export ", "ä", "\t", "\r"]
        let text = (0..<random.next(below: 40)).map { _ in parts[random.next(below: parts.count)] }.joined()
        _ = read(text)
        _ = read(text, isRaw: true)
    }

    @Test func `long files are read in one go`() {
        let text = (0..<20_000).map { "A\($0)=$A\(max(0, $0 - 1))x" }.joined(separator: "\n")
        expectEqual(read(text).variables.count, 20_000)
    }

    // MARK: In a project

    @Test func `files of variables are folded in: later ones win, and the file itself wins over all`() throws {
        var samples = Samples([
            "compose.yaml": web(
                "env_file:\n  - a.env\n  - path: b.env\n  - path: c.env\n    required: false\nenvironment:\n  C: own"),
            "a.env": "A=a\nB=a\nC=a", "b.env": "B=b\nD=$A$E", ".env": "E=dotenv",
        ])
        let web = try samples.load().services[0]
        expectEqual(["A", "B", "C", "D", "E"].map(web.variable), ["a", "b", "own", "adotenv", nil])
        expectEqual(web["env_file"], nil)
        expectEqual(web["environment"]?["B"]?.place, Place(file: "/app/b.env", line: 1))
        samples.files["/app/b.env"] = nil
        #expect(
            samples.fault().hasPrefix(
                "/app/compose.yaml:6: services.web.env_file[1]: file `/app/b.env` does not exist"))
    }

    @Test func `a line sees those above it before it sees files before its own`() throws {
        var samples = Samples([
            "compose.yaml": web("env_file: [a.env, b.env]\nhostname: $U"), "a.env": "H=one\nP=80",
            "b.env": "H=two\nU=http://$H:$P",
        ])
        try expectEqual(samples.load().services[0].variable("U"), "http://two:80")
        samples.request.environmentFiles = ["a.env", "b.env"]
        try expectEqual(samples.load().services[0].hostname, "http://two:80")
        samples.request.environment["H"] = "shell"
        try expectEqual(samples.load().services[0].hostname, "http://shell:80")
    }

    @Test func `one text names one file, and the sample beside a missing one is mentioned`() throws {
        var samples = Samples(["compose.yaml": web("env_file: x.env"), "x.env.example": "A=1"])
        #expect(samples.fault().contains("hint: copy /app/x.env.example and fill in the values"))
        samples.files["/app/x.env"] = Array("A='$'".utf8)
        try expectEqual(samples.load().services[0].variable("A"), "$")
    }

    @Test func `a name without value comes from the shell or .env, and is removed when it is nowhere`() throws {
        let samples = Samples(
            ["compose.yaml": web("environment:\n  - A\n  - B\n  - C\n  - D=\n  - E=\"q\""), ".env": "B=file\nA=file"],
            environment: ["A": "shell"])
        let web = try samples.load().services[0]
        expectEqual(["A", "B", "C", "D", "E"].map(web.variable), ["shell", "file", "-", "", "\"q\""])
    }

    @Test func `.env gives values to the file, not to containers`() throws {
        let samples = Samples(["compose.yaml": web("hostname: $A"), ".env": "A=a"])
        let web = try samples.load().services[0]
        expectEqual(web.hostname, "a")
        #expect(web.environment.isEmpty)
    }

    @Test func `files of labels are folded in, too`() throws {
        let samples = Samples(["compose.yaml": web("label_file: l\nlabels: [b=own, c]"), "l": "a=1\nb=2"])
        try expectEqual(samples.load().services[0].labels, ["a": "1", "b": "own", "c": ""])
    }
}
