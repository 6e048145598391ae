// SPDX-License-Identifier: Apache-2.0
package import Model

/// The state of an image, according to its last scan.
package struct ImageScan: Hashable, Codable, Sendable {
    package enum Status: String, Hashable, Codable, Sendable, CaseIterable {
        /// A current database lists no vulnerability of the image.
        case clean
        case vulnerable
        /// The database of the last scan is older than the limit, so findings may be missing.
        case outdated
        /// The last attempt failed. `result` is from an earlier one.
        case failed
        /// There is no scan, or the scanner recognised no packages.
        case unscanned
    }

    /// With registry and tag.
    package var image: String
    /// Nil for a tag that a schedule resolves at each run.
    package var digest: String?
    /// The namespace that owns the image; nil for the cluster.
    package var owner: String?
    /// Only `clean` means that it has no known vulnerabilities.
    package var status: Status
    /// Such as `app shop/web`.
    package var usedBy: [String] = []
    package var attemptedAt: Timestamp?
    package var error: String?
    package var result: ScanResult?
    /// Not in lists. The most severe first, and at most `ScanFinding.countMax`.
    package var findings: [ScanFinding]?

    package init(image: String, digest: String?, owner: String?, status: Status) {
        self.image = image
        self.digest = digest
        self.owner = owner
        self.status = status
    }
}

/// The summary of a scan that succeeded.
package struct ScanResult: Hashable, Codable, Sendable {
    package var scannedAt: Timestamp
    package var databaseUpdatedAt: Timestamp
    /// Such as `debian 12.5`.
    package var os: String?
    /// The number of packages that the scanner recognised.
    package var packages: Int = 0
    package var counts: SeverityCounts = SeverityCounts()
    /// The findings that have a fixed version.
    package var fixable: SeverityCounts = SeverityCounts()

    package init(scannedAt: Timestamp, databaseUpdatedAt: Timestamp) {
        self.scannedAt = scannedAt
        self.databaseUpdatedAt = databaseUpdatedAt
    }

    /// The scanner recognised nothing, so the lack of findings proves nothing.
    package var isEmpty: Bool { packages == 0 && counts.text() == nil }

    /// - Parameter settings: nil for the defaults.
    package func isOutdated(_ settings: ScannerSettings?, now: Timestamp) -> Bool {
        now - databaseUpdatedAt > (settings ?? ScannerSettings()).databaseAgeMilliseconds
    }
}

/// One vulnerability of one package.
package struct ScanFinding: Hashable, Codable, Sendable {
    package static let countMax: Int = 500

    package var id: String
    package var severity: ScanSeverity
    package var packageName: String
    package var installedVersion: String
    package var fixedVersion: String?
    package var title: String?

    package init(id: String, severity: ScanSeverity, packageName: String, installedVersion: String) {
        self.id = id
        self.severity = severity
        self.packageName = packageName
        self.installedVersion = installedVersion
    }
}

/// In ascending order.
package enum ScanSeverity: String, Hashable, Codable, Sendable, CaseIterable {
    case unknown, low, medium, high, critical

    package var rank: Int { Self.allCases.firstIndex(of: self) ?? 0 }
}

package struct SeverityCounts: Hashable, Codable, Sendable {
    package var critical: Int = 0
    package var high: Int = 0
    package var medium: Int = 0
    package var low: Int = 0
    package var unknown: Int = 0

    package init() {}

    package subscript(severity: ScanSeverity) -> Int {
        get {
            switch severity {
            case .critical: critical
            case .high: high
            case .medium: medium
            case .low: low
            case .unknown: unknown
            }
        }
        set {
            switch severity {
            case .critical: critical = newValue
            case .high: high = newValue
            case .medium: medium = newValue
            case .low: low = newValue
            case .unknown: unknown = newValue
            }
        }
    }

    /// The findings of this severity or higher, such as `1 critical, 2 high`; nil if there are none.
    package func text(from lowest: ScanSeverity = .unknown) -> String? {
        let found: [ScanSeverity] = ScanSeverity.allCases.filter { $0.rank >= lowest.rank && self[$0] > 0 }
        let parts: [String] = found.reversed().map { "\(self[$0]) \($0.rawValue)" }
        return parts.isEmpty ? nil : parts.joined(separator: ", ")
    }
}

/// What the state stores about the scans of one digest. The findings are in a record of their own.
package struct ScanRecord: Hashable, Codable, Sendable {

    package var image: String
    package var digest: String
    package var owner: String?
    /// The namespaces that requested a scan. Their tokens may read the result.
    package var namespaces: [String] = []
    package var attemptedAt: Timestamp
    package var error: String?
    package var result: ScanResult?

    package init(image: String, digest: String, owner: String?, attemptedAt: Timestamp) {
        self.image = image
        self.digest = digest
        self.owner = owner
        self.attemptedAt = attemptedAt
    }

    package var name: String { Self.name(digest: digest, owner: owner) }

    package static func name(digest: String, owner: String?) -> String {
        ScopedName(owner: owner, name: digest).description
    }
}
