// SPDX-License-Identifier: Apache-2.0
internal import BaseText

extension ModelLoader {
    /// Services that extend one another, and files that include one another.
    static let chainMax = 100

    /// Puts every service over the one that it extends.
    mutating func extend(_ services: Mapping, file: String, _ scope: Scope) throws(ComposeError) -> Mapping {
        guard services.entries.contains(where: { $0.value["extends"] != nil }) else { return services }
        var resolved: [String: Value] = [:]
        var result = services
        for (name, service) in services.entries {
            if let extends = service["extends"], extends.tag != .reset { extending[name] = extends.place }
            result[name] = try extend(name, in: services, file: file, scope, chain: [], &resolved)
        }
        return result
    }

    /// - Parameters:
    ///   - chain: the services that led here, as messages name them.
    ///   - resolved: services of this file that are done.
    private mutating func extend(
        _ name: String, in services: Mapping, file: String, _ scope: Scope, chain: [String],
        _ resolved: inout [String: Value]
    ) throws(ComposeError) -> Value {
        if let done = resolved[name] { return done }
        guard let service = services[name] else { return Value(.null, at: Place(file: file, line: 1)) }
        guard let extends = service["extends"], extends.tag != .reset else {
            resolved[name] = service
            return service
        }
        let trail = Trail("services", name, "extends")
        let link = "`\(name)` in \(file)"
        guard !chain.contains(link) else {
            throw fault(
                .cycle, "cycle in `extends`: \((chain + [link]).joined(separator: ", "))", trail, extends)
        }
        guard chain.count < Self.chainMax else {
            throw fault(.tooLarge, "the `extends` chain is longer than \(Self.chainMax) services", trail, extends)
        }
        guard let base = extends["service"]?.text else {
            throw fault(.missing, "the service to extend is not specified", trail, extends, hint: "add `service: NAME`")
        }
        let inherited: Value
        if let other = extends["file"]?.text {
            let path = PathText.absolute(other, from: scope.directory, home: home)
            let outer = Scope(directory: PathText.directory(of: path), variables: scope.variables)
            let others = try servicesToExtend(path, outer, asker: extends, trail)
            try check(base, in: others, of: path, trail, extends)
            var resolvedThere: [String: Value] = [:]
            inherited = try extend(base, in: others, file: path, outer, chain: chain + [link], &resolvedThere)
        } else {
            try check(base, in: services, of: file, trail, extends)
            inherited = try extend(base, in: services, file: file, scope, chain: chain + [link], &resolved)
        }
        var own = service
        own[key: "extends"] = nil
        let merged = Merge.merge(inherited.settled, with: own, as: .keys(Schema.service))
        extendedSize += merged.size(upTo: Documents.expandedMax)
        guard extendedSize <= Documents.expandedMax else {
            throw fault(
                .tooLarge, "services that use `extends` expand to more than \(Documents.expandedMax) values", trail,
                extends)
        }
        resolved[name] = merged
        return merged
    }

    private func check(
        _ base: String, in services: Mapping, of file: String, _ trail: Trail, _ extends: Value
    ) throws(ComposeError) {
        guard services[base] == nil else { return }
        let hint = Suggestion.nearest(to: base, among: services.keys).map { "did you mean `\($0)`?" }
        throw fault(.missing, "service `\(base)` is not defined in \(file)", trail, extends, hint: hint)
    }

    /// The services of another file, with paths from where that file is. What it includes does not count.
    private mutating func servicesToExtend(
        _ path: String, _ scope: Scope, asker: Value, _ trail: Trail
    ) throws(ComposeError) -> Mapping {
        if let known = extended[path] { return known }
        let document = try open(path, asker: asker, trail)
        var model = Value(.map(Mapping()), at: Place(file: path, line: 1))
        for value in try read(document, scope) { model = Merge.merge(model, with: value, as: .keys(Schema.file)) }
        try findings.throwFaults()
        let services = model["services"]?.map ?? Mapping()
        extended[path] = services
        return services
    }

    func fault(
        _ code: Fault.Code, _ message: String, _ trail: Trail, _ value: Value, hint: String? = nil
    ) -> ComposeError {
        ComposeError(code, message, key: trail.description, at: value.place, hint: hint)
    }
}
