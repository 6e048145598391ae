// SPDX-License-Identifier: Apache-2.0
internal import APIClient
internal import APIModel
package import ArgumentParser
package import Console
internal import Model

/// The object a verb is about: positional or `--name`.
package struct NameArgument: ParsableArguments {
    @Argument(help: "Name of the object (or --name).", completion: .custom(completeNames))
    package var name: String?

    @Option(name: .customLong("name"), help: .hidden)
    package var nameOption: String?

    package init() {}

    package func required(_ what: String) throws -> String { try requireName(name, nameOption, what) }
}

/// The app a verb is about: positional or `--name`; shells complete it.
package struct AppNameArgument: ParsableArguments {
    @Argument(help: "Name of the app (or --name).", completion: .custom(completeAppNames))
    package var name: String?

    @Option(name: .customLong("name"), help: .hidden)
    package var nameOption: String?

    package init() {}

    package func required() throws -> String { try requireName(name, nameOption, "app") }
    /// Nil where none is given.
    package func optional() throws -> String? { name == nil && nameOption == nil ? nil : try required() }
}

/// The apps a verb is about, one or more.
package struct AppNamesArgument: ParsableArguments {
    @Argument(help: "App names or task IDs (or --name).", completion: .custom(completeAppNames))
    package var names: [String] = []

    @Option(name: .customLong("name"), help: .hidden)
    package var nameOption: String?

    package init() {}

    /// Each once.
    package func required() throws -> [String] { try requireNames(names, nameOption, "app") }

    /// Without any, the app of the Compose file here.
    package func requiredOrLocal(_ terminal: Terminal) throws -> [String] {
        let isNamed = !names.isEmpty || nameOption != nil
        guard terminal.project == nil else { return try LocalProject.meant(isNamed ? required() : [], terminal) }
        guard !isNamed, let app = LocalProject.app(terminal) else { return try required() }
        // A list that was to be put in here may have been empty.
        terminal.note("note: no app was specified; using `\(app)` from the local Compose file")
        return [app]
    }
}

/// The objects a verb is about, one or more.
package struct NamesArgument: ParsableArguments {
    @Argument(help: "Names of the objects (or --name).", completion: .custom(completeNames))
    package var names: [String] = []

    @Option(name: .customLong("name"), help: .hidden)
    package var nameOption: String?

    package init() {}

    /// Each once.
    package func required(_ what: String) throws -> [String] { try requireNames(names, nameOption, what) }

    /// As if it had been typed.
    package static func named(_ name: String) -> Self {
        var argument = Self()
        (argument.names, argument.nameOption) = ([name], nil)
        return argument
    }
}

private func requireNames(_ names: [String], _ option: String?, _ what: String) throws -> [String] {
    guard names.count > 1 else { return [try requireName(names.first, option, what)] }
    guard option == nil else {
        throw CLIError.usage("--name cannot be combined with several \(what) names", hint: "remove --name")
    }
    var seen: Set<String> = []
    return try names.map { try requireName($0, nil, what) }.filter { seen.insert($0).inserted }
}

private func requireName(_ positional: String?, _ option: String?, _ what: String) throws -> String {
    if let positional, let option, positional != option {
        throw CLIError.usage(
            "the \(what) name is specified twice: `\(positional)` and `\(option)`", hint: "specify the name once")
    }
    guard let name = positional ?? option, !name.isEmpty else {
        throw CLIError.usage("missing \(what) name", hint: "pass the name as the first argument")
    }
    return name
}

/// Names for the shell's completion. Silent when the daemon is away: an error would end up in the line being typed.
@Sendable
package func completeAppNames(words: [String], index: Int, prefix: String) async -> [String] {
    await NameCompletion.items(AppAPI.list.description, AppView.self, words: words).map(\.name)
}
