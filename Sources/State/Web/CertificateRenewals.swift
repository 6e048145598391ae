// SPDX-License-Identifier: Apache-2.0
internal import GRDB
internal import Model

/// Unfinished ACME orders, and the renewal times that the certificate authority suggests.
enum WebRenewalTable {
    static let statements = """
        CREATE TABLE IF NOT EXISTS web_certificate_renewals (
            name TEXT PRIMARY KEY,
            sealed_order TEXT,
            renew_at INTEGER,
            check_at INTEGER
        ) STRICT, WITHOUT ROWID;
        """

    static let tables = [("web_certificate_renewals", "name")]
}

extension Applier {
    func putRenewal(of row: WebCertificateRow) throws {
        guard row.sealedOrder != nil || row.renewAt != nil || row.renewalCheckAt != nil else {
            return try db.run("DELETE FROM web_certificate_renewals WHERE name = ?", [row.name])
        }
        try db.run(
            "INSERT OR REPLACE INTO web_certificate_renewals VALUES (?, ?, ?, ?)",
            [row.name, row.sealedOrder, row.renewAt?.milliseconds, row.renewalCheckAt?.milliseconds])
    }

    func deleteOrphanedRenewals() throws {
        try db.run("DELETE FROM web_certificate_renewals WHERE name NOT IN (SELECT name FROM web_certificates)")
    }

    /// Keeps the ACME account unless the new settings cannot use it: authorities limit new accounts, and CAA records can pin one.
    func updateACMEAccount(from old: ACMESettings?, to new: ACMESettings?) throws {
        let deletion = "DELETE FROM web_certificates WHERE source = 'account'"
        guard let new else {
            // This is the way to replace an account that the authority has deactivated.
            return try db.run("\(deletion) AND fault IS NOT NULL")
        }
        guard let old else {
            // The proxies stopped answering challenges while ACME was off. The first order waits until they answer again.
            return try db.run(
                "UPDATE web_certificates SET tried_at = ? WHERE source = 'account'", [now.milliseconds])
        }
        let isOtherAuthority = old.directory != new.directory
        // An account is bound to its external account when it is created.
        let isOtherBinding = new.eabKeyId != nil && new.eabKeyId != old.eabKeyId
        if isOtherAuthority || isOtherBinding {
            try db.run(deletion)
            try db.run("DELETE FROM web_certificate_renewals")
        }
    }
}
