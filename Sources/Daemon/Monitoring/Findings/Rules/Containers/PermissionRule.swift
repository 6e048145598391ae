// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import Model
internal import Orchestrator
internal import Store
internal import TaskInspection

/// The container's user may not use a file, as when a volume belongs to another user.
enum PermissionRule {
    private typealias Denial = (entry: InspectedTask.Entry, action: String, bits: UInt32)

    static func find(_ task: ExaminedTask) -> Finding? {
        guard let user = task.inspected.user else { return nil }
        let overrides: Bool = user.uid == 0 && task.inspected.capabilities.contains("CAP_DAC_OVERRIDE")
        for error in task.errors where error.kind == .denied || error.kind == .notPermitted {
            // Servers, databases and SSH deny requests in the same words.
            let isRequest: Bool = error.mentions("get /", "post /", "http/", "denied for", "denied to", "publickey")
            guard !isRequest || error.mentions("(13", "errno", "eacces") else { continue }
            let named: InspectedTask.File? = task.file(of: error)
            // Some programs name no path. Then a mount that the user cannot write to is the likely one.
            let mounts: [InspectedTask.File] = task.spec.mounts.filter { !$0.readOnly && error.isOngoing }
                .compactMap { task.inspected.files[$0.target] }
                .filter { $0.entries.last?.isDirectory == true && !error.mentions("bind", "listen", "connect") }
            for file in named.map({ [$0] }) ?? mounts {
                if error.kind == .notPermitted {
                    guard user.uid != 0, error.isOngoing, error.mentions("chown", "chmod", "chang"),
                        file.exists == true, let entry = file.entries.last, entry.uid != user.uid
                    else { continue }
                    return finding(task, user, (entry, "change", 0), file, error, guess: named == nil)
                }
                if !overrides, let denial = denial(of: file, to: user) {
                    return finding(task, user, denial, file, error, guess: named == nil)
                }
                if !overrides, task.exitCode != nil, named?.mount != nil, file.exists != nil, !file.isProgram {
                    return repaired(task, user, file, error)
                }
                guard overrides, task.exitCode != nil, named?.mount != nil,
                    let denial = denial(of: file, to: InspectedTask.User(uid: .max, gid: .max))
                else { continue }
                return task.finding(
                    "permission_denied",
                    "the program switches to a user that cannot \(denial.action) `\(denial.entry.path)`",
                    error: error, evidence: [owner(denial.entry, task.place(file.mount))],
                    fix: "give the files to the user that the program runs as", guess: true)
            }
        }
        return nil
    }

    /// The owner has changed while the task waits for its next restart.
    private static func repaired(
        _ task: ExaminedTask, _ user: InspectedTask.User, _ file: InspectedTask.File, _ error: LoggedError
    ) -> Finding {
        var finding: Finding = task.finding(
            "permission_denied", "its last run could not use `\(file.path)`, but user \(user.uid) may use it now",
            error: error, fix: "start it again", guess: true)
        let key: ObjectKey = task.row.app
        if task.app.job == nil {
            finding.setCommand("\(key.action(.appRestart, service: task.row.service))")
        }
        return finding
    }

    private static func denial(of file: InspectedTask.File, to user: InspectedTask.User) -> Denial? {
        guard let exists = file.exists, let last = file.entries.last else { return nil }
        func lacks(_ bits: UInt32, _ entry: InspectedTask.Entry) -> Bool {
            let isMember: Bool = entry.gid == user.gid || user.groups.contains(entry.gid)
            return entry.mode >> (entry.uid == user.uid ? 6 : isMember ? 3 : 0) & bits != bits
        }
        if let closed = file.entries.first(where: { $0.isDirectory && lacks(1, $0) }) { return (closed, "enter", 7) }
        if exists, lacks(4, last) { return (last, "read", 4) }
        return lacks(2, last) && !file.isProgram ? (last, "write to", 2) : nil
    }

    private static func owner(_ entry: InspectedTask.Entry, _ place: String) -> String {
        "in \(place), it belongs to user \(entry.uid) and group \(entry.gid) and has mode "
            + String(entry.mode & 0o7777, radix: 8)
    }

    private static func finding(
        _ task: ExaminedTask, _ user: InspectedTask.User, _ denial: Denial, _ file: InspectedTask.File,
        _ error: LoggedError, guess: Bool
    ) -> Finding {
        let entry: InspectedTask.Entry = denial.entry
        let target: String? = file.mount.flatMap {
            entry.path.utf8.count >= task.inspected.files[$0]?.path.utf8.count ?? 0 ? $0 : nil
        }
        var fix: String = "give it to user \(user.uid)\(target == nil ? " in the image" : ""), or run as its owner"
        var flags: FixAction.Options? = [("user", "\(entry.uid):\(entry.gid)")]
        var command: String?
        if user.uid == 0 {
            (fix, flags) = ("let root override file permissions", [("cap-add", "DAC_OVERRIDE")])
        } else if entry.uid == user.uid {
            (fix, flags) = ("change its mode with chmod", nil)
        } else if case .volume(let name)? = task.mount(at: target)?.source, let target, isOnlyUser(of: name, task),
            task.inspected.programs["chown"]?.exists == true
        {
            (fix, flags) = ("give the volume to user \(user.uid)", nil)
            command =
                "hivemind run --rm\(task.row.app.namespaceFlag) --user 0 --entrypoint chown --volume "
                + ExaminedTask.quoted(["\(name):\(target)", task.spec.image, "--", "-R", "\(user.uid)", target])
        } else if case .bind(let path)? = task.mount(at: target)?.source, entry.uid == 0, entry.path == target {
            // The alternative would be to run as root.
            let change: String = "sudo chown -R \(user.uid) \(ExaminedTask.quoted([path]))"
            fix = "run `\(change)` on node `\(task.nodeName)`, or run the container as root"
        } else if denial.bits != 0, entry.mode >> 3 & denial.bits == denial.bits {
            (fix, flags) = ("add the user to its group", [("group-add", "\(entry.gid)")])
        }
        var finding: Finding = task.finding(
            "permission_denied",
            "the container runs as user \(user.uid) and cannot \(denial.action) `\(entry.path)`, which belongs to user "
                + "\(entry.uid)", error: error, evidence: [owner(entry, task.place(target))], fix: fix, flags: flags,
            guess: guess)
        if let command { finding.setCommand(Hint(text: command)) }
        return finding
    }

    /// A new owner could lock out other services.
    private static func isOnlyUser(of volume: String, _ task: ExaminedTask) -> Bool {
        let row: VolumeRow? = try? task.facts.state.volume(ObjectKey(namespace: task.row.app.namespace, name: volume))
        return row?.users.allSatisfy { $0 == task.row.app.name } != false
            && !task.app.services.contains {
                $0.name != task.row.service && $0.spec.mounts.contains { $0.source == .volume(volume) }
            }
    }
}
