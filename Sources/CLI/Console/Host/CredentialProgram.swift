// SPDX-License-Identifier: Apache-2.0
internal import FoundationEssentials
internal import Glibc
internal import Model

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
        guard !name.isEmpty, !name.contains("/") else {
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
        let question = try makePipe()
        let answer: (reader: Int32, writer: Int32)
        let child: pid_t
        do throws(CLIError) {
            answer = try makePipe()
        } catch {
            for end in [question.reader, question.writer] { close(end) }
            throw error
        }
        defer { close(answer.reader) }
        do throws(CLIError) {
            child = try spawn(arguments, input: question.reader, output: answer.writer)
        } catch {
            for end in [question.reader, question.writer, answer.writer] { close(end) }
            throw error
        }
        defer {
            // Its output is complete; a helper that lingers would keep this program waiting.
            kill(child, SIGKILL)
            var status: Int32 = 0
            while waitpid(child, &status, 0) < 0, errno == EINTR {}
        }
        for end in [question.reader, answer.writer] { close(end) }
        // A helper that exits without reading would end this program by SIGPIPE.
        let before = signal(SIGPIPE, SIG_IGN)
        let text = Array((input + "\n").utf8)
        _ = write(question.writer, text, text.count)
        signal(SIGPIPE, before)
        close(question.writer)
        let deadline = ContinuousClock.now + limit
        var (output, buffer) = ([UInt8](), [UInt8](repeating: 0, count: 4_096))
        while output.count <= bytesMax {
            let left = max(0, (deadline - ContinuousClock.now) / .milliseconds(1))
            var entry = pollfd(fd: answer.reader, events: Int16(POLLIN), revents: 0)
            let ready = poll(&entry, 1, Int32(min(left, 60_000)))
            if ready < 0, errno == EINTR { continue }
            guard ready > 0 else {
                throw CLIError(
                    .timeout, "`\(arguments.joined(separator: " "))` did not answer within \(limit)",
                    hint: "see whether it waits for you: echo \(input) | \(arguments.joined(separator: " "))")
            }
            let count = read(answer.reader, &buffer, buffer.count)
            guard count > 0 else { break }
            output += buffer.prefix(count)
        }
        return output
    }

    /// Neither end is inherited.
    private static func makePipe() throws(CLIError) -> (reader: Int32, writer: Int32) {
        var ends: [Int32] = [0, 0]
        guard pipe(&ends) == 0 else {
            throw CLIError(.general, "cannot make a pipe: \(String(cString: strerror(errno)))")
        }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        return (ends[0], ends[1])
    }

    private static func spawn(_ arguments: [String], input: Int32, output: Int32) throws(CLIError) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_adddup2(&actions, input, 0)
        posix_spawn_file_actions_adddup2(&actions, output, 1)
        var words: [UnsafeMutablePointer<CChar>?] = arguments.map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var child: pid_t = 0
        let status = posix_spawnp(&child, arguments[0], &actions, nil, &words, environ)
        guard status == 0 else {
            throw CLIError(
                .general, "cannot run `\(arguments[0])`: \(String(cString: strerror(status)))",
                hint: "Docker's config.json names it: install it, or log in with `hivemind image login`")
        }
        return child
    }
}
