// SPDX-License-Identifier: Apache-2.0

/// Makes one model of several files: each in its long form, with what it includes and extends, merged in order.
struct ModelLoader {
    /// What the files of one project have in common. An included project has its own.
    struct Scope {
        /// Where relative paths begin.
        var directory: String
        var variables: ProjectVariables
        /// The files that led here, by `include`.
        var including: [String] = []
    }

    let access: FileAccess
    let home: String?
    var findings: Findings
    /// Services of files that `extends` names, by path.
    var extended: [String: Mapping] = [:]
    /// What services that extend others have come to, as `Value.size` counts.
    var extendedSize = 0
    /// Where services say what they extend, by name.
    var extending: [String: Place] = [:]
    /// Variables that secrets and configs of included projects are made of, by section, name and variable.
    var included: [[String]: String] = [:]
    /// `compose.NAME.yaml` of `--environment`.
    var environmentFile: String?
    private var filesRead = 0
    /// The total size of the files that `include` and `extends` have named.
    private var opened: (written: Int, expanded: Int) = (0, 0)
    /// Published ports of all files and documents.
    private var ports: Int = 0
    private static let filesMax = 1000

    init(access: FileAccess, home: String?, findings: Findings) {
        self.access = access
        self.home = home
        self.findings = findings
    }

    mutating func load(_ documents: [Documents], _ scope: Scope) throws(ComposeError) -> Value {
        var parts: [(file: String, value: Value)] = []
        for document in documents {
            for value in try read(document, scope) { parts.append((document.file, value)) }
        }
        // Included files would only add to the noise.
        try findings.throwFaults()
        var model = Value(.map(Mapping()), at: Place(file: documents.first?.file ?? "", line: 1))
        for (file, part) in parts {
            var part = try include(part, file: file, scope)
            if let services = part["services"]?.map {
                part[key: "services"]?.content = .map(try extend(services, file: file, scope))
            }
            if file == environmentFile { part = Merge.keepingExtensions(of: model, in: part) }
            model = Merge.merge(model, with: part, as: .keys(Schema.file))
        }
        return withBuildDefaults(model, scope.directory)
    }

    /// Parses a file that another file names. These files share one limit, because one file can be named many times.
    mutating func open(_ path: String, asker: Value, _ trail: Trail) throws(ComposeError) -> Documents {
        let document = try Documents(access.text(path, asker: asker, key: trail), file: path)
        opened = (opened.written + document.size.written, opened.expanded + document.size.expanded)
        guard opened.written <= 2 * Documents.valuesMax, opened.expanded <= Documents.expandedMax else {
            throw fault(
                .tooLarge,
                "the included and extended files have more than \(2 * Documents.valuesMax) values together, or more "
                    + "than \(Documents.expandedMax) after expanding anchors", trail, asker,
                hint: "split the project")
        }
        return document
    }

    /// The documents of a file in the long form. Faults are noted.
    mutating func read(_ document: Documents, _ scope: Scope) throws(ComposeError) -> [Value] {
        filesRead += 1
        guard filesRead <= Self.filesMax else {
            throw ComposeError(
                .tooLarge, "more than \(Self.filesMax) files are included", at: Place(file: document.file, line: 1))
        }
        let variables = scope.variables
        let values = try document.values(Interpolation { variables[$0] }, &findings)
        var read: [Value] = []
        for value in values where !value.isNull {
            guard value.map != nil else {
                findings.fail(
                    .wrongType, "this is not a Compose file", at: value.place, hint: "start the file with `services:`")
                continue
            }
            guard value["apiVersion"] == nil || value["services"] != nil else {
                findings.fail(
                    .wrongType, "this is a Kubernetes manifest, not a Compose file", at: value.place,
                    hint: "hivemind import kube \(document.file)")
                continue
            }
            var reading = Reading(directory: scope.directory, home: home)
            reading.ports = ports
            if let value = reading.read(value, as: .keys(Schema.file)) { read.append(value) }
            ports = reading.ports
            findings.add(reading.findings)
        }
        for value in read { noteNamesWithoutValue(in: value, variables) }
        return read
    }

    /// `environment: [NAME]` takes the value of that variable.
    private mutating func noteNamesWithoutValue(in file: Value, _ variables: ProjectVariables) {
        for (key, service) in file["services"]?.map?.entries ?? [] {
            let pairs: [Mapping] = [service["environment"]?.map, service["build"]?["args"]?.map].compactMap(\.self)
            for (name, value) in pairs.flatMap(\.entries) where value.isNull && !name.isEmpty {
                findings.uses.add(VariableUse(name: name, isSet: variables[name] != nil))
                if variables[name] == nil { findings.add(blanks: [name], in: "", at: Trail("services", key, name)) }
            }
        }
    }

    /// The context is where the file is, which is forgotten once files are merged.
    private func withBuildDefaults(_ model: Value, _ directory: String) -> Value {
        guard var services = model["services"]?.map else { return model }
        var model = model
        for (name, service) in services.entries {
            guard var build = service["build"], build.tag != .reset, build.map != nil, build["context"] == nil else {
                continue
            }
            build[key: "context"] = Value(.text(directory), at: build.place)
            services[name]?[key: "build"] = build
        }
        model[key: "services"]?.content = .map(services)
        return model
    }
}

extension Value {
    /// The same as `self[key]`, to be changed: a value that is not a map becomes one.
    subscript(key key: String) -> Value? {
        @inline(never) get { map?[key] }
        @inline(never) set {
            var map = map ?? Mapping()
            content = .null  // Leaves the map with one owner: it is changed in place.
            map[key] = newValue
            content = .map(map)
        }
    }
}
