// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import BaseText
internal import DaemonSupport
internal import FeatureAPI
internal import FoundationEssentials
internal import Model
internal import ProjectDeploys
internal import SourcePlan

/// Reads a repository with the `git` program, without the node's own configuration and keys.
struct GitClient: Sendable {
    private static let historyDepth: Int = 100
    /// The branches that match the patterns for previews.
    private static let branchesMax: Int = 5_000
    /// The directory holds the download and the files of the commit.
    private static let limits = RunLimits(
        time: .seconds(60), memoryBytes: 1 << 30, diskBytes: 3 << 30, outputBytes: 1 << 20, processes: 32)
    /// Adds up the output of `git ls-tree`, which is too long for the daemon to read. It stops above the limit of files.
    private static let measuringProgram: String = """
        { git "$@" || echo failed; } | awk '
            $1 == "failed" { failed = 1; exit }
            { bytes += $4; if ($1 == 160000) modules++; if (NR > \(ProjectJob.filesMax)) exit }
            END { if (failed) exit 1; printf "%d %.0f %d", NR, bytes, modules }'
        """
    /// Prints the entries of `git ls-tree -z` that are submodules.
    private static let gitlinkProgram: String = #"git "$@" | grep -az '^160000 '"#
    /// Prints the first names of `git ls-files -z`.
    private static let headProgram: String = #"git "$@" | head -z -n 4"#
    private static let tooLarge = SourceFailure(
        "the repository is too large: a commit may have 1 GiB and 200,000 files, with its submodules",
        hint: "remove large files, or deploy from a smaller repository", permanent: true)
    private static let credentialProgram: String =
        #"!f() { printf 'username=%s\npassword=%s\n' "$GIT_USER" "$GIT_PASSWORD"; }; f"#

    let url: GitURL
    /// False if nothing repeats a download that has failed.
    var isRetried: Bool = true
    private let nodeName: String
    private let namespace: String
    private let directory: String
    private var environment: [String: String] = [:]
    private var secrets: [Secret] = []
    /// The value of `Authorization` for an http or https server.
    private var authorization: Secret?
    private var options: [String] = [
        "gc.auto=0", "maintenance.auto=false", "pack.threads=1", "core.bigFileThreshold=32m",
    ]

