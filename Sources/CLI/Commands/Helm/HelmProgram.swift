// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import Console
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// The `helm` program, with a private directory for the files that it reads and writes.
struct HelmProgram: Sendable {
    private static let outputBytesMax: Int = 16 << 20
    private static let patience: Duration = .seconds(300)

    let directory: String
    private let path: String
    private let terminal: Terminal

    /// The caller removes the directory with `clean`.
    init(_ terminal: Terminal) throws {
        guard let found: String = ChildProgram.find("helm", path: terminal.setting("PATH")) else {
            throw CLIError(
                .general, "cannot render the chart: `helm` is not in PATH; nothing was changed",
                hint: "install Helm 3 or 4 on this machine: https://helm.sh/docs/intro/install/")
        }
        let parent: String = terminal.absolutePath(terminal.setting("TMPDIR") ?? "/tmp")
        directory = "\(parent)/hivemind-helm-\(UUID().uuidString)"
        guard mkdir(directory, 0o700) == 0 else {
            throw CLIError(
                .general, "cannot create a directory in \(parent): \(ProgramFault(number: errno))",
                hint: "set TMPDIR to a writable directory")
        }
        path = found
        self.terminal = terminal
    }

    func clean() {
        do { try FileManager.default.removeItem(atPath: directory) } catch {
            terminal.note("warning: cannot remove \(directory), which may contain secrets: \(error)")
        }
    }

    /// - Returns: the file's path.
    @discardableResult
    func write(_ bytes: some Sequence<UInt8>, to name: String) throws -> String {
        let file: URL = URL(filePath: "\(directory)/\(name)")
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try Data(bytes).write(to: file)
        return "\(directory)/\(name)"
    }

    /// - Parameter task: completes "cannot".
    /// - Returns: the standard output.
    @discardableResult
    func run(_ arguments: [String], to task: String) throws -> String {
        try Task.checkCancellation()
        var environment: [String: String] = terminal.variables()
        // Helm only renders here, so it gets no credentials of a Kubernetes cluster.
        environment["KUBECONFIG"] = "\(directory)/no-cluster"
        let pipe: ProgramPipe = try ProgramPipe(), errors: String = "\(directory)/errors"
        let files: [Int32: ProgramStart.File] = [
            1: .open(pipe.writer), 2: .path(errors, flags: O_WRONLY | O_CREAT | O_TRUNC, mode: 0o600),
        ]
        let pid: Int32
        do {
            pid = try ProgramStart(path, arguments, environment: environment, files: files, company: .ours).begin()
        } catch {
            throw CLIError(.general, "cannot run \(path): \(error)", hint: "install Helm again")
        }
        pipe.closeWriter()
        let output: [UInt8]? = pipe.receive(
            bytesMax: Self.outputBytesMax, drains: false, until: ContinuousClock.now + Self.patience)
        let isTooLong: Bool = (output?.count ?? 0) >= Self.outputBytesMax
        if output == nil || isTooLong { kill(pid, SIGKILL) }
        let status: Int32 = ProgramStart.wait(for: pid)
        guard let output else {
            throw CLIError(.timeout, "cannot \(task): helm did not finish within 5 minutes; nothing was changed")
        }
        guard !isTooLong else { throw CLIError.usage("cannot \(task): the output is larger than 16 MiB") }
        if status == 0 { return String(utf8: output) }
        if status == 128 + SIGINT { throw CLIError(.interrupted, "interrupted; nothing was changed") }
        var text: String = String(utf8: fileContents(errors) ?? Data())
        // `helm repo update` prints the cause on standard output, after a greeting.
        if arguments.first == "repo" { text += String(utf8: output.drop { $0 != 10 }) }
        let lines: [String] = text.replacing("\(directory)/", with: "").split(separator: "\n")
            .filter { !$0.hasPrefix("Use --debug") }.suffix(30).map { String($0.trimmingPrefix("Error: ")).printable }
        throw CLIError(
            ["pull", "repo"].contains(arguments.first) ? .general : .usage,
            "cannot \(task): " + (lines.isEmpty ? "helm exited with code \(status)" : lines.joined(separator: "\n")),
            hint: "nothing was changed; check the chart and its values")
    }
}
