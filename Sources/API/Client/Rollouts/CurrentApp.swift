// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import BaseText
internal import FoundationEssentials
package import Model

/// An app as it is, to be changed and written back whole.
package struct CurrentApp: Sendable {
    package let name: String
    package let namespace: String
    /// For `If-Match`.
    package let version: UInt64
    /// With the replicas of the last scaling.
    package let services: [ServiceSpec]
    package let formerNames: [String]
    /// Names of services that people have stopped.
    package let stopped: Set<String>
    private let body: [UInt8]

    /// Nil when there is none, or it is being deleted.
    package static func find(_ name: String, _ client: Client) async throws -> CurrentApp? {
        try await find(name, client, retries: 5)
    }

    /// - Parameter retries: for an overloaded node, which waits 5 s for its state to catch up and then reports a timeout.
    private static func find(_ name: String, _ client: Client, retries: Int) async throws -> CurrentApp? {
        let answer: Answer<AppView>
        do {
            answer = try await client.call(AppAPI.get, name)
        } catch  where error.hasExit(.notFound) {
            return nil
        } catch let error as CLIError where error.code == Problem.Code.timeout.rawValue && retries > 0 {
            return try await find(name, client, retries: retries - 1)
        }
        return answer.value.status == .deleting ? nil : CurrentApp(name: name, answer)
    }

    package init(name: String, _ answer: Answer<AppView>) {
        self.name = name
        namespace = answer.value.namespace
        version = answer.value.version
        services = Self.specs(of: answer.value)
        formerNames = answer.value.formerNames ?? []
        let isStopped = answer.value.status == .stopped
        stopped = Set(answer.value.services.filter { isStopped || $0.stopped == true }.map(\.name))
        body = answer.body
    }

    /// With the replicas of the last scaling.
    package static func specs(of app: AppView) -> [ServiceSpec] {
        app.services.map { service in
            var spec = service.spec
            if !spec.isGlobal { spec.replicas = service.replicas.desired }
            return spec
        }
    }

    /// Whether a mount is of a volume that the service's image asked for.
    package func isOfImage(_ mount: MountSpec, _ service: String) -> Bool {
        ImageVolumes.made(mount, service: service, app: name, formerly: formerNames)
    }

    /// Volumes that an image asked for and that still have their generated name. Only `VolumeView.anonymous` tells
    /// whether one was also created for the image.
    package var imageVolumes: [String] {
        services.flatMap { service in
            service.mounts.compactMap { mount -> String? in
                guard case .volume(let name) = mount.source, isOfImage(mount, service.name) else { return nil }
                var unmarked: MountSpec = mount
                unmarked.fromImage = nil
                return isOfImage(unmarked, service.name) ? name : nil
            }
        }
    }

    /// The only one, or the one named like the app, when `wanted` is nil.
    package func service(_ wanted: String?) -> Int? {
        if let wanted { return services.firstIndex { $0.name == wanted } }
        return services.count == 1 ? 0 : services.firstIndex { $0.name == name }
    }

    /// A newer daemon may know more of a service than this program, which would take it away by writing back the rest.
    package func checkThatAllIsKnown() throws {
        struct Services: Encodable {
            struct Service: Encodable { var spec: ServiceSpec }
            var services: [Service]
        }
        struct Specs: Decodable {
            struct Service: Decodable { var spec: JSONValue }
            var services: [Service]
        }
        let decoder = JSONDecoder()
        let known = try decoder.decode(
            Specs.self, from: try JSON.encode(Services(services: services.map { Services.Service(spec: $0) })))
        let there = try decoder.decode(Specs.self, from: Data(body))
        for (known, there) in zip(known.services, there.services) {
            guard let strange = there.spec.firstKey(missingIn: known.spec) else { continue }
            throw CLIError(
                .general,
                "app `\(name)` has the setting `\(strange)`, which this CLI version does not support and "
                    + "would remove",
                hint: "use a CLI of the same version as the daemon; `hivemind version` shows both versions")
        }
    }
}
