// SPDX-License-Identifier: Apache-2.0

extension ModelLoader {
    /// Puts a file over the projects that it includes. Each of them has its own directory and its own `.env`, which variables from
    /// outside override; of two that have the same name, the first counts.
    mutating func include(_ part: Value, file: String, _ scope: Scope) throws(ComposeError) -> Value {
        guard let entries = part["include"]?.list else { return part }
        var part = part
        part[key: "include"] = nil
        for (index, entry) in entries.enumerated() {
            let trail = Trail("include").then(index)
            let included = try load(entry, trail, file: file, scope)
            for section in ["services", "networks", "volumes", "secrets", "configs", "models"] {
                guard let others = included[section], let shape = Schema.file[section]?.shape else { continue }
                part[key: section] = part[section].map { merge($0, over: others, as: shape) } ?? others
            }
        }
        return part
    }

    /// The same definition, reached in two ways, counts once: lists would have everything twice.
    private func merge(_ own: Value, over others: Value, as shape: Shape) -> Value {
        guard let map = own.map, let other = others.map else { return own.isNull ? others : own }
        let different = other.compactMapValues { map[$0.key] == $0.value ? nil : $0.value }
        return Merge.merge(Value(.map(different), at: others.place), with: own, as: shape)
    }

    private mutating func load(
        _ entry: Value, _ trail: Trail, file: String, _ scope: Scope
    ) throws(ComposeError) -> Value {
        let written = entry["path"]?.list?.compactMap(\.text) ?? []
        guard let first = written.first else {
            throw fault(.missing, "the file to include is not specified", trail, entry, hint: "add `path: FILE`")
        }
        if let remote = written.first(where: { $0.contains("://") || $0.hasPrefix("git@") }) {
            throw fault(
                .invalidValue, "cannot include remote file `\(remote)`", trail, entry,
                hint: "download the file and include the local copy")
        }
        let paths = written.map { PathText.absolute($0, from: scope.directory, home: home) }
        let including = scope.including + [file]
        if including.contains(paths[0]) {
            throw fault(
                .cycle, "cycle in `include`: \((including + [paths[0]]).joined(separator: ", "))", trail, entry)
        }
        guard including.count < Self.chainMax else {
            throw fault(.tooLarge, "the `include` chain is longer than \(Self.chainMax) files", trail, entry)
        }
        let directory =
            entry["project_directory"]?.text.map { PathText.absolute($0, from: scope.directory, home: home) }
            ?? PathText.directory(of: PathText.absolute(first, from: scope.directory, home: home))
        var inner = Scope(directory: directory, variables: scope.variables, including: including)
        if let files = entry["env_file"]?.list?.compactMap(\.text) {
            let paths = files.filter { $0 != "/dev/null" }.map {
                PathText.absolute($0, from: scope.directory, home: home)
            }
            for path in paths where access.kind(path) != .file {
                throw fault(.missing, "file `\(path)` does not exist", trail.then("env_file"), entry)
            }
            try inner.variables.add(paths, access, &findings)
        } else {
            try inner.variables.addDefault(in: directory, access, &findings)
        }
        var documents: [Documents] = []
        for path in paths { documents.append(try open(path, asker: entry, trail)) }
        let model = try load(documents, inner).settled
        return filled(model, inner.variables)
    }

    /// Puts in what is named without a value: the project's own `.env` is forgotten once it is merged.
    private mutating func filled(_ model: Value, _ variables: ProjectVariables) -> Value {
        var model = model
        if var services = model["services"]?.map {
            for (name, service) in services.entries {
                var service = service
                if let environment = service["environment"]?.map {
                    service[key: "environment"]?.content = .map(variables.filled(environment))
                }
                if let arguments = service["build"]?["args"]?.map {
                    service[key: "build"]?[key: "args"]?.content = .map(variables.filled(arguments))
                }
                services[name] = service
            }
            model[key: "services"]?.content = .map(services)
        }
        for section in ["secrets", "configs"] {
            for (name, source) in model[section]?.map?.entries ?? [] {
                guard let variable = source["environment"]?.text, let value = variables[variable] else { continue }
                let key: [String] = [section, name, variable]
                // Of two projects that have it, the first counts.
                if included[key] == nil { included[key] = value }
            }
        }
        return model
    }
}
