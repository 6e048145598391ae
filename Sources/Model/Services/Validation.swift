// SPDX-License-Identifier: Apache-2.0

/// What may be asked for. Pure: the same text is refused with the same words on every node.
///
/// A refusal names the field, the value and the rule; a spec with several faults is refused once, with all of them.
public enum Validation {
    public static let replicasMax = 1000
    public static let servicesMax = 100
    /// Per service. Every node holds sockets and firewall entries for each port.
    public static let portsMax: Int = 4096
    public static let memoryBytesMin: Int64 = 4 << 20
    public static let stopTimeoutMillisecondsMax = 7 * 86_400_000
    public static let healthRetriesMax: Int = 1_000_000
    public static let configBytesMax = 1 << 20

    /// Name of an app, a service, a namespace or a volume: a DNS label of at most 40 characters.
    /// - Parameter kind: the word for it in the refusal, `app`.
    public static func name(_ text: String, kind: String) throws(Problem) {
        if let fault = labelFault(text, max: 40) {
            throw Problem(
                .invalidName, "\(kind) name \(shown(text)) \(fault)",
                hint: "use 1 to 40 of a-z, 0-9 and -, starting and ending with a letter or digit, like `web-1`")
        }
    }

    /// Name and namespace of an app or volume.
    public static func key(_ key: ObjectKey, kind: String) throws(Problem) {
        try name(key.namespace, kind: "namespace")
        try name(key.name, kind: kind)
    }

    /// Name of a config: at most 200 of `A-Z a-z 0-9 . _ / -`.
    public static func configName(_ text: String) throws(Problem) {
        let fault: String? =
            if text.isEmpty {
                "is empty"
            } else if text.utf8.count > 200 {
                "has \(text.utf8.count) characters, more than 200"
            } else if let bad = text.unicodeScalars.first(where: { !isConfigScalar($0) }) {
                "contains \(shown(String(bad)))"
            } else {
                nil
            }
        if let fault {
            throw Problem(
                .invalidName, "config name \(shown(text)) \(fault)",
                hint: "use 1 to 200 of A-Z, a-z, 0-9, `.`, `_`, `/` and `-`")
        }
    }

    /// Content of a config, at most 1 MiB.
    public static func configData(_ data: String) throws(Problem) {
        guard data.utf8.count > configBytesMax else { return }
        throw Problem(
            .payloadTooLarge, "the config has \(data.utf8.count) bytes, more than \(configBytesMax)",
            hint: "keep large data in a volume")
    }

    /// A reference of an image, as far as it can be judged without its registry: not empty, no white space.
    public static func image(_ reference: String) throws(Problem) {
        guard let fault = imageFault(reference) else { return }
        throw Problem(.invalidName, "image name \(fault)", hint: "use a name like `nginx:1.27` or `host:5000/team/app`")
    }

    /// 0...1000.
    public static func replicas(_ count: Int) throws(Problem) {
        guard !(0...replicasMax).contains(count) else { return }
        throw Problem(.invalidSpec, "replicas: \(count) is not between 0 and \(replicasMax)").at("replicas")
    }

