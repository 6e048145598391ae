// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import BaseText
internal import Model
internal import Projects

/// The server that runs Docker. Its files are read in containers, so the SSH user needs only the right to use Docker.
struct DockerServer: Sendable {
    /// The content of a volume or a mounted path.
    struct Content: Sendable {
        /// As `find` prints it: `f` for a file, `d` for a directory.
        var kind: Substring
        var bytes: Int64
        var modified: Timestamp
        /// It fits into a release without a loss: a small file, or a few that everyone may read.
        var isSmall: Bool
        var isText: Bool
    }

    private static let prelude: String = #"""
        give_up() { trap - EXIT; fail 1 "$@"; }
        docker version >/dev/null || give_up 'cannot use Docker' 'start Docker, and log in as a user who may use it'
        [ "$(id -u)" = 0 ] && states=/var/lib/hivemind-import || states=$HOME/.hivemind-import
        trap '[ $? = 0 ] || fail 1 "a command failed" "remove the cause, and run the import again"' EXIT
        set -e

        """#

    private static let measure: String = #"""
        for at in $(find /data -mindepth 1 -maxdepth 1); do
            odd=$(find $at \( ! -type f ! -type d -o -size +400k -o ! -path $at ! -perm -004 \) -print -quit)
            count=$(find $at -type f -printf .) text=
            [ -z "$odd" ] && [ ${#count} -le 50 ] && small=small || small=
            [ -f $at ] && grep -qI . $at && text=text
            size=$(du -sb $at 2>/dev/null)
            echo ${at#/data/} $(find $at -maxdepth 0 -printf '%y %Ts') ${size%%/*} $small $text
        done
        """#

    let destination: SSHDestination

    /// Returns when the script has started. Its input and output are then free for data.
    func start(_ script: String) async throws -> SSHSession {
        let whole: String = "\(SSHSession.functions)\(Self.prelude)say ready\n\(script)"
        let launch: String = """
            sudo=
            [ "$(id -u)" = 0 ] || { [ -w "$HOME" ] && docker version >/dev/null 2>&1; } || ! sudo -n true 2>/dev/null || sudo='sudo -n'
            exec $sudo env HOME="$HOME" sh -c \(whole.singleQuoted)
            """
        let session = try await SSHSession(destination, script: launch)
        _ = try await session.next()
        return session
    }

    @discardableResult
    func run(_ script: String) async throws -> String { try await start(script).finish() }

    func containers() async throws -> [DockerContainer] {
        // A container may disappear between the two commands.
        let text: String = try await run(
            "ids=$(docker ps -aq); docker container inspect $ids 2>/dev/null || [ -n \"$ids\" ] || echo []")
        guard let list = JSONValue(parsing: text)?.array else {
            throw CLIError(.general, "cannot list the containers of \(destination)", hint: "run `docker ps` there")
        }
        return list.map(DockerContainer.init).sorted(on: \.name)
    }

    /// Loads `CopyTools` into Docker.
    func install(_ archive: [UInt8]) async throws {
        let own: String = ImagePlatform.own.architecture
        let session: SSHSession = try await start(
            """
            [ "$(docker version -f '{{.Server.Arch}}')" = \(own) ] ||
                give_up 'its architecture is not \(own)' 'run the import on a node with the architecture of that server'
            say next
            docker rmi \(CopyTools.image) >/dev/null 2>&1 || true
            head -c \(archive.count) | docker import -c 'ENV PATH=/bin' - \(CopyTools.image)
            """)
        _ = try await session.next()
        try await session.send(archive[...])
        try await session.finish()
    }

    /// The command that runs a script in `CopyTools`, with the mounts that `mount` has collected.
    static func tools(_ script: String) -> String {
        "docker run -i --rm --network none --log-driver none --security-opt label=disable \"$@\" "
            + "\(CopyTools.image) sh -c \(script.singleQuoted)"
    }

    /// The line that mounts a source read-only, or an empty directory for nil.
    static func mount(_ source: DockerContainer.Source?, at target: String) -> String {
        let origin: [String] =
            source.map { ["type=\($0.isPath ? "bind" : "volume")", "source=\($0.name)", "readonly"] } ?? ["type=tmpfs"]
        let fields: [String] = (origin + ["target=\(target)"]).map { "\"\($0.replacingBytes("\"", with: "\"\""))\"" }
        return "set -- \"$@\" --mount \(fields.joined(separator: ",").singleQuoted)\n"
    }

    func measure(_ sources: [DockerContainer.Source]) async throws -> [DockerContainer.Source: Content] {
        guard !sources.isEmpty else { return [:] }
        let mounts: [String] = sources.enumerated().map { Self.mount($1, at: "/data/\($0)") }
        var found: [DockerContainer.Source: Content] = [:]
        for line in try await run(mounts.joined() + Self.tools(Self.measure) + " </dev/null").split(separator: "\n") {
            let words: [Substring] = line.split(separator: " ")
            guard words.count > 3, let index = Int(words[0]), sources.indices.contains(index) else { continue }
            found[sources[index]] = Content(
                kind: words[1], bytes: Int64(words[3]) ?? 0,
                modified: Timestamp(milliseconds: Int64(UInt32(words[2]) ?? 0) * 1000),
                isSmall: words.contains("small"), isText: words.contains("text"))
        }
        return found
    }
}
