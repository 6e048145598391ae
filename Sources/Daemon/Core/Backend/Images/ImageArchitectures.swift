// SPDX-License-Identifier: Apache-2.0
package import Model
internal import Store

/// Decides which architectures a spec records for its images, so that the scheduler skips nodes that cannot run them. Pure.
struct ArchitectureChoice: Sendable {
    /// The architectures of the cluster's nodes.
    var nodes: Set<String>

    var isMixed: Bool { nodes.count > 1 }

    /// - Parameters:
    ///   - service: has the architectures of the images that were just resolved, and nil for the others.
    ///   - present: the service that it replaces.
    func applied(to service: ServiceSpec, replacing present: ServiceSpec? = nil) -> ServiceSpec {
        let before: [ServiceSpec] = present?.containers ?? []
        var chosen: ServiceSpec = service
        chosen.setArchitectures { container in
            let same: ServiceSpec? = before.first { $0.imageDigest != nil && $0.imageDigest == container.imageDigest }
            // An app without recorded architectures gets a new release only if its placement depends on it.
            if let same, container.imageArchitectures == nil || !isMixed { return same.imageArchitectures }
            // If no node can run the image, its first task fails with that reason instead of waiting for a node.
            guard let found = container.imageArchitectures, !nodes.isDisjoint(with: found) else { return nil }
            return NodePlatform.architectures.allSatisfy(found.contains) ? nil : found
        }
        return chosen
    }
}

extension ImageChoice {
    func architectureChoice() async throws -> ArchitectureChoice {
        try await backend.reader.read { view in
            // A new node reports its platform only after a second.
            let platforms: [String] = try view.nodes().compactMap(\.platform) + [NodePlatform.own]
            return ArchitectureChoice(nodes: Set(platforms.map(NodePlatform.architecture(of:))))
        }
    }

    /// For jobs and schedules. Only a mixed cluster pays for the additional lookups.
    package func withArchitectures(_ service: ServiceSpec) async throws -> ServiceSpec {
        let choice: ArchitectureChoice = try await architectureChoice()
        func name(_ container: ServiceSpec) -> String {
            guard let digest = container.imageDigest, !container.image.contains("@") else {
                return container.storedImage
            }
            return "\(container.storedImage)@\(digest)"
        }
        let images: [String: ResolvedImage] = try await ImageQuestions.answers(
            to: choice.isMixed ? service.containers.map(name) : [], resolve)
        var found: ServiceSpec = service
        found.setArchitectures { images[name($0)]?.architectures }
        return choice.applied(to: found)
    }
}
