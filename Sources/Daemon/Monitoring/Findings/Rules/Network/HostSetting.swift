// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// An environment variable that names a host to connect to.
struct HostSetting {
    var variable: String
    var port: UInt16?
    private var value: String
    /// The position of the host and its port in `value`.
    private var range: Range<String.Index>

    /// A user or a database is often named like the host, so the name must stand where a host does.
    static func all(naming hosts: [String], in spec: ServiceSpec) -> [HostSetting] {
        spec.environment.sorted { $0.key < $1.key }.compactMap { variable, value -> HostSetting? in
            let afterScheme: String.Index? = value.firstRange(of: "://")?.upperBound
            // Walking backwards over characters takes quadratic time in a run of flag emojis.
            let sign: String.Index? = value.utf8.lastIndex(of: UInt8(ascii: "@"))
            let start: String.Index = sign.map { value.utf8.index(after: $0) } ?? afterScheme ?? value.startIndex
            let authority: Substring = value[start...].prefix { !"/?,; ".contains($0) }
            let parts: [Substring] = authority.split(separator: ":")
            guard let host = parts.first, hosts.contains(host.lowercased()) else { return nil }
            let port: UInt16? = parts.count == 2 ? UInt16(parts[1]) : nil
            let isHostVariable: Bool = ["HOST", "ADDR", "SERVER", "URL", "ENDPOINT", "UPSTREAM", "BACKEND"]
                .contains { variable.uppercased().contains($0) }
            guard afterScheme != nil || port != nil || isHostVariable else { return nil }
            return HostSetting(
                variable: variable, port: port, value: value, range: authority.startIndex..<authority.endIndex)
        }
    }

    /// Sets the evidence and the command that makes a task's settings name another host or port.
    ///
    /// A value with a login, a query or a long path may hold a secret, so it gets no command.
    static func change(
        _ settings: [HostSetting], of task: TaskRow, host: String? = nil, port: UInt16? = nil, in finding: inout Finding
    ) {
        guard !settings.isEmpty else { return }
        finding.evidence.append("the address is set in \(settings.map { "`\($0.variable)`" }.joined(separator: ", "))")
        guard host != nil || port != nil, finding.object.kind == "app" else { return }
        var flags: FixAction.Options = []
        for setting in settings {
            let (value, range): (String, Range<String.Index>) = (setting.value, setting.range)
            let isPlain: Bool = (setting.variable + value).allSatisfy {
                $0.isLetter || $0.isNumber || ".:/_-".contains($0)
            }
            guard isPlain, value[range.upperBound...].count <= 16 else { return }
            let name: String = host ?? String(value[range].prefix { $0 != ":" })
            let address: String = name + ((port ?? setting.port).map { ":\($0)" } ?? "")
            flags.append(
                ("env", "\(setting.variable)=\(value[..<range.lowerBound])\(address)\(value[range.upperBound...])"))
        }
        finding.setCommand(task.app.update(service: task.service, flags))
    }

    /// The shortest name by which a task of `caller` reaches a service.
    static func host(of service: ServiceRow, among services: [ServiceRow], from caller: ObjectKey) -> String {
        if service.app == caller { return service.name }
        let isDefault: Bool =
            service.name == service.app.name || services.count { $0.app == service.app && !$0.removed } == 1
        let name: String = isDefault ? service.app.name : "\(service.name).\(service.app.name)"
        return service.app.namespace == caller.namespace ? name : "\(name).\(service.app.namespace).\(NameTable.zone)"
    }
}
