// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Compose
package import FeatureAPI
package import FoundationEssentials
internal import Model

/// Reads catalogues in Coolify's and Portainer's formats. Of the daemon, only the runner's children call it.
package enum TemplateReader {
    /// Where Coolify's repository keeps its templates.
    private static let folders: [String] = ["templates/compose", "compose"]
    /// Repositories have several editions of one catalogue. These come first, and the first that can be read counts.
    private static let catalogs: [String] = ["service-templates-latest.json", "templates.json", "templates-2.0.json"]
    private static let skippedMax: Int = 50
    /// Stands for a file that is not UTF-8, so that only this file is skipped.
    private static let notText: String = "\0"

    /// - Returns: a `TemplateCatalog` or a `TemplateProject`.
    package static func answer(_ job: TemplateJob) throws -> Data {
        do {
            switch job {
            case .read(let files): return try JSON.encodeExact(try catalog(of: files))
            case .readCheckout(let folder, let path):
                return try JSON.encodeExact(try catalog(of: try files(in: folder, at: path)))
            case .convert(let instance):
                var random: SystemRandomNumberGenerator = SystemRandomNumberGenerator()
                return try JSON.encodeExact(try TemplateConversion.project(of: instance, using: &random))
            }
        } catch let error as CLIError {
            throw Problem(.invalidSpec, error.message, hint: error.hint)
        }
    }

    /// The YAML and JSON files that may hold templates, by name. It follows no link out of the folder.
    /// - Parameter path: a file or directory inside the folder.
    package static func files(in folder: String, at path: String? = nil) throws -> [String: String] {
        let confined: ConfinedFiles = ConfinedFiles(directory: folder, noun: "folder")
        let (local, start): (LocalFiles, String) = (
            confined.files(), PathText.clean("\(ConfinedFiles.root)/\(path ?? ".")")
        )
        guard confined.real(start) != nil, local.kind(start) != .missing else {
            throw Problem(.notFound, "the source has nothing at \(Validation.shown(path ?? "."))").at("path")
        }
        func candidates(in directory: String) -> [String] {
            let names: [String]? = confined.real(directory).flatMap {
                try? FileManager.default.contentsOfDirectory(atPath: $0)
            }
            return (names ?? []).filter { name in
                !name.hasBytePrefix(".") && [".yaml", ".yml", ".json"].contains(where: name.lowercased().hasByteSuffix)
            }.map { "\(directory)/\($0)" }.filter { confined.real($0) != nil && local.kind($0) == .file }
        }
        let places: [String] = folders.map { "\(start)/\($0)" } + [start, "\(start)/templates"]
        let paths: [String] =
            local.kind(start) == .file ? [start] : places.map(candidates).first { !$0.isEmpty } ?? []
        var (files, bytes): ([String: String], Int) = ([:], 0)
        for path in paths {
            let content: [UInt8] = try local.read(path)
            bytes += content.count
            guard bytes <= 4 * TemplateCatalog.bytesMax else { throw tooLarge }
            files[PathText.name(of: path)] = (try? String(userFile: content[...])) ?? notText
        }
        return files
    }

    package static func catalog(of files: [String: String]) throws -> TemplateCatalog {
        var catalog: TemplateCatalog = TemplateCatalog()
        var taken: Set<String> = []
        func add(_ label: String, _ read: () throws -> TemplateView?) {
            do {
                guard let raw: TemplateView = try read() else { return }
                // The author knows that a withdrawn template is broken.
                guard let template = raw.withdrawn == true ? try? completed(raw) : try completed(raw) else { return }
                guard taken.insert(template.name).inserted else { throw Problem(.invalidSpec, "its name is taken") }
                catalog.templates.append(template)
            } catch {
                catalog.skipped.append(line("\(label): \((error as? Problem)?.detail ?? "\(error)")", 300))
            }
        }
        let names: [String] = files.keys.sorted()
        let indexes: [String] = names.filter { $0.lowercased().hasByteSuffix(".json") }
        func text(of file: String) -> String { String((files[file] ?? "").trimmingPrefix("\u{FEFF}")) }
        func rank(_ file: String) -> Int { catalogs.firstIndex(of: file.lowercased()) ?? catalogs.count }
        for file in names where !indexes.contains(file) {
            add(file) { try coolify(file: file, text(of: file)) }
        }
        for file in indexes.sorted(by: { (rank($0), $0) < (rank($1), $1) }) {
            guard let json: JSONValue = JSONValue(parsing: text(of: file)) else {
                add(file) { throw Problem(.invalidSpec, "it is not valid JSON") }
                continue
            }
            let before: Int = catalog.templates.count
            for entry in (json["templates"]?.entries ?? []).prefix(2 * TemplateCatalog.templatesMax) {
                let portainer: PortainerEntry = PortainerEntry(entry: entry)
                // Many titles occur twice, as a container and as a stack.
                let name: String? = (1...99).lazy.map { $0 == 1 ? portainer.name : "\(portainer.name)-\($0)" }
                    .first { !taken.contains($0) }
                add(portainer.name) { try portainer.template(named: name ?? portainer.name) }
            }
            for (name, entry) in json.fields.sorted(on: \.key)
            where entry["compose"]?.text != nil && !taken.contains(name) {
                add(name) { try coolify(name: name, entry) }
            }
            if catalog.templates.count > before { break }
        }
        guard !catalog.templates.isEmpty else {
            let cause: String? = names.first.map { "\(Validation.shown($0)) has neither `services` nor `templates`" }
            throw Problem(
                .invalidSpec,
                "the source has no templates: \(catalog.skipped.first ?? cause ?? "it has no YAML or JSON file")",
                hint:
                    "use Compose files named NAME.yaml, Coolify's service-templates.json, or Portainer's format 2 or 3"
            ).at("location")
        }
        guard catalog.templates.count <= TemplateCatalog.templatesMax,
            try JSON.encodeExact(catalog.templates).count <= TemplateCatalog.bytesMax
        else { throw tooLarge }
        catalog.templates.sort { $0.name < $1.name }
        let more: Int = catalog.skipped.count - skippedMax
        if more > 0 { catalog.skipped = catalog.skipped.prefix(skippedMax) + ["and \(more) more"] }
        return catalog
    }

    private static let tooLarge: Problem = Problem(
        .payloadTooLarge, "the source is too large: it may have 2,000 templates with 3 MiB in total",
        hint: "split it into several sources")

    /// Comments such as `# slogan: text` describe the template.
    /// - Returns: nil for another kind of YAML file.
    private static func coolify(file: String, _ text: String) throws -> TemplateView? {
        if text == notText { throw Problem(.invalidSpec, NotUTF8.message) }
        var header: [String: JSONValue] = [:]
        for line in text.split(whereSeparator: \.isNewline) where line.hasPrefix("#") {
            let parts: [Substring] = line.dropFirst().split(separator: ":", maxSplits: 1)
            guard parts.count == 2 else { continue }
            let key: String = self.line(parts[0], 40)
            header[key] = header[key] ?? .text(self.line(parts[1], 1_000))
        }
        guard header["slogan"] != nil || text.containsBytes("services") else { return nil }
        header["tags"] = header["tags"]?.text.map { .array($0.split(separator: ",").map { .text(String($0)) }) }
        let name: Substring = file.lastIndex(of: ".").map { file[..<$0] } ?? file[...]
        return coolify(name: String(name), header, compose: text)
    }

    /// An entry of `service-templates.json`.
    private static func coolify(name: String, _ entry: JSONValue) throws -> TemplateView {
        guard let data: Data = entry["compose"]?.text.flatMap({ Data(base64Encoded: $0) }),
            let text: String = try? String(userFile: ArraySlice(data))
        else { throw Problem(.invalidSpec, "its Compose file is not UTF-8 in base64") }
        return coolify(name: name, entry.fields, compose: text)
    }

    private static func coolify(name: String, _ header: [String: JSONValue], compose: String) -> TemplateView {
        var template: TemplateView = TemplateView(name: name, format: .coolify)
        (template.description, template.documentation) = (header["slogan"]?.text ?? "", header["documentation"]?.text)
        template.categories = header["category"]?.text?.split(separator: ",").map(String.init) ?? []
        template.tags = (header["tags"]?.entries ?? []).compactMap(\.text)
        template.port = header["port"]?.scalar.flatMap { UInt16($0.prefix(while: \.isNumber)) }.flatMap {
            $0 == 0 ? nil : $0
        }
        template.withdrawn = header["ignore"]?.scalar?.lowercased() == "true" ? true : nil
        template.compose = compose
        return template
    }

    /// Adds what the Compose file tells, and makes the texts safe to print.
    private static func completed(_ read: TemplateView) throws -> TemplateView {
        var template: TemplateView = read
        let isPlain: Bool = template.name.utf8.allSatisfy { TemplateDocument.isNameByte($0) || "-.".utf8.contains($0) }
        guard isPlain, template.name.utf8.count <= 100,
            template.name.utf8.first.map(TemplateDocument.isNameByte) == true
        else { throw Problem(.invalidName, "a name must have 1 to 100 letters, digits, `.`, `_` and `-`") }
        let tooLarge: Problem = Problem(
            .payloadTooLarge, "it is larger than \(TemplateCatalog.templateBytesMax >> 10) KiB")
        var document: TemplateDocument?
        if let text: String = template.compose {
            guard text.utf8.count <= TemplateCatalog.templateBytesMax else { throw tooLarge }
            document = try TemplateDocument(text, file: "\(template.name).yaml")
            guard document != nil else { throw Problem(.invalidSpec, "it has no services") }
        }
        let services: [TemplateDocument.Service] = document?.services ?? []
        template.services = services.map { line($0.name, 100) }
        template.images = Set(services.compactMap { $0.keys["image"]?.text }).sorted().map { line($0, 300) }
        template.needsDomain = try !TemplateAddresses(services, of: template, domain: nil, chosen: [:]).routes.isEmpty
        template.variables = TemplateVariables(document, of: template).all
        (template.title, template.description) = (line(template.title, 100), line(template.description, 500))
        template.note = template.note.map { line($0, 2_000) }
        template.categories = template.categories.prefix(10).map { line($0, 40).lowercased() }.filter { !$0.isEmpty }
        template.tags = template.tags.prefix(20).map { line($0, 40).lowercased() }.filter { !$0.isEmpty }
        template.documentation = template.documentation.flatMap { url in
            ["https://", "http://"].contains(where: url.hasBytePrefix) ? line(url, 300) : nil
        }
        guard try JSON.encodeExact(template).count <= TemplateCatalog.templateBytesMax else { throw tooLarge }
        return template
    }

    private static func line(_ text: some StringProtocol, _ length: Int) -> String {
        let scalars: [Unicode.Scalar] = text.unicodeScalars.prefix(length).map { Validation.isControl($0) ? " " : $0 }
        return String(String.UnicodeScalarView(scalars)).split(separator: " ").joined(separator: " ")
    }
}
