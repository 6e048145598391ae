// SPDX-License-Identifier: Apache-2.0
internal import Idioms
package import Model

/// The parameters that a database cannot run with. `replica/configuration.py` applies the same rules to PostgreSQL's files.
package enum DatabaseSettings {
    private static let on: Set<String> = ["on", "true", "yes", "1", "t", "y"]
    private static let allowed: [String: Set<String>] = [
        "archive_command": [], "archive_library": [], "archive_mode": [], "cluster_name": [], "data_directory": [],
        "hba_file": [], "hot_standby": on, "listen_addresses": ["*", "0.0.0.0"], "port": ["5432"],
        "primary_conninfo": [""], "primary_slot_name": [""], "synchronous_standby_names": [],
        "unix_socket_directories": ["/var/run/postgresql", "/tmp"],
        "wal_level": ["replica", "logical", "hot_standby", "archive"], "wal_log_hints": on,
    ]
    private static let minimums: [String: Int] = [
        "max_connections": 10, "max_replication_slots": 4, "max_wal_senders": 3,
    ]

    /// - Parameter present: the command that runs. Earlier releases ignored some settings, so those in it stay accepted.
    package static func check(_ command: [String]?, present: [String]?) throws(Problem) {
        let known: [String: String] = parameters(in: present ?? [])
        for (name, value) in parameters(in: command ?? []).sorted(on: \.key) where known[name] != value {
            let subject: String = "a database cannot run with \(Validation.shown("\(name)=\(value)"))"
            if let least = minimums[name], let number = Int(value), number < least {
                throw Problem(.invalidSpec, "\(subject): replication needs more", hint: "use at least \(least)").at(
                    "settings")
            }
            if name.hasPrefix("recovery_target") || allowed[name]?.contains(value.lowercased()) == false {
                throw Problem(
                    .invalidSpec, "\(subject): the parameter is managed by Hivemind",
                    hint: "remove it; replication and backups depend on it"
                ).at("settings")
            }
        }
    }

    /// The replica reports a command that it cannot read.
    private static func parameters(in command: [String]) -> [String: String] {
        let prefixes: [Substring: String] = ["-c": "", "--": "", "-N": "max_connections=", "-p": "port="]
        var (words, found): (ArraySlice<String>, [String: String]) = (command[...], [:])
        while let word = words.popFirst() {
            guard let prefix = prefixes[word.prefix(2)] else { continue }
            let text: String = prefix + (word.count > 2 ? String(word.dropFirst(2)) : words.popFirst() ?? "")
            let parts: [Substring] = text.parts(between: "=", maxSplits: 1)
            guard parts.count == 2 else { continue }
            found[String(parts[0].lowercased().map { $0 == "-" ? "_" : $0 })] = String(parts[1])
        }
        return found
    }
}
