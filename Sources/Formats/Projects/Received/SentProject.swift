// SPDX-License-Identifier: Apache-2.0
package import APIModel
internal import Compose
internal import Model
internal import Synchronization

/// A Compose file that came alone, from a browser for instance: what lies beside it is not to be had, and what needs that is refused.
/// Pure, and it looks at no file of the machine it runs on.
package enum SentProject {
    /// Where the file is taken to lie. No name of a project can be made of it: the file has one, or whoever sends it.
    private static let directory = ConfinedFiles.root
    private static let file = "\(directory)/compose.yaml"

    /// Files of people have a few thousand values; whoever sends more keeps the node busy.
    private static let sizeMax = 50_000
    /// Read in all: services may name the same file again and again.
    private static let readBytesMax = 16 << 20

    package typealias Finding = ComposeCheckView.Finding

    package static func check(_ request: ComposeCheckRequest, volumes: Set<String>) -> ComposeCheckView {
        var compose = ComposeRequest(environment: [:], currentDirectory: directory)
        compose.files = [file]
        compose.projectName = request.name
        let files = files(Array(request.text.utf8), variables: request.variables, in: directory)
        let project: Project
        do throws(ComposeError) {
            let size = try PlainDocuments.read(Array(request.text.utf8), file: file).reduce(0) {
                $0 + $1.size(upTo: sizeMax)
            }
            guard size <= sizeMax else { return tooLarge("the file has more than \(sizeMax) values") }
            project = try compose.load(files.access)
        } catch { return ComposeCheckView(findings: error.faults.map(finding)) }
        guard project.services.count <= Validation.servicesMax else {
            return tooLarge(
                "the file has \(project.services.count) services; an app can have at most \(Validation.servicesMax)")
        }
        var ground = ProjectPlan.Ground(isThisMachine: false, files: files, absent: directory)
        ground.volumes = volumes
        let plan = ProjectPlan(project, on: ground)
        var findings = project.remarkFindings.map(shown)
        findings += plan.findings.map { shown(Finding($0)) }
        for volume in project.volumes where volume.isExternal {
            let own = volume.nameHere
            guard !volumes.contains(where: { ReplicaVolumes.stands(own, for: $0) }) else { continue }
            findings.append(
                Finding(
                    .refused, service: nil, key: "volumes.\(volume.name)",
                    "external volume `\(own)` does not exist",
                    file: name(volume.place), line: volume.place.line))
        }
        var services = plan.services
        for (index, service) in project.services.enumerated() {
            services[index].labels[OriginLabel.compose] = project.name
            // What is wrong already has its word; this is for what only the whole shows.
            guard plan.refused.isEmpty else { continue }
            do throws(Problem) { services[index] = try Validation.service(services[index]) } catch {
                findings.append(
                    Finding(
                        .refused, service: service.name, key: "", error.detail, file: name(service.place),
                        line: service.place.line))
            }
        }
        var view = ComposeCheckView(
            app: plan.app, services: services,
            files: plan.files.map { given in
                ComposeCheckView.GivenFile(
                    given.kind, name: given.name, data: Secret(String(decoding: given.content.bytes, as: UTF8.self)),
                    isShared: given.isShared ? true : nil)
            }, leftOut: project.leftOut.map { ObjectName.make($0) }, findings: findings)
        view.volumes = plan.volumeClaims
        return view
    }

    private static func tooLarge(_ message: String) -> ComposeCheckView {
        ComposeCheckView(findings: [Finding(.refused, service: nil, key: "", message, file: "compose.yaml")])
    }

    /// The file and its variables; all others are there and cannot be read, so that each is named.
    static func files(_ text: [UInt8], variables env: String?, in directory: String) -> LocalFiles {
        let variables = "\(directory)/.env"
        let sent = ["\(directory)/compose.yaml": text, variables: env.map { Array($0.utf8) }].compactMapValues(\.self)
        let room = Mutex(readBytesMax)
        return LocalFiles(
            access: FileAccess(
                kind: { path in
                    if path == directory { return .directory }
                    return path == variables && sent[path] == nil ? .missing : .file
                },
                read: { path throws(FileAccess.Failure) in
                    guard let bytes = sent[path] else {
                        throw FileAccess.Failure(
                            "only the Compose file was uploaded; upload the whole folder, or use `hivemind up`")
                    }
                    let isLittle = room.withLock { room in
                        room -= bytes.count
                        return room >= 0
                    }
                    guard isLittle else { throw FileAccess.Failure("it is referenced too many times") }
                    return bytes
                }),
            list: { _, _ in nil })
    }

    private static func finding(_ fault: ComposeError.Fault) -> Finding {
        var fault = fault
        // That of a command line is of no use here.
        if fault.key == "name", fault.place == nil { fault.hint = "add `name: …` to the file, or enter an app name" }
        return shown(Finding(fault))
    }

    /// Paths as whoever sent the file knows them.
    private static func shown(_ finding: Finding) -> Finding {
        var finding = finding
        finding.message = finding.message.replacing("\(directory)/", with: "./").replacing(directory, with: ".")
        finding.file = finding.file.map { String($0.split(separator: "/").last ?? "") }
        return finding
    }

    private static func name(_ place: Place?) -> String? {
        place.map { String($0.file.split(separator: "/").last ?? "") }
    }
}
