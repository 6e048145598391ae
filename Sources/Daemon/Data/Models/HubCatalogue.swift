// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Crypto
internal import DaemonSupport
internal import FoundationEssentials
internal import Glibc
package import Model
package import Store

/// What hubs said last, for the time when they are silent: a small file on the node for each question. Nodes ask one another for
/// theirs.
package struct HubCatalogue: Sendable {
    /// Of one node; the oldest go.
    static let answersMax = 200
    /// A longer one is not kept: it has to fit into an answer to another node, too.
    private static let answerBytesMax = 1 << 20
    private static let threads = DiskThreads()

    package struct Question: Hashable, Codable, Sendable {
        package var hub: String
        /// The id of a model, or the words of a search.
        package var text: String
        /// Nil for a search.
        package var revision: String?
        /// Digest of the token that was shown: what its owner may see, others may not.
        package var token: String?

        package init(_ hub: HubAddress, _ text: String, revision: String? = nil, token: Secret?) {
            self.hub = hub.description
            self.text = text
            self.revision = revision
            guard let token, hub.takesToken else { return }
            self.token = Hexadecimal.text(SHA256.hash(data: Array(token.text.utf8)))
        }

        fileprivate var fileName: String {
            let text = "\(hub)\n\(revision ?? "")\n\(token ?? "")\n\(text)"
            return "\(Hexadecimal.text(SHA256.hash(data: Array(text.utf8))).prefix(32)).json"
        }
    }

    package struct Answer: Hashable, Codable, Sendable {
        package var question: Question
        package var at: Timestamp
        /// Of a search.
        package var found: [HubModelSummary]?
        package var model: HubModel?
    }

    /// Nil where nothing is kept.
    package let directory: String?

    package init(directory: String?) { self.directory = directory }

    /// In the data directory of the node; nowhere for a state in memory.
    package init(beside state: StateMachine) {
        directory = state.path.map { path in
            let end = path.lastIndex(of: "/") ?? path.startIndex
            return "\(path[..<end])/hub"
        }
    }

    package func keep(_ answer: Answer) async throws {
        guard let directory else { return }
        let data = try JSON.encodeExact(answer)
        guard data.count <= Self.answerBytesMax else { return await forget(answer.question) }
        let path = "\(directory)/\(answer.question.fileName)"
        try await Self.threads.run { () throws(Problem) in
            guard mkdir(directory, 0o700) == 0 || errno == EEXIST else {
                throw Problem(.internal, "cannot create `\(directory)`: \(errorText(errno))")
            }
            do { try data.write(to: URL(filePath: path), options: .atomic) } catch {
                throw Problem(.internal, "cannot write `\(path)`: \(error)")
            }
            Self.removeOldest(in: directory)
        }
    }

    /// One that cannot be read is none.
    package func find(_ question: Question) async -> Answer? {
        guard let directory else { return nil }
        let answers = await read(["\(directory)/\(question.fileName)"])
        return answers.first { $0.question == question }
    }

    /// The newest first.
    package func all() async -> [Answer] {
        guard let directory else { return [] }
        let names = try? await Self.threads.run { () throws(Problem) in directoryEntries(directory) }
        let paths = (names ?? []).prefix(Self.answersMax).map { "\(directory)/\($0)" }
        return await read(paths).sorted { $0.at > $1.at }
    }

    func forget(_ question: Question) async {
        guard let directory else { return }
        let path = "\(directory)/\(question.fileName)"
        // What is not there is forgotten.
        _ = try? await Self.threads.run { () throws(Problem) in unlink(path) }
    }

    private func read(_ paths: [String]) async -> [Answer] {
        let found = try? await Self.threads.run { () throws(Problem) -> [Answer] in
            var answers: [Answer] = []
            for path in paths {
                guard let data = fileContents(path),
                    let answer = try? JSON.decodeExact(Answer.self, from: data)
                else { continue }
                answers.append(answer)
            }
            return answers
        }
        return found ?? []
    }

    private static func removeOldest(in directory: String) {
        let names = directoryEntries(directory)
        guard names.count > answersMax else { return }
        var files: [(path: String, seconds: Int, nanoseconds: Int)] = []
        for name in names {
            var info = stat()
            let path = "\(directory)/\(name)"
            guard stat(path, &info) == 0 else { continue }
            files.append((path, info.st_mtim.tv_sec, info.st_mtim.tv_nsec))
        }
        files.sort { ($0.seconds, $0.nanoseconds) < ($1.seconds, $1.nanoseconds) }
        for file in files.prefix(names.count - answersMax) { unlink(file.path) }
    }
}

extension HubCatalogue.Answer {
    /// The results of a search, or the one model that was looked up.
    package var summaries: [HubModelSummary] {
        guard let model else { return found ?? [] }
        var summary: HubModelSummary = HubModelSummary(
            model: model.model, task: model.traits?.task, isGated: model.isGated)
        summary.library = model.traits?.library
        summary.tags = ["safetensors", "gguf", "onnx"].filter { format in
            model.files.contains { $0.path.hasSuffix(".\(format)") }
        }
        return [summary]
    }
}
