// SPDX-License-Identifier: Apache-2.0
package import APIClient
package import ArgumentParser
package import Deploys
internal import Parse

/// On verbs that start something and wait for its end.
package struct WaitOptions: ParsableArguments {
    @Flag(name: .customLong("no-wait"), help: "Return immediately instead of waiting for completion.")
    package var isNotWaiting = false

    @Option(help: ArgumentHelp("Stop waiting after this time (default: 5m).", valueName: "duration"))
    package var timeout: String?

    package init() {}

    package func deadline() throws -> Duration { try limit().duration }

    package func limit() throws -> WaitTimeout { try settings().timeout }

    package func settings() throws -> WaitSettings {
        let milliseconds = try timeout.map { try DurationParser.milliseconds($0, flag: "--timeout") }
        return WaitSettings(timeoutMilliseconds: milliseconds, isNotWaiting: isNotWaiting)
    }
}
