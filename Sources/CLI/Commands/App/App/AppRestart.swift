// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser
package import CommandSupport
package import Console
internal import Model

package struct AppRestart: AsyncParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "restart", abstract: "Restart the containers of an app one by one.",
        discussion: "Examples:\n  hivemind app restart web\n  hivemind app restart shop/db")

    @OptionGroup package var apps: AppNamesArgument
    @OptionGroup var part: ServiceChoice
    @OptionGroup var wait: WaitOptions
    @OptionGroup package var global: GlobalOptions
    @OptionGroup var dry: DryRunOption
    @OptionGroup package var scope: NamespaceOption

    package init() {}

    package func run() async throws {
        try await AppLauncher(apps: apps, part: part, wait: wait, global: global, scope: scope).run(.restart)
    }
}
