// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import SourcePlan

/// Reads a repository with the `git` program, without the node's own configuration and keys.
struct GitClient: Sendable {
    private static let bytesMax: Int = 1 << 30
    private static let filesMax: Int = 200_000
    private static let historyDepth: Int = 100
    private static let tooLarge = SourceFailure(
        "the repository is too large: a commit may have 1 GiB and 200,000 files",
        hint: "remove large files, or deploy from a smaller repository", permanent: true)
    private static let credentialProgram: String =
        #"!f() { printf 'username=%s\npassword=%s\n' "$GIT_USER" "$GIT_PASSWORD"; }; f"#

    private let url: GitURL
    private let nodeName: String
    private var process: ChildProcess
    private var options: [String] = [
        "gc.auto=0", "maintenance.auto=false", "pack.threads=1", "core.bigFileThreshold=32m",
    ]

    init(_ source: Source, _ store: SourceStore, in directory: String) async throws {
        try await store.checkOwner(of: source)
        let settings: SourceSettings = source.settings
        url = try settings.url()
        nodeName = store.backend.identity.name
        process = ChildProcess(in: directory)
        process.environment.merge([
            "GIT_CONFIG_NOSYSTEM": "1", "GIT_TERMINAL_PROMPT": "0", "GIT_DIR": "\(directory)/clone",
            "GIT_ALLOW_PROTOCOL": "\(url.scheme.rawValue):https",
        ]) { $1 }
        if url.scheme == .file {
            // The repository usually belongs to the user who pushes. With `--no-local`, only `git upload-pack` reads
            // it, which runs none of its hooks. That program does not get the options of `-c`.
            try Workspace.write("[safe]\ndirectory = *\n", to: "\(directory)/gitconfig")
            process.environment["GIT_CONFIG_GLOBAL"] = "\(directory)/gitconfig"
            process.environment["GIT_NO_LAZY_FETCH"] = "1"
        }
        if let ca: String = settings.ca { try Workspace.write(ca, to: "\(directory)/ca") }
        process.environment["GIT_SSL_CAINFO"] =
            settings.ca == nil ? process.environment["SSL_CERT_FILE"] : "\(directory)/ca"
        guard let name: String = settings.credentials else { return }
        let secret: String = try await store.text(ofSecret: name, of: source).text
        if url.scheme == .ssh {
            try Workspace.write(secret + "\n", to: "\(directory)/key")
            try Workspace.write(settings.knownHosts ?? "", to: "\(directory)/known_hosts")
            process.environment["GIT_SSH_COMMAND"] = [
                "ssh -F /dev/null -i key", "IdentitiesOnly=yes", "BatchMode=yes", "UserKnownHostsFile=known_hosts",
                "GlobalKnownHostsFile=/dev/null", "UpdateHostKeys=no", "LogLevel=ERROR", "ConnectTimeout=25",
                "ServerAliveInterval=20",
                "StrictHostKeyChecking=\(settings.knownHosts == nil ? "accept-new" : "yes")",
            ].joined(separator: " -o ")
            return
        }
        guard !secret.isEmpty, secret.utf8.allSatisfy({ $0 >= 32 }) else {
            throw SourceFailure(
                "secret `\(name)` must be one line with a token or USER:PASSWORD",
                hint: "a private key needs an ssh URL")
        }
        let parts: [Substring] = secret.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        process.secrets = [Secret(String(parts[parts.count - 1]))]
        process.environment["GIT_USER"] = parts.count == 2 ? String(parts[0]) : "x-access-token"
        process.environment["GIT_PASSWORD"] = process.secrets[0].text
        // Limited to the origin, so that a redirect to another server gets no credentials.
        options.append("credential.\(url.origin).helper=\(Self.credentialProgram)")
    }

    /// The host key that ssh has accepted.
    var knownHosts: String? {
        FileManager.default.contents(atPath: "\(process.directory)/known_hosts").map {
            String(decoding: $0, as: UTF8.self)
        }
    }

    func branches() async throws -> Branches {
        Branches(
            listing: try await git(["ls-remote", "--symref", "--", url.text, "HEAD", "refs/heads/*"], seconds: 30).text)
    }

    /// Downloads the newest commit of a branch.
    func fetch(_ branch: String) async throws -> (commit: String, subject: String) {
        let clone: [String] = [
            "clone", "--quiet", "--bare", "--no-local", "--template=", "--no-tags", "--single-branch",
            "--branch=\(branch)",
        ]
        // Foreign text: git's message for a server without shallow clones.
        do { try await git(clone + ["--depth=1", "--", url.text, "clone"], seconds: 600) } catch let failure
            as SourceFailure
            where failure.message.contains("dumb http")
        {
            // A static web server cannot send a single commit.
            try await git(clone + ["--", url.text, "clone"], seconds: 600)
        }
        let line: Substring = try await git(["log", "-1", "--format=%H %s", "refs/heads/\(branch)", "--"]).text.prefix {
            !$0.isNewline
        }
        let commit = String(line.prefix { $0 != " " })
        guard Branches.isCommit(commit) else { throw SourceFailure("branch `\(branch)` does not point to a commit") }
        return (commit, oneLine(line.dropFirst(commit.count + 1), 100))
    }

