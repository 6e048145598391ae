// SPDX-License-Identifier: Apache-2.0
public import ArgumentParser
internal import HopsPlatform
internal import HopsTerminal

public struct FlightCommand: ParsableCommand {
    public static let configuration = CommandConfiguration(
        commandName: "flight", abstract: "[internal] Inspect an Arrow Flight server.",
        subcommands: [FlightList.self, FlightActions.self])

    public init() {}
}

struct FlightList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "[internal] List the datasets that the server offers.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let flights = try ArrowFlight(service.require(.arrowFlight)).flights()
        try service.output.list(flights, ["NAME", "ROWS", "SIZE", "ENDPOINTS"]) {
            [$0.name, cell($0.rows), cell($0.bytes?.sizeText), cell($0.endpoints)]
        }
    }
}

struct FlightActions: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "actions", abstract: "[internal] List the actions that the server offers.")
    @OptionGroup var service: DataServiceOptions

    func run() throws {
        let actions = try ArrowFlight(service.require(.arrowFlight)).actions()
        try service.output.list(actions, ["NAME", "DESCRIPTION"]) { [$0.name, $0.description] }
    }
}