    /// The spec with its spellings made one (capabilities `CAP_…`, signals `SIG…`, no trailing slashes), services
    /// sorted by name.
    /// - Throws: `invalidName` for the app's own name, `invalidSpec` with every fault of the services.
    /// - Complexity: linear in the size of the spec.
    public static func app(_ spec: AppSpec) throws(Problem) -> AppSpec {
        try key(spec.key, kind: "app")
        var faults = SpecFaults()
        if !(1...servicesMax).contains(spec.services.count) {
            faults.add(
                "services", "has \(plural(spec.services.count, "entry", "entries")), but must have 1 to \(servicesMax)")
            try faults.throwIfAny(of: "app \(shown(spec.key.description))")
        }
        var names: Set<String> = []
        var hostPorts: [String: [(service: String, port: PortSpec)]] = [:]
        for service in spec.services {
            if !names.insert(service.name).inserted {
                faults.add("services", "two services are named \(shown(service.name))")
            }
            for port in service.ports.prefix(portsMax) {
                guard let hostPort = port.hostPort else { continue }
                let text = "\(hostPort)/\(port.protocol.rawValue)"
                guard hostPorts[text]?.count ?? 0 < 256 else {
                    faults.add("services", "\(text) is published on more than 256 addresses")
                    break
                }
                if let other = hostPorts[text]?.last(where: { $0.service != service.name && $0.port.overlaps(port) }) {
                    faults.add("services", "\(shown(other.service)) and \(shown(service.name)) both publish \(text)")
                }
                hostPorts[text, default: []].append((service.name, port))
            }
        }
        var services: [ServiceSpec] = []
        for service in spec.services {
            // Each fault repeats the name, which may be invalid and long.
            let name = String(decoding: service.name.utf8.prefix(200), as: UTF8.self)
            services.append(normalised(service, "services.\(name)", &faults))
        }
        if services.contains(where: { $0.name.utf8.count > 200 }) {
            try faults.throwIfAny(of: "app \(shown(spec.key.description))")
        }
        checkDependencies(of: services, &faults)
        checkRoutes(of: &services, app: spec.key.name, &faults)
        checkNodeVolumes(of: spec.services, &faults)
        for (name, fault) in automationFaults(of: services) { faults.add("services.\(name).automation", fault) }
        // A standalone container names the task of another app.
        checkSharedNetworks(of: services.filter { $0.standalone == nil }, &faults)
        checkStandalone(services, &faults)
        try faults.throwIfAny(of: "app \(shown(spec.key.description))")
        return AppSpec(key: spec.key, services: services)
    }

    /// One service by itself, normalised like `app`.
    public static func service(_ spec: ServiceSpec) throws(Problem) -> ServiceSpec {
        var faults = SpecFaults()
        let result = normalised(spec, "", &faults)
        try faults.throwIfAny(of: "service \(shown(spec.name))")
        return result
    }

    /// What is wrong with a service, by the names of its fields; nothing where `service` takes it.
    public static func faults(of spec: ServiceSpec) -> [(field: String, fault: String)] {
        var faults = SpecFaults()
        _ = normalised(spec, "", &faults)
        return faults.all
    }

    // MARK: Words shared by the rules

    /// `text` for a message: in backticks, control characters replaced, at most 60 characters.
    public static func shown(_ text: String) -> String {
        let clean = String(String.UnicodeScalarView(text.unicodeScalars.prefix(60).map { isControl($0) ? "?" : $0 }))
        return "`\(clean)\(text.unicodeScalars.count > 60 ? "…" : "")`"
    }

    package static func isControl(_ scalar: Unicode.Scalar) -> Bool { scalar.value < 0x20 || scalar.value == 0x7f }

    /// Why `text` is not a DNS label, or nil.
    static func labelFault(_ text: String, max: Int) -> String? {
        if text.isEmpty { return "is empty" }
        if text.utf8.count > max { return "has \(text.utf8.count) characters, more than \(max)" }
        if let bad = text.unicodeScalars.first(where: { !("a"..."z" ~= $0 || "0"..."9" ~= $0 || $0 == "-") }) {
            return "contains \(shown(String(bad)))"
        }
        return text.hasPrefix("-") || text.hasSuffix("-") ? "starts or ends with `-`" : nil
    }

    private static func isConfigScalar(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar {
        case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "/", "-": true
        default: false
        }
    }
}

/// Faults of one spec in the order they were found; at most 20 are told.
struct SpecFaults {
    /// The first thousand.
    private(set) var all: [(field: String, fault: String)] = []
    private(set) var count: Int = 0
    private var hint: String?

    mutating func add(_ field: String, _ fault: String, hint: String? = nil) {
        count += 1
        if count <= 1000 { all.append((field, fault)) }
        self.hint = self.hint ?? hint
    }

    func throwIfAny(of object: String) throws(Problem) {
        guard !all.isEmpty else { return }
        let told = all.prefix(20).map { "\($0.field): \($0.fault)" }.joined(separator: "; ")
        let rest = count > 20 ? "; and \(count - 20) more" : ""
        throw Problem(.invalidSpec, "\(object) is not valid: \(told)\(rest)", hint: hint)
            .at(all.prefix(20).map { Problem.Field(path: $0.field, detail: $0.fault) })
    }
}
