// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import FeatureAPI
internal import HTTPAPI
internal import Model
internal import ProjectDeploys
internal import Store

/// A source with the list of its templates. The templates themselves are in parts, so that a request decodes few of them.
struct TemplateSource: Codable, Sendable {
    static let records: RecordType<String, TemplateSource> = RecordType(
        "template_source", coding: .exact, limits: RecordLimits(perNamespace: 20))
    /// The key is `SOURCE/NUMBER`.
    static let parts: RecordType<String, [TemplateView]> = RecordType(
        "template_part", coding: .exact,
        owner: { key in .record(records.id(String(key.prefix { $0 != "/" }))) })
    private static let partBytes: Int = 128 << 10

    var view: TemplateSourceView
    /// With its query, which the view leaves out. `hivemind query` can show it, so credentials belong in a secret.
    var location: String
    /// The namespace of the secret with the credentials.
    var namespace: String
    /// Those of the callers who stored this location; nil if they had none.
    var limits: CallerLimits?
    var summaries: [TemplateSummary] = []
    /// The number of each template's part, by its name.
    var places: [String: Int] = [:]

    static func missing(_ name: String) -> Problem {
        Problem(
            .notFound, "template source \(Validation.shown(name)) does not exist",
            hint: "list the sources with `hivemind template source ls`")
    }

    func authorLimits(on caller: Caller) throws -> AuthorLimits {
        try AuthorLimits(
            limits, on: caller, subject: "template source `\(view.name)`",
            hint: "an admin can review the source, delete it and add it again with `hivemind template source create`")
    }

    /// One change that replaces the source and all its templates.
    /// - Parameter stale: the keys of its present parts.
    func change(to catalog: TemplateCatalog, replacing stale: [String], if condition: Precondition) throws
        -> ChangeRecords
    {
        var (source, groups, bytes): (TemplateSource, [[TemplateView]], Int) = (self, [], Self.partBytes)
        (source.summaries, source.places) = ([], [:])
        for var template in catalog.templates {
            template.source = view.name
            let size: Int = try JSON.encodeExact(template).count
            if bytes + size > Self.partBytes { (groups, bytes) = (groups + [[]], 0) }
            groups[groups.count - 1].append(template)
            bytes += size
            source.places[template.name] = groups.count - 1
            if template.withdrawn != true { source.summaries.append(TemplateSummary(template)) }
        }
        (source.view.templates, source.view.skipped) = (source.summaries.count, catalog.skipped)
        let keys: [String] = groups.indices.map { "\(view.name)/\($0)" }
        return ChangeRecords(
            [try Self.records.put(view.name, source, if: condition)]
                + (try zip(keys, groups).map { try Self.parts.put($0, $1) })
                + stale.filter { !keys.contains($0) }.map { Self.parts.delete($0) })
    }
}

extension StoredRecord<String, TemplateSource> {
    /// A caller who is limited to a namespace does not learn where a source is, or how to log in there.
    func view(for caller: Caller) -> TemplateSourceView {
        var view: TemplateSourceView = value.view
        if caller.namespace != nil {
            view = TemplateSourceView(name: view.name, kind: view.kind, location: "")
            view.templates = value.view.templates
        }
        (view.version, view.updatedAt) = (version, updatedAt)
        return view
    }
}

extension StateView {
    /// - Parameter name: nil for all.
    func templateSources(_ name: String?) throws -> [StoredRecord<String, TemplateSource>] {
        guard let name else { return Array(try list(TemplateSource.records)) }
        guard let source = try get(TemplateSource.records, name) else {
            throw TemplateSource.missing(name).at("source")
        }
        return [source]
    }

    func template(_ name: String, of source: String?) throws -> TemplateView {
        let sources: [TemplateSource] = try templateSources(source).map(\.value)
        let holders: [TemplateSource] = sources.filter { $0.places[name] != nil }
        guard holders.count < 2 else {
            throw Problem(
                .conflict, "\(holders.count) sources have a template `\(name)`",
                hint: "use one of: \(holders.map { "\($0.view.name)/\(name)" }.joined(separator: ", "))"
            ).at("template")
        }
        if let holder: TemplateSource = holders.first,
            let part = try get(TemplateSource.parts, "\(holder.view.name)/\(holder.places[name] ?? 0)"),
            let template: TemplateView = part.value.first(where: { $0.name == name })
        {
            return template
        }
        let near: String? = Suggestion.nearest(
            to: String(name.prefix(100)), among: sources.flatMap(\.summaries).map(\.name))
        throw Problem(
            .notFound, "template \(Validation.shown(name)) does not exist",
            hint: sources.isEmpty
                ? "add a source first: hivemind template source create NAME LOCATION"
                : near.map { "did you mean `\($0)`?" } ?? "list the templates with `hivemind template ls`"
        ).at("template")
    }
}
