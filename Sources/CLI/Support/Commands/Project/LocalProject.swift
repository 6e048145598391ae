// SPDX-License-Identifier: Apache-2.0
package import APIClient
internal import Compose
package import Console
internal import Model
internal import Projects

/// The Compose file of the directory somebody stands in, for verbs that name no app.
package enum LocalProject {
    private static func read(_ terminal: Terminal, profiles: [String] = ["*"]) throws(CLIError) -> Project {
        var source = terminal.project ?? ProjectSource()
        source.profiles = profiles
        source.isForNames = true
        return try source.load(terminal)
    }

    /// Nil where there is none, or none that can be read: `hivemind app config` says why.
    private static func load(_ terminal: Terminal, profiles: [String] = ["*"]) -> Project? {
        try? read(terminal, profiles: profiles)
    }

    package static func app(_ terminal: Terminal) -> String? { load(terminal).map { ObjectName.make($0.name) } }

    /// The app that a command line in the words of `docker compose` is about.
    /// - Throws: what is wrong with its file, where `-p` does not say it.
    package static func required(_ terminal: Terminal) throws(CLIError) -> String {
        if let app = app(terminal) { return app }
        if let name = terminal.project?.name { return ObjectName.make(name) }
        return ObjectName.make(try read(terminal).name)
    }

    /// What was named in the words of `docker compose`, as everybody else calls it; without a name it is the whole app. Nothing there
    /// means an app of somebody else, whatever it is called.
    /// - Throws: as `required`.
    package static func meant(_ names: [String], _ terminal: Terminal) throws(CLIError) -> [String] {
        guard terminal.project != nil else { return names }
        let app = try required(terminal)
        guard !names.isEmpty else { return [app] }
        let services = services(terminal)
        return names.map { name in
            // `db.2` is its second replica.
            let base = name.lastIndex(of: ".").map { String(name[..<$0]) } ?? name
            if let own = services[name] ?? services[base].map({ $0 + name.dropFirst(base.count) }) { return own }
            return name.contains("/") ? name : "\(app)/\(name)"
        }
    }

    /// `shop/db` by the name `db`, of every service.
    package static func services(_ terminal: Terminal) -> [String: String] {
        guard let project = load(terminal) else { return [:] }
        let app = ObjectName.make(project.name)
        return Dictionary(
            project.services.map { ($0.name, "\(app)/\(ObjectName.make($0.name))") }, uniquingKeysWith: { $1 })
    }

    /// Those that the file declares, as they are called here.
    package static func volumes(_ terminal: Terminal) -> Set<String> {
        var names: Set<String> = []
        for volume in load(terminal)?.volumes ?? [] { names.insert(volume.nameHere) }
        return names
    }

    /// `shop-pgdata` for the volume `pgdata` of the file.
    package static func volume(_ name: String, _ terminal: Terminal) -> String? {
        load(terminal)?.volumes.first { $0.name == name }?.nameHere
    }

    /// Of services that take one as it is, by their names.
    package static func images(_ terminal: Terminal, ofEveryProfile isAll: Bool) -> [(service: String, image: String)] {
        (load(terminal, profiles: isAll ? ["*"] : [])?.services ?? []).compactMap { service in
            service.build == nil ? service.image.map { (service: service.name, image: $0) } : nil
        }
    }

    /// `shop/db` for the service `db`.
    package static func service(_ name: String, _ terminal: Terminal) -> String? {
        guard let project = load(terminal), project.services.contains(where: { $0.name == name }) else { return nil }
        return "\(ObjectName.make(project.name))/\(ObjectName.make(name))"
    }
}
