// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsModel
internal import HopsPlatform
internal import HopsTerminal

public struct ConsulCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "consul", abstract: "[internal] Show the services in Consul, or else those of Hivemind.",
        subcommands: [ConsulServices.self, ConsulHealth.self])

    public init() {}
}

struct ConsulServices: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "services", abstract: "[internal] List registered services.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let (catalog, source) = try serviceCatalog(service.platform())
        try service.output.list(catalog.services(), source: source, ["NAME", "TAGS"]) {
            [$0.name, $0.tags.joined(separator: ",")]
        }
    }
}

struct ConsulHealth: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "health", abstract: "[internal] Show the health checks of a service.")
    @Argument(help: .init("Name of the service.", valueName: "service")) var name: String
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let (catalog, source) = try serviceCatalog(service.platform())
        let instances = try catalog.instances(of: name)
        if service.global.json { return try service.output.list(instances, source: source, []) { _ in [] } }
        let rows = instances.flatMap { instance -> [[String]] in
            let checks = instance.checks.map { [$0.name, $0.status, String($0.output.prefix(200))] }
            return (checks.isEmpty ? [["-", instance.status, ""]] : checks).map {
                [instance.id, instance.node, cell(instance.address)] + $0
            }
        }
        try service.output.table(["INSTANCE", "NODE", "ADDRESS", "CHECK", "STATUS", "OUTPUT"], rows)
    }
}

public struct ImageRegistryCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "registry", abstract: "[internal] Show the images in a container registry, or else in Hivemind.",
        subcommands: [RegistryImages.self, RegistryTags.self])

    public init() {}
}

struct RegistryImages: ParsableCommand {
    static let configuration = CommandConfiguration(commandName: "images", abstract: "[internal] List images.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let (catalog, source) = try imageCatalog(service.platform())
        try show(catalog.images(), as: "name", source: source, on: service.output)
    }
}

struct RegistryTags: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tags", abstract: "[internal] List the tags of an image.")
    @Argument(help: "Name of the image, such as team/app.") var image: String
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let (catalog, source) = try imageCatalog(service.platform())
        try show(catalog.tags(of: image), as: "tag", source: source, on: service.output)
    }
}

private func show(_ names: [String], as key: String, source: String, on output: Output) throws {
    try output.stream(
        [key.uppercased()], cells: { [$0] }, json: { [key: .text($0), "source": .text(source)] }
    ) { try names.forEach($0) }
}

private func serviceCatalog(_ platform: Platform) throws -> (any ServiceCatalog, source: String) {
    if let address = try platform.find(.consul) { return (try Consul(address), "consul") }
    return (try hivemind(platform, for: .consul, showing: "Hivemind's services"), "hivemind")
}

private func imageCatalog(_ platform: Platform) throws -> (any ImageCatalog, source: String) {
    if let address = try platform.find(.registry) { return (try ImageRegistry(address), "registry") }
    return (try hivemind(platform, for: .registry, showing: "Hivemind's images"), "hivemind")
}

private func hivemind(_ platform: Platform, for kind: ServiceKind, showing what: String) throws -> HivemindCatalog {
    guard platform.cluster != nil else { throw Platform.notFound(kind) }
    Platform.fallback(from: kind, to: what)
    return HivemindCatalog(platform)
}
