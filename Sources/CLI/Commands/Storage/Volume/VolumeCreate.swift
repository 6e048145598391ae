// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import CommandSupport
internal import Console
internal import Model
internal import Parse

struct VolumeCreate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "create", abstract: "Create volumes.",
        discussion: "An existing volume with the same name is left unchanged.", examples: "volume create data")

    @OptionGroup var volumes: NamesArgument
    /// Docker's, to say what takes their place.
    @Option(help: .hidden) var opt: [String] = []
    @Option(help: .hidden) var driver: String?
    @OptionGroup var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup var scope: NamespaceOption

    func run() async throws {
        let names = try volumes.required("volume")
        if let driver, driver != "local" {
            throw CLIError.usage("unknown volume driver `\(driver)`", hint: "remove --driver")
        }
        if !opt.isEmpty {
            let flag = try DriverOptions(pairs: opt).flag(target: "/data")
            throw CLIError.usage(
                "cannot create a volume for an NFS export; mount the export directly in the app",
                hint: "hivemind app deploy NAME --image IMAGE --mount \(flag)")
        }
        let (client, output) = try global.connect(scope)
        try await EachOf.run(names) { name in
            let view = try await client.call(VolumeAPI.put, name)
            try output.report(
                view, name: name, view.status == 201 ? "volume `\(name)` created" : "volume `\(name)` already exists")
        }
        output.next("app deploy NAME --image IMAGE --volume \(names[0]):/data", "volume info \(names[0])")
    }
}
