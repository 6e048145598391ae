// SPDX-License-Identifier: Apache-2.0

/// What models are called: `Qwen/Qwen3-0.6B` on their hub, `qwen3-0-6b` here.
public enum HubModelName {
    public static let standardRevision = "main"
    /// With `model-` before it and a number behind, it is the name of a volume.
    public static let nameBytesMax = 30
    private static let partBytesMax = 96

    /// - Throws: `badRequest` for what is neither `owner/name` nor a single name.
    public static func check(_ id: String) throws(Problem) {
        let parts = id.split(separator: "/", omittingEmptySubsequences: false)
        guard (1...2).contains(parts.count), parts.allSatisfy(isPart) else {
            throw Problem(
                .badRequest, "invalid model ID \(Validation.shown(id))",
                hint: "use the hub's OWNER/NAME, such as Qwen/Qwen3-0.6B")
        }
    }

    private static func isPart(_ part: Substring) -> Bool {
        (1...partBytesMax).contains(part.utf8.count) && !part.hasPrefix(".") && !part.contains("..")
            && part.unicodeScalars.allSatisfy {
                switch $0 {
                case "a"..."z", "A"..."Z", "0"..."9", ".", "_", "-": true
                default: false
                }
            }
    }

    /// A branch, a tag or a commit.
    public static func check(revision: String) throws(Problem) {
        let isPlain = revision.utf8.allSatisfy { $0 > 32 && $0 < 127 }
        guard (1...200).contains(revision.utf8.count), isPlain, !revision.contains("..") else {
            throw Problem(
                .badRequest, "invalid revision \(Validation.shown(revision))",
                hint: "specify a branch, a tag or a commit of the model")
        }
    }

    /// What a model is called here when nobody says it.
    public static func short(_ id: String) -> String {
        let last = id.split(separator: "/").last ?? ""
        let words = last.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }
        let name = words.joined(separator: "-").prefix(nameBytesMax)
        let trimmed = name.hasSuffix("-") ? name.dropLast() : name
        return trimmed.isEmpty ? "model" : String(trimmed)
    }

    /// - Throws: `invalidName`.
    public static func check(name: String) throws(Problem) {
        try Validation.name(name, kind: "model")
        guard name.utf8.count <= nameBytesMax else {
            throw Problem(
                .invalidName, "model name \(Validation.shown(name)) has more than \(nameBytesMax) characters",
                hint: "choose a shorter one with --name")
        }
    }

    /// One is called like the model; of several each has its number, as `--volume 'model-NAME-{replica}:/model'` wants them.
    public static func volumes(of name: String, count: Int) -> [String] {
        count == 1 ? ["model-\(name)"] : (1...max(1, count)).map { "model-\(name)-\($0)" }
    }
}
