// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import Model

/// `[[ADDRESS:]HOST:]CONTAINER[/tcp|/udp]`, or Compose's long form: `target=80,published=8080,protocol=tcp,mode=host`.
package enum PortParser {
    static let form =
        "use [[ADDRESS:]HOST:]CONTAINER[/udp], such as 8080:80, 127.0.0.1:8080:80 or 5353:53/udp, or "
        + "target=80,published=8080,mode=host"

    /// More of one service are refused by the daemon.
    private static let rangeMax: Int = Validation.portsMax

    package static func port(_ text: String) throws(CLIError) -> PortSpec {
        text.contains("=") ? try long(text) : try short(text, within: text)
    }

    /// The ports of all flags of one service. It stops at the limit, so that many ranges are not expanded.
    package static func ports(of texts: [String]) throws(CLIError) -> [PortSpec] {
        var all: [PortSpec] = []
        for text in texts {
            all += try ports(text)
            guard all.count <= rangeMax else {
                throw .usage(
                    "--port `\(text)`: a service cannot publish more than \(rangeMax) ports",
                    hint: "use --network host to let the container use all ports of its node")
            }
        }
        return all
    }

    /// What `text` publishes: one port, or each of a range as `8000-8010:8000-8010/udp`.
    package static func ports(_ text: String) throws(CLIError) -> [PortSpec] {
        guard !text.contains("="), text.contains("-") else { return [try port(text)] }
        func refuse(_ why: String, _ hint: String) -> CLIError { .usage("--port `\(text)`: \(why)", hint: hint) }
        // The ports are the last two between colons; what is before them is an address.
        let halves = text.parts(between: "/", maxSplits: 1)
        var parts = halves[0].parts(between: ":").map(String.init)
        let inner = parts.popLast() ?? ""
        let outer = parts.popLast()
        let (inside, outside) = (try range(inner, refuse), try range(outer ?? "", refuse))
        guard let inside else {
            guard let outside else { return [try port(text)] }
            throw refuse(
                "cannot map \(outside.count) host ports to one container port",
                "specify one host port, as in \(outside.lowerBound):\(inner), or omit it to use any free port")
        }
        if let outer, !outer.isEmpty, outside?.count != inside.count {
            throw refuse(
                "host ports `\(outer)` do not match the \(inside.count) container ports",
                "specify the same number of host ports, as in \(inner):\(inner)")
        }
        let address = parts.map { "\($0):" }.joined()
        let kind = halves.count > 1 ? "/\(halves[1])" : ""
        var ports: [PortSpec] = []
        for offset in 0..<inside.count {
            let host = outer == nil ? "" : "\(outside.map { "\($0.lowerBound + offset)" } ?? ""):"
            ports.append(try short("\(address)\(host)\(inside.lowerBound + offset)\(kind)", within: text))
        }
        return ports
    }

    /// Nil for what is no range, but perhaps a port.
    private static func range(
        _ part: String, _ refuse: (_ why: String, _ hint: String) -> CLIError
    ) throws(CLIError) -> ClosedRange<Int>? {
        guard part.contains("-") else { return nil }
        let ends = part.parts(between: "-").map { end in
            end.utf8.allSatisfy { (0x30...0x39).contains($0) } ? UInt16(end) ?? 0 : 0
        }
        guard ends.count == 2, ends[0] > 0, ends[0] <= ends[1] else {
            throw refuse("`\(part)` is not a valid port range", "use FIRST-LAST between 1 and 65535, such as 8000-8010")
        }
        let range = Int(ends[0])...Int(ends[1])
        guard range.count <= rangeMax else {
            throw refuse(
                "`\(part)` has \(range.count) ports, more than the limit of \(rangeMax)",
                "use --network host to let the container use all ports of its node")
        }
        return range
    }

    private static func long(_ text: String) throws(CLIError) -> PortSpec {
        func refuse(_ why: String, hint: String = form) -> CLIError { .usage("--port `\(text)`: \(why)", hint: hint) }
        var fields: [String: String] = [:]
        for part in text.parts(between: ",") {
            let halves = part.parts(between: "=", maxSplits: 1)
            guard halves.count == 2 else { throw refuse("`\(part)` is not NAME=VALUE") }
            let name = String(halves[0])
            let names = ["target", "published", "protocol", "mode", "host_ip"]
            guard names.contains(name) else {
                throw refuse("unknown field `\(name)`", hint: "use one of \(names.joined(separator: ", "))")
            }
            guard fields.updateValue(String(halves[1]), forKey: name) == nil else {
                throw refuse("`\(name)` is specified twice")
            }
        }
        guard let target = fields["target"] else { throw refuse("the container port is missing (such as target=80)") }
        let mode = fields["mode"].map(PortMode.init(rawValue:)) ?? .ingress
        guard let mode else { throw refuse("`\(fields["mode"] ?? "")` is neither ingress nor host") }
        if mode == .host, fields["published"] == nil {
            throw refuse("mode=host requires a published port", hint: "add published=\(target)")
        }
        let published = fields["published"].map { "\($0):" } ?? ""
        var port = try short("\(published)\(target)/\(fields["protocol"] ?? "tcp")", within: text)
        if let address = fields["host_ip"] { port.hostAddress = try Self.address(address, port, refuse) }
        port.mode = mode
        return port
    }

    /// - Parameter whole: as it was written, for errors.
    private static func short(_ text: String, within whole: String) throws(CLIError) -> PortSpec {
        func refuse(_ why: String, hint: String = form) -> CLIError { .usage("--port `\(whole)`: \(why)", hint: hint) }
        let halves = text.parts(between: "/")
        guard halves.count <= 2 else { throw refuse("has more than one `/`") }
        var transport = PortProtocol.tcp
        if halves.count == 2 {
            guard let named = PortProtocol(rawValue: halves[1].lowercased()) else {
                throw refuse("`\(halves[1])` is neither tcp nor udp")
            }
            transport = named
        }
        var parts = halves[0].parts(between: ":")
        var own: String?
        if halves[0].hasPrefix("["), let end = halves[0].firstIndex(of: "]") {
            // Colons within the brackets are the address's.
            own = String(halves[0][...end])
            parts = halves[0][end...].dropFirst().parts(between: ":")
            guard (2...3).contains(parts.count), parts[0].isEmpty else {
                throw refuse("expected :HOST_PORT:CONTAINER_PORT after the address")
            }
        } else if parts.count > 2 || parts.first.map({ IPv4Address($0) != nil }) == true {
            own = parts.dropLast(2).joined(separator: ":")
            if parts.count == 2 { own = String(parts[0]) }
        }
        if let own, parts.count < 3 {
            let port = parts.last ?? ""
            throw refuse(
                "an address requires both a host port and a container port", hint: "use \(own):\(port):\(port)")
        }
        if own != nil { parts = parts.suffix(2) }
        func number(_ part: Substring, _ what: String) throws(CLIError) -> UInt16 {
            if part.contains("-") { throw refuse("ranges are not supported", hint: "pass --port once for each port") }
            guard !part.isEmpty, part.allSatisfy({ $0.isASCII && $0.isNumber }) else {
                throw refuse(part.isEmpty ? "the \(what) port is missing" : "`\(part)` is not a number")
            }
            guard let value = UInt16(part), value > 0 else {
                throw refuse("the \(what) port must be between 1 and 65535")
            }
            return value
        }
        let container = try number(parts[parts.count - 1], "container")
        var port = PortSpec(hostPort: nil, containerPort: container, protocol: transport)
        // `127.0.0.1::80` leaves the choice to the cluster.
        if parts.count == 2, own == nil || !parts[0].isEmpty { port.hostPort = try number(parts[0], "host") }
        if let own { port.hostAddress = try address(own, port, refuse) }
        return port
    }

    /// - Returns: nil for every address.
    private static func address(
        _ text: String, _ port: PortSpec, _ refuse: (_ why: String, _ hint: String) -> CLIError
    ) throws(CLIError) -> IPAddress? {
        let rest = "\(port.hostPort.map { "\($0)" } ?? ""):\(port.containerPort)"
        let isBracketed = text.hasPrefix("[") && text.hasSuffix("]")
        let address = isBracketed ? IPv6Address(text.dropFirst().dropLast()).map(IPAddress.v6) : IPAddress(text)
        guard let address else {
            throw refuse(
                "`\(text)` is not a valid IP address for a node", text == "localhost" ? "use 127.0.0.1:\(rest)" : form)
        }
        return address.isUnspecified ? nil : address
    }
}
