// SPDX-License-Identifier: Apache-2.0
import Expectations
import Model
import Testing

@Suite struct LinePatternTests {
    @Test(
        arguments: [
            ("error", "an error here", true), ("error", "an eror here", false), ("", "", true), ("^a", "ba", false),
            ("a$", "ab", false), ("^$", "", true), ("^$", "x", false), ("a.c", "aéc", true), ("^a.c$", "aééc", false),
            ("a|b|cd", "xcd", true), ("(ab)+c", "ababc", true), ("^(ab)+c", "abac", false), ("ab?c", "ac", true),
            ("^a{2,3}$", "aaaa", false), ("^a{2,3}$", "aaa", true), ("^a{2}$", "a", false), ("^a{2,}$", "aaaaa", true),
            ("^a{,2}$", "aaa", false), ("a{x}", "a{x}", true), ("[a-c]+1", "zzb1", true), ("[^a-c]1", "a1", false),
            ("[^a]1", "é1", true), ("[]x]", "]", true), ("[é1]z", "éz", true), (#"\d{3}"#, "ab 12", false),
            (#"\d{3}"#, "ab 123", true), (#"\bcat\b"#, "a cat!", true), (#"\bcat\b"#, "concat", false),
            (#"\Bcat"#, "concat", true), (#"\w+\s\w+"#, "one two", true), (#"\S"#, " \t", false), (#"\."#, "a", false),
            ("(?i)ErRor", "an eRRor", true), ("(?i)[a-c]x", "BX", true), ("(a*)*b", "aaac", false),
            ("a.*?b", "a--b", true),
            ("[[:digit:]]x", "4x", true), ("(a|b|)c", "c", true), ("Grüße", "Viele Grüße", true),
            (#"a\{,2}{,}"#, "a{,2}{,}", true), (#"\e\[\€\\e"#, "\u{1B}[€\\e", true), ("^a.b$", "a\nb", true),
        ] as [(String, String, Bool)])
    func `an expression means what it does elsewhere`(pattern: String, line: String, isFound: Bool) throws {
        try expectEqual(LinePattern(pattern).matches(line), isFound)
    }

    @Test(arguments: [
        "(", ")", "a)", "[a", "*", "a|*", #"a\"#, #"(a)\1"#, "(?=a)", "a{3,2}", "a{9999}", "((a{900}){900}){900}",
        #"\pL{9}"#, #"\q"#, "[b-a]", String(repeating: "(", count: 400), String(repeating: "a", count: 1001),
    ])
    func `what is not an expression, or too large, is refused with advice`(pattern: String) {
        let flaw = #expect(throws: LinePattern.Flaw.self) { try LinePattern(pattern) }
        expectEqual(flaw?.hint.isEmpty, false)
    }
}
