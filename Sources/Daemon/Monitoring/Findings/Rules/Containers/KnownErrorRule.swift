// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Store

/// The program logs an error of a common server or library, whose cause and fix are known.
enum KnownErrorRule {
    struct Entry: Sendable {
        enum Source { case anyProgram, databaseClient, crash }

        var source: Source
        /// In lower case.
        var phrases: [String]
        var cause: String
        var fix: String
        var releaseCommandFix: String?
    }

    static let code: String = "logged_error"
    /// A database also logs the mistakes of its clients, and of scanners.
    private static let databasePorts: Set<UInt16> = [1433, 3306, 5432, 6379, 6432, 27017]

    /// The first match counts.
    static let entries: [Entry] = [
        Entry(
            source: .anyProgram, phrases: ["certificate has expired", "cert_has_expired"],
            cause: "a server that it calls has an expired TLS certificate",
            fix: "renew that certificate, or correct the node's clock"),
        Entry(
            source: .anyProgram,
            phrases: [
                "unable to get local issuer", "certificate signed by unknown", "unable to verify the first certificate",
                "pkix path building", "self-signed certificate in", "failed: self-signed certificate",
                "problem: self-signed certificate", "error setting certificate",
            ], cause: "it does not trust the TLS certificate of a server that it calls",
            fix: "install `ca-certificates` in the image, or mount the server's CA and name it in SSL_CERT_FILE"),
        Entry(
            source: .databaseClient, phrases: ["wrongpass", "noauth authentication"],
            cause: "its Redis or Valkey rejects its login",
            fix: "give it the server's password (`requirepass`), as in `redis://:PASSWORD@HOST`"),
        Entry(
            source: .databaseClient, phrases: ["password authentication failed", "access denied for user"],
            cause: "its database rejects its login",
            fix:
                "use the password that the database has; most images keep the one from their first start, so a changed "
                + "variable also needs `ALTER USER`"),
        Entry(
            source: .databaseClient, phrases: ["\" does not exist", "unknown database '", "no such table"],
            cause: "its database lacks a table, column, user or database that it needs",
            fix: "run the app's migrations, for example as a release command, or correct the name",
            releaseCommandFix: "correct the migration, or the name of its database"),
        Entry(
            source: .databaseClient,
            phrases: [
                "too many clients already", "'too many connections", "remaining connection slots",
                "max number of clients reached",
            ], cause: "its database has no free connection",
            fix: "make the connection pools smaller, or raise the database's limit"),
        Entry(
            source: .databaseClient, phrases: ["oom command not allowed"],
            cause: "its Redis or Valkey has reached `maxmemory` and rejects writes",
            fix: "raise `maxmemory`, or set `maxmemory-policy allkeys-lru` for a cache"),
        Entry(
            source: .crash,
            phrases: [
                "database files are incompatible", "invalid mysql server downgrade", "invalid mysql server upgrade",
                "can't handle rdb format", "wrong mongod version", "invalid featurecompatibilityversion",
            ], cause: "its data was written by another version of the database",
            fix: "use the earlier image again; to change the version, dump the data with it and load the dump"),
        Entry(
            source: .crash, phrases: ["exists but is not empty", "data directory has files in it"],
            cause: "the database cannot create its data, because the directory contains other files",
            fix: "use a subdirectory of the volume, for example with PGDATA"),
        Entry(
            source: .crash,
            phrases: ["postmaster.pid\" already exists", "a server is already running", "unable to lock ./ibdata"],
            cause: "its data is locked by another replica, or by a file that an earlier run left",
            fix:
                "let only one replica use the volume; if none runs, delete the lock file"
        ),
        Entry(
            source: .crash, phrases: ["no module named", "cannot load such file", "cannot find package"],
            cause: "the program imports a module that it cannot find",
            fix: "install it in the image, or correct the working directory and the mounts"),
        Entry(
            source: .crash, phrases: ["address already in use", "address in use", "eaddrinuse"],
            cause: "its port is taken by another process in the same container, pod or host network",
            fix: "start the server only once, or give it another port"),
        Entry(
            source: .crash, phrases: ["cannot assign requested address", "eaddrnotavail"],
            cause: "it uses an IP address that the container does not have", fix: "make it listen on 0.0.0.0"),
        Entry(
            source: .crash, phrases: ["execution of the postgresql server is not", "run mysqld as root"],
            cause: "the database refuses to run as root", fix: "set its user with --user"),
        Entry(
            source: .crash, phrases: ["vm.max_map_count ["], cause: "the node's `vm.max_map_count` is too low for it",
            fix: "run `sudo sysctl -w vm.max_map_count=262144` on the node"),
        Entry(
            source: .anyProgram, phrases: ["limit for number of file watchers", "inotify watch limit"],
            cause: "it has reached the node's limit of watched files",
            fix: "run `sudo sysctl -w fs.inotify.max_user_watches=524288` on the node"),
    ]

    static func entry(for line: String) -> Entry? {
        let lower: String = line.lowercased()
        // Other programs also say that something in quotes does not exist.
        let isOfSQL: Bool = ["relation \"", "database \"", "role \"", "column \""].contains { lower.containsBytes($0) }
        return entries.first { $0.phrases.contains { lower.containsBytes($0) && (isOfSQL || $0.first != "\"") } }
    }

    static func find(_ task: ExaminedTask) -> Finding? {
        let ports: [UInt16] = task.facts.sockets(of: task.row)?.listeners.map(\.port.number) ?? []
        let isDatabase: Bool = task.spec.operatorName != nil || ports.contains(where: databasePorts.contains)
        for error in task.errors where error.kind == .known && error.isOngoing {
            guard let entry = entry(for: error.line), entry.source != .crash || task.exitCode != nil,
                entry.source != .databaseClient || !isDatabase
            else { continue }
            // An empty password may be why a login is rejected.
            let empty: Finding? = entry.source == .databaseClient ? EmptyVariableRule.find(task) : nil
            let own: String? = ReleaseCommand.service(ofTask: task.row.service) == nil ? nil : entry.releaseCommandFix
            return task.finding(
                code, entry.cause, error: error, evidence: empty.map { [$0.message] } ?? [], fix: own ?? entry.fix)
        }
        return nil
    }
}
