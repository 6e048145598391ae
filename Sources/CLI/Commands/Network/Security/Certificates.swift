// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model
internal import Parse

struct CertificateWaiting: ParsableArguments {
    @Flag(help: "Do not wait for the nodes to get their new certificates.") var noWait = false
    @Option("Maximum time to wait for the new certificates.", valueName: "time") var timeout = "2m"

    func end(on terminal: Terminal) throws -> Duration {
        terminal.elapsed() + .milliseconds(try DurationParser.milliseconds(timeout, flag: "--timeout"))
    }
}

/// What the verbs share: how a person reads the list.
enum Certificates {

    static func show(_ view: Answer<CertificatesView>, _ output: Output) throws {
        let items = view.value.items
        let table = Table(
            [
                "NODE", "STATE", "SERIAL", "AUTHORITY", "VALID UNTIL", "DAYS LEFT", "RENEWS", .wide("SUBJECT"),
                .wide("VALID FROM"),
            ],
            items.map { item in
                [
                    Cell(item.node), .state(item.state), Cell(item.serial.map { String($0.prefix(16)) }),
                    Cell(item.authority.map { String($0.prefix(8)) }), Cell(item.notAfter?.description),
                    Cell(item.daysLeft.map { "\($0)" }, item.daysLeft.map { $0 < 14 ? .bad : .plain } ?? .plain),
                    item.isRenewing == true ? Cell("now", .busy) : Cell(item.renewsAt?.description),
                    Cell(item.subject), Cell(item.notBefore?.description),
                ]
            })
        try output.show(view, names: items.map(\.node), as: table)
        if let exchange = view.value.exchange {
            output.note("CA rotation in progress: \(text(of: exchange))")
        }
    }

    /// What an exchange of the authority does now.
    static func text(of exchange: AuthorityExchangeView) -> String {
        let nodes = exchange.waitingFor.isEmpty ? "none" : exchange.waitingFor.joined(separator: ", ")
        return exchange.step == "spreading"
            ? "waiting for nodes to trust the new CA: \(nodes)"
            : "waiting for nodes to get certificates from the new CA: \(nodes)"
    }
}
