// SPDX-License-Identifier: Apache-2.0

/// What images of an app mean, asked at the same time: of several registries that are silent, one is waited for.
package enum ImageQuestions {
    /// So many at once. An app of more than these is rare, and registries count who asks too much.
    static let most = 32

    /// - Parameters:
    ///   - names: one that stands there several times is asked for once.
    ///   - ask: whatever it throws first ends all of them.
    /// - Returns: the answers by name.
    package static func answers<Name: Hashable & Sendable, Answer: Sendable>(
        to names: [Name], _ ask: @escaping @Sendable (Name) async throws -> Answer
    ) async throws -> [Name: Answer] {
        var seen: Set<Name> = []
        var open = names.filter { seen.insert($0).inserted }[...]
        return try await withThrowingTaskGroup(of: (Name, Answer).self) { group in
            for name in open.prefix(most) { group.addTask { (name, try await ask(name)) } }
            open = open.dropFirst(most)
            var answers: [Name: Answer] = [:]
            while let (name, answer) = try await group.next() {
                answers[name] = answer
                if let next = open.popFirst() { group.addTask { (next, try await ask(next)) } }
            }
            return answers
        }
    }
}
