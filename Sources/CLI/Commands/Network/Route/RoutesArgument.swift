// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import ArgumentParser
internal import CommandSupport
internal import Model

/// The routes a verb is about, one or more.
struct RoutesArgument: ParsableArguments {
    @Argument(
        help: ArgumentHelp("Domains of the routes, each with an optional path prefix.", valueName: "domain[/path]"),
        completion: .custom(completeNames))
    var routes: [String]
    @Option(
        help: ArgumentHelp(
            "Select the route for requests with this header. A `*` at the start or end of the value is a wildcard. "
                + "Repeatable.",
            valueName: "name: value"))
    var matchHeader: [String] = []

    /// Each once, in their order.
    /// - Throws: `CLIError` of wrong use.
    func addresses() throws(CLIError) -> (names: [String], byName: [String: WebAddress]) {
        var names: [String] = []
        var byName: [String: WebAddress] = [:]
        for route in routes {
            var one = RouteArgument()
            (one.route, one.matchHeader) = (route, matchHeader)
            let address = try one.address()
            if byName.updateValue(address, forKey: address.description) == nil { names.append(address.description) }
        }
        return (names, byName)
    }
}
