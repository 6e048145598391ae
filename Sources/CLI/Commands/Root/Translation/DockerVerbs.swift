// SPDX-License-Identifier: Apache-2.0
internal import CommandSupport
internal import Console
internal import Idioms
internal import Parse

/// Commands as fingers know them from docker, docker compose and kubectl, in the words of this program. Looked at only where there is
/// no command of that name, so they never change what is valid. Pure.
enum DockerVerbs {
    static let same: [String: String] = [
        "images": "image ls", "pull": "image pull", "push": "image push", "tag": "image tag", "save": "image save",
        "rmi": "image rm", "logout": "registry logout", "log": "logs", "update": "app update", "scale": "app scale",
        "info": "status", "system info": "status", "system events": "events", "volumes": "volume ls",
        "volume usage": "volume ls --size",
        "service logs": "logs", "service ps": "ps",
        "service scale": "app scale",
        "service update": "app update", "service rollback": "rollback", "service restart": "restart",
        "app ps": "ps", "app exec": "exec",
        "container ls": "ps", "container list": "ps", "container update": "app update",
        "cordon": "node cordon", "uncordon": "node uncordon", "drain": "node drain", "taint": "node taint",
        "prune": "system prune",
    ]

    /// Of `docker compose`, where they are called otherwise; nil for those that there are not.
    private static let compose: [String: String?] = [
        "config": "app config", "run": "app run", "build": "app build", "ls": "app ls", "rm": nil, "push": nil,
        "create": nil, "watch": nil, "scale": nil, "prune": nil,
    ]
    /// Those that read the file themselves, with these flags behind them.
    private static let readers: Set = ["up", "down", "config", "run", "build"]

    /// What lists each kind of `kubectl get`.
    static let kinds: [String: String] = {
        var kinds: [String: String] = [:]
        for (names, verb) in [
            ("pods pod po", "ps"), ("all deployments deployment deploy statefulsets statefulset sts", "app ls"),
            ("daemonsets daemonset ds", "app ls"), ("services service svc", "service ls"),
            ("nodes node no", "node ls"), ("jobs job", "job ls"), ("cronjobs cronjob cj", "cron ls"),
            ("secrets secret", "secret ls"), ("configmaps configmap cm", "config ls"),
            ("persistentvolumeclaims persistentvolumes pvc pv", "volume ls"), ("ingresses ingress ing", "route ls"),
        ] { for name in names.split(separator: " ") { kinds[String(name)] = verb } }
        return kinds
    }()

    /// - Parameter words: behind `hivemind`.
    /// - Returns: nil for words that mean nothing there either, or nothing that there is here.
    static func translated(_ words: [String]) -> [String]? {
        for count in [2, 1] where words.count >= count {
            guard let verb = same[words[..<count].joined(separator: " ")] else { continue }
            return split(verb) + words[count...]
        }
        switch words.first {
        case "container": return words.count > 1 ? Array(words[1...]) : nil
        case "load": return archive(words.dropFirst())
        case "image" where words.dropFirst().first == "load": return archive(words.dropFirst(2))
        case "compose": return project(words.dropFirst())
        default: return manifest(words)
        }
    }

    private static func split(_ text: String) -> [String] { text.split(separator: " ").map(String.init) }

    /// `docker load -i app.tar`, or from standard input.
    private static func archive(_ words: ArraySlice<String>) -> [String] {
        let rest = words.filter { !["-i", "--input", "-q", "--quiet"].contains($0) }.map { word in
            word.hasPrefix("--input=") ? String(word.dropFirst("--input=".count)) : word
        }
        return ["image", "import"] + (rest.isEmpty ? ["-"] : rest)
    }

    /// `docker compose -f compose.yaml up -d`: flags for all verbs stand before them there.
    private static func project(_ words: ArraySlice<String>) -> [String]? {
        guard let (flags, rest) = projectFlags(words), let verb = rest.first else { return nil }
        let own: String? = compose[verb] ?? verb
        return own.map { own in
            let verbs = split(own)
            let words = readers.contains(verb) ? flags.flatMap { [$0.name, $0.value] } : []
            return (same[own].map(split) ?? verbs) + words + ComposeFlags.read(rest.dropFirst(), of: verb).words
        }
    }

    /// What to say of a flag of `docker compose` that is taken and does nothing here.
    /// - Parameter words: behind `hivemind`.
    static func remark(_ words: [String]) -> String? {
        guard words.first == "compose", let (_, rest) = projectFlags(words.dropFirst()), let verb = rest.first,
            let seconds = ComposeFlags.read(rest.dropFirst(), of: verb).seconds
        else { return nil }
        return "note: the timeout of \(seconds) s is ignored; containers use their service's `stop_grace_period` "
            + "from the Compose file"
    }

    /// Which project a command line in the words of `docker compose` is about: names in it are those of its services.
    /// - Parameter words: behind `hivemind`.
    /// - Returns: nil for other command lines.
    static func source(_ words: [String]) -> ProjectSource? {
        guard words.first == "compose", let (flags, _) = projectFlags(words.dropFirst()) else { return nil }
        func values(_ name: String) -> [String] { flags.filter { $0.name == name }.map(\.value) }
        return ProjectSource(
            files: values("--file"), environmentFiles: values("--env-file"), profiles: values("--profile"),
            name: values("--project-name").last, directory: nil,
            projectDirectory: values("--project-directory").last)
    }

    /// - Returns: nil for flags that there are not here.
    private static func projectFlags(
        _ words: ArraySlice<String>
    ) -> (flags: [(name: String, value: String)], rest: ArraySlice<String>)? {
        var rest = words, flags: [(name: String, value: String)] = []
        while let word = rest.first, word.hasPrefix("-") {
            let parts = word.parts(between: "=", maxSplits: 1).map(String.init)
            rest = rest.dropFirst()
            let names = ["-f": "--file", "-p": "--project-name"]
            let name = names[parts[0]] ?? parts[0]
            guard ["--file", "--project-name", "--project-directory", "--profile", "--env-file"].contains(name),
                let value = parts.count > 1 ? parts[1] : rest.popFirst()
            else { return nil }
            flags.append((name, value))
        }
        return (flags, rest)
    }

    /// `kubectl get pods -n shop`
    private static func manifest(_ words: [String]) -> [String]? {
        var names: [String] = [], flags: [String] = []
        var rest = words.dropFirst()
        while let word = rest.popFirst() {
            switch word {
            case "-n", "--namespace", "-o", "--output":
                flags += [word == "-n" ? "--namespace" : word] + rest.prefix(1)
                rest = rest.dropFirst()
            case "-A", "--all-namespaces": continue
            default: if word.hasPrefix("-") { flags.append(word) } else { names.append(word) }
            }
        }
        switch words.first {
        case "apply": return ["import", "kube"] + words.dropFirst()
        case "get", "describe":
            // `pod/web` is `pod web`.
            names = names.flatMap { $0.split(separator: "/").map(String.init) }
            guard let kind = names.first, let list = kinds[KindName.withoutGroup(kind)] else { return nil }
            guard names.count > 1 else { return words.first == "get" ? split(list) + flags : nil }
            return (words.first == "get" && list == "ps" ? ["ps"] : ["inspect"]) + Array(names.dropFirst()) + flags
        case "rollout":
            let verbs = ["restart": "restart", "undo": "rollback", "history": "app history"]
            guard let step = names.first, let verb = verbs[step], let name = names.dropFirst().last else { return nil }
            return split(verb) + [String(name.split(separator: "/").last ?? "")] + flags
        default: return nil
        }
    }
}
