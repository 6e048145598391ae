// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import DaemonSupport
internal import FoundationEssentials
package import Model

/// A model as its hub describes it.
package struct HubModel: Hashable, Codable, Sendable {
    package var model: String
    package var commit: String
    package var isGated: Bool
    package var license: String?
    package var files: [WeightsFile]
    /// Nil if the hub reports none, as some mirrors do.
    package var traits: ModelTraits?
}

/// The kind of a model, according to its hub.
package struct ModelTraits: Hashable, Codable, Sendable {
    /// `text-generation`
    package var task: String?
    /// `transformers`
    package var library: String?
    /// `Qwen3ForCausalLM`
    package var architecture: String?
}

/// Reads what hubs answer. Pure.
enum HubAnswers {
    private static let tagsMax: Int = 24

    /// The part of `config.json` that the hub repeats. Its owner writes that file, so it may have any shape.
    private struct Config: Decodable {
        private enum CodingKeys: String, CodingKey { case architectures }

        var architecture: String?

        init(from decoder: any Decoder) throws {
            architecture = try? decoder.container(keyedBy: CodingKeys.self)
                .decode([String].self, forKey: .architectures).first
        }
    }

    /// `false`, or who decides: `auto`, `manual`.
    private struct Gate: Decodable {
        var isClosed: Bool

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            isClosed = (try? container.decode(Bool.self)) ?? true
        }
    }

    private struct Model: Decodable {
        struct File: Decodable {
            struct Large: Decodable {
                var sha256: String?
                var size: Int64?
            }

            var rfilename: String
            var size: Int64?
            var blobId: String?
            var lfs: Large?
        }

        var id: String?
        var modelId: String?
        var sha: String?
        var gated: Gate?
        var tags: [String]?
        var siblings: [File]?
        var pipelineTag: String?
        var libraryName: String?
        var config: Config?
        var downloads: Int64?
        var likes: Int64?
    }

    /// `GET /api/models?search=`
    static func list(_ body: [UInt8], from hub: HubAddress) throws(HubFault) -> [HubModelSummary] {
        let models: [Model] = try read([Model].self, body, from: hub)
        return models.prefix(HubClient.foundMax).compactMap { found in
            guard let id = found.id ?? found.modelId, isID(id) else { return nil }
            var summary: HubModelSummary = HubModelSummary(
                model: id, task: word(found.pipelineTag), downloads: found.downloads, likes: found.likes,
                isGated: found.gated?.isClosed)
            summary.library = word(found.libraryName)
            // Tags with a prefix, such as `dataset:`, are many and do not describe the model's kind.
            summary.tags = found.tags.map { Array($0.compactMap(word).prefix(tagsMax)) }
            return summary
        }
    }

    /// Drops all but short identifiers, because these strings end up in messages and in definitions.
    private static func word(_ text: String?) -> String? {
        guard let text, (1...64).contains(text.utf8.count) else { return nil }
        return text.allSatisfy { $0.isASCIIAlphanumeric(or: "-_.") } ? text : nil
    }

    /// Copies of hubs leave sizes and digests out, and have them in their lists of files.
    static func lacksSizes(_ body: [UInt8], from hub: HubAddress) throws(HubFault) -> Bool {
        let files = try read(Model.self, body, from: hub).siblings ?? []
        return files.contains { $0.lfs?.size ?? $0.size == nil }
    }

    /// Of the files that an answer about a model names, with or without sizes.
    static func paths(_ body: [UInt8], from hub: HubAddress) throws(HubFault) -> [String] {
        let files: [Model.File] = try read(Model.self, body, from: hub).siblings ?? []
        return files.map { $0.rfilename }
    }

    private struct Entry: Decodable {
        struct Large: Decodable {
            var oid: String?
            var size: Int64?
        }

        var type: String
        var path: String
        var size: Int64?
        var oid: String?
        var lfs: Large?
    }

    /// `GET /api/models/ID/tree/COMMIT?recursive=true`, one page of it.
    static func tree(_ body: [UInt8], from hub: HubAddress) throws(HubFault) -> [WeightsFile] {
        let entries: [Entry] = try read([Entry].self, body, from: hub)
        if let entry = entries.first(where: { $0.type == "file" && $0.lfs?.size == nil && $0.size == nil }) {
            throw HubFault(
                kind: .wrong, message: "`\(hub.host)` did not report the size of `\(entry.path)`",
                hint: "check that the hub implements the Hugging Face API")
        }
        return entries.compactMap { (entry: Entry) -> WeightsFile? in
            guard entry.type == "file", let size = entry.lfs?.size ?? entry.size else { return nil }
            let large = Model.File.Large(sha256: entry.lfs?.oid, size: size)
            let file = Model.File(
                rfilename: entry.path, size: size, blobId: entry.oid, lfs: entry.lfs == nil ? nil : large)
            return WeightsFile(path: entry.path, sizeBytes: size, digest: digest(of: file))
        }
    }

    /// Where a list goes on: `<…>; rel="prev", <…>; rel="next"`. The address may be relative (RFC 8288).
    static func next(_ link: String?) -> String? {
        guard let link else { return nil }
        let entries: [Substring] = link.split(whereSeparator: { $0 == "<" })
        for entry in entries {
            guard let end = entry.firstIndex(of: ">") else { continue }
            let parameters: [Substring] = entry[end...].split(whereSeparator: { $0 == ";" || $0 == "," })
            for parameter in parameters {
                let words: [Substring] = parameter.lowercased().split(whereSeparator: { " \t=\"".contains($0) })
                if words.first == "rel", words.contains(where: { $0 == "next" }) { return String(entry[..<end]) }
            }
        }
        return nil
    }

    /// `GET /api/models/ID/revision/R?blobs=true`
    /// - Parameter hasSizes: false for an answer whose files are to come from `tree`.
    static func model(
        _ body: [UInt8], hasSizes: Bool = true, of question: HubQuestion
    ) throws(HubFault) -> HubModel {
        let found = try read(Model.self, body, from: question.hub)
        let commit = found.sha ?? question.revision
        guard (1...64).contains(commit.utf8.count), commit.utf8.allSatisfy(isHexadecimal) else {
            throw HubFault(
                kind: .wrong,
                message: "`\(question.hub.host)` did not report the commit of revision `\(question.revision)`",
                hint: "check that the hub implements the Hugging Face API")
        }
        var files: [WeightsFile] = []
        for file in hasSizes ? found.siblings ?? [] : [] {
            guard let size = file.lfs?.size ?? file.size else {
                throw HubFault(
                    kind: .wrong, message: "`\(question.hub.host)` did not report the size of `\(file.rfilename)`",
                    hint: "check that the hub supports `?blobs=true`")
            }
            files.append(WeightsFile(path: file.rfilename, sizeBytes: size, digest: digest(of: file)))
        }
        let license = found.tags?.first { $0.hasPrefix("license:") }.map { String($0.dropFirst(8)) }
        // Renamed ones have another id than was asked for.
        let id = (found.id ?? found.modelId).flatMap { isID($0) ? $0 : nil }
        let traits: ModelTraits = ModelTraits(
            task: word(found.pipelineTag), library: word(found.libraryName),
            architecture: word(found.config?.architecture))
        return HubModel(
            model: id ?? question.model, commit: commit, isGated: found.gated?.isClosed ?? false, license: license,
            files: files, traits: traits == ModelTraits() ? nil : traits)
    }

    /// Large files have the digest of their content; the others only the id that git gives them.
    private static func digest(of file: Model.File) -> String? {
        func hexadecimal(_ text: String?, _ count: Int) -> String? {
            text.flatMap { $0.utf8.count == count && $0.utf8.allSatisfy(isHexadecimal) ? $0 : nil }
        }
        if let sha256 = hexadecimal(file.lfs?.sha256, 64) { return "sha256:\(sha256)" }
        // That of a large file is of the pointer to it.
        guard file.lfs == nil else { return nil }
        return hexadecimal(file.blobId, 40).map { "git:\($0)" }
    }

    private static func isID(_ text: String) -> Bool {
        do { try HubModelName.check(text) } catch { return false }
        return true
    }

    private static func isHexadecimal(_ byte: UInt8) -> Bool {
        (48...57).contains(byte) || (UInt8(ascii: "a")...UInt8(ascii: "f")).contains(byte)
    }

    private static func read<Value: Decodable>(
        _ type: Value.Type, _ body: [UInt8], from hub: HubAddress
    ) throws(HubFault) -> Value {
        do { return try JSON.decodeForeign(type, from: body) } catch {
            throw HubFault(
                kind: .wrong, message: "`\(hub.host)` did not return a valid model hub response",
                hint: "check that the hub implements the Hugging Face API and that no login page intercepts the "
                    + "request")
        }
    }
}
