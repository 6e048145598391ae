// SPDX-License-Identifier: Apache-2.0
package import BaseText
package import Model

/// A checked request to define a kind.
package struct DefinitionDraft: Sendable {
    package static let bytesMax: Int = 900 << 10
    package static let crdKind: String = "CustomResourceDefinition"

    package private(set) var definition: ResourceDefinition
    /// `{"crd": BOOL, "versions": {VERSION: SCHEMA}}`, as it is stored.
    package private(set) var schemas: JSONValue = .null
    package private(set) var compiled: [String: ResourceSchema] = [:]

    /// - Parameter document: a CRD, or `{kind, schema}` with optional `group`, `plural`, `short_names`, `scope` and `version`.
    package init(_ document: JSONValue) throws(Problem) {
        let top: Fields
        do { top = try Fields(try document.normalized(depthMax: 60), path: "") } catch {
            throw error as? Problem ?? Problem(.invalidSpec, "invalid schema: \(error)", hint: "simplify the schema")
        }
        let isCRD: Bool = top["kind"]?.text == Self.crdKind
        var versions: [String: JSONValue]
        (definition, versions) = try isCRD ? Self.fromCRD(top) : Self.fromSchema(top)
        try checkNames()
        if JSONValue.object(versions).storedBytes > Self.bytesMax {
            versions = versions.mapValues(Self.withoutDescriptions)
            definition.warnings.append("descriptions are not stored, because the schema would be too large")
        }
        schemas = ["crd": .bool(isCRD), "versions": .object(versions)]
        guard schemas.storedBytes <= Self.bytesMax else {
            throw Problem(
                .invalidSpec, "the schema of \(definition.kind) is larger than \(Self.bytesMax >> 10) KiB",
                hint: "remove unused versions, or describe large parts only as `type: object`")
        }
        for version in definition.versions {
            let schema: ResourceSchema = try ResourceSchema(versions[version] ?? .null, isCRD: isCRD)
            compiled[version] = schema
            definition.warnings += schema.warnings.filter { !definition.warnings.contains($0) }
        }
    }

    /// The English plural of a kind, as Kubernetes guesses it.
    package static func plural(of kind: String) -> String {
        let word: String = kind.lowercased()
        if ["s", "x", "z", "ch", "sh"].contains(where: { word.hasSuffix($0) }) { return word + "es" }
        let isAfterConsonant: Bool = word.dropLast().last.map { !"aeiou".contains($0) } ?? false
        return word.hasSuffix("y") && isAfterConsonant ? word.dropLast() + "ies" : word + "s"
    }

    private static func fromSchema(_ top: Fields) throws(Problem) -> (ResourceDefinition, [String: JSONValue]) {
        try top.reject(keysOutside: ["kind", "group", "plural", "short_names", "scope", "version", "schema"])
        guard let schema = top["schema"] else { throw top.fault("schema", "is required") }
        let kind: String = try top.required("kind")
        let version: String = try top.text("version") ?? "v1"
        let definition: ResourceDefinition = ResourceDefinition(
            name: "", kind: kind, group: try top.text("group"), plural: try top.text("plural") ?? plural(of: kind),
            shortNames: try top.texts("short_names"), scope: try scope(top), versions: [version], columns: [],
            warnings: [])
        return (definition, [version: schema])
    }

    private static func fromCRD(_ top: Fields) throws(Problem) -> (ResourceDefinition, [String: JSONValue]) {
        guard try top.text("apiVersion") == "apiextensions.k8s.io/v1" else {
            throw top.fault("apiVersion", "must be apiextensions.k8s.io/v1")
        }
        let spec: Fields = try top.object("spec")
        let names: Fields = try spec.object("names")
        try spec.reject(keysOutside: ["group", "names", "scope", "versions", "conversion", "preserveUnknownFields"])
        try names.reject(keysOutside: ["kind", "plural", "singular", "shortNames", "listKind", "categories"])
        guard try spec.flag("preserveUnknownFields") != true else {
            throw spec.fault("preserveUnknownFields", "is not supported; use x-kubernetes-preserve-unknown-fields")
        }
        var definition: ResourceDefinition = ResourceDefinition(
            name: "", kind: try names.required("kind"), group: try spec.required("group"),
            plural: try names.required("plural"), shortNames: try names.texts("shortNames"), scope: try scope(spec),
            versions: [], columns: [], warnings: [])
        if let singular = try names.text("singular"), !singular.isEmpty, singular != definition.kind.lowercased() {
            definition.shortNames.append(singular)
        }
        var unused: Set<String> = names["categories"] == nil ? [] : ["categories"]
        var schemas: [String: JSONValue] = [:]
        for version in try spec.objects("versions") where try version.flag("served") != false {
            try version.reject(keysOutside: [
                "name", "served", "storage", "schema", "subresources", "additionalPrinterColumns", "deprecated",
                "deprecationWarning", "selectableFields",
            ])
            let name: String = try version.required("name")
            let holder: Fields = try version.object("schema")
            guard let schema = holder["openAPIV3Schema"], schema.members != nil else {
                throw holder.fault("openAPIV3Schema", "is required")
            }
            guard schemas.updateValue(schema, forKey: name) == nil else { throw version.fault("name", "is used twice") }
            let isDefault: Bool = try version.flag("storage") == true || definition.versions.isEmpty
            definition.versions.insert(name, at: isDefault ? 0 : definition.versions.count)
            if isDefault { definition.columns = try columns(version) }
            if version["subresources"]?["scale"] != nil { unused.insert("subresources.scale") }
            unused.formUnion(["selectableFields", "deprecationWarning"].filter { version[$0] != nil })
        }
        guard (1...16).contains(schemas.count) else {
            throw spec.fault("versions", "must have 1 to 16 served versions")
        }
        definition.warnings = unused.sorted().map { "`\($0)` has no effect" }
        if schemas.count > 1 || spec["conversion"]?["webhook"] != nil {
            definition.warnings.append("resources are not converted between versions: each keeps its apiVersion")
        }
        return (definition, schemas)
    }

    private static func columns(_ version: Fields) throws(Problem) -> [ResourceDefinition.Column] {
        var result: [ResourceDefinition.Column] = []
        for column in try version.objects("additionalPrinterColumns").prefix(20) {
            let name: String = try column.required("name"), path: String = try column.required("jsonPath")
            // Every table has the age.
            guard path != ".metadata.creationTimestamp" else { continue }
            result.append(
                ResourceDefinition.Column(
                    name: String(name.prefix(60)), jsonPath: String(path.prefix(300)),
                    wide: column["priority"]?.integer ?? 0 > 0))
        }
        return result
    }

    private static func scope(_ fields: Fields) throws(Problem) -> ResourceDefinition.Scope {
        guard let scope = ResourceDefinition.Scope(rawValue: try fields.text("scope")?.lowercased() ?? "namespaced")
        else {
            throw fields.fault("scope", "must be Namespaced or Cluster")
        }
        return scope
    }

    private mutating func checkNames() throws(Problem) {
        func invalid(_ what: String, _ text: String, _ example: String) -> Problem {
            Problem(.invalidName, "invalid \(what) \(Validation.shown(text))", hint: "use a name such as \(example)")
        }
        let kind: String = definition.kind
        guard kind.utf8.count <= 63, kind.first?.isLetter == true, ResourceNames.isWord(kind[...], with: "-") else {
            throw invalid("kind", kind, "Website")
        }
        if let group = definition.group, !ResourceNames.isDomain(group) { throw invalid("group", group, "example.com") }
        guard definition.shortNames.count <= 16 else {
            throw Problem(.invalidSpec, "\(kind) has more than 16 short names", hint: "remove some")
        }
        let words: [(String, [String], String)] = [
            ("plural", [definition.plural], "websites"), ("short name", definition.shortNames, "ws"),
            ("version", definition.versions, "v1"),
        ]
        for (what, names, example) in words {
            for name in names where name.utf8.count > 63 || name.contains(".") || !ResourceNames.isDomain(name) {
                throw invalid(what, name, example)
            }
        }
        definition.name = definition.plural + (definition.group.map { ".\($0)" } ?? "")
    }

    /// Follows only the keywords that hold nearly all subschemas of a CRD, so that defaults and enums stay as they are.
    private static func withoutDescriptions(_ schema: JSONValue) -> JSONValue {
        guard var keywords = schema.members else { return schema }
        keywords["description"] = nil
        for key in ["items", "additionalProperties"] { keywords[key] = keywords[key].map(withoutDescriptions) }
        if let properties = keywords["properties"]?.members {
            keywords["properties"] = .object(properties.mapValues(withoutDescriptions))
        }
        return .object(keywords)
    }
}
