// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Model
internal import Projects

/// Variables of one container, in the order in which they are set; `$(NAME)` stands for one that came before.
struct KubeVariables: Sendable {
    enum Content: Sendable {
        case plain(String)
        /// The secret's name here; what it says, where that is known.
        case secret(String, [UInt8]?)
        /// Known once the container has its place.
        case fact(ContainerFact)
        /// Refers to facts or secrets, which the node fills in.
        case template(String)
    }

    struct Expanded: Sendable {
        var text = ""
        /// The same with `$(NAME)` left in place for facts and secrets.
        var template = ""
        /// It says what a secret says.
        var isSecret = false
        /// It should, and that is not known.
        var isUnknown = false
        /// It says where the container is, which nobody knows before.
        var isLate = false

        mutating func add(_ part: some StringProtocol) {
            text += part
            template += part
        }
    }

    private(set) var contents: [String: Content] = [:]

    subscript(name: String) -> Content? {
        get { contents[name] }
        set { contents[name] = newValue }
    }

    /// As the kubelet does it: `$$` is a dollar sign, and what is not set stays as it is written.
    func expand(_ text: String) -> Expanded {
        var result = Expanded()
        var rest = text[...]
        while let start = rest.firstIndex(of: "$") {
            result.add(rest[..<start])
            rest = rest[start...].dropFirst()
            if rest.first == "$" {
                rest = rest.dropFirst()
                result.add("$")
            } else if rest.first == "(", let end = rest.firstIndex(of: ")") {
                let name = String(rest[rest.index(after: rest.startIndex)..<end])
                rest = rest[end...].dropFirst()
                switch contents[name] {
                case nil: result.add("$(\(name))")
                case .plain(let value): result.add(value)
                case .fact:
                    result.isLate = true
                    result.add("$(\(name))")
                case .template(let value):
                    result.isLate = true
                    result.add(value)
                case .secret(_, let bytes):
                    let value = bytes.flatMap { String(validating: $0, as: UTF8.self) }
                    result.isSecret = true
                    result.isUnknown = result.isUnknown || value == nil
                    result.text += value ?? ""
                    result.template += "$(\(name))"
                }
            } else {
                result.add("$")
            }
        }
        result.add(rest)
        return result
    }

    func give(to spec: inout ServiceSpec) {
        for (name, content) in contents.sorted(by: { $0.key < $1.key }) {
            switch content {
            case .plain(let value), .template(let value): spec.environment[name] = value
            case .secret(let secret, _): spec[.secret].append(FileSpec(name: secret, variable: name))
            case .fact(let fact):
                var options = spec.options ?? ContainerOptions()
                options.facts = (options.facts ?? [:]).merging([name: fact]) { $1 }
                spec.options = options
            }
        }
    }

    /// Tells the node which references are left in the variables, command and probes of a finished container.
    func markReferences(in spec: inout ServiceSpec) {
        var texts = (spec.entrypoint ?? []) + (spec.command ?? [])
        for case .template(let text) in contents.values { texts.append(text) }
        let probes = [
            spec.health?.probe, spec.health?.separate?.liveness?.probe, spec.health?.separate?.startup?.probe,
        ]
        for case .command(let words)? in probes { texts += words }
        let names = contents.keys.filter { name in
            switch contents[name] {
            case .fact, .secret: texts.contains { $0.containsBytes("$(\(name))") }
            case .plain, .template, nil: false
            }
        }
        guard !names.isEmpty else { return }
        var options = spec.options ?? ContainerOptions()
        options.expand = names.sorted()
        spec.options = options
    }
}

/// Reads `env` and `envFrom`.
struct VariableMapping {
    let pod: KubePod
    private(set) var variables = KubeVariables()

    init(pod: KubePod) { self.pod = pod }

    mutating func read(_ container: KubeNode, _ draft: inout KubeDraft) {
        for item in container["envFrom"]?.items ?? [] { readAll(item, &draft) }
        for item in container["env"]?.items ?? [] {
            guard let name = item["name"]?.text else {
                draft.refuse(item, "`name` is required")
                continue
            }
            if let source = item["valueFrom"] {
                read(source, container, as: name, &draft)
            } else {
                write(item["value"]?.text ?? "", item, as: name, &draft)
            }
        }
    }

    private mutating func write(_ text: String, _ item: KubeNode, as name: String, _ draft: inout KubeDraft) {
        let value = variables.expand(text)
        if value.isLate || value.isUnknown {
            guard !value.template.containsBytes("$(\(name))") else {
                return draft.refuse(
                    item,
                    "the environment variable refers to its own earlier value, which is known only on the "
                        + "node; rename it")
            }
            variables[name] = .template(value.template)
            return
        }
        guard value.isSecret else {
            variables[name] = .plain(value.text)
            return
        }
        let secret = KubeData.name(.secret, pod.app, name)
        variables[name] = .secret(secret, Array(value.text.utf8))
        draft.make(secret, value.text, in: pod.namespace)
        draft.note(item["value"] ?? item, "the value contains a secret, so it is stored as secret `\(secret)`")
    }

