// SPDX-License-Identifier: Apache-2.0

/// Earlier names of commands and flags, which keep working. The parser, and so help and completion, know only today's names.
///
/// `hivemind` and `hivemindd` rewrite a command line before they parse it. `scripts/check` reads both tables, and keeps the old names
/// out of the manual and of messages.
package enum OldSpellings {
    /// The longest match applies. Flags in a replacement come last.
    package static let commands: [String: String] = [
        "admission get": "admission info",
        "alert rule disable": "alert rule set --off",
        "alert rule enable": "alert rule set",
        "app abort": "rollout abort",
        "app promote": "rollout promote",
        "app source show": "app source info",
        "app source status": "app source info",
        "auth oidc delete": "auth oidc set --off",
        "auth oidc remove": "auth oidc set --off",
        "auth oidc rm": "auth oidc set --off",
        "auth oidc show": "auth oidc info",
        "auth oidc trust add": "auth oidc trust set",
        "auth oidc trust remove": "auth oidc trust rm",
        "cluster snapshot": "cluster backup snapshot",
        "cluster snapshot save": "cluster backup snapshot create",
        "context add": "context create",
        "context remove": "context rm",
        "image logins": "registry ls",
        "image scanner delete": "image scanner set --off",
        "image scanner get": "image scanner info",
        "image scanner remove": "image scanner set --off",
        "image scanner rm": "image scanner set --off",
        "image scans": "image scan ls",
        "log-target add": "log-target create",
        "model collections": "model collection ls",
        "model delete": "model undeploy",
        "model remove": "model uninstall",
        "model rm": "model uninstall",
        "node remove": "node rm",
        "plugin remove": "plugin rm",
        "plugin uninstall": "plugin rm",
        "policy": "admission",
        "policy get": "admission info",
        "resource define": "resource kind create",
        "resource definitions": "resource kind ls",
        "resource kinds": "resource kind ls",
        "resource undefine": "resource kind rm",
        "route authority": "route acme",
        "route fronts": "route trusted-proxies",
        "route set": "route create",
        "secret unlink": "secret link --off",
        "security network-policy": "network policy",
        "template show": "template info",
        "template source set": "template source create",
    ]

    /// Each key has today's name of a verb, and an old flag.
    package static let flags: [String: String] = [
        "admin stop-containers --limit": "--timeout",
        "app source set --git-ca": "--ca-file",
        "app source set --interval": "--every",
        "auth oidc set --ca": "--ca-file",
        "auth oidc trust set --ca": "--ca-file",
        "context create --ca": "--ca-file",
        "fleet connect --ca": "--ca-file",
        "helm install --partly": "--skip-unsupported",
        "helm upgrade --partly": "--skip-unsupported",
        "import kube --partly": "--skip-unsupported",
        "log-target create --headers": "--headers-file",
        "login --ca": "--ca-file",
        "route acme --ca": "--ca-file",
        "secret link --refresh": "--every",
        "secret link --store-ca": "--ca-file",
    ]

    private static let commandWordsMax: Int = 4

    /// Replaces an old name of a command at the start of a command line.
    package static func renamingCommand(_ words: [String]) -> [String] {
        // An installed completion script can be older than the program.
        if let first = words.first, first == "help" || first == "---completion" {
            let rest: [String] = Array(words.dropFirst())
            guard let (count, name) = match(rest) else { return words }
            return [first] + name.filter { !$0.hasPrefix("-") } + rest[count...]
        }
        guard let (count, name) = match(words) else { return words }
        return name + words[count...]
    }

    private static func match(_ words: [String]) -> (count: Int, name: [String])? {
        var words: [String] = Array(words.prefix(commandWordsMax))
        if words.first == "resources" { words[0] = "resource" }
        while !words.isEmpty {
            if let name = commands[words.joined(separator: " ")] {
                return (words.count, name.split(separator: " ").map(String.init))
            }
            words.removeLast()
        }
        return nil
    }

    /// Replaces the old flags of a verb.
    /// - Parameter verb: its name, without aliases.
    package static func renamingFlags(_ words: [String], of verb: String) -> [String] {
        let end: Int = words.firstIndex(of: "--") ?? words.endIndex
        let own: [String] = words[..<end].map { (word: String) -> String in
            guard word.hasPrefix("--") else { return word }
            let name: Substring = word.prefix { $0 != "=" }
            return flags["\(verb) \(name)"].map { $0 + word[name.endIndex...] } ?? word
        }
        return own + words[end...]
    }
}
