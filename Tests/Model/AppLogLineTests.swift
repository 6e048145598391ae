// SPDX-License-Identifier: Apache-2.0
import APIModel
import Expectations
import FoundationEssentials
import Model
import Testing

@Suite struct AppLogLineTests {
    private static let lines: [AppLogLine] = {
        let texts = [
            "", "plain", "a \"quoted\" \\ path/", "tab\t and \u{1B}[31mred\u{1B}[0m", "Grüße 🐝", "\0\u{7F}\u{85}",
            "\r\n",
        ]
        var lines = texts.enumerated().map { number, text in
            AppLogLine(
                task: "kaaaaaaaaaaa", service: "web",
                at: Timestamp(milliseconds: 1_772_368_205_007 + Int64(number) * 7),
                stream: number % 2 == 0 ? .stdout : .stderr, text: text)
        }
        for index in lines.indices where index % 3 > 0 {
            (lines[index].app, lines[index].namespace, lines[index].replica) = ("shop", "default", index * 10)
        }
        lines[1].bytes = "eAD/"
        return lines + [AppLogLine(notice: "node `b` is away", at: Timestamp(milliseconds: 0))]
    }()

    @Test func `a line without a newline keeps that mark between nodes`() throws {
        var line = Self.lines[1]
        line.partial = true
        let text = AppLogLine.text(of: [line])
        expectEqual(Data(text.utf8.dropLast()), (try JSON.encode(line)))
        try expectEqual(AppLogLine.lines(of: text), [line])
    }

    @Test(arguments: lines)
    func `its JSON is that of the general coder, both ways`(line: AppLogLine) throws {
        var json: [UInt8] = []
        line.append(to: &json)
        expectEqual(String(decoding: json, as: UTF8.self), String(decoding: try JSON.encode(line), as: UTF8.self))
        expectEqual(json.withUnsafeBytes { AppLogLine(plain: $0) }, line)
        try expectEqual(AppLogLine.lines(of: AppLogLine.text(of: [line, line])), [line, line])
    }

    @Test(arguments: [
        "", "{}", "[]", #"{"at":"2026-03-01T12:30:05.000Z"}"#,
        #"{"at":"2026","service":"","stream":"stdout","task":"","text":""}"#,
        #"{"task":"k","service":"x","at":"2026-03-01T12:30:05.000Z","stream":"stdout","text":"T"}"#,
        #"{"at":"2026-03-01T12:30:05.000Z","new":1,"service":"x","stream":"stdout","task":"k","text":"T"}"#,
        #"{"at":"2026-03-01T12:30:05.000Z","service":"x","stream":"stdout","task":"k","text":"\ud83d"}"#,
    ])
    func `other forms are left to the general decoder`(text: String) {
        expectEqual(Array(text.utf8).withUnsafeBytes { AppLogLine(plain: $0) }, nil)
    }

    @Test func `a surrogate pair is read as the general decoder reads it`() throws {
        let text =
            #"{"at":"2026-03-01T12:30:05.000Z","service":"x","stream":"stdout","task":"k","text":"\ud83d\udc1d"}"#
        let line = try JSON.decode(AppLogLine.self, from: Data(text.utf8))
        expectEqual(line.text, "🐝")
        expectEqual(Array(text.utf8).withUnsafeBytes { AppLogLine(plain: $0) }, line)
    }

    @Test func `a line is named as its task is on a command line, and gives back its bytes`() {
        #expect(Self.lines[0].name == "kaaaaaaaaaaa" && Self.lines[1].name == "shop/web.10")
        expectEqual(AppLogLine.name(app: "web", service: "web", replica: 2, task: "k"), "web.2")
        #expect(Self.lines[0].exact == [] && Self.lines[1].exact == [0x78, 0, 0xFF])
    }

    @Test(arguments: [Int64.min / 2, -62_167_219_200_001, -1, 0, 1_772_368_205_007, 253_402_300_799_999, 1 << 52])
    func `a time is written alike, quickly or not`(milliseconds: Int64) {
        let time = Timestamp(milliseconds: milliseconds)
        var text: [UInt8] = []
        time.append(to: &text)
        expectEqual(String(decoding: text, as: UTF8.self), time.description)
    }
}
