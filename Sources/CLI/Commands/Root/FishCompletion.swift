// SPDX-License-Identifier: Apache-2.0

/// The parser's completion script for fish, made quick.
///
/// Each of thousands of lines has a condition that parses what was typed, which took 5 s at every Tab. Now a line first asks whether
/// its command was typed, and fish asks the same question once.
enum FishCompletion {
    private static let question = """
        function __hivemind_is_at -a expected_commands
            set -l line (commandline -pc)
            if test "$line" != "$__hivemind_line"
                set -l non_repeating_flags_or_options
                set -l non_repeating_flags_or_options_absent 0
                set -l positional_index 0
                set -l commands
                __hivemind_parse_tokens
                set -g __hivemind_line $line
                set -g __hivemind_commands $commands
            end
            test "$expected_commands" = "$__hivemind_commands"
        end


        """
    private static let condition = " -n '__hivemind_should_offer_completions_for_"

    static func quick(_ script: String) -> String {
        question
            + script.split(separator: "\n", omittingEmptySubsequences: false).map { line in
                guard line.hasPrefix("complete "), let start = line.firstRange(of: condition)?.lowerBound else {
                    return String(line)
                }
                // `… "hivemind volume info" -eq 1'`
                let words = line[start...].split(separator: "\"", maxSplits: 2, omittingEmptySubsequences: false)
                guard words.count == 3 else { return String(line) }
                return "\(line[..<start]) -n '__hivemind_is_at \"\(words[1])\"'\(line[start...])"
            }.joined(separator: "\n")
    }
}
