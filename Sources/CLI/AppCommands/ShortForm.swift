// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

/// A verb of apps that is reached without its noun as well, by the word people know from elsewhere.
protocol ShortVerb: AsyncParsableCommand {
    static var shortName: String { get }
}

/// `hivemind stop` for `hivemind app stop`: the same flags, since they are those of the verb.
struct ShortForm<Verb: ShortVerb>: AsyncParsableCommand {
    static var configuration: CommandConfiguration {
        let verb = Verb.configuration
        return CommandConfiguration(
            commandName: Verb.shortName, abstract: verb.abstract,
            discussion: verb.discussion.replacing(
                "hivemind app \(verb.commandName ?? Verb.shortName) ", with: "hivemind \(Verb.shortName) "))
    }

    @OptionGroup var verb: Verb

    func run() async throws {
        var verb = verb
        try await verb.run()
    }
}

/// The parser names both the verb and its short form in the usage it shows when it is asked for help.
enum ShortFormHelp {
    private static let verbs: [any ShortVerb.Type] = [
        AppDeploy.self, AppStop.self, AppStart.self, AppRestart.self, AppRollback.self, AppRename.self,
        AppDelete.self,
    ]

    static func mended(_ text: String) -> String {
        verbs.reduce(text) { text, verb in
            text.replacing(
                "hivemind \(verb.configuration.commandName ?? verb.shortName) \(verb.shortName) ",
                with: "hivemind \(verb.shortName) ", maxReplacements: 1)
        }
    }
}

extension AppDeploy: ShortVerb { static let shortName = "deploy" }
extension AppStop: ShortVerb { static let shortName = "stop" }
extension AppStart: ShortVerb { static let shortName = "start" }
extension AppRestart: ShortVerb { static let shortName = "restart" }
extension AppRollback: ShortVerb { static let shortName = "rollback" }
extension AppRename: ShortVerb { static let shortName = "rename" }
extension AppDelete: ShortVerb { static let shortName = "rm" }
