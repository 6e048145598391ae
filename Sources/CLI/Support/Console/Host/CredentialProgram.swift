// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import FoundationEssentials
internal import Glibc
internal import Model
internal import Programs

/// A program that keeps secrets for Docker: `docker-credential-NAME get`, the registry on standard input, JSON on its output.
enum CredentialProgram {
    /// Long enough for one that asks a cloud service or a person.
    static let limit = Duration.seconds(30)
    static let answerBytesMax = 64 << 10

    /// - Returns: nil when it has none for that registry.
    /// - Throws: `CLIError` when it cannot be run, or does not answer in time.
    static func login(
        _ name: String, server: String, limit: Duration = CredentialProgram.limit
    ) throws(CLIError) -> RegistryLogin? {
        guard !name.isEmpty, !name.utf8.contains(UInt8(ascii: "/")) else {
            throw CLIError(.general, "\(Validation.shown(name)) is not the name of a credential helper")
        }
        return parse(try run(["docker-credential-\(name)", "get"], input: server, limit: limit))
    }

    /// Nil when the output is not a login: helpers say in words that they have none.
    static func parse(_ output: [UInt8]) -> RegistryLogin? {
        struct Answer: Decodable {
            enum CodingKeys: String, CodingKey {
                case username = "Username"
                case secret = "Secret"
            }
            var username: String
            var secret: Secret
        }
        guard let answer = try? JSON.decodeExact(Answer.self, from: Data(output)), !answer.username.isEmpty,
            !answer.secret.text.isEmpty
        else { return nil }
        return RegistryLogin(username: answer.username, secret: answer.secret)
    }

    /// What the program writes until it ends. After `limit` it is killed.
    static func run(
        _ arguments: [String], input: String, limit: Duration, bytesMax: Int = CredentialProgram.answerBytesMax
    ) throws(CLIError) -> [UInt8] {
        let question: ProgramPipe
        let answer: ProgramPipe
        do { (question, answer) = (try ProgramPipe(), try ProgramPipe()) } catch {
            throw CLIError(.general, "cannot create a pipe: \(error)")
        }
        let start = ProgramStart.command(arguments, files: [0: .open(question.reader), 1: .open(answer.writer)])
        let child: pid_t
        do { child = try start.begin() } catch {
            throw CLIError(
                .general, "cannot run `\(arguments[0])`: \(error)",
                hint: "install this credential helper, which Docker's config.json specifies, or log in with "
                    + "`hivemind registry login`")
        }
        defer {
            // Its output is complete; a helper that lingers would keep this program waiting.
            kill(child, SIGKILL)
            _ = ProgramStart.wait(for: child)
        }
        question.closeReader()
        answer.closeWriter()
        // A helper that exits without reading would end this program by SIGPIPE.
        let before = signal(SIGPIPE, SIG_IGN)
        question.send(Array((input + "\n").utf8))
        signal(SIGPIPE, before)
        guard let output = answer.receive(bytesMax: bytesMax, drains: false, until: ContinuousClock.now + limit) else {
            throw CLIError(
                .timeout, "`\(arguments.joined(separator: " "))` did not respond within \(limit)",
                hint: "check whether it is waiting for input: echo \(input) | \(arguments.joined(separator: " "))")
        }
        return output
    }
}
