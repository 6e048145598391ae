// SPDX-License-Identifier: Apache-2.0
internal import Idioms

/// `[[ip:]host:]container[/protocol]`, with ranges opened up: one entry for each port of the container.
extension Reading {
    static let portsMax = 100_000

    mutating func ports(_ value: Value) -> Value? {
        guard let list = value.list else { return wrong(value, "a list", hint: "use the format `- \"8080:80\"`") }
        var ports: [Value] = []
        for (index, entry) in list.enumerated() where self.ports <= Self.portsMax {
            trail.enter(index)
            defer { trail.leave() }
            if entry.isNull {
                findings.fail(.wrongType, "the entry is empty", key: trail, at: entry.place, hint: "remove the `-`")
            } else if let text = entry.text {
                ports += open(text, at: entry.place)
            } else if var port = read(entry, as: .keys(Schema.port)), var map = port.map {
                if map["protocol"] == nil { map["protocol"] = Value(.text("tcp"), at: port.place) }
                if map["mode"] == nil { map["mode"] = Value(.text("ingress"), at: port.place) }
                port.content = .map(map)
                ports.append(port)
                self.ports += 1
            }
        }
        guard self.ports <= Self.portsMax else {
            findings.fail(
                .tooLarge, "more than \(Self.portsMax) ports are published", key: trail, at: value.place,
                hint: "use `network_mode: host`, which needs no published ports")
            return nil
        }
        return changed(value, .list(Sameness.port.unique(ports)))
    }

    private mutating func open(_ text: String, at place: Place) -> [Value] {
        let parts = text.parts(between: "/", maxSplits: 1)
        let `protocol` = parts.count > 1 ? parts[1].lowercased() : "tcp"
        guard ["tcp", "udp", "sctp"].contains(`protocol`) else {
            return refuse(text, "the protocol must be tcp, udp or sctp, not `\(`protocol`)`", at: place)
        }
        // What stands before the last two is an address, and an IPv6 one has colons itself.
        var numbers = parts[0].parts(between: ":")
        let container = numbers.popLast() ?? ""
        let host = numbers.popLast() ?? ""
        var address = numbers.joined(separator: ":")
        if address.hasPrefix("["), address.hasSuffix("]") { address = String(address.dropFirst().dropLast()) }
        guard address.isEmpty || IPAddressText.isValid(address) else {
            return refuse(text, "`\(address)` is not an IP address", at: place)
        }
        guard let inside = Self.range(container) else {
            return refuse(
                text, container.isEmpty ? "the container port is missing" : "`\(container)` is not a port number",
                at: place)
        }
        guard host.isEmpty || Self.range(host, from: 0) != nil else {
            return refuse(text, "`\(host)` is not a port number", at: place)
        }
        let outside = host.isEmpty ? nil : Self.range(host, from: 0)
        // One port of the container on any free port of a range.
        let takesFree = outside.map { $0.count > 1 && inside.count == 1 } ?? false
        if let outside, outside.count != inside.count, !takesFree {
            return refuse(
                text, "the host and container port ranges differ in size (\(outside.count) and \(inside.count))",
                at: place)
        }
        // Counted before the range is expanded. The caller reports the limit.
        ports += inside.count
        guard ports <= Self.portsMax else { return [] }
        return inside.enumerated().map { offset, port in
            var map = Mapping()
            map["mode"] = Value(.text("ingress"), at: place)
            if !address.isEmpty { map["host_ip"] = Value(.text(address), at: place) }
            map["target"] = Value(.integer(port), at: place)
            if let outside {
                let published = takesFree ? String(host) : String(outside.lowerBound + offset)
                map["published"] = Value(.text(published), at: place)
            }
            map["protocol"] = Value(.text(`protocol`), at: place)
            return Value(.map(map), at: place)
        }
    }

    private mutating func refuse(_ text: String, _ why: String, at place: Place) -> [Value] {
        findings.fail(
            .invalidValue, "invalid port `\(text.prefix(60))`: \(why)", key: trail, at: place,
            hint: "use the format HOST:CONTAINER, such as \"8080:80\"")
        return []
    }

    static func range(_ text: some StringProtocol, from least: Int = 1) -> ClosedRange<Int>? {
        let ends = text.parts(between: "-").map { end in
            end.utf8.allSatisfy { (0x30...0x39).contains($0) } ? Int(end) : nil
        }
        guard (1...2).contains(ends.count), let first = ends[0], let last = ends[ends.count - 1] else { return nil }
        return least <= first && first <= last && last <= 65535 ? first...last : nil
    }
}
