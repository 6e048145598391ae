// SPDX-License-Identifier: Apache-2.0
package import Model

/// The bucket that holds base backups and the write-ahead log (WAL).
package struct DatabaseRepository: Hashable, Codable, Sendable {
    /// `s3://BUCKET/PREFIX`
    package var url: String
    package var bucket: BucketAccess
    /// PEM certificates to trust instead of the public authorities.
    package var authority: String?

    package init(url: String, bucket: BucketAccess, authority: String?) {
        (self.url, self.bucket, self.authority) = (url, bucket, authority)
    }

    package func validated() throws(Problem) -> DatabaseRepository {
        let place: BucketPlace = try BucketPlace(url)
        if let endpoint = try bucket.validated().endpoint {
            let host: BucketHost = try BucketHost(endpoint)
            guard host.path.isEmpty, !host.authority.dropFirst().contains("{") else {
                throw Problem(
                    .badRequest, "database backups do not support the endpoint \(Validation.shown(endpoint))",
                    hint: "use a URL without a path, and put {bucket} only at the start of the host name")
            }
            guard !["127.", "[::1]", "localhost:"].contains(where: (host.authority + ":").hasPrefix) else {
                throw Problem(
                    .badRequest,
                    "the database's containers cannot reach \(Validation.shown(endpoint)), a loopback address",
                    hint: "use an address or a name that containers can reach")
            }
        }
        if let authority,
            authority.utf8.count > 16_384 || !authority.contains("-----BEGIN CERTIFICATE-----")
                || authority.contains("PRIVATE KEY")
        {
            throw Problem(.badRequest, "invalid CA file", hint: "use up to 16 KiB of PEM certificates, without keys")
        }
        return DatabaseRepository(url: place.description, bucket: bucket, authority: authority)
    }
}

package struct DatabaseBackupRule: Hashable, Codable, Sendable {
    package var repository: DatabaseRepository
    /// The time between full backups.
    package var everySeconds: Int64
    /// The number of full backups that are kept, with their WAL.
    package var keep: Int
}

/// Nil keeps the current setting.
package struct DatabaseBackupRequest: Hashable, Codable, Sendable {
    package var repository: DatabaseRepository?
    package var everySeconds: Int64?
    package var keep: Int?

    package init(repository: DatabaseRepository?, everySeconds: Int64?, keep: Int?) {
        (self.repository, self.everySeconds, self.keep) = (repository, everySeconds, keep)
    }

    package func rule(replacing old: DatabaseBackupRule?) throws(Problem) -> DatabaseBackupRule {
        guard let chosen = try repository?.validated() ?? old?.repository else {
            throw Problem(
                .badRequest, "the database has no backup destination",
                hint: "add --to s3://BUCKET/PREFIX --credentials SECRET")
        }
        let rule: DatabaseBackupRule = DatabaseBackupRule(
            repository: chosen, everySeconds: everySeconds ?? old?.everySeconds ?? 86_400, keep: keep ?? old?.keep ?? 7)
        guard (60...31_622_400).contains(rule.everySeconds), (1...1_000).contains(rule.keep) else {
            throw Problem(
                .badRequest, "the backup interval or count is out of range",
                hint: "use --every from one minute to one year, and --keep from 1 to 1000")
        }
        return rule
    }
}

package struct DatabaseRestoreRequest: Hashable, Codable, Sendable {
    /// RFC 3339, or as PostgreSQL prints it; nil for the end of the archived WAL.
    package var toTime: String?
    /// Nil for the database's own.
    package var repository: DatabaseRepository?
    /// The name of the database that wrote the backups; nil for this one.
    package var source: String?

    package init(toTime: String?, repository: DatabaseRepository?, source: String?) {
        (self.toTime, self.repository, self.source) = (toTime, repository, source)
    }

    /// Since 1970. Commits have this resolution, so milliseconds would not do. A time without a zone is UTC.
    package func microseconds() throws(Problem) -> Int64? {
        guard let toTime else { return nil }
        let start: String = "\(toTime.prefix(10))T\(toTime.dropFirst(11).prefix(8))"
        let rest: Substring = toTime.dropFirst(19)
        let fraction: Substring = rest.first == "." ? rest.dropFirst().prefix { $0.isASCII && $0.isNumber } : ""
        var zone: String = String(rest.dropFirst(fraction.isEmpty ? 0 : fraction.count + 1)).filter {
            $0 != " " && $0 != ":"
        }
        if ["", "Z", "z", "UTC"].contains(zone) { zone = "+00" }
        if zone.count == 3 { zone += "00" }
        // The comparison rejects days that the month does not have.
        guard Timestamp("\(start)Z")?.description == "\(start).000Z", zone.count == 5,
            zone.first == "+" || zone.first == "-",
            let time = Timestamp("\(start)\(zone.prefix(3)):\(zone.suffix(2))"), time.milliseconds > 0,
            let part = Int64("\(fraction)000000".prefix(6))
        else {
            throw Problem(
                .badRequest, "invalid time \(Validation.shown(toTime))", hint: "use a time such as 2026-03-01T14:30:00Z"
            )
        }
        return time.milliseconds * 1_000 + part
    }
}

package struct DatabaseBackupFile: Hashable, Codable, Sendable {
    package var name: String
    /// `full` or `incr`.
    package var type: String
    package var finishedAt: Timestamp
    package var sizeBytes: Int64
}