    /// - Parameter submodule: its address, and a name for its download in `directory`; nil for the source's repository.
    init(_ source: Source, _ store: SourceStore, in directory: String, submodule: (url: GitURL, name: String)? = nil)
        async throws
    {
        var settings: SourceSettings = source.settings
        let own: GitURL = try settings.url()
        url = submodule?.url ?? own
        // A user who can push chooses the servers of submodules.
        if url.origin != own.origin { (settings.credentials, settings.ca) = (nil, nil) }
        guard submodule == nil || url.scheme != .ssh || settings.credentials != nil else {
            throw SourceFailure(
                "the source has no ssh key for \(url.origin): its credentials go only to \(own.origin)",
                hint: "use an https or a relative URL in .gitmodules", permanent: true)
        }
        nodeName = store.backend.identity.name
        namespace = source.key.namespace
        self.directory = directory
        environment.merge([
            "GIT_CONFIG_NOSYSTEM": "1", "GIT_TERMINAL_PROMPT": "0",
            "GIT_DIR": "\(directory)/\(submodule?.name ?? "clone")",
            "GIT_ALLOW_PROTOCOL": "\(url.scheme.rawValue):https",
        ]) { $1 }
        if url.scheme == .file {
            // The repository usually belongs to the user who pushes. With `--no-local`, only `git upload-pack` reads
            // it, which runs none of its hooks. That program does not get the options of `-c`.
            try Workspace.write("[safe]\ndirectory = *\n", to: "\(directory)/gitconfig")
            environment["GIT_CONFIG_GLOBAL"] = "\(directory)/gitconfig"
            environment["GIT_NO_LAZY_FETCH"] = "1"
        }
        // Git gets a copy of the daemon's certificates, because it may not be allowed to read their file.
        let trusted: String? =
            [.https, .http].contains(url.scheme) ? ProcessInfo.processInfo.environment["SSL_CERT_FILE"] : nil
        if let ca: String = settings.ca ?? trusted.flatMap(Self.certificates) {
            try Workspace.write(ca, to: "\(directory)/ca")
            environment["GIT_SSL_CAINFO"] = "\(directory)/ca"
        }
        guard let name: String = settings.credentials else { return }
        let secret: String = try await store.text(ofSecret: name, of: source).text
        if url.scheme == .ssh {
            try Workspace.write(secret + "\n", to: "\(directory)/key")
            // A submodule must meet the host key that the repository's download has accepted.
            try Workspace.write(settings.knownHosts ?? knownHosts ?? "", to: "\(directory)/known_hosts")
            environment["GIT_SSH_COMMAND"] = [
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
        let parts: [Substring] = secret.parts(between: ":", maxSplits: 1)
        secrets = [Secret(String(parts[parts.count - 1]))]
        environment["GIT_USER"] = parts.count == 2 ? String(parts[0]) : "x-access-token"
        environment["GIT_PASSWORD"] = secrets[0].text
        // Limited to the origin, so that a redirect to another server gets no credentials.
        options.append("credential.\(url.origin).helper=\(Self.credentialProgram)")
        guard [.https, .http].contains(url.scheme) else { return }
        let encoded: String = Data("\(environment["GIT_USER"] ?? ""):\(secrets[0].text)".utf8).base64EncodedString()
        secrets.append(Secret(encoded))
        authorization = Secret("Basic \(encoded)")
    }

    /// The file may also contain a private key, which is left out.
    private static func certificates(at path: String) -> String? {
        guard let data: Data = fileContents(path) else { return nil }
        var isKey: Bool = false
        return String(utf8: data).splitBytes(at: "\n").filter { line in
            if line.hasBytePrefix("-----BEGIN") { isKey = line.containsBytes("KEY") }
            return !isKey
        }.joined(separator: "\n") + "\n"
    }

    /// The host key that ssh has accepted.
    var knownHosts: String? { Workspace.read("\(directory)/known_hosts").map { String(utf8: $0) } }

    /// Lists the branches that a source needs. Git skips the others, so their number costs the daemon nothing.
    func branches(of source: Source) async throws -> Branches {
        let production: String? = source.production.branch
        let previews: [String] = source.settings.previewDomain == nil ? [] : source.settings.previewBranches ?? ["*"]
        let wanted: [String] = [production, "main", "master"].compactMap(\.self) + previews
        let countMax: Int = previews.isEmpty ? 100 : Self.branchesMax
        // With HEAD, the server sends every reference, also those of pull requests. The default branch is chosen only once.
        var listed: Branches? = try await list(wanted, withHead: production == nil, countMax: countMax)
        if let production, let known: Branches = listed, known.commits[production] == nil {
            listed = try await list(wanted, withHead: true, countMax: countMax)
        }
        guard let found: Branches = listed else {
            throw SourceFailure(
                previews.isEmpty
                    ? "the repository has too many references whose names end like those of its branches"
                    : "more than \(Self.branchesMax) branches match the patterns for previews",
                hint: "delete old branches, or choose fewer for previews with --preview-branch")
        }
        if found.defaultBranch != nil || production.flatMap({ found.commits[$0] }) != nil { return found }
        // The only branch of a repository is its default branch, whatever its name.
        return try await list(["*"], withHead: false, countMax: 100) ?? found
    }

    /// - Returns: nil if more than `countMax` branches match.
    private func list(_ patterns: [String], withHead: Bool, countMax: Int) async throws -> Branches? {
        var limits: RunLimits = Self.limits
        // A line has a commit and a name of at most 250 bytes.
        (limits.time, limits.memoryBytes, limits.outputBytes) = (.seconds(30), 512 << 20, countMax * 330)
        let arguments: [String] =
            ["ls-remote", withHead ? "--symref" : "--heads", "--", url.text, "HEAD"]
            + patterns.map { "refs/heads/\($0)" }
        let outcome: RunOutcome
        do { outcome = try await run(["git"], arguments, limits) } catch let error as RunLimitError {
            if error.limit == .output { return nil }
            throw failure(error)
        }
        return await Thread.value {
            // HEAD has two lines.
            guard outcome.text.splitBytes(at: "\n").count <= countMax + 2 else { return nil }
            return Branches(listing: outcome.text, isComplete: patterns.contains("*"))
        }
    }

    /// Downloads the newest commit of a branch. If the directory has a clone, git fetches only the objects that it lacks.
    func fetch(_ branch: String) async throws -> (commit: String, subject: String) {
        let isCloned: Bool = pathExists("\(directory)/clone")
        let command: [String] =
            isCloned
            ? ["fetch", "--no-recurse-submodules"]
            : ["clone", "--bare", "--no-local", "--template=", "--single-branch", "--branch=\(branch)"]
        let rest: [String] = [
            "--quiet", "--no-tags", "--", url.text, isCloned ? "+refs/heads/\(branch):refs/heads/\(branch)" : "clone",
        ]
        // Foreign text: git's message for a server without shallow clones.
        do { try await git(command + ["--depth=1"] + rest, seconds: 600) } catch let failure as SourceFailure
            where failure.message.contains("dumb http")
        {
            // A static web server cannot send a single commit.
            try await git(command + rest, seconds: 600)
        }
        let line: Substring = try await git(["log", "-1", "--format=%H %s", "refs/heads/\(branch)", "--"]).text.prefix {
            !$0.isNewline
        }
        let commit = String(line.prefix { $0 != " " })
        guard Branches.isCommit(commit) else { throw SourceFailure("branch `\(branch)` does not point to a commit") }
        return (commit, oneLine(line.dropFirst(commit.count + 1), 100))
    }

    /// Measures the commit first, because a small download can unpack to any size.
    /// - Parameter used: the files and bytes of the checkout so far.
    /// - Returns: whether the commit has submodules, which stay empty.
    func checkOut(_ commit: String, to path: String, used: inout (files: Int, bytes: Int)) async throws -> Bool {
        let sums: [Int] = try await git(
            ["ls-tree", "-r", "-t", "-l", "--abbrev=4", commit], through: ["sh", "-c", Self.measuringProgram, "sh"]
        ).text.split(separator: " ").map { Int($0) ?? .max }
        guard sums.count == 3, sums[0] <= ProjectJob.filesMax - used.files, sums[1] <= ProjectJob.bytesMax - used.bytes
        else { throw Self.tooLarge }
        used = (used.files + sums[0], used.bytes + sums[1])
        if pathExists(path) {
            try await prepareUpdate(of: path, to: commit)
        } else {
            try FileManager.default.createDirectory(
                atPath: path, withIntermediateDirectories: false, attributes: [.posixPermissions: 0o755])
        }
        // This also restores a file that differs from the index, and leaves the others alone.
        try await git(["--work-tree=\(path)", "read-tree", "-u", "--reset", commit], seconds: 300)
        return sums[2] > 0
    }

    /// Removes the files of an earlier checkout that a new one would not have.
    private func prepareUpdate(of path: String, to commit: String) async throws {
        let changed: RunOutcome = try await git([
            "diff-index", "--cached", "--name-only", commit, "--", ":(glob)**/.gitattributes",
        ])
        // Attributes such as `eol` and `ident` also change the files that have kept their content.
        if !changed.output.isEmpty { try await git(["read-tree", "--empty"]) }
        try await git(["--work-tree=\(path)", "clean", "-ffdxq"], seconds: 300)
    }

    /// Some of the checked-out files that a program such as Git LFS or git-crypt would convert on a developer's machine.
    func filteredFiles(in path: String) async throws -> [String] {
        let arguments: [String] = [
            "--work-tree=\(path)", "ls-files", "-z", "--", ":(exclude,attr:!filter)", ":(exclude,attr:-filter)",
        ]
        return try await git(arguments, through: ["sh", "-c", Self.headProgram, "sh"]).text.splitBytes(at: "\0")
    }

    func submodules(of commit: String) async throws -> [Submodule] {
        let links: String = try await git(
            ["ls-tree", "-r", "-z", commit], through: ["sh", "-c", Self.gitlinkProgram, "sh"]
        )
        .text
        guard try await !git(["ls-tree", commit, ".gitmodules"]).output.isEmpty else {
            return Submodule.all(gitlinks: links, settings: "")
        }
        let settings: RunOutcome = try await git([
            "config", "--no-includes", "--blob", "\(commit):.gitmodules", "--list", "-z",
        ])
        return Submodule.all(gitlinks: links, settings: settings.text)
    }

    /// Downloads the commit of a submodule.
    func fetch(commit: String) async throws {
        let format: [String] = commit.utf8.count == 64 ? ["--object-format=sha256"] : []
        try await git(["init", "--quiet", "--bare", "--template="] + format)
        let fetch: [String] = ["fetch", "--quiet", "--no-tags", "--no-recurse-submodules"]
        do { try await git(fetch + ["--depth=1", "--", url.text, "+\(commit):refs/deployed"], seconds: 600) } catch let
            failure
            as SourceFailure
            where !failure.permanent
        {
            // Old servers and static web servers send only branches and tags.
            let references: [String] = ["+refs/heads/*:refs/heads/*", "+refs/tags/*:refs/tags/*"]
            try await git(fetch + ["--", url.text] + references, seconds: 600)
        }
        do { try await git(["cat-file", "-e", "\(commit)^{commit}"]) } catch is SourceFailure {
            throw SourceFailure("\(url.text) has no commit \(commit.prefix(12))", hint: "push the submodule's commit")
        }
    }

    /// A note if the branch no longer contains the commit that was deployed before.
    func forcePushNote(from old: String, to new: String, branch: String) async throws -> String? {
        if try await git(["cat-file", "commit", new]).text.contains("\nparent \(old)\n") { return nil }
        if pathExists("\(directory)/clone/shallow") {
            try await git(
                [
                    "fetch", "--quiet", "--keep", "--no-tags", "--depth=\(Self.historyDepth)", "origin",
                    "refs/heads/\(branch)",
                ], seconds: 30)
        }
        let history: [Substring] = try await git(["rev-list", "--max-count=10000", new, "--"]).text.split(
            separator: "\n")
        if history.contains(old[...]) { return nil }
        let cause: String = history.count < Self.historyDepth ? "a force-push" : "a force-push or a very large push"
        return "\(cause) to branch `\(branch)` replaced commit \(old.prefix(12)) with \(new.prefix(12))"
    }

    /// - Parameter program: gets git's arguments.
    @discardableResult
    private func git(_ arguments: [String], through program: [String] = ["git"], seconds: Int = 60) async throws
        -> RunOutcome
    {
        var limits: RunLimits = Self.limits
        limits.time = .seconds(seconds)
        do { return try await run(program, arguments, limits) } catch let error as RunLimitError {
            throw failure(error)
        }
    }

    private var subject: String { url.scheme == .file ? "\(url.text) on node `\(nodeName)`, the leader" : url.text }

    private var usualHint: String {
        url.scheme == .file
            ? "the repository must be at that path on every node that can lead; otherwise use an ssh or https URL"
            : "check the URL, the server and --credentials" + (isRetried ? "; the cluster retries automatically" : "")
    }

    private func failure(_ error: RunLimitError) -> SourceFailure {
        switch error.limit {
        case .time:
            SourceFailure(
                "cannot read git repository \(subject): timed out after \(error.limits.time.components.seconds) s",
                hint: usualHint)
        case .freeSpace: .diskFull
        case .memory, .disk, .output, .processes:
            SourceFailure(
                "the repository is too large: \(error.message(about: "git"))", hint: Self.tooLarge.hint, permanent: true
            )
        }
    }

    /// Git sends credentials only after a 401, which a public repository never returns. Servers limit anonymous requests.
    private func runIdentified(_ job: RunnerJob) async throws -> RunOutcome {
        guard let authorization else { return try await Runner.git.run(job, for: namespace) }
        var identified: RunnerJob = job
        // After a redirect, git would send the header to the other server too.
        identified.environment.merge([
            "GIT_CONFIG_COUNT": "2", "GIT_CONFIG_KEY_0": "http.extraHeader",
            "GIT_CONFIG_VALUE_0": "Authorization: \(authorization.text)", "GIT_CONFIG_KEY_1": "http.followRedirects",
            "GIT_CONFIG_VALUE_1": "false",
        ]) { $1 }
        let outcome: RunOutcome = try await Runner.git.run(identified, for: namespace)
        // Foreign text: git's messages for a redirect and for rejected credentials. A public repository needs none.
        let log: String = String(utf8: outcome.log)
        let signs: [String] = ["returned error: 30", "returned error: 40", "Authentication failed"]
        guard outcome.status != 0, signs.contains(where: { log.containsBytes($0) }) else { return outcome }
        return try await Runner.git.run(job, for: namespace)
    }

    /// - Throws: `RunLimitError`, or a `SourceFailure` if git fails.
    private func run(_ program: [String], _ arguments: [String], _ limits: RunLimits) async throws -> RunOutcome {
        var job = RunnerJob(program + options.flatMap { ["-c", $0] } + arguments, in: directory, limits: limits)
        job.environment.merge(environment) { $1 }
        // Only an administrator can choose a repository on the node, and it may be in any user's home directory.
        job.isTrusted = url.scheme == .file
        let outcome: RunOutcome = try await runIdentified(job)
        if outcome.status == 0 { return outcome }
        if outcome.status == 127 {
            throw SourceFailure("git is not installed on the leader", hint: "on every node, run: apt install git")
        }
        // Git ends many errors with two lines of general advice.
        let lines: [String] = lastLines(6, of: outcome.log, hiding: secrets).filter {
            !$0.hasPrefix("Please make sure") && !$0.hasPrefix("and the repository")
        }
        var text: String = lines.suffix(3).map { $0.trimmingPrefix("fatal: ") }.joined(separator: "; ")
        if text.contains("signal 25") || text.contains("Out of memory") { throw Self.tooLarge }
        if text.contains("terminal prompts disabled") { text = "the server requires credentials" }
        if text.contains("does not appear to be a git repository") { text = "there is no repository at that path" }
        if url.scheme == .git, let cause: Range<String.Index> = text.ranges(of: "errno=").last {
            text = String(text[cause.upperBound...])
        }
        var hint: String = usualHint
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

extension SourceFailure {
    static let diskFull = SourceFailure(
        "the disk of the leader is nearly full", advice: "free disk space with `\(FixAction(.systemPrune))`")
}