    private mutating func readAll(_ item: KubeNode, _ draft: inout KubeDraft) {
        let prefix = item["prefix"]?.text ?? ""
        for (key, kind) in [("configMapRef", FileKind.config), ("secretRef", .secret)] {
            guard let reference = item[key], let name = reference["name"]?.text else { continue }
            guard let source = draft.source(kind, name, in: pod.namespace) else {
                draft.missing(reference, kind, name)
                continue
            }
            for entry in draft.entries(of: source, reference) {
                set(prefix + entry.key, entry, isSecret: kind == .secret, item, &draft)
            }
            if kind == .config { draft.say(.honoured, reference, Self.asNow) }
        }
    }

    private static let asNow = "the current value is copied; import again when it changes"

    private mutating func set(
        _ name: String, _ entry: KubeData.Entry, isSecret: Bool, _ node: KubeNode, _ draft: inout KubeDraft
    ) {
        if isSecret, entry.content?.isEmpty != true {
            variables[name] = .secret(entry.name, draft.hookSecrets.contains(entry.name) ? nil : entry.content)
        } else if let text = String(validating: entry.content ?? [], as: UTF8.self) {
            variables[name] = .plain(text)
        } else {
            draft.refuse(node, "`\(entry.key)` is binary data and cannot be an environment variable")
        }
    }

    private mutating func read(
        _ source: KubeNode, _ container: KubeNode, as name: String, _ draft: inout KubeDraft
    ) {
        for (key, kind) in [("configMapKeyRef", FileKind.config), ("secretKeyRef", .secret)] {
            guard let reference = source[key], let object = reference["name"]?.text,
                let wanted = reference["key"]?.text
            else { continue }
            let found = draft.source(kind, object, in: pod.namespace)
            if let entry = found?[wanted] {
                set(name, entry, isSecret: kind == .secret, reference, &draft)
                if kind == .config { draft.say(.honoured, reference, Self.asNow) }
            } else if found?.isInCluster != false, kind == .secret, reference["optional"]?.isTrue != true {
                let secret = KubeData.name(.secret, object, wanted)
                variables[name] = .secret(secret, nil)
                draft.need(.secret, secret, in: pod.namespace, reference)
            } else {
                draft.missing(reference, kind, found == nil ? object : "\(object)` with the key `\(wanted)")
            }
        }
        if let field = source["fieldRef"]?["fieldPath"] {
            if let fact = Self.facts[field.text ?? ""] {
                variables[name] = .fact(
                    fact == .address && pod.spec["hostNetwork"]?.isTrue == true ? .nodeAddress : fact)
                if fact == .nodeAddress { draft.note(field, "set to the node's address in the container network") }
            } else if let value = pod.fact(field.text ?? "") {
                variables[name] = .plain(value)
            } else {
                draft.refuse(
                    field,
                    "this field is not available; use HIVEMIND_REPLICA for the replica number, or `hostname` for its "
                        + "name")
            }
        }
        if let resource = source["resourceFieldRef"] { readAmount(resource, container, as: name, &draft) }
    }

    private static let facts: [String: ContainerFact] = [
        "metadata.name": .hostname, "status.podIP": .address, "spec.nodeName": .node,
        "status.podIPs": .address, "status.hostIP": .nodeAddress, "status.hostIPs": .nodeAddress, "metadata.uid": .task,
        "metadata.labels['statefulset.kubernetes.io/pod-name']": .hostname,
        "metadata.labels['apps.kubernetes.io/pod-index']": .ordinal,
        "metadata.labels['batch.kubernetes.io/job-completion-index']": .ordinal,
        "metadata.annotations['batch.kubernetes.io/job-completion-index']": .ordinal,
    ]

    /// `limits.memory` of the container itself.
    private mutating func readAmount(
        _ reference: KubeNode, _ container: KubeNode, as name: String, _ draft: inout KubeDraft
    ) {
        let parts = (reference["resource"]?.text ?? "").split(separator: ".", maxSplits: 1).map(String.init)
        let all = (pod.spec["containers"]?.items ?? []) + (pod.spec["initContainers"]?.items ?? [])
        let wanted = reference["containerName"]?.text ?? ""
        guard parts.count == 2, ["limits", "requests"].contains(parts[0]),
            let owner = wanted.isEmpty ? container : all.first(where: { $0["name"]?.text == wanted })
        else { return draft.refuse(reference, "the pod has no such container or resource") }
        // A missing request equals the limit, or 0 without one.
        let given = owner["resources"]?[parts[0]]?[parts[1]] ?? owner["resources"]?["limits"]?[parts[1]]
        guard let amount = given.flatMap({ KubeQuantity.value($0.value) }) ?? (parts[0] == "requests" ? 0 : nil) else {
            return draft.say(
                .changed, reference,
                "the environment variable is not set, because the container has no such limit; Kubernetes would use "
                    + "the node's capacity"
            )
        }
        let divisor = reference["divisor"].flatMap { KubeQuantity.value($0.value) } ?? 1
        variables[name] = .plain(String(KubeQuantity.roundedUp(amount / (divisor > 0 ? divisor : 1))))
    }
}
