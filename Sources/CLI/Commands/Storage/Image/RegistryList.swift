// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct RegistryList: WatchableVerb {
    static let configuration = CommandConfiguration(
        verb: "ls", abstract: "List registry logins, without their passwords.", example: "registry ls")

    @OptionGroup var watch: WatchOption
    @OptionGroup var global: GlobalOptions
    @OptionGroup var owner: ImageOwnerOption

    func show() async throws {
        let output = try global.result()
        let list = try await owner.client(global).call(RegistryAPI.list)
        let items = list.value.items
        let hasOwners = items.contains { $0.namespace != nil }
        let table = Table(["REGISTRY", "USER", .init("NAMESPACE", shown: hasOwners)], of: items) {
            [Cell($0.registry), Cell($0.username), Cell($0.namespace)]
        }
        try output.show(list, name: \.registry, as: table)
        output.next("registry login REGISTRY -u USER", afterReading: true)
    }
}
