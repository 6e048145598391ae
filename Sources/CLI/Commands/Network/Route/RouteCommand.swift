// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Model

package struct RouteCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "route", abstract: "Manage HTTP and HTTPS routes from domains to apps.",
        subcommands: [
            RouteAdd.self, RouteList.self, RouteLogs.self, RouteCheck.self, RouteDelete.self, RouteAuthority.self,
            RouteFronts.self,
        ])
}

/// The domain, and path, a verb is about.
package struct RouteArgument: ParsableArguments {
    @Argument(help: ArgumentHelp("Domain of the route, with an optional path prefix.", valueName: "domain[/path]"))
    package var route: String
    @Option(
        help: ArgumentHelp(
            "Select the route for requests with this header. A `*` at the start or end of the value is a wildcard. "
                + "Repeatable.",
            valueName: "name: value"))
    var matchHeader: [String] = []

    package init() {}

    /// - Throws: `CLIError` of wrong use.
    package func address() throws(CLIError) -> WebAddress {
        let address = try Self.address(route)
        guard !matchHeader.isEmpty else { return address }
        guard address.match == nil else {
            throw .usage("`\(route)` already includes a header match", hint: "remove --match-header")
        }
        do throws(Problem) {
            return address.matching(try HeaderMatch(matchHeader.map(Self.header)))
        } catch { throw .usage("invalid --match-header: \(error.detail)", hint: error.hint) }
    }

    /// A name alone is for whatever the header says.
    private static func header(_ text: String) -> (name: String, pattern: String) {
        let parts = text.parts(between: ":", maxSplits: 1)
        return (String(parts[0]), parts.count == 2 ? String(parts[1]) : "")
    }

    package static func address(_ route: String) throws(CLIError) -> WebAddress {
        do throws(Problem) { return try WebAddress(route) } catch {
            throw .usage(error.detail, hint: error.hint ?? "use an address such as shop.example.com/api")
        }
    }
}
