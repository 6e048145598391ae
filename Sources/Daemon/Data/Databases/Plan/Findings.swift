// SPDX-License-Identifier: Apache-2.0
internal import FeatureAPI
package import Model

extension ReplicaHeartbeat {
    /// Something that a replica has learned from PostgreSQL. `replica/health.py` writes the text.
    package struct Finding: Hashable, Codable, Sendable {
        /// A string, so that the kinds of later tools do not fail a heartbeat.
        package var kind: String
        package var text: String
    }
}

extension Reason {
    fileprivate static let settingSubject: String = "setting"

    /// A pending or rejected setting does not make a database less healthy.
    package var isAboutDatabaseSetting: Bool { subject == Self.settingSubject }
}

extension RolePlan {
    /// The promises that the database does not keep although its replicas run.
    func brokenPromises(_ view: DatabaseView) -> [Reason] {
        let logs: String = "check the logs: \(view.logsCommand(of: view.primary ?? view.name))"
        var reasons: [Reason] = findings(of: "commits", view).map {
            Reason(
                .waiting, "a failover can lose acknowledged commits: \($0.text)",
                hint: $0.text.hasPrefix("synchronous_commit")
                    ? "reset it with ALTER ROLE or ALTER DATABASE; a single transaction can still use SET LOCAL" : logs)
        }
        let backupFault: String? = primary?.report?.backupFault ?? findings(of: "archive", view).first?.text
        if state.hasBackups, let backupFault {
            reasons.append(
                Reason(
                    .volumeFailed, "backups fail: \(backupFault)",
                    hint: "check the bucket and its keys; the database keeps trying"))
        }
        reasons += findings(of: "connections", view).map {
            Reason(
                .waiting, "the connections of \($0.replicas) are used up: \($0.text)",
                hint: "use a connection pool, or raise max_connections; "
                    + "apps with the secret \(view.name).app-url leave the reserved connections free")
        }
        return reasons
            + findings(of: "unknown", view).map {
                Reason(.waiting, "cannot check the health of \($0.replicas): \($0.text)", hint: logs)
            }
    }

    /// The settings that are not in effect on every replica.
    func unappliedSettings(_ view: DatabaseView) -> [Reason] {
        let restart: FixAction = FixAction(.appRestart, view.serviceKey)
        let hints: [(kind: String, hint: Hint?)] = [
            ("rejected", "remove the setting, or correct it"),
            ("pending", "run `\(restart)`; the replicas restart one at a time"), ("waiting", nil),
        ]
        return hints.flatMap { kind, hint in
            findings(of: kind, view).map {
                Reason(.waiting, "\($0.text) (\($0.replicas))", advice: hint, subject: Reason.settingSubject)
            }
        }
    }

    /// Each text once, with the names of the replicas that report it.
    private func findings(of kind: String, _ view: DatabaseView) -> [(text: String, replicas: String)] {
        var (texts, names): ([String], [String: [String]]) = ([], [:])
        for member in members where !member.replica.isSurplus {
            for finding in member.report?.findings ?? [] where finding.kind == kind {
                if names[finding.text] == nil { texts.append(finding.text) }
                names[finding.text, default: []].append("`\(view.memberName(member.number))`")
            }
        }
        return texts.map { ($0, names[$0, default: []].joined(separator: ", ")) }
    }
}

extension RolePlan.Member {
    /// A replica that does not report may return with the tools of its task.
    var hasOldTools: Bool { report.map { $0.tools == nil } ?? replica.isOutdated }
}
