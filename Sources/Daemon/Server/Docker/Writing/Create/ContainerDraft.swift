// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import DockerReading
internal import Idioms
internal import Model

/// Translates the body of `POST /containers/create` into a service. It is pure: volumes, networks and free ports are chosen later.
struct ContainerDraft {
    let config: RequestFields
    let host: RequestFields
    /// The `Config` of the image.
    let image: JSONValue
    var spec: ServiceSpec
    var options: ContainerOptions = ContainerOptions()
    var own: StandaloneSpec
    var mounts: [MountDraft] = []
    var ports: [PortDraft] = []
    var notes: [String] = []
    private var unsetVariables: [String] = []

    init(_ config: RequestFields, image: JSONValue, reference: String, own: StandaloneSpec) throws {
        self.config = config
        self.image = image
        self.own = own
        host = try config.object("HostConfig")
        spec = ServiceSpec(name: "container", image: reference, restart: .no, endpointMode: .dnsrr)
        try readProcess()
        try readHealthCheck()
        try readPrivileges()
        try readResolver()
        try readLogging()
        try Self.readLimits(host, into: &spec, &self.own)
        self.own.removesAtExit = try host.flag("AutoRemove") ? true : nil
        try Self.checkRemoval(spec, self.own)
        mounts = try MountDraft.all(in: host, notes: &notes)
        ports = try PortDraft.all(config, host, image: image)
        // buildx sends this by default, and the cgroup has no limits.
        host.accept("CgroupParent", among: ["/docker/buildx"])
        let limits: [String] = ["BlkioDevice", "CgroupParent", "StorageOpt", "Paths", "ReadOnlyForceRecursive"]
        if let name = host.ignored.first(where: { name in limits.contains { name.contains($0) } }) {
            throw DockerError(400, "\(name) is not supported; remove it to run without that restriction")
        }
    }

    var warnings: [String] { notes + config.warnings }

    /// The settings as they were sent. `SentSettings` decides which of them `inspect` shows.
    var annotation: [String: JSONValue] {
        let kept: Set<String> = [
            "Image", "AttachStdin", "AttachStdout", "AttachStderr", "OpenStdin", "StdinOnce", "Healthcheck",
            "StopTimeout",
        ]
        var shown: [String: JSONValue] = config.value.members.filter { kept.contains($0.key) && $0.value != .null }
        for name in ["ExposedPorts", "Volumes"] {
            let all: [String: JSONValue] = (image[name]?.members ?? [:]).merging(config.value[name]?.members ?? [:]) {
                $1
            }
            if !all.isEmpty { shown[name] = .object(all) }
        }
        var settings: [String: JSONValue] = host.value.members.filter {
            !RequestFields.isZero($0.value) || ["PortBindings", "Tmpfs"].contains($0.key) && $0.value != .null
        }
        let logging: JSONValue? = settings["LogConfig"]
        settings["LogConfig"] = [
            "Type": logging?["Type"]?.text == "none" ? "none" : "json-file",
            "Config": .object(logging?["Config"]?.members ?? [:]),
        ]
        return ["Config": .object(shown), "HostConfig": .object(settings), "Unset": .texts(unsetVariables)]
    }

    /// Removes `.`, `..` and repeated slashes from an absolute path. Validation rejects a relative one.
    static func cleaned(_ path: String) -> String {
        guard path.hasPrefix("/") else { return path }
        var names: [String] = []
        for name in SubPath.names(path) where name != "." {
            if name == ".." { _ = names.popLast() } else { names.append(name) }
        }
        return "/" + names.joined(separator: "/")
    }

    /// An entry without `=` sets nothing.
    static func environment(_ entries: [String]) -> [String: String] {
        var values: [String: String] = [:]
        for entry in entries {
            let (name, value) = entry.halves(at: "=")
            values[name] = value
        }
        return values
    }

