// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import Model

/// Converts the arguments of an `mllm` command into those of the verb that implements it.
enum ManagerArguments {
    /// `mllm` accepts its global flags on all of these commands. Others reject a flag that would have no effect.
    private static let nouns: Set<String> = [
        "models", "weights", "jobs", "runtime", "hf", "secrets", "config", "status", "login", "notify", "policy",
        "plugin",
        "backup", "cleanup", "completion",
    ]
    /// Verbs whose first argument is a served model.
    private static let takeModel: Set<String> = [
        "status", "info", "history", "promote", "undeploy", "activate", "deactivate", "call", "scale", "why",
    ]

    /// - Parameters:
    ///   - words: those after the verb.
    ///   - head: the words that name the verb.
    ///   - typed: the command as the user typed it.
    static func adapted(
        _ words: [String], of verb: any ParsableCommand.Type, _ head: [String], typed: [String]
    ) throws(CLIError) -> [String] {
        guard !words.isEmpty || typed == ["notify", "set"], let noun = typed.first, let name = head.last,
            nouns.contains(noun) || noun == "rollout"
        else { return words }
        let flags: VerbFlags = VerbFlags(verb)
        var words: [String] = words
        // A restore is never limited to a namespace, so it must not seem to be.
        if name != "restore", name != "exec" {
            let isLocal: Bool = ["plugin", "context", "completion"].contains(head[0])
            let namespace: Set<String> = flags.has("--namespace") ? [] : ["--namespace", "-n"]
            words = flags.extract(namespace.union(isLocal ? ["--context"] : []), from: words).rest
            let end: Int = words.firstIndex(of: "--") ?? words.endIndex
            if !flags.has("--watch") { words = words[..<end].filter { $0 != "--watch" } + words[end...] }
        }
        if typed == ["notify", "set"] { return try notifyTarget(words, flags) }
        guard let first = flags.firstArgument(in: words), !words[..<first].contains("--") else { return words }
        if ["validate", "apply", "diff"].contains(name),
            !words.contains(where: { $0 == "-f" || $0.hasPrefix("--file") })
        {
            words.insert("-f", at: first)
        } else if ["models", "runtime", "rollout"].contains(noun), takeModel.contains(name), words[first].contains("."),
            !words[first].contains("/"), name != "why" || Int(words[first].split(separator: ".").last ?? "") == nil
        {
            // Model IDs such as qwen2.5-0.5b have dots, which names cannot have. `models init --id` replaces them too.
            words[first] = HubModelName.short(words[first])
        }
        // As in kubectl, the YAML of one object can be edited and applied.
        if typed == ["models", "get"], flags.values(of: ["-o", "--output"], in: words).values.contains("yaml") {
            words.insert("--definition", at: first)
        }
        return words
    }

    private static func notifyTarget(_ words: [String], _ flags: VerbFlags) throws(CLIError) -> [String] {
        let (values, rest) = flags.extract(["--slack-webhook", "--webhook"], from: words)
        guard values.count == 1, let (flag, url) = values.first, !url.isEmpty else {
            if values.isEmpty, flags.firstArgument(in: words) != nil || words.contains("--help") { return words }
            throw .usage("specify one notification target", hint: "use --slack-webhook URL or --webhook URL")
        }
        return [flag == "--webhook" ? "webhook" : "slack", url] + rest
    }
}
