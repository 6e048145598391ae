// SPDX-License-Identifier: Apache-2.0
internal import APIClient
package import APIModel
internal import BaseText
package import Compose
package import Model
internal import Parse

/// The file that defines a served model, with what is wrong in it and where.
package struct ModelServeFile: Sendable {
    package struct Fault: Hashable, Sendable {
        package var place: Place
        package var what: ServedModelFault

        package var text: String { "\(place): \(what.key.isEmpty ? "" : "`\(what.key)` ")\(what.message)" }
    }

    package private(set) var definition = ServedModelDefinition()
    package private(set) var faults: [Fault] = []
    private var places: [String: Place] = [:]
    private let start: Place

    /// In the order in which they are best written.
    package static let keys = [
        "name", "runtime", "image", "weights", "volume", "fetch", "file", "cache", "context", "replicas", "order",
        "load_time", "devices", "resources", "env", "secrets", "arguments", "command", "port", "health", "mount",
        "called",
    ]

    /// - Throws: for what is no YAML.
    package init(_ bytes: [UInt8], file: String) throws(ComposeError) {
        let documents = try PlainDocuments.read(bytes, file: file).filter { !$0.isNull }
        start = Place(file: file, line: 1)
        guard documents.count == 1, let map = documents[0].map else {
            refuse(
                "", documents.count > 1 ? "the file has \(documents.count) documents" : "the file defines no model",
                at: documents.dropFirst().first?.place ?? start,
                hint: documents.count > 1
                    ? "define one model per file" : "run `hivemind model init` to create a model file")
            return
        }
        for (key, value) in map.entries {
            places[key] = value.place
            // What stands there and says nothing was left out.
            if !value.isNull { read(key, value) }
        }
        for fault in definition.faults where !faults.contains(where: { $0.what.key == fault.key }) {
            faults.append(Fault(place: places[fault.key] ?? start, what: fault))
        }
    }

    private mutating func refuse(_ key: String, _ message: String, at place: Place, hint: String? = nil) {
        faults.append(Fault(place: place, what: ServedModelFault(key, message, hint: hint)))
    }

    private mutating func read(_ key: String, _ value: Value) {
        switch key {
        case "name": definition.name = text(key, value) ?? ""
        case "runtime": definition.runtime = text(key, value) ?? ""
        case "image": definition.image = text(key, value)
        case "weights": definition.weights = text(key, value)
        case "volume": definition.volume = text(key, value)
        case "fetch": definition.fetch = text(key, value)
        case "file": definition.file = text(key, value)
        case "cache": definition.cache = text(key, value)
        case "context": definition.context = integer(key, value)
        case "replicas": definition.replicas = integer(key, value) ?? 1
        case "order": readOrder(value)
        case "load_time": readLoadTime(value)
        case "devices": definition.devices = texts(key, value)
        case "resources": readResources(value)
        case "env": definition.environment = pairs(key, value)
        case "secrets": definition.secrets = pairs(key, value)
        case "arguments": definition.arguments = texts(key, value)
        case "command": definition.command = texts(key, value)
        case "port": definition.port = integer(key, value)
        case "health": definition.health = text(key, value)
        case "mount": definition.mount = text(key, value)
        case "called": definition.called = text(key, value)
        default: refuseUnknown(key, among: Self.keys, at: value.place)
        }
    }

    private mutating func refuseUnknown(_ key: String, among keys: [String], at place: Place) {
        let nearest = Suggestion.nearest(to: key, among: keys)
        refuse(
            key, "is not a valid key", at: place,
            hint: nearest.map { "did you mean `\($0)`?" } ?? "use one of: \(keys.joined(separator: ", "))")
    }
}

// MARK: - What it says

extension ModelServeFile {
    /// What is wrong by itself; where a cluster would serve it is not judged here.
    package var report: ServedModelReport {
        ServedModelReport(
            model: definition.name,
            items: faults.isEmpty
                ? [
                    .init(
                        "file", .pass,
                        "has all the settings that \(definition.profile?.title ?? definition.runtime) needs")
                ]
                : faults.map { .init("file", .fail, $0.text, hint: $0.what.hint) })
    }

    /// Reads a definition that came alone.
    package static func check(_ request: ServedModelCheckRequest) -> ServedModelReport {
        do throws(ComposeError) {
            let file: ModelServeFile = try ModelServeFile(Array(request.text.utf8), file: "model.yaml")
            var report: ServedModelReport = file.report
            // `service()` throws only for a definition with faults.
            if file.faults.isEmpty { report.service = try? file.definition.service() }
            return report
        } catch {
            let fault = CLIError.faults(error)
            return ServedModelReport(
                model: "", items: [.init("file", .fail, fault.message, hint: fault.hint)])
        }
    }
}

// MARK: - Values

extension ModelServeFile {
    /// A text, or what can only be meant as one.
    private mutating func text(_ key: String, _ value: Value) -> String? {
        if let text = value.text { return text }
        if let integer = value.integer { return String(integer) }
        if let bool = value.bool { return bool ? "true" : "false" }
        // 1.10 would arrive as 1.1.
        let isScalar = value.list == nil && value.map == nil && !value.isNull
        refuse(key, "must be a string", at: value.place, hint: isScalar ? "put the number in quotes" : nil)
        return nil
    }

    private mutating func integer(_ key: String, _ value: Value) -> Int? {
        if let integer = value.integer { return integer }
        refuse(key, "must be an integer", at: value.place)
        return nil
    }

    private mutating func texts(_ key: String, _ value: Value) -> [String] {
        guard let list = value.list else {
            refuse(key, "must be a list", at: value.place, hint: "list each item separately: [one, two]")
            return []
        }
        return list.compactMap { text(key, $0) }
    }

    private mutating func pairs(_ key: String, _ value: Value) -> [String: String] {
        guard let map = value.map else {
            refuse(key, "must be a map", at: value.place, hint: "use one NAME: value per line")
            return [:]
        }
        var pairs: [String: String] = [:]
        for (name, value) in map.entries { pairs[name] = value.isNull ? "" : text(key, value) }
        return pairs
    }

    private mutating func readOrder(_ value: Value) {
        definition.order = value.text.flatMap { UpdateRules.Order(rawValue: $0) }
        if definition.order == nil { refuse("order", "must be start-first or stop-first", at: value.place) }
    }

    private mutating func readLoadTime(_ value: Value) {
        do throws(DurationText.Fault) {
            definition.loadMilliseconds = try DurationText.milliseconds(value.text ?? "")
        } catch {
            refuse("load_time", error.why, at: value.place, hint: "use a duration such as 30m")
        }
    }

    private mutating func readResources(_ value: Value) {
        guard let map = value.map else {
            return refuse("resources", "must be a map", at: value.place, hint: "use the format {cpus: 4, memory: 16g}")
        }
        for (key, value) in map.entries where !value.isNull {
            let name = "resources.\(key)"
            var written = value.text ?? value.integer.map(String.init) ?? ""
            if case .number(let number) = value.content { written = "\(number)" }
            do throws(CLIError) {
                switch key {
                case "cpus": definition.cpuMillis = try SizeParser.cpuMillis(written, flag: "cpus")
                case "memory": definition.memoryBytes = try SizeParser.bytes(written, flag: "memory")
                case "gpus": definition.gpus = integer(name, value)
                default: refuseUnknown(key, among: ["cpus", "memory", "gpus"], at: value.place)
                }
            } catch {
                refuse(name, error.message, at: value.place, hint: error.hint)
            }
        }
    }
}
