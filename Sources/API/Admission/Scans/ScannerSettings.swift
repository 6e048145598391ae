// SPDX-License-Identifier: Apache-2.0
package import Model

/// How the cluster scans images. A nil field has its default.
package struct ScannerSettings: Hashable, Codable, Sendable {
    /// The namespace of the scanner's jobs and volumes.
    package static let namespace: String = "hivemind-scan"
    package static let defaultTag: String = "ghcr.io/aquasecurity/trivy:0.70.0"
    /// A tag can be moved to a malicious image, and the scanner receives private images.
    package static let defaultImage: String =
        defaultTag + "@sha256:be1190afcb28352bfddc4ddeb71470835d16462af68d310f9f4bca710961a41e"

    /// An image with `trivy` and `sh`.
    package var image: String?
    /// An OCI repository, `volume:NAME`, or a directory of the scanner image. Nil for Trivy's public repositories.
    package var database: String?
    /// The OCI repository of the index of Java archives.
    package var javaDatabase: String?
    /// A duration. A scan with an older database is outdated.
    package var maxDatabaseAge: String?
    /// A duration. Nil for no scheduled scans.
    package var every: String?
    /// A duration.
    package var timeout: String?
    /// The lowest severity that raises an alert.
    package var alertOn: ScanSeverity?
    package var memoryBytes: Int64?
    /// Environment variables of the scanner, as NAME=VALUE.
    package var environment: [String]?

    package init() {}

    package var databaseAgeMilliseconds: Int64 { Self.milliseconds(maxDatabaseAge) ?? 7 * 86_400_000 }
    package var everyMilliseconds: Int64? { Self.milliseconds(every) }
    package var timeoutMilliseconds: Int64 { Self.milliseconds(timeout) ?? 600_000 }

    /// The volume that holds an offline database.
    package var databaseVolume: String? {
        guard let database, database.hasPrefix("volume:") else { return nil }
        return String(database.dropFirst("volume:".count))
    }

    package var isOffline: Bool { databaseVolume != nil || database?.hasPrefix("/") == true }

    /// Old settings have the default without its digest. An offline scanner has no network, and its image may have
    /// been imported under that tag.
    package var pinnedImage: String {
        guard let image, image != Self.defaultTag || isOffline else { return Self.defaultImage }
        return image
    }

    /// The settings with their defaults filled in.
    /// - Throws: `badRequest` for the first invalid setting.
    package func validated() throws(Problem) -> ScannerSettings {
        var full: ScannerSettings = self
        full.image = pinnedImage
        full.maxDatabaseAge = maxDatabaseAge ?? "7d"
        full.timeout = timeout ?? "10m"
        full.alertOn = alertOn ?? .high
        full.memoryBytes = memoryBytes ?? (2 << 30)
        try Problem.at("image", Validation.image(image ?? Self.defaultImage))
        try Self.check("max_database_age", maxDatabaseAge, from: "1s", to: "3650d")
        try Self.check("every", every, from: "5s", to: "365d")
        try Self.check("timeout", timeout, from: "1s", to: "25m")
        if let memoryBytes, memoryBytes < (64 << 20) {
            throw Self.invalid("the memory limit must be at least 64 MiB").at("memory_bytes")
        }
        if let volume = databaseVolume { try Problem.at("database", Validation.name(volume, kind: "volume")) }
        for source in [database, javaDatabase] {
            guard let source else { continue }
            let isWord: Bool = source.utf8.allSatisfy { $0 > 32 && $0 < 127 }
            guard isWord, (1...512).contains(source.utf8.count), !source.contains("://") else {
                throw Self.invalid(
                    "invalid database \(Validation.shown(source)): expected a repository such as "
                        + "registry.example/trivy-db:2, volume:NAME, or a directory of the scanner image"
                ).at(source == database ? "database" : "java_database")
            }
        }
        if javaDatabase != nil, isOffline {
            throw Self.invalid("an offline database has its Java index in the directory `java-db`, not in a repository")
                .at("java_database")
        }
        let variables: [String] = environment ?? []
        let areValid: Bool = variables.allSatisfy { text in
            let name: Substring = text.prefix { $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "_") }
            let hasValue: Bool = text.dropFirst(name.count).first == "="
            return !name.isEmpty && hasValue && text.utf8.count <= 4_096 && !text.utf8.contains(0)
        }
        guard areValid, variables.count <= 50 else {
            throw Self.invalid("the environment takes at most 50 variables, each as NAME=VALUE").at("environment")
        }
        return full
    }

    private static func milliseconds(_ text: String?) -> Int64? {
        guard let text else { return nil }
        return try? DurationText.milliseconds(text)
    }

    private static func check(_ key: String, _ text: String?, from low: String, to high: String) throws(Problem) {
        guard text != nil else { return }
        let value: Int64 = milliseconds(text) ?? -1
        guard value >= (milliseconds(low) ?? 0), value <= (milliseconds(high) ?? 0) else {
            throw invalid("`\(key)` must be a duration from \(low) to \(high)").at(key)
        }
    }

    private static func invalid(_ message: String) -> Problem {
        Problem(.badRequest, message, hint: "see `hivemind image scanner set --help`")
    }
}
