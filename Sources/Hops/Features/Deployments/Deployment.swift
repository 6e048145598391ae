// SPDX-License-Identifier: Apache-2.0
public import HopsModel

/// One revision of a deployment; `version` counts them. There are two during a rollout, so both models are kept.
public struct Deployment: StoredRecord {
    public static let kind = "deployment"

    public var id: Int64 = 0
    public var name: String
    public var version: Int
    public var created = Timestamp(microseconds: 0)
    /// The ID and the time of the first revision; nil in that revision.
    var firstId: Int64?
    var firstCreated: Timestamp?
    public var spec: DeploymentSpec

    /// These two stay the same in all revisions.
    public var deploymentId: Int64 { firstId ?? id }
    public var deploymentCreated: Timestamp { firstCreated ?? created }

    public static func defaultName(forModel name: String) -> String { name.filter { $0 != "_" && $0 != "-" } }

    static func checkName(_ name: String) throws(HopsError) {
        let isPlain = { (byte: UInt8) in (48...57).contains(byte) || (97...122).contains(byte | 32) }
        guard (1...63).contains(name.utf8.count), name.utf8.allSatisfy({ isPlain($0) || $0 == 45 || $0 == 95 }),
            name.utf8.first.map(isPlain) == true, name.utf8.last.map(isPlain) == true
        else {
            throw HopsError(
                .invalid, "invalid deployment name `\(name)`",
                hint: "use up to 63 letters and digits, with `-` or `_` between them")
        }
    }
}

public struct DeploymentSpec: Codable, Hashable, Sendable {
    public enum Runtime: String, Codable, CaseIterable, Sendable { case local, cluster }

    /// A Python file. Without `text`, `name` is a path in the model.
    public struct Script: Codable, Hashable, Sendable {
        public static let bytesMax = 256 << 10

        public var name: String
        public var text: String?

        public init(name: String, text: String?) { (self.name, self.text) = (name, text) }
    }

    public var modelName: String
    public var modelVersion: Int
    /// The alias that chose the version. Each update reads it again.
    public var modelAlias: String?
    public var runtime: Runtime
    public var instances = 1
    public var script: Script?
    public var transformer: Script?
    public var image: String?
    public var python: String?
    public var packages: [String]?
    public var environment: [String: String]?
    public var resources: InstanceResources?
    public var port: UInt16?
    /// The SHA-256 digests of the keys that may request predictions. Nil allows everyone.
    public var keyDigests: [String]?

    public init(model: Reference, runtime: Runtime) {
        (modelName, modelVersion, self.runtime) = (model.name, model.version ?? 1, runtime)
    }

    public var model: Reference { Reference(modelName, version: modelVersion) }

    func check() throws(HopsError) {
        let instancesMax = runtime == .local ? 32 : 1000
        guard (1...instancesMax).contains(instances) else {
            throw HopsError(.invalid, "invalid number of instances \(instances)", hint: "use 1 to \(instancesMax)")
        }
        guard port != 0 else { throw HopsError(.invalid, "invalid port 0", hint: "use 1 to 65535") }
        guard (1...100).contains(keyDigests?.count ?? 1) else {
            throw HopsError(.invalid, "a deployment can have 1 to 100 keys")
        }
        guard image == nil || runtime == .cluster else {
            throw HopsError(
                .invalid, "--image needs a store on a Hivemind cluster",
                hint: "run `hops setup`, or choose the Python for local processes with --python")
        }
        for file in [script, transformer] where file?.text?.utf8.count ?? 0 > Script.bytesMax {
            throw HopsError(.invalid, "a script is larger than 256 KiB", hint: "make it a file of the model")
        }
    }
}

/// The limits of one instance.
public struct InstanceResources: Codable, Hashable, Sendable, CustomStringConvertible {
    public var cpuMillis: Int?
    public var memoryBytes: Int64?
    public var gpus: Int?

    /// Parses `cpu=0.5,memory=1g,gpus=1`.
    public init(parsing texts: [String]) throws(HopsError) {
        for item in texts.flatMap({ $0.splitOutsideBrackets(at: ",") }) {
            let pair = item.lowercased().splitOutsideBrackets(at: "=")
            let text = pair.count == 2 ? pair[1] : ""
            let digits = text.prefix { $0.isNumber || $0 == "." }
            let (number, unit) = (Double(digits) ?? 0, String(text.dropFirst(digits.count)))
            let shifts = ["k": 10, "m": 20, "g": 30, "t": 40]
            let shift = ["", "b", "i", "ib"].contains(String(unit.dropFirst())) ? shifts[String(unit.prefix(1))] : nil
            let (millis, bytes) = (number * (unit == "m" ? 1 : 1000), number * Double(1 << (shift ?? 0)))
            switch pair[0] {
            case "cpu" where cpuMillis == nil && ["", "m"].contains(unit) && (1...1e7).contains(millis):
                cpuMillis = Int(millis.rounded())
            case "memory" where memoryBytes == nil && (unit.isEmpty || shift != nil) && (1e6...1e15).contains(bytes):
                memoryBytes = Int64(bytes)
            case "gpu" where gpus == nil && (1...64).contains(Int(text) ?? 0),
                "gpus" where gpus == nil && (1...64).contains(Int(text) ?? 0):
                gpus = Int(text)
            default:
                throw HopsError(
                    .invalid, "invalid or repeated resource `\(item)`", hint: "write \"cpu=0.5,memory=1g,gpus=1\"")
            }
        }
    }

    public var description: String {
        let parts: [String?] = [
            cpuMillis.map { "cpu=\($0)m" }, memoryBytes.map { "memory=\($0 >> 20)Mi" }, gpus.map { "gpus=\($0)" },
        ]
        return parts.compactMap { $0 }.joined(separator: ",")
    }
}