    private mutating func readProcess() throws {
        let entrypoint: [String]? = try config.texts("Entrypoint")
        spec.entrypoint = entrypoint == [""] ? [] : entrypoint
        spec.command = try config.texts("Cmd")?.nilIfEmpty
        if entrypoint == [], spec.command == nil { spec.command = image["Cmd"]?.textList }
        let first: [String] = spec.entrypoint ?? (image["Entrypoint"]?.textList ?? []) + (image["Cmd"]?.textList ?? [])
        guard !(first + (spec.command ?? [])).isEmpty else { throw DockerError(400, "no command specified") }
        let variables: [String] = try config.texts("Env") ?? []
        if variables.contains("") { throw config.invalid("Env", "entries such as NAME=VALUE") }
        spec.environment = Self.environment(variables)
        let inherited: [String: String] = Self.environment(image["Env"]?.textList ?? [])
        for name in variables where !name.utf8.contains(UInt8(ascii: "=")) && spec.environment[name] == nil {
            unsetVariables.append(name)
            if inherited[name] != nil { options.unsetVariables = (options.unsetVariables ?? []) + [name] }
        }
        // An image must not set the labels that Hivemind acts on.
        spec.labels = (image["Labels"]?.textMap ?? [:]).filter { name, value in
            StandaloneSpec.isName(name) && !name.hasPrefix("hivemind.") && value.utf8.count <= 4096
        }
        spec.labels.merge(try config.textMap("Labels")) { $1 }
        spec.user = try config.text("User")
        spec.workingDirectory = try config.text("WorkingDir").map(Self.cleaned)
        spec.hostname = try config.text("Hostname") ?? String(DockerID.of(own.task.raw).prefix(12))
        if let name = spec.hostname, name.contains("_") {
            spec.hostname = name.split(separator: "_").joined(separator: "-")
            notes.append("a host name cannot contain `_`; Hivemind uses \(Validation.shown(spec.hostname ?? ""))")
        }
        options.domainName = try config.text("Domainname")
        if options.domainName?.utf8.count ?? 0 > 64 { throw config.invalid("Domainname", "at most 64 characters") }
        spec.attach = try config.flag("Tty") ? .console : nil
        own.hasInput = try config.flag("OpenStdin") ? true : nil
        spec.stopSignal = try config.text("StopSignal")
        if let seconds = try config.integer("StopTimeout") {
            spec.stopTimeoutMilliseconds = Self.stopTimeout(seconds)
            if spec.stopTimeoutMilliseconds / 1000 != seconds { notes.append("StopTimeout is limited to one hour") }
        }
        for name in ["AttachStdin", "AttachStdout", "AttachStderr", "StdinOnce"] { _ = try config.flag(name) }
        // These concern the client, builds or Windows. Some clients repeat parameters of the query in the body.
        config.skip("ArgsEscaped", "OnBuild", "name", "platform")
        host.skip("ContainerIDFile", "ConsoleSize")
    }

    /// Docker waits without a limit for a negative number. A client waits for the answer, so the limit is one hour.
    static func stopTimeout(_ seconds: Int64) -> Int {
        let most: Int = 3_600_000
        return (0...Int64(most / 1000)).contains(seconds) ? Int(seconds) * 1000 : most
    }

    private mutating func readHealthCheck() throws {
        let given: RequestFields = try config.object("Healthcheck")
        let inherited: JSONValue? = image["Healthcheck"]
        func number(_ name: String) throws -> Int64? {
            try given.positive(name) ?? inherited?[name]?.integer.flatMap { $0 > 0 ? $0 : nil }
        }
        func milliseconds(_ name: String) throws -> Int64? { try number(name).map { $0 / 1_000_000 } }
        let test: [String] =
            try given.texts("Test")?.nilIfEmpty ?? inherited?["Test"]?.textList ?? []
        var check: HealthCheck = HealthCheck(
            .disabled, intervalMilliseconds: max(100, try milliseconds("Interval") ?? 30_000),
            timeoutMilliseconds: max(10, try milliseconds("Timeout") ?? 30_000),
            retries: Int(min(1000, try number("Retries") ?? 3)),
            startPeriodMilliseconds: try milliseconds("StartPeriod") ?? 0)
        let limited: [(name: String, asked: Int64?, used: Int64, unit: String)] = [
            ("Interval", try milliseconds("Interval"), check.intervalMilliseconds, " ms"),
            ("Timeout", try milliseconds("Timeout"), check.timeoutMilliseconds, " ms"),
            ("Retries", try number("Retries"), Int64(check.retries), ""),
        ]
        for (name, asked, used, unit) in limited where asked ?? used != used {
            notes.append("Healthcheck.\(name) is out of range; Hivemind uses \(used)\(unit)")
        }
        let shell: [String] = try config.texts("Shell") ?? image["Shell"]?.textList ?? []
        given.accept("StartInterval", among: [1_000_000_000])
        switch test.first {
        case nil: return
        case "NONE": check = HealthCheck(.disabled)
        case "CMD": check.probe = .command(Array(test.dropFirst()))
        case "CMD-SHELL": check.probe = .command((shell.isEmpty ? ["/bin/sh", "-c"] : shell) + test.dropFirst())
        default: throw given.invalid("Test", "a list that starts with CMD, CMD-SHELL or NONE")
        }
        spec.health = check
    }
}
