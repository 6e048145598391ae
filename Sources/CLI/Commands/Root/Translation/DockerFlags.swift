// SPDX-License-Identifier: Apache-2.0

/// Flags that fingers know from Docker and kubectl, for verbs that have them by another name. Tried only after the words as they are
/// were refused, so they never change what is valid.
enum DockerFlags {
    private static let lists: Set = ["ps", "ls", "list"]
    private static let ends: Set = ["rm", "delete", "remove", "prune"]
    private static let otherEnds: [[String]] = [
        ["model", "uninstall"], ["model", "undeploy"], ["image", "scanner", "set"], ["auth", "oidc", "set"],
    ]
    private static let looks: Set = ["inspect", "info"]
    /// There `--output` names a file.
    private static let archive = ["image", "save"]

    /// `ps -aq` gives `ps -a -o name`, `rm -f web` gives `rm --yes web`, `ps -n shop --format json` gives
    /// `ps --namespace shop --output json`.
    /// - Returns: nil when there is nothing to put in another way.
    static func translated(_ words: [String]) -> [String]? {
        let end = words.firstIndex(of: "--") ?? words.count
        // The verb comes before all flags, and after its nouns.
        let verbs = words[..<end].prefix { !$0.hasPrefix("-") }.prefix(
            words.starts(with: ["cluster", "backup"]) ? 4 : 3)
        let (isList, isEnd) = (
            verbs.contains(where: lists.contains),
            verbs.contains(where: ends.contains) || otherEnds.contains { words.starts(with: $0) }
        )
        let isLook = !isEnd && verbs.contains(where: looks.contains)
        let isArchive = verbs.starts(with: archive)
        var changed: [String] = []
        for (place, word) in words[..<end].enumerated() {
            switch word {
            case "--quiet" where isList: changed += ["-o", "name"]
            case "--force" where isEnd: changed.append("--yes")
            case "--json" where !isArchive: changed += ["--output", "json"]
            case "--format" where !isArchive, "-f" where isLook: changed.append("--output")
            case _ where word.hasPrefix("--format=") && !isArchive:
                changed.append("--output=\(word.dropFirst("--format=".count))")
            case "-n" where place + 1 < end && isNamespace(words[place + 1]): changed.append("--namespace")
            // Standard input is no flag.
            case "-": changed.append(word)
            case _ where !word.hasPrefix("--") && word.hasPrefix("-") && word.dropFirst().allSatisfy(\.isLetter):
                let (isQuiet, isForced) = (isList && word.contains("q"), isEnd && word.contains("f"))
                let rest = word.filter { !(isQuiet && $0 == "q") && !(isForced && $0 == "f") }
                // In `ps -qf name=web` the last letter takes the next word.
                let takesWord = isList && rest.hasSuffix("f")
                if isQuiet, takesWord { changed += ["-o", "name"] }
                if rest.count > 1 { changed.append(rest) }
                if isQuiet, !takesWord { changed += ["-o", "name"] }
                if isForced { changed.append("--yes") }
            default: changed.append(word)
            }
        }
        changed += words[end...]
        return changed == words ? nil : changed
    }

    /// And not a number of lines or things, which some verbs take there.
    private static func isNamespace(_ word: String) -> Bool {
        word.first?.isLetter == true && word != "all"
    }
}
