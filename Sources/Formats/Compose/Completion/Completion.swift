// SPDX-License-Identifier: Apache-2.0

/// Makes a project of the merged files: what is implied is said, what is off is left out, what contradicts itself is refused.
struct Completion {
    let name: String
    let directory: String
    let variables: ProjectVariables
    var findings: Findings
    /// As the request has them.
    var namedServices: [String] = []
    var isForNames = false
    var isForShowing = false
    /// `.env.NAME` of `--environment`.
    var environmentVariables: String?
    /// As the loader has them.
    var extending: [String: Place] = [:]
    var included: [[String]: String] = [:]

    mutating func complete(
        _ model: Value, profiles: [String], services wanted: [String], _ access: FileAccess
    ) throws(ComposeError) -> Project {
        var tidying = Tidying()
        // Services stay in the order of the files.
        let model = model.settled
        tidying.trail.enter("services")
        var all = tidying.entries(model["services"] ?? Value(.map(Mapping()), at: model.place), .keys(Schema.service))
        tidying.trail.leave()
        var rest = model
        rest[key: "services"] = nil
        var top = tidying.tidy(rest, as: .keys(Schema.file)).map ?? Mapping()
        findings.add(tidying.findings)
        for (name, service) in all.entries where service.isNull {
            findings.fail(
                .missing, "the service definition is empty", key: Trail("services", name), at: service.place,
                hint: "indent the service's keys below its name, and add an `image`")
        }
        try findings.throwFaults()
        guard !all.isEmpty else {
            throw ComposeError(
                .missing, "no services are defined", key: "services", at: model.place,
                hint: "add a `services:` section with at least one service that has an `image`")
        }
        all = all.compactMapValues { withImplied($0.value) }
        var active = profiles
        for name in namedServices { active += all[name]?.texts("profiles") ?? [] }
        let selection = try Selection(all, profiles: active, wanted: wanted)
        var resolved: [String: [String: Place]] = [:]
        for name in selection.on where !isForNames {
            guard let service = all[name] else { continue }
            var places: [String: Place] = [:]
            places["extends"] = extending[name]
            for key in ["env_file", "label_file"] { places[key] = service[key]?.place }
            resolved[name] = places
            all[name] = try fold(service, Trail("services", name), access)
        }
        top["name"] = Value(.text(name), at: model.place)
        let used = Mapping(selection.on.compactMap { name in all[name].map { (name, selection.withoutOff($0)) } })
        top["services"] = Value(.map(used), at: model.place)
        completeResources(&top, used)
        top["version"] = nil
        var project = Project(
            name: name, directory: directory, leftOut: selection.off, values: top.sorted(), variables, included)
        for index in project.services.indices {
            project.services[index].resolved = resolved[project.services[index].name] ?? [:]
        }
        // Who asks for some services hears of these alone.
        for (name, service) in used.entries where wanted.isEmpty {
            guard let needs = all[name]?["depends_on"], needs != service["depends_on"] else { continue }
            project.writtenNeeds[name] = needs
        }
        Checks(all: all, declared: model, isForNames: isForNames, isForShowing: isForShowing).check(project, &findings)
        try findings.throwFaults()
        project.remarks = findings.remarks.filter { $0.code != .droppedWords || project.runsCommand(of: $0) }
        project.origin.uses = findings.uses
        project.origin.blanks = findings.blanks
        return project
    }
}

extension Project {
    /// False if the remark's command belongs to an inactive service, or was replaced by a later file or by `extends`.
    fileprivate func runsCommand(of remark: Remark) -> Bool {
        services.contains { service in
            let hooks: [Value] = (service["post_start"]?.list ?? []) + (service["pre_stop"]?.list ?? [])
            let commands: [Value?] = [service["command"], service["entrypoint"]] + hooks.map { $0["command"] }
            return (service.name == remark.service || service.resolved["extends"] != nil)
                && commands.contains { $0 != nil && $0?.place == remark.place }
        }
    }
}
