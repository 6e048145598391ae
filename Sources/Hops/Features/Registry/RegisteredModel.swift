// SPDX-License-Identifier: Apache-2.0
internal import BaseText
public import HopsModel

/// One version of a model. It never changes after it is registered.
public struct RegisteredModel: StoredRecord {
    public static let kind = "model"
    public static let folder = RecordFolder.models
    public static let frameworks = ["python", "sklearn", "tensorflow", "torch"]

    public var id: Int64 = 0
    public var name: String
    public var version: Int
    public var description: String
    public var created = Timestamp(microseconds: 0)
    public var framework: String
    /// An object of numbers.
    public var metrics: Value
    public var files: [ModelFile] = []
    public var modelSchema: ModelSchema?
    public var inputExample: Value?
    /// The name of the training program.
    public var program: String?
    public var programFile: ModelFile?
    public var featureView: Reference?
    public var trainingDatasetVersion: Int?
    /// These two are set in replies only.
    public var aliases: [String]?
    public var warnings: [String]?

    static func checkName(_ name: String) throws(HopsError) {
        let allowed = "abcdefghijklmnopqrstuvwxyz0123456789_-".utf8
        guard (1...63).contains(name.utf8.count), name.utf8.first != 45,
            name.utf8.allSatisfy({ allowed.contains($0) || (65...90).contains($0) })
        else {
            throw HopsError(
                .invalid, "invalid model name `\(name)`", hint: "use up to 63 letters, digits, `_` and `-`")
        }
    }
}

public struct ModelFile: Codable, Hashable, Sendable {
    public static let countMax = 10_000

    /// Relative to the directory of the model.
    public var path: String
    public var size: Int64
    public var sha256: String

    /// Rejects paths that could leave the model's directory or that collide.
    public static func check(paths: [String]) throws(HopsError) {
        guard paths.count <= countMax else {
            throw HopsError(.invalid, "a model can have at most \(countMax) files", hint: "put them in an archive")
        }
        var (files, directories) = (Set<[UInt8]>(), Set<[UInt8]>())
        for path in paths {
            let steps = path.splitBytes(at: "/", omittingEmpty: false)
            guard (1...1024).contains(path.utf8.count), !path.utf8.contains(where: { $0 < 32 || $0 == 127 }),
                steps.allSatisfy({ !["", ".", ".."].contains($0) && $0.utf8.count <= 255 })
            else {
                throw HopsError(
                    .invalid, "invalid path `\(path)` in the model",
                    hint: "use a relative path of up to 1024 bytes, without `..` and control characters")
            }
            for depth in 1..<steps.count { directories.insert(Array(steps[..<depth].joined(separator: "/").utf8)) }
            guard files.insert(Array(path.utf8)).inserted else {
                throw HopsError(.invalid, "the model has the path `\(path)` twice")
            }
        }
        if let both = files.intersection(directories).first {
            throw HopsError(.invalid, "`\(String(decoding: both, as: UTF8.self))` is both a file and a directory")
        }
    }
}

/// The inputs of a model, in the order in which it takes them, and its outputs.
public struct ModelSchema: Codable, Hashable, Sendable {
    public struct Column: Codable, Hashable, Sendable {
        public var name: String
        public var type: String
    }

    public var inputs: [Column] = []
    public var outputs: [Column] = []

    /// Parses `in:a:int,b:float out:y:float`.
    public init(parsing text: String) throws(HopsError) {
        let invalid = HopsError(.invalid, "invalid schema `\(text)`", hint: "write \"in:a:int,b:float out:y:float\"")
        let tight = text.splitOutsideBrackets(at: ",").joined(separator: ",")
        for part in tight.splitOutsideBrackets(at: " ") where !part.isEmpty {
            guard case (let side, let items?) = part.cut(at: ":"), ["in", "out"].contains(side) else { throw invalid }
            for item in items.splitOutsideBrackets(at: ",") {
                guard case (let name, let type?) = item.cut(at: ":") else { throw invalid }
                let column = Column(name: name, type: type)
                if side == "in" { inputs.append(column) } else { outputs.append(column) }
            }
        }
        guard !inputs.isEmpty || !outputs.isEmpty else { throw invalid }
        try check()
    }

    func check() throws(HopsError) {
        // The names of Python and NumPy are accepted next to the types of features.
        let numeric = ["int", "uint", "float"].flatMap { base in ["8", "16", "32", "64"].map { base + $0 } }
        let others = ["str", "bool", "object", "integer", "long"]
        for columns in [inputs, outputs] {
            var seen: Set<String> = []
            for column in columns {
                guard !column.name.isEmpty, seen.insert(column.name).inserted else {
                    throw HopsError(.invalid, "the schema has an empty or repeated name `\(column.name)`")
                }
                if !(numeric + others).contains(column.type) { _ = try FeatureType(parsing: column.type) }
            }
        }
    }
}

/// Parses `name=number,...` into an object.
public func parseMetrics(_ texts: [String]) throws(HopsError) -> Value {
    var members: [Value.Member] = []
    for item in texts.flatMap({ $0.splitBytes(at: ",") }) {
        let (name, value) = item.cut(at: "=")
        guard let text = value?.trimmed, let number = Double(text) else {
            throw HopsError(.invalid, "invalid metric `\(item)`", hint: "write \"accuracy=0.95,f1=0.9\"")
        }
        members.append(.init(name.trimmed, Int64(text).map { Value($0) } ?? Value(number)))
    }
    try checkMetrics(.object(members))
    return .object(members)
}

func checkMetrics(_ metrics: Value) throws(HopsError) {
    guard let members = metrics.members else { throw HopsError(.invalid, "the metrics must be an object of numbers") }
    var seen: Set<String> = []
    for member in members {
        guard case .number = member.value, member.value.double?.isFinite == true else {
            throw HopsError(.invalid, "the metric `\(member.name)` must be a finite number")
        }
        guard !member.name.isEmpty, seen.insert(member.name).inserted else {
            throw HopsError(.invalid, "the metric `\(member.name)` has an empty or repeated name")
        }
    }
}
