// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct NetworkCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "network", abstract: "Look at addresses and at what lies between nodes.",
        subcommands: [
            NetworkList.self, NetworkInfo.self, NetworkIPAMCommand.self, NetworkDoctor.self, NetworkExposure.self,
            NetworkRelease.self,
        ])
}

struct NetworkIPAMCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "ipam", abstract: "Look after the addresses.", subcommands: [NetworkIPAMCheck.self])
}
