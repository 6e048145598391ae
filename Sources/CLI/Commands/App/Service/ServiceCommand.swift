// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
internal import Console
internal import Model

package struct ServiceCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "service", abstract: "List services and manage external services.",
        subcommands: [ServiceList.self, ServiceInfo.self, ServiceCreate.self, ServiceRemove.self])
}

/// What several verbs share.
enum ExternalServiceText {

    static func table(_ services: [ExternalServiceView], now: Timestamp) -> Table {
        // Scripts may select columns by their heading.
        return Table(
            ["NAME", .namespace(services.map(\.namespace)), "LEADS TO", "FOUND BY", "AGE"], of: services
        ) { service in
            [
                Cell(service.name), Cell(service.namespace), Cell(service.external), Cell(service.hostname),
                .age(service.createdAt, now: now),
            ]
        }
    }
}
