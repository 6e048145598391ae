// SPDX-License-Identifier: Apache-2.0
internal import Foundation

/// The data and replies of released programs: `Tests/Released/VERSION`, recorded with `Tests/Released/record`.
public enum Released {
    /// Every version there is a record of, oldest first.
    public static let versions = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0"]

    /// The releases that have recorded this file.
    public static func versions(with name: String) -> [String] {
        versions.filter { FileManager.default.fileExists(atPath: file($0, name)) }
    }

    public static func directory(_ version: String) -> String { "\(Repository.root)/Tests/Released/\(version)" }

    public static func file(_ version: String, _ name: String) -> String { "\(directory(version))/\(name)" }

    /// The data directory `alpha` of a node whose cluster had another one for a while, its `backup`, and the contexts of a
    /// person in `.config/hivemind`.
    public static func withData<Result>(
        of version: String, isolation: isolated (any Actor)? = #isolation,
        _ body: (TemporaryDirectory) async throws -> Result
    ) async throws -> Result {
        try await withArchive("data", of: version, body)
    }

    /// The contents of the release's `NAME.tar.xz`.
    public static func withArchive<Result>(
        _ name: String, of version: String, isolation: isolated (any Actor)? = #isolation,
        _ body: (TemporaryDirectory) async throws -> Result
    ) async throws -> Result {
        let directory = try TemporaryDirectory("released")
        defer { directory.remove() }
        try await Shell.run(["tar", "-xJf", file(version, "\(name).tar.xz"), "-C", directory.path]).checked()
        return try await body(directory)
    }

    // MARK: - Programs

    /// A folder with a folder `VERSION` for each release, which has its programs as they are or with `.xz`.
    private static let programs: String? = Host.environment("HIVEMIND_RELEASED")

    public static let needsPrograms =
        "needs the released programs: HIVEMIND_RELEASED=DIR with DIR/VERSION/hivemind for \(versions.joined(separator: ", "))"
    public static var hasPrograms: Bool {
        programs.map { directory in
            versions.allSatisfy { version in
                ["", ".xz"].contains { FileManager.default.fileExists(atPath: "\(directory)/\(version)/hivemind\($0)") }
            }
        } ?? false
    }

    /// The path of `hivemind`, unpacked beside the built programs the first time.
    public static func program(_ version: String) async throws -> String {
        guard let programs else { throw TestFailure(needsPrograms) }
        let place = "\(programs)/\(version)"
        if FileManager.default.isExecutableFile(atPath: "\(place)/hivemind") { return "\(place)/hivemind" }
        let kept = "\(URL(fileURLWithPath: Repository.binary).deletingLastPathComponent().path)/released-\(version)"
        if !FileManager.default.fileExists(atPath: kept) {
            // Tests may unpack the same release concurrently: the first one wins.
            let new = "\(kept).\(UUID().uuidString)"
            try await Shell.run(
                [
                    "sh", "-ec",
                    """
                    mkdir -p "$2"
                    for file in "$1"/*.xz; do xz -dc "$file" >"$2/$(basename "$file" .xz)"; done
                    chmod 755 "$2"/*
                    mv -T "$2" "$3" 2>/dev/null || rm -r "$2"
                    """, "sh", place, new, kept,
                ]
            ).checked()
        }
        return "\(kept)/hivemind"
    }
}
