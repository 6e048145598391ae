// SPDX-License-Identifier: Apache-2.0

/// What images of an app mean, asked at the same time: of several registries that are silent, one is waited for.
enum ImageQuestions {
    /// So many at once. An app of more than these is rare, and registries count who asks too much.
    static let most = 32

    /// - Parameters:
    ///   - names: one that stands there several times is asked for once.
    ///   - ask: whatever it throws first ends all of them.
    /// - Returns: the answers by name.
    static func answers<Answer: Sendable>(
        to names: [String], _ ask: @escaping @Sendable (String) async throws -> Answer
    ) async throws -> [String: Answer] {
        var seen: Set<String> = []
        var open = names.filter { seen.insert($0).inserted }[...]
        return try await withThrowingTaskGroup(of: (String, Answer).self) { group in
            for name in open.prefix(most) { group.addTask { (name, try await ask(name)) } }
            open = open.dropFirst(most)
            var answers: [String: Answer] = [:]
            while let (name, answer) = try await group.next() {
                answers[name] = answer
                if let next = open.popFirst() { group.addTask { (next, try await ask(next)) } }
            }
            return answers
        }
    }
}
