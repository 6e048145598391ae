// SPDX-License-Identifier: Apache-2.0
internal import BaseText

/// Replaces the commands in a hint of Hivemind with those of hops, because a terminal has no `hivemind`.
/// A command stays if hops lacks its verb or one of its options.
func withHopsCommands(_ hint: String) -> String {
    let verbs = ["hivemind why ": "describe", "hivemind logs ": "logs", "hivemind app logs ": "logs"]
    let parts = hint.splitBytes(at: "`", omittingEmpty: false).map { part -> String in
        guard let (prefix, verb) = verbs.first(where: { part.containsBytes($0.key) }),
            case let halves = part.replacingBytes(prefix, with: "`").splitBytes(at: "`", omittingEmpty: false),
            halves.count == 2
        else { return part }
        // The log of a pod includes its earlier containers.
        var words = halves[1].splitBytes(at: " ").filter { $0 != "--previous" }
        if words.count >= 3, words[1] == "--task" { words.removeFirst(2) }
        if words.count >= 3, words[1] == "--service" { words.replaceSubrange(0...2, with: ["\(words[0])/\(words[2])"]) }
        let isKnown = words.allSatisfy { !$0.hasBytePrefix("-") || ["-n", "--namespace", "--tail", "-f"].contains($0) }
        return isKnown ? halves[0] + (["hops cluster", verb] + words).joined(separator: " ") : part
    }
    return parts.joined(separator: "`")
}
