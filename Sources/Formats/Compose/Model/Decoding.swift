// SPDX-License-Identifier: Apache-2.0

/// Values of the long form as Swift has them. What does not fit was refused before: here it is nil.
extension Mapping {
    @inline(never) func text(_ key: String) -> String? { self[key]?.text }
    @inline(never) func texts(_ key: String) -> [String] { self[key]?.list?.compactMap(\.text) ?? [] }
    @inline(never) func flag(_ key: String) -> Bool { self[key]?.bool ?? false }
    @inline(never) func integer(_ key: String) -> Int? { self[key]?.integer }
    @inline(never) func bytes(_ key: String) -> Int? { text(key).flatMap { Int($0) } }
    @inline(never) func duration(_ key: String) -> Duration? { text(key).flatMap(DurationText.read) }
    @inline(never) func number(_ key: String) -> Double? {
        if case .number(let number)? = self[key]?.content { number } else { nil }
    }

    @inline(never) func pairs(_ key: String) -> [String: String] {
        Dictionary(uniqueKeysWithValues: (self[key]?.map?.entries ?? []).map { ($0.key, $0.value.text ?? "") })
    }

    @inline(never) func variables(_ key: String) -> [Project.Variable] {
        (self[key]?.map?.entries ?? []).map { Project.Variable(name: $0.key, value: $0.value.text) }
    }

    /// Entries of a list of maps.
    func maps<T>(_ key: String, _ make: (Mapping, Place) -> T?) -> [T] {
        (self[key]?.list ?? []).compactMap { entry in entry.map.flatMap { make($0, entry.place) } }
    }
}

extension Project {
    /// - Parameter included: variables of included projects, as `ModelLoader` has them.
    init(
        name: String, directory: String, leftOut: [String], values: Mapping, _ variables: ProjectVariables,
        _ included: [[String]: String]
    ) {
        func each<T>(_ key: String, _ make: (String, Mapping, Place) -> T) -> [T] {
            (values[key]?.map?.entries ?? []).map { make($0.key, $0.value.map ?? Mapping(), $0.value.place) }
        }
        self.name = name
        self.directory = directory
        self.leftOut = leftOut
        self.values = values
        services = each("services", Service.init)
        networks = each("networks", Network.init)
        volumes = each("volumes", Volume.init)
        func source(_ section: String, _ name: String, _ map: Mapping, _ place: Place) -> Source {
            let variable: String = map.text("environment") ?? ""
            return Source(name: name, map, place, value: variables[variable] ?? included[[section, name, variable]])
        }
        secrets = each("secrets") { source("secrets", $0, $1, $2) }
        configs = each("configs") { source("configs", $0, $1, $2) }
        remarks = []
    }
}

extension Project.Network {
    init(name: String, _ map: Mapping, _ place: Place) {
        self.init(
            name: name, realName: map.text("name") ?? name, isExternal: map.flag("external"),
            isInternal: map.flag("internal"), driver: map.text("driver"), values: map,
            place: place)
    }
}

extension Project.Volume {
    init(name: String, _ map: Mapping, _ place: Place) {
        self.init(
            name: name, realName: map.text("name") ?? name, isExternal: map.flag("external"),
            driver: map.text("driver"),
            driverOptions: map.pairs("driver_opts"), values: map, place: place)
    }
}

extension Project.Source {
    /// - Parameter value: of the variable that `environment` names.
    init(name: String, _ map: Mapping, _ place: Place, value: String?) {
        let content: Content =
            if map.flag("external") {
                .external
            } else if let file = map.text("file") {
                .file(file)
            } else if let variable = map.text("environment") {
                .variable(variable, value: value)
            } else if let driver = map.text("driver") {
                .driver(driver)
            } else {
                .text(map.text("content") ?? "")
            }
        self.init(
            name: name, realName: map.text("name") ?? name, content: content, values: map,
            place: place)
    }
}
