// SPDX-License-Identifier: Apache-2.0

/// Whether a container runs a database server, as far as its spec tells.
package enum ContainerPurpose: Sendable {
    /// - Parameter directories: where the data may be in the container, the most likely first.
    case server(DatabaseEngine, directories: [String])
    /// It starts no server, or its server keeps no shared files.
    case harmless
    case unknown

    /// These occur in the names of programs, images and services that copy or watch a database.
    private static let toolWords: [String] = [
        "backup", "backrest", "barman", "wal-g", "restic", "borg", "dump", "exporter",
    ]
    private static let clients: Set<String> = [
        "psql", "pg_restore", "mysql", "mariadb", "mongo", "mongos", "mongosh", "redis-cli", "redis-sentinel",
        "valkey-cli", "tar", "rsync", "rclone",
    ]
    /// A command with only these reads or prepares the files, and ends.
    private static let fileCommands: Set<String> = [
        "cat", "cd", "chmod", "chown", "cp", "du", "echo", "find", "grep", "ls", "mkdir", "mv", "rm", "set", "touch",
        "true",
    ]

    /// - Parameters:
    ///   - isOneOff: a job or a similar container. People use these to work on a database's files, so only a clear
    ///     sign makes one a server.
    ///   - isReplicated: a backup tool runs once, so the name of a replicated service does not make it one.
    package init(_ container: ServiceSpec, isOneOff: Bool, isReplicated: Bool) {
        let command: StartCommand = StartCommand(container)
        let image: String = container.imageBaseName
        let ofImage: DatabaseEngine? = DatabaseEngine.all.first { $0.images.contains(image) }
        let ofCommand: DatabaseEngine? = DatabaseEngine.all.first {
            $0.servers.contains(where: command.programs.contains)
        }
        let ofMounts: DatabaseEngine? = DatabaseEngine.all.first { engine in
            container.mounts.contains { engine.mountTargets.contains($0.target) }
        }
        let hasToolName: Bool = Self.namesTool(image) || Self.namesTool(container.name)
        if let engine = ofCommand ?? (command.programs.isEmpty ? ofImage : nil) {
            self = Self.purpose(of: engine, container, command)
        } else if isOneOff || Self.runsTool(command) || hasToolName && !isReplicated {
            self = .harmless
        } else if let engine = ofImage ?? ofMounts {
            self = Self.purpose(of: engine, container, command)
        } else {
            self = .unknown
        }
    }

    private static func purpose(of engine: DatabaseEngine, _ container: ServiceSpec, _ command: StartCommand) -> Self {
        if engine == .redis {
            let savesNothing: Bool = command.value(of: "--save") == "" && command.value(of: "--appendonly") != "yes"
            if savesNothing || command.has("--sentinel") { return .harmless }
        }
        let ofFlag: String? = engine.directoryFlags.compactMap(command.value).first { !$0.contains("PGDATA") }
        let ofVariable: String? = engine.directoryVariable.flatMap { container.environment[$0] }
        guard let chosen = ofFlag ?? ofVariable else {
            return .server(engine, directories: engine.directories + engine.mountTargets)
        }
        // A variable, such as the host name, can give each replica its own directory. The files then tell.
        return chosen.contains("$") ? .unknown : .server(engine, directories: [chosen])
    }

    private static func runsTool(_ command: StartCommand) -> Bool {
        if command.programs.contains(where: { clients.contains($0) || namesTool($0) }) { return true }
        return !command.programs.isEmpty && command.programs.allSatisfy(fileCommands.contains)
    }

    private static func namesTool(_ name: String) -> Bool { toolWords.contains { name.contains($0) } }
}

extension ServiceSpec {
    /// Data stores that `runsDatabaseServer` does not know, by the last part of the image's name.
    private static let otherDatabases: Set<String> = [
        "arangodb", "cockroach", "dragonfly", "kafka", "meilisearch", "milvus", "neo4j", "pgautoupgrade", "qdrant",
        "questdb", "rabbitmq", "rethinkdb", "scylla", "surrealdb", "timescaledb-ha", "typesense", "weaviate",
    ]

    /// A new version of a database may change its files, which a rollback cannot undo.
    /// Rollbacks use it in the state machine, so a change in the result needs a new feature level.
    package var isDatabase: Bool {
        operatorName != nil || runsDatabaseServer
            || containers.contains { Self.otherDatabases.contains($0.imageBaseName) }
    }

    /// Whether one of its containers has the image, the command or the data directory of a database server.
    private var runsDatabaseServer: Bool {
        containers.contains { container in
            if case .server = ContainerPurpose(container, isOneOff: false, isReplicated: replicas > 1) { return true }
            return DatabaseEngine.all.contains { $0.images.contains(container.imageBaseName) }
        }
    }

    /// `postgres` for `registry:5000/team/postgres:16@sha256:…`.
    package var imageBaseName: String {
        let last: Substring = image.prefix { $0 != "@" }.split(separator: "/").last ?? ""
        return String(last.prefix { $0 != ":" })
    }
}
