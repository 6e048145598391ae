// SPDX-License-Identifier: Apache-2.0
internal import ContainerRuntime
internal import Idioms
internal import Model
internal import Store

/// Helps whoever asked for a tag that cannot be had, while the cluster runs another one of the same image.
extension ImageChoice {
    package func naming<Value: Sendable>(
        otherTagsOf image: String, in namespace: String, _ find: () async throws -> Value
    ) async throws -> Value {
        do { return try await find() } catch var problem as Problem {
            problem.subject = problem.subject ?? Problem.Subject(kind: "image", name: image)
            // The hint of a denied pull ends with `registry login`.
            if problem.code == .registryDenied, problem.registry != nil || problem.cause == .registryLogin {
                problem.hint = problem.hint.map { $0 + ObjectKey.flag(namespace: namespace) }
            }
            guard [.imageNotFound, .registryUnreachable, .registryDenied].contains(problem.code) else { throw problem }
            let specs = try await backend.state.read { try $0.services(namespace: namespace) }.filter { !$0.removed }
                .map(
                    \.spec)
            let others = OtherTags.names(of: image, among: specs.map(\.image), besides: problem.hint ?? "")
            guard !others.isEmpty else { throw problem }
            var told = problem
            told.hint =
                "apps in this namespace use \(others.quotedList)"
                + (problem.hint.map { "; \($0)" } ?? "")
            throw told
        }
    }
}

enum OtherTags {
    private static let namesMax = 5

    /// Images of the same repository, as people have written them, each once.
    /// - Parameter hint: names some of them already.
    static func names(of image: String, among known: [String], besides hint: String = "") -> [String] {
        do throws(ImageError) {
            let wanted = try ImageReference(image)
            var names: Set<String> = []
            for text in known {
                let other = try ImageReference(text)
                guard other.name == wanted.name, other.description != wanted.description else { continue }
                // Display only: the hint names each image once.
                if !hint.contains(other.description) { names.insert(text) }
            }
            return Array(names.sorted().prefix(namesMax))
        } catch {
            // What is wrong with a name is said by whoever looks for the image.
            return []
        }
    }
}
