// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import FoundationEssentials
internal import Model

/// Reads what Trivy prints. The image under scan controls much of that text, so it is shortened and cleaned. Pure.
enum TrivyOutput {
    private struct Report: Decodable {
        struct Details: Decodable { var OS: System? }
        struct System: Decodable {
            var Family: String?
            var Name: String?
            var EOSL: Bool?
        }
        struct Target: Decodable {
            var Packages: [Ignored]?
            var Vulnerabilities: [Vulnerability]?
        }
        struct Ignored: Decodable {}
        struct Vulnerability: Decodable {
            var VulnerabilityID: String
            var PkgName: String?
            var InstalledVersion: String?
            var FixedVersion: String?
            var Severity: String?
            var Title: String?
        }

        var SchemaVersion: Int
        var ArtifactType: String
        var Metadata: Details?
        var Results: [Target]?
    }

    private struct Database: Decodable { var UpdatedAt: Timestamp }

    private struct SBOM: Decodable {
        var bomFormat: String?
        var spdxVersion: String?
    }

    /// - Parameter metadata: the database's `metadata.json`.
    static func scan(_ bytes: [UInt8], metadata: [UInt8], now: Timestamp) throws(Problem) -> (ScanResult, [ScanFinding])
    {
        guard let report = try? JSON.decodeExact(Report.self, from: Data(bytes)), report.SchemaVersion == 2 else {
            throw garbage("a Trivy report")
        }
        // A date in the future would keep the database current for too long.
        guard let database = try? JSON.decodeExact(Database.self, from: Data(metadata)),
            database.UpdatedAt <= now + 86_400_000
        else {
            throw Problem(
                .runtimeUnavailable, "the age of the vulnerability database is unknown",
                hint: "check `UpdatedAt` in its metadata.json, and the clock of this node")
        }
        var result: ScanResult = ScanResult(scannedAt: now, databaseUpdatedAt: database.UpdatedAt)
        if let system = report.Metadata?.OS, let family = system.Family {
            result.os = clean("\(family) \(system.Name ?? "")", 60) + (system.EOSL == true ? " (end of support)" : "")
        }
        var findings: Set<ScanFinding> = []
        for target in report.Results ?? [] {
            result.packages += target.Packages?.count ?? 0
            for item in target.Vulnerabilities ?? [] { findings.insert(finding(item)) }
        }
        for finding in findings {
            result.counts[finding.severity] += 1
            if finding.fixedVersion != nil { result.fixable[finding.severity] += 1 }
        }
        let sorted: [ScanFinding] = findings.sorted { one, other in
            guard one.severity == other.severity else { return one.severity.rank > other.severity.rank }
            return (one.packageName, one.id, one.installedVersion)
                < (other.packageName, other.id, other.installedVersion)
        }
        return (result, Array(sorted.prefix(ScanFinding.countMax)))
    }

    static func check(sbom bytes: [UInt8], _ format: SBOMRequest.Format) throws(Problem) {
        let document: SBOM? = try? JSON.decodeExact(SBOM.self, from: Data(bytes))
        let isValid: Bool = format == .cyclonedx ? document?.bomFormat == "CycloneDX" : document?.spdxVersion != nil
        guard isValid else { throw garbage("an SBOM in the format \(format.rawValue)") }
    }

    /// The part of the scanner's log that explains a failure, without Trivy's time stamp.
    static func cause(inLog bytes: [UInt8]) -> String {
        let lines: [Substring] = String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline)
        guard let fatal = lines.lastIndex(where: { $0.contains("\tFATAL\t") }) else {
            return clean(String(lines.first { $0.hasPrefix("panic:") } ?? lines.last ?? ""), 400)
        }
        let words: [Substring] = lines[fatal...].flatMap { $0.split(whereSeparator: \.isWhitespace) }
        let text: String = words.drop { $0 != "FATAL" }.dropFirst().joined(separator: " ")
        // Trivy puts the cause at the end of a long chain.
        return text.count > 400 ? "..." + clean(String(text.suffix(400)), 400) : clean(text, 400)
    }

    private static func finding(_ item: Report.Vulnerability) -> ScanFinding {
        var finding: ScanFinding = ScanFinding(
            id: clean(item.VulnerabilityID, 60),
            severity: ScanSeverity(rawValue: (item.Severity ?? "").lowercased()) ?? .unknown,
            packageName: clean(item.PkgName ?? "", 120), installedVersion: clean(item.InstalledVersion ?? "", 60))
        if let fixed = item.FixedVersion, !fixed.isEmpty { finding.fixedVersion = clean(fixed, 60) }
        finding.title = item.Title.map { clean($0, 100) }
        return finding
    }

    private static func clean(_ text: String, _ countMax: Int) -> String {
        var kept: String.UnicodeScalarView = String.UnicodeScalarView()
        for scalar in text.unicodeScalars.prefix(countMax) {
            kept.append([.control, .format].contains(scalar.properties.generalCategory) ? " " : scalar)
        }
        return String(kept)
    }

    private static func garbage(_ expected: String) -> Problem {
        Problem(
            .runtimeUnavailable, "the scanner's output is not \(expected)",
            hint: "check the scanner image: hivemind image scanner info")
    }
}
