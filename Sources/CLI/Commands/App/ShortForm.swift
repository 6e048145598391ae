// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

/// A verb of apps that is reached without its noun as well, by the word people know from elsewhere.
package protocol ShortVerb: AsyncParsableCommand {
    static var shortName: String { get }
}

/// `hivemind stop` for `hivemind app stop`: the same flags, since they are those of the verb.
package struct ShortForm<Verb: ShortVerb>: AsyncParsableCommand {
    package static var configuration: CommandConfiguration {
        let verb = Verb.configuration
        return CommandConfiguration(
            commandName: Verb.shortName, abstract: verb.abstract,
            discussion: verb.discussion.replacing(
                "hivemind app \(verb.commandName ?? Verb.shortName) ", with: "hivemind \(Verb.shortName) "))
    }

    @OptionGroup package var verb: Verb

    package init() {}

    package func run() async throws {
        var verb = verb
        try await verb.run()
    }
}

/// The parser names both the verb and its short form in the usage it shows when it is asked for help.
package enum ShortFormHelp {
    private static let verbs: [any ShortVerb.Type] = [
        AppDeploy.self, AppStop.self, AppStart.self, AppRestart.self, AppRollback.self, AppRename.self,
        AppDelete.self,
    ]

    package static func mended(_ text: String) -> String {
        verbs.reduce(text) { text, verb in
            text.replacing(
                "hivemind \(verb.configuration.commandName ?? verb.shortName) \(verb.shortName) ",
                with: "hivemind \(verb.shortName) ", maxReplacements: 1)
        }
    }
}

extension AppDeploy: ShortVerb { package static let shortName = "deploy" }
extension AppStop: ShortVerb { package static let shortName = "stop" }
extension AppStart: ShortVerb { package static let shortName = "start" }
extension AppRestart: ShortVerb { package static let shortName = "restart" }
extension AppRollback: ShortVerb { package static let shortName = "rollback" }
extension AppRename: ShortVerb { package static let shortName = "rename" }
extension AppDelete: ShortVerb { package static let shortName = "rm" }