    /// Measures the commit first, because a small download can unpack to any size.
    /// - Returns: whether the commit has submodules, which stay empty.
    func checkOut(_ commit: String, to path: String) async throws -> Bool {
        let entries: [Substring] = try await git(["ls-tree", "-r", "-t", "-l", "--abbrev=4", commit]).text.split(
            separator: "\n", maxSplits: Self.filesMax)
        let bytes: Int = entries.reduce(0) { (sum: Int, entry: Substring) -> Int in
            sum + min(Self.bytesMax + 1, Int(entry.prefix { $0 != "\t" }.split(separator: " ").last ?? "") ?? 0)
        }
        guard entries.count <= Self.filesMax, bytes <= Self.bytesMax else { throw Self.tooLarge }
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o755])
        try await git(["--work-tree=\(path)", "read-tree", "-u", "--reset", commit], seconds: 300)
        return entries.contains { $0.hasPrefix("160000") }
    }

    /// A note if the branch no longer contains the commit that was deployed before.
    func forcePushNote(from old: String, to new: String, branch: String) async throws -> String? {
        if try await git(["cat-file", "commit", new]).text.contains("\nparent \(old)\n") { return nil }
        if FileManager.default.fileExists(atPath: "\(process.directory)/clone/shallow") {
            try await git(
                [
                    "fetch", "--quiet", "--keep", "--no-tags", "--depth=\(Self.historyDepth)", "origin",
                    "refs/heads/\(branch)",
                ], seconds: 30)
        }
        let history: [Substring] = try await git(["rev-list", new, "--"]).text.split(separator: "\n")
        if history.contains(old[...]) { return nil }
        let cause: String = history.count < Self.historyDepth ? "a force-push" : "a force-push or a very large push"
        return "\(cause) to branch `\(branch)` replaced commit \(old.prefix(12)) with \(new.prefix(12))"
    }

    @discardableResult
    private func git(_ arguments: [String], seconds: Int64 = 60) async throws -> ChildProcess.Outcome {
        let limits: [String] = ["prlimit", "--core=0", "--fsize=\(Self.bytesMax)", "--data=\(2 * Self.bytesMax)"]
        let subject: String = url.scheme == .file ? "\(url.text) on node `\(nodeName)`, the leader" : url.text
        var hint: String =
            url.scheme == .file
            ? "the repository must be at that path on every node that can lead; otherwise use an ssh or https URL"
            : "check the URL, the server and --credentials; the cluster retries automatically"
        let outcome: ChildProcess.Outcome
        do {
            outcome = try await process.run(
                limits + ["git"] + options.flatMap { ["-c", $0] } + arguments, milliseconds: seconds * 1_000)
        } catch let killed as ChildProcess.Killed {
            if killed.cause == .output { throw Self.tooLarge }
            throw SourceFailure("cannot read git repository \(subject): timed out after \(seconds) s", hint: hint)
        }
        if outcome.status == 0 { return outcome }
        if outcome.status == 127 {
            throw SourceFailure("git is not installed on the leader", hint: "on every node, run: apt install git")
        }
        // Git ends many errors with two lines of general advice.
        let lines: [String] = outcome.lastLines(6).filter {
            !$0.hasPrefix("Please make sure") && !$0.hasPrefix("and the repository")
        }
        var text: String = lines.suffix(3).map { $0.trimmingPrefix("fatal: ") }.joined(separator: "; ")
        if text.contains("signal 25") || text.contains("Out of memory") { throw Self.tooLarge }
        if text.contains("terminal prompts disabled") { text = "the server requires credentials" }
        if text.contains("does not appear to be a git repository") { text = "there is no repository at that path" }
        if url.scheme == .git, let cause: Range<String.Index> = text.ranges(of: "errno=").last {
            text = String(text[cause.upperBound...])
        }
        if text.hasSuffix("/' not found") {
            hint = "check the URL and --credentials; a static web server needs `git update-server-info` after each push"
        }
        // The duration of a failed connection would make each poll write a new error to the log.
        text.replace(/\ after \d+ ms/, with: "")
        throw SourceFailure(
            "cannot read git repository \(subject): \(text)",
            hint: text.contains("Host key") ? "verify the server's host key, and pass it with --known-hosts" : hint)
    }
}
