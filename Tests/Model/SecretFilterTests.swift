// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct SecretFilterTests {
    private func filter(_ secret: String) -> SecretFilter { SecretFilter(SecretBytes(Array(secret.utf8))) }

    @Test(arguments: [
        ("sesame\n", "run -psesame now", "run -p<redacted> now"),
        ("first line\r\n  second  line\n", "a second line; first line", "a <redacted>; <redacted>"),
        (#"se"sa\me"#, #"exec: "se\"sa\\me": not found"#, #"exec: "<redacted>": not found"#),
        ("abc", "abc", "abc"), ("sesame", "starting…", "starting…"),
    ])
    func `a secret is found in the forms that shells and runtimes give it`(secret: String, text: String, shown: String)
    {
        expectEqual(filter(secret).hide(in: text), shown)
    }

    @Test(arguments: [12, 64, 150])
    func `no part of a secret is left wherever a text is cut`(length: Int) {
        let secret = String(String(repeating: "QWXZJ", count: 30).prefix(length))
        let padding = String(repeating: "a ", count: 200)
        for count in 1...length {
            let texts = [
                filter(secret).hide(in: padding + secret.prefix(count), isCut: true),
                filter(secret).hide(in: padding + secret.prefix(count) + " …"),
                filter(secret).hide(in: "…" + secret.suffix(count) + padding),
                filter(secret).hide(in: "the hook failed: …" + secret.suffix(count) + padding),
            ]
            #expect(texts.allSatisfy { !$0.contains(where: \.isUppercase) && $0.utf8.count > 300 }, "\(texts)")
        }
    }

    @Test func `a task without secrets keeps its text, except for its API token`() {
        let long = "…" + String(repeating: "a", count: 500)
        expectEqual(SecretFilter().hide(in: long, isCut: true), long)
        let token = "hmt_task1_1800000000_" + String(repeating: "k7", count: 26)
        expectEqual(SecretFilter().hide(in: "Bearer \(token) hmt_table"), "Bearer <redacted> hmt_table")
    }

    @Test func `unknown secrets hide the whole text`() {
        var all = filter("sesame")
        all.add(.hidingAll)
        expectEqual(all.hide(in: "anything"), "<redacted>")
    }

    @Test func `an action does not show what the hint hides`() {
        let restart = FixAction(.appRestart, ObjectKey(name: "correct-horse-battery"))
        let reason = Reason(.exited, "it ended", advice: "try: \(restart)")
        expectEqual(filter("correct-horse-battery").hide(in: reason).actions, nil)
        expectEqual(filter("another-long-secret").hide(in: reason), reason)
    }
}
