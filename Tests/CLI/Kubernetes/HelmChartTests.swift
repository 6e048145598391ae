// SPDX-License-Identifier: Apache-2.0
import Compose
import Expectations
import FoundationEssentials
import HelmCommands
import Testing

struct HelmChartTests {
    private static let new: String = "Nnnnnnnnnnnnnnn1", twin: String = "Ttttttttttttttt2",
        old: String = "Ooooooooooooooo3"

    /// `%` stands for the random word of each rendering.
    private static func merge(_ template: String, was previous: String) -> String? {
        func bytes(_ text: String, _ word: String) -> [UInt8] { Array(text.replacing("%", with: word).utf8) }
        return HelmSecretMerge(bytes(template, new), twin: bytes(template, twin), old: bytes(previous, old))
            .map { String(decoding: $0.value, as: UTF8.self) }
    }

    @Test(arguments: [
        ("%", "%"), ("signup=closed cookie=%", "signup=open cookie=%"), ("cookie=%", "cookie=% signup=open"),
        ("postgres://shop:%@new-host/db", "postgres://shop:%@old/db"), ("a: 1\nkey: \"%\"\nb: 2\n", "key: \"%\"\n"),
        ("prod-%", "prod-%"), ("user=bob\npassword=%\nagain=%", "user=alice\npassword=%"),
    ])
    func `a setting changes, and the password beside it stays`(template: String, previous: String) {
        expectEqual(Self.merge(template, was: previous), template.replacing("%", with: Self.old))
    }

    @Test func `a password that cannot be found again stops the upgrade, and a new one does not`() {
        expectEqual(Self.merge("token=% b=2", was: "password=% a=1"), nil)
        expectEqual(Self.merge("test-%", was: "prod-%"), nil)
        expectEqual(Self.merge("token=%", was: "token=my word!"), nil)
        expectEqual(Self.merge("%==", was: "my word!"), "my word!")
        expectEqual(Self.merge("a=1 token=%", was: "a=1"), "a=1 token=\(Self.new)")
    }

    @Test func `a new key gets the kept password too`() throws {
        func secret(_ word: String, _ keys: [String: String]) -> String {
            "kind: Secret\nmetadata: {name: s}\ndata:\n"
                + keys.sorted { $0.key < $1.key }.map {
                    "  \($0.key): \(Data($0.value.replacing("%", with: word).utf8).base64EncodedString())\n"
                }.joined()
        }
        let keys = ["password": "%", "url": "db://a:%@host"]
        let random = HelmRandomValues(
            try HelmYAML.read(secret(Self.new, keys)), try HelmYAML.read(secret(Self.twin, keys)),
            previous: try HelmYAML.read(secret(Self.old, ["password": "%"])), namespace: "default", keeps: true)
        expectEqual(random.restore(in: secret(Self.new, keys)), secret(Self.old, keys))
    }

    @Test func `of two equal keys the last one counts`() throws {
        let text = "list:\n  - env:\n    - name: A\n    image: a\n    env: []\nx: 1\ny: 2\nx: 3\n"
        try expectEqual(HelmYAML.read(text), HelmYAML.read("list: [{image: a, env: []}]\ny: 2\nx: 3\n"))
    }

    @Test func `large integers are set again, unless the upgrade overrides them`() throws {
        let both = try HelmYAML.read(
            """
            {"a.b": [{c: 1000000}], small: 5, other: 2000000, text: "3000000"}
            ---
            {"a.b": [{c: 1000000}], small: 5, other: 1, text: "3000000"}
            """)
        expectEqual(HelmValues.integers(of: both[0], in: both[1]), [#"a\.b[0].c=1000000"#])
    }
}
