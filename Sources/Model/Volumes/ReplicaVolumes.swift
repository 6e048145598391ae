// SPDX-License-Identifier: Apache-2.0

/// Volumes of which each replica has its own: of `data-{replica}` replica 2 has `data-2`.
public enum ReplicaVolumes {
    public static let placeholder = "{replica}"
    /// Tells a container which replica of its service it is.
    public static let variable = "HIVEMIND_REPLICA"

    /// 1, 2, 3…, of so many replicas.
    public static func numbers(of replicas: Int) -> Range<Int> { 1..<max(1, replicas + 1) }

    /// Whether each replica has its own of this name.
    public static func isOwn(_ name: String) -> Bool {
        name.utf8.contains(UInt8(ascii: "{")) && name.contains(placeholder)
    }

    /// The volume that a replica has of this name; any other name is everybody's.
    public static func name(_ name: String, of replica: Int) -> String {
        name.replacing(placeholder, with: "\(replica)")
    }

    /// The replica whose `volume` is, by this name; nil when it is none's.
    public static func replica(of volume: String, named name: String) -> Int? {
        guard isOwn(name), let range = name.firstRange(of: placeholder) else { return nil }
        let before = name[..<range.lowerBound], after = name[range.upperBound...]
        guard volume.hasPrefix(before), volume.hasSuffix(after), volume.count > before.count + after.count,
            let number = Int(volume.dropFirst(before.count).dropLast(after.count)), number > 0,
            Self.name(name, of: number) == volume
        else { return nil }
        return number
    }

    /// Whether a spec that mounts `name` means this volume, be it that of one replica.
    public static func stands(_ name: String, for volume: String) -> Bool {
        name == volume || replica(of: volume, named: name) != nil
    }

    /// Why a service cannot call a volume so, or nil.
    public static func fault(_ name: String) -> String? {
        func hasBraces(_ text: some StringProtocol) -> Bool { text.contains { $0 == "{" || $0 == "}" } }
        guard hasBraces(name) else { return Validation.labelFault(name, max: 40) }
        let parts = name.split(separator: placeholder, omittingEmptySubsequences: false)
        guard parts.count == 2, !parts.contains(where: { hasBraces($0) }) else {
            return "has invalid braces: only one `\(placeholder)` is allowed"
        }
        // `a1{replica}` and `a{replica}` would both have an `a11`.
        guard parts[0].last.map(isDigit) != true, parts[1].first.map(isDigit) != true else {
            return "has a digit next to `\(placeholder)`"
        }
        return Validation.labelFault(Self.name(name, of: Validation.replicasMax), max: 40)
    }

    /// A volume that two replicas would have, each by another of these names; nil when there is none.
    public static func shared(among names: Set<String>) -> String? {
        let sorted = names.sorted()
        for own in sorted.filter(isOwn) {
            for other in sorted where other != own {
                guard isOwn(other) else {
                    if let number = replica(of: other, named: own), number <= Validation.replicasMax { return other }
                    continue
                }
                // No digit stands beside the placeholder: only one number can lead into the longer name.
                let before = own.prefix { $0 != "{" }, longer = other.prefix { $0 != "{" }
                guard longer.hasPrefix(before),
                    let number = Int(longer.dropFirst(before.count).prefix(while: isDigit)),
                    (1...Validation.replicasMax).contains(number)
                else { continue }
                let volume = name(own, of: number)
                if let second = replica(of: volume, named: other), second != number { return volume }
            }
        }
        return nil
    }

    private static func isDigit(_ character: Character) -> Bool { character.isASCII && character.isNumber }
}

extension ServiceSpec {
    /// Each replica has a volume of its own, and stays where that is.
    public var hasReplicaVolumes: Bool {
        mounts.contains { mount in
            if case .volume(let name) = mount.source { ReplicaVolumes.isOwn(name) } else { false }
        }
    }

    /// Its tasks stay on their nodes, as their data does.
    public var isBoundToNodes: Bool { hasWritableVolume || hasReplicaVolumes }

    /// Each replica finds the same volumes with either of both.
    public func hasVolumes(of other: ServiceSpec) -> Bool {
        !hasReplicaVolumes && !other.hasReplicaVolumes || Set(volumes(of: [1])) == Set(other.volumes(of: [1]))
    }

    /// What the container of one replica is made from.
    public func replica(_ number: Int) -> ServiceSpec {
        var spec = self
        for index in spec.mounts.indices {
            guard case .volume(let name) = spec.mounts[index].source, ReplicaVolumes.isOwn(name) else { continue }
            spec.mounts[index].source = .volume(ReplicaVolumes.name(name, of: number))
        }
        if spec.environment[ReplicaVolumes.variable] == nil {
            spec.environment[ReplicaVolumes.variable] = "\(number)"
        }
        if let ordinals = options?.ordinals { spec.hostname = ordinals.hostname(of: number) }
        let ordinal = options?.ordinals?.ordinal(of: number) ?? number - 1
        spec.setOrdinal(ordinal)
        for index in otherContainers.indices { spec.pod?.containers?[index].spec.setOrdinal(ordinal) }
        return spec
    }

    private mutating func setOrdinal(_ ordinal: Int) {
        for (name, fact) in options?.facts ?? [:] where fact == .ordinal { environment[name] = "\(ordinal)" }
    }

    /// Names of all volumes that these replicas mount, each once.
    public func volumes(of replicas: some Sequence<Int>) -> [String] {
        var seen: Set<String> = []
        return mounts.flatMap { mount -> [String] in
            guard case .volume(let name) = mount.source, seen.insert(name).inserted else { return [] }
            return ReplicaVolumes.isOwn(name) ? replicas.map { ReplicaVolumes.name(name, of: $0) } : [name]
        }
    }
}
