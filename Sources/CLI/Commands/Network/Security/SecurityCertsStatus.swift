// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
internal import ArgumentParser
internal import Console
internal import Model

struct SecurityCertsStatus: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        verb: "status", abstract: "Show each node's certificate and its renewal time.", example: "security certs status"
    )

    @OptionGroup var global: GlobalOptions
    @OptionGroup var read: ReadOption

    func run() async throws {
        let output = try global.result()
        let view = try await global.client().call(SecurityAPI.certificates, query: read.query)
        try Certificates.show(view, output)
        output.next("security certs renew", afterReading: true)
    }
}
