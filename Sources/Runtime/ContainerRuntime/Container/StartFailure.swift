// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import GRPCCore
internal import Model

/// Reads out of containerd's and runc's text why a container did not start. Their failures all have code `unknown`, so
/// the text is all there is; it is matched on the fragments runc 1.1 to 1.3 share, and crun's is translated to them.
enum StartFailure {
    /// crun's fragments, and those of runc for the same failure.
    private static let crunWords: [(String, String)] = [
        ("executable file `", "exec: \""), ("` not found in $PATH", "\": executable file not found in $PATH"),
        ("` not found: ", "\": "), ("` exists but not executable", "\": permission denied"),
        ("the path `", "exec: \""), ("` is not a regular file", "\": is a directory"),
        ("open executable: Permission denied", "exec: \"PROGRAM\": permission denied"),
        ("open executable: Operation not permitted", "exec: \"PROGRAM\": is a directory"),
        ("error stat'ing file `", "error mounting \""), ("cannot stat `", "error mounting \""),
        ("mount `", "error mounting \""), ("chdir `", "chdir to cwd \""), ("open `/run/netns", "open /run/netns"),
    ]

    /// - Parameter program: crun does not name one that it cannot open.
    static func inRuncWords(_ text: String, program: String) -> String {
        // runc's own text quotes the command, which may hold anything.
        guard !text.contains("exec: \"") else { return text }
        let name: String = HiddenValues.program(of: program)
        let translated: String = crunWords.reduce(text) { text, words in
            text.replacingBytes(words.0, with: words.1.replacingBytes("PROGRAM", with: name))
        }
        return translated.replacingBytes("`", with: "\"")
    }

    static func make(_ error: any Error, container: ContainerSpec, program: String = "") -> any Error {
        guard let error = error as? RPCError, !RuntimeError.isCancellation(error) else {
            return RuntimeError.make(error, doing: "start container `\(container.id)`")
        }
        switch error.code {
        case .unknown, .internalError, .invalidArgument, .failedPrecondition, .notFound:
            // `reason` splits the text at colons and quotes, after which a secret in it could not be found.
            let text: String = inRuncWords(SecretFilter(container.files).hide(in: error.message), program: program)
            return RuntimeError(reason(text: withoutArguments(text)))
        default:
            return RuntimeError.make(error, doing: "start container `\(container.id)`")
        }
    }

    /// runc quotes the program that it cannot run. That is often a whole command line, which may hold a password.
    static func withoutArguments(_ text: String) -> String {
        guard let mark = text.firstRange(of: "exec: \""), let line = quoted(text, after: "exec:"),
            HiddenValues.program(of: line) != line
        else { return text }
        let causes: [String] = ["executable file not found", "no such file or directory", "permission denied"]
        let cause: String = causes.first(where: text.lowercased().contains) ?? "cannot be executed"
        return "\(text[..<mark.upperBound])\(HiddenValues.program(of: line))\": \(cause)"
    }

    static func reason(text: String) -> Reason {
        let lower = text.lowercased()
        let detail = RuntimeError.shortened(cleaned(text))
        if RuntimeError.isNoSpace(text) {
            return Reason(
                .noSpace, "no space left on the node's disk: \(detail)",
                hint: "remove unused images (`hivemind image rm`) or enlarge the disk")
        }
        // Mounts first: their text also ends in "no such file or directory".
        if lower.contains("error mounting") || lower.contains("failed to fulfil mount request") {
            if lower.contains("no such file or directory"), let source = quoted(text, after: "mounting") {
                return Reason(
                    .mountSourceMissing, "mount source `\(source)` does not exist on the node",
                    hint: "create the path on the node, or use a named volume")
            }
            if lower.contains("not a directory") {
                return Reason(
                    .mountSourceMissing, "cannot mount a directory on a file, or a file on a directory: \(detail)",
                    hint: "mount a file on a file, or a directory on a directory")
            }
            return Reason(.startFailed, "cannot mount: \(detail)", hint: "check the service's mounts")
        }
        if lower.contains("chdir to cwd") || lower.contains("mkdir") && lower.contains("not a directory") {
            return Reason(
                .commandNotExecutable, "cannot change to the working directory: \(detail)",
                hint: "use --workdir to specify a directory that the container's user can access")
        }
        if lower.contains("failed to create shim") && lower.contains("network") && lower.contains("namespace")
            || lower.contains("lstat /run/netns") || lower.contains("open /run/netns")
        {
            return Reason(.networkFailed, "the container's network namespace no longer exists: \(detail)")
        }
        if lower.contains("argument list too long") {
            return Reason(
                .startFailed,
                "the command and environment variables, including those of the image, exceed the Linux size limit",
                hint: "pass the longest values as files: `hivemind config set`, then --config NAME:/path")
        }
        if let command = quoted(text, after: "exec:") {
            if lower.contains("executable file not found") || lower.contains("no such file or directory") {
                return Reason(
                    .commandNotFound, "the image has no command `\(command)`",
                    hint: command.hasPrefix("-")
                        ? "put flags before the image: everything after the image is the container's command"
                        : "specify a program of the image after `--`, by its name in PATH or by absolute path")
            }
            if lower.contains("permission denied") || lower.contains("is a directory") {
                return Reason(
                    .commandNotExecutable, "command `\(command)` is not executable in the image",
                    hint: lower.contains("is a directory")
                        ? "specify the path of a program, not of its directory"
                        : "run `chmod +x` on the file, or copy it with `COPY --chmod=755`, and rebuild the image")
            }
            if lower.contains("exec format error") { return wrongFormat("command `\(command)`") }
        }
        if lower.contains("exec format error") { return wrongFormat("the container's command") }
        if lower.contains("unable to find user") || lower.contains("no matching entries in passwd file") {
            return Reason(
                .userNotFound, "the image has no such user: \(detail)", hint: "use a numeric id: --user 1000:1000")
        }
        if lower.contains("exec: \"") == false, lower.contains("runc"), lower.contains("executable file not found") {
            return Reason(.runtimeUnavailable, "runc is not installed on the node", hint: "apt-get install runc")
        }
        return Reason(.startFailed, "the container did not start: \(detail)")
    }

    private static func wrongFormat(_ command: String) -> Reason {
        Reason(
            .commandNotExecutable, "\(command) cannot run on this machine (wrong executable format)",
            hint: "check that the image is built for this architecture and that a script starts with `#!`")
    }

    /// What stands in the first quotation marks after `marker`.
    private static func quoted(_ text: String, after marker: String) -> String? {
        var index = text.startIndex
        while index < text.endIndex, !text[index...].hasPrefix(marker) { index = text.index(after: index) }
        guard index < text.endIndex else { return nil }
        let rest = text[index...]
        guard let open = rest.firstIndex(of: "\"") else { return nil }
        let tail = rest[rest.index(after: open)...]
        guard let close = tail.firstIndex(of: "\"") else { return nil }
        return String(tail[..<close])
    }

    /// Without the layers every failure goes through, which tell nobody anything.
    private static func cleaned(_ text: String) -> String {
        let noise = [
            "failed to create shim task", "OCI runtime create failed", "OCI runtime start failed", "runc create failed",
            "failed to create task for container", "unable to start container process", "unknown", "not found",
        ]
        let parts = text.split(separator: ":").map { part in
            var part = part
            while part.first == " " { part.removeFirst() }
            while part.last == " " { part.removeLast() }
            return String(part)
        }
        let kept = parts.filter { !noise.contains($0) && !$0.isEmpty }
        return kept.isEmpty ? text : kept.joined(separator: ": ")
    }
}
