// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Console
internal import FoundationEssentials
internal import Model

/// The progress of one project's move. It is stored on the old server, which can then undo a switch whose client has gone.
struct MoveRecord: Sendable {
    enum Phase: String {
        /// Docker runs the project.
        case copying = ""
        /// The old containers are stopped, and the app has not been deployed.
        case stopped
        /// The copy is complete, and the app may run.
        case starting
        case switched
    }

    struct Notes: Codable, Sendable {
        /// The cluster and the namespace.
        var target: String
        /// The volumes that this move has created. It overwrites no other.
        var volumes: Set<String> = []
        /// Docker's ID and the cluster's digest of each copied image, by name.
        var images: [String: [String]] = [:]
        var domains: [String] = []
        /// Changes from this second of the server's clock on may be missing in the copy.
        var since: Int64?
        /// The start time of each container that the switch has stopped, by name.
        var stopped: [String: String] = [:]
        /// Users have written to the volumes in the cluster.
        var wasLive: Bool = false
    }

    /// A later command takes the move over by writing its own `owner`.
    private static let functions: String = #"""
        lock() { exec 9>>"$state/lock" && flock -w 900 9; }
        own() { lock && [ "$(cat "$state/owner")" = $owner ] || give_up 'another import has taken over' 'let that one finish'; }
        put() { printf %s "$2" >"$state/$1.new" && sync "$state/$1.new" && mv "$state/$1.new" "$state/$1" && sync "$state"; }
        phase() { cat "$state/phase" 2>/dev/null || true; }
        start() { sh "$state/start" >/dev/null; }
        resume() {
            if ! start 2>/dev/null; then
                # On a server that is also a node, the web proxy has taken the ports.
                node=$(hivemind status -o 'jsonpath={.node}' 2>/dev/null) || node=
                [ -z "$(hivemind node info "$node" -o 'jsonpath={.labels.routes}' 2>/dev/null)" ] || node=
                [ -z "$node" ] || hivemind node label "$node" routes=no >/dev/null 2>&1 || true
                for _ in $(seq 30); do start 2>/dev/null && break || sleep 0.5; done
                [ -z "$node" ] || hivemind node label "$node" routes- >/dev/null 2>&1 || true
                start
            fi
            put phase ''
        }

        """#

    private let server: DockerServer
    private let project: String
    private let owner: UInt64 = .random(in: 0 ... .max)

    init(_ project: String, on server: DockerServer) { (self.project, self.server) = (project, server) }

    /// The projects whose switch has begun.
    static func projects(on server: DockerServer) async throws -> [String] {
        let script: String = #"for file in "$states"/*/phase; do [ ! -s "$file" ] || basename "${file%/*}"; done"#
        return try await server.run(script).split(separator: "\n").map { String($0) }
    }

    private func script(_ text: String) -> String {
        "state=$states/\(project.singleQuoted) owner=\(owner)\n\(Self.functions)\(text)"
    }

    /// - Parameter takesOver: also starts the old containers if a switch was interrupted before its deploy.
    func read(takesOver: Bool) async throws -> (phase: Phase, notes: Notes?) {
        let claim: String = #"mkdir -p "$state"; lock; put owner $owner; [ "$(phase)" != stopped ] || resume;"#
        let text: String = try await server.run(
            script((takesOver ? claim : "") + #"phase; echo; cat "$state/notes" 2>/dev/null || true"#))
        let phase: Substring = text.prefix { $0 != "\n" }
        return (
            Phase(rawValue: String(phase)) ?? .copying,
            try? JSON.decodeExact(Notes.self, from: Data(text.dropFirst(phase.count).utf8))
        )
    }

    func write(_ notes: Notes, phase: Phase? = nil) async throws {
        try await server.run(script(try writing(notes) + (phase.map { "put phase \($0.rawValue)" } ?? "")))
    }

    private func writing(_ notes: Notes) throws -> String {
        "own; put notes \(String(utf8: try JSON.encodeExact(notes)).singleQuoted)\n"
    }

    /// Whether the app may run. The phase `stopped` ends here, so that a late `commit` has no effect.
    func hasDeployed() async throws -> Bool {
        try await !server.run(script(#"own; [ "$(phase)" != stopped ] || resume; phase"#)).isEmpty
    }

    /// Restores the restart policies of the old containers, and starts them.
    func resume() async throws { try await server.run(script(#"own; [ -z "$(phase)" ] || resume"#)) }

    /// Stops the old containers, runs `work`, and enters the phase `starting`. If the connection ends before that, or is
    /// silent for a minute, the server starts them again.
    /// - Parameter waves: all containers of the project, in the order in which they start.
    func whileStopped(_ waves: [[DockerContainer]], _ notes: Notes, _ work: () async throws -> Void) async throws {
        func ids(_ containers: some Sequence<DockerContainer>) -> String {
            containers.map(\.id.singleQuoted).joined(separator: " ")
        }
        let running: [String] = waves.map { ids($0.filter(\.isRunning)) }.filter { !$0.isEmpty }
        // A container that `docker compose up` has recreated meanwhile keeps its name.
        func ifPresent(_ command: String, _ container: DockerContainer) -> String {
            let name: String = container.name.singleQuoted
            return "! docker container inspect \(name) 2>&1 || docker \(command) \(name) || exit\n"
        }
        let start: String =
            waves.joined().map { ifPresent("update --restart \($0.restartPolicy.singleQuoted)", $0) }.joined()
            + waves.joined().filter(\.isRunning).map { ifPresent("start", $0) }.joined()
        let label: String = "label=com.docker.compose.project=\(project)".singleQuoted
        let session: SSHSession = try await server.start(
            script(
                """
                trap '' HUP PIPE
                \(try writing(notes))put start \(start.singleQuoted); put phase stopped
                (docker update --restart no \(ids(waves.joined())) \(running.reversed().map { "&& docker stop \($0) " }.joined())) >/dev/null ||
                    { resume; give_up 'cannot stop the containers' 'run the import again'; }
                exec 9>&-
                say stopped || true
                while word=$(timeout 60 sh -c 'read -r word && echo "$word"') && [ -z "$word" ]; do :; done
                own
                if [ "$word" = commit ] && [ "$(phase)" = stopped ] && [ -z "$(docker ps -qf \(label))" ]; then
                    put phase starting
                else
                    [ "$(phase)" != stopped ] || resume 2>/dev/null
                    give_up 'the old containers ran again during the last copy' 'run the import again'
                fi
                """))
        _ = try await session.next(within: .seconds(900))
        let heartbeat = Task {
            while true {
                try await Terminal.current.sleep(.seconds(5))
                try await session.send([10])
            }
        }
        defer { heartbeat.cancel() }
        try await work()
        heartbeat.cancel()
        _ = await heartbeat.result
        try await session.send(Array("commit\n".utf8)[...])
        try await session.finish(within: .seconds(60))
    }
}
