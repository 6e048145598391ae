// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsModel
internal import HopsTerminal
internal import HopsViews

struct ViewVerify: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "verify",
        abstract: "Check that online values equal offline ones, and that none is from the future.",
        discussion: """
            It reads a sample of keys from both stores at the same time, and looks for values from
            after the label's time in a sample of training rows. It exits with code 8 if it finds any.

            Example:
              hops fv verify fraud --n 5000
            """)
    @OptionGroup var view: ServedView
    @Option(name: [.long, .short], help: "Number of keys to take from each store.") var n = 1000
    @Option("Compare the keys and request values of this file instead of a sample.", valueName: "file")
    var entities: String?
    @OptionGroup var input: InputFlags
    @OptionGroup var global: GlobalOptions

    func run() throws {
        let client = try global.client()
        var request = VerifyRequest(view.reference)
        (request.tdVersion, request.limit, request.inputOptions) = (view.tdVersion, n, input.options)
        request.entities = try entities.map { try client.upload($0 == "-" ? nil : $0) }
        let reply = try client.call(ViewOperations.verify, request)
        reply.warnings.forEach(Output.warn)
        let output = global.output
        try output.done(
            reply,
            "Compared \(counted(reply.numEntries, "key")) (\(reply.numFound) with features): "
                + "\(reply.numDifferent) different. Checked \(counted(reply.numTrainingRows, "training row")) for leaks."
        )
        if !output.isJSON, !reply.differences.isEmpty {
            try output.table(
                ["ENTRY", "FEATURE", "ONLINE", "OFFLINE"],
                reply.differences.map {
                    [$0.entry.json, $0.feature ?? "(INNER join)", $0.online.cellText, $0.offline.cellText]
                })
        }
        for leak in reply.leaks {
            Output.report(
                HopsError(
                    .failed,
                    "`\(leak.feature)` of \(leak.featureGroup) is after the label's time in "
                        + counted(leak.numRows, "training row"),
                    hint: "join the parents of the derived group in the feature view instead"))
        }
        if reply.numDifferent > 0 {
            Output.report(
                HopsError(
                    .failed, "the online and offline values of \(counted(reply.numDifferent, "key")) differ",
                    hint: "look for online-only rows, external groups that need "
                        + "`hops fg materialize-online`, and Python functions that read the clock"))
        }
        if reply.numDifferent > 0 || !reply.leaks.isEmpty { throw ExitCode(8) }
    }
}
