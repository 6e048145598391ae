// SPDX-License-Identifier: Apache-2.0
internal import BaseText
internal import Idioms
internal import Model
internal import Programs

/// An image's /etc/passwd and /etc/group, and Docker's rules for finding a user in them. Lines that make no sense are
/// passed over, as libc does.
struct UserDatabase: Hashable, Sendable {
    struct User: Hashable, Sendable {
        var name: String
        var uid: UInt32
        var gid: UInt32
    }
    struct Group: Hashable, Sendable {
        var name: String
        var gid: UInt32
        /// With a comma before and after each name.
        var members: String
    }

    private static let bytesMax: Int = 2 << 20
    private static let linesMax: Int = 30_000
    private static let nameBytesMax: Int = 256

    var users: [User]
    var groups: [Group]
    /// Whether it may stay in memory for the next container of its image.
    let isSmall: Bool

    init(passwd: String, group: String) {
        isSmall = passwd.utf8.count + group.utf8.count <= 16 << 10
        users = Self.entries(of: passwd) { fields in
            guard fields.count >= 4, let uid = UInt32(fields[2]), let gid = UInt32(fields[3]) else { return nil }
            return User(name: fields[0], uid: uid, gid: gid)
        }
        groups = Self.entries(of: group) { fields in
            guard fields.count >= 3, let gid = UInt32(fields[2]) else { return nil }
            return Group(name: fields[0], gid: gid, members: fields.count > 3 ? ",\(fields[3])," : "")
        }
    }

    static func text(_ path: String) -> String { readText(path, bytesMax: bytesMax) ?? "" }

    /// An image or a container writes these files, so every split has a limit.
    private static func entries<Entry>(of text: String, _ parse: ([String]) -> Entry?) -> [Entry] {
        text.splitBytes(at: "\n", maxSplits: linesMax).prefix(linesMax).compactMap { line in
            let fields = line.splitBytes(at: ":", maxSplits: 4, omittingEmpty: false)
            return fields[0].utf8.count <= nameBytesMax ? parse(fields) : nil
        }
    }

    /// Who `text` is: empty (root), `name`, `uid`, `name:group`, `uid:gid` and their mixtures.
    ///
    /// A number needs no entry. Supplementary groups are those that list the user, unless a group was named.
    /// - Throws: `userNotFound` when a name is not in the image.
    func resolve(_ text: String) throws(RuntimeError) -> OCIDocument.User {
        let parts = text.parts(between: ":", maxSplits: 1).map(String.init)
        let userText = parts[0]
        let groupText = parts.count > 1 && !parts[1].isEmpty ? parts[1] : nil

        let number = userText.isEmpty ? 0 : UInt32(userText)
        let entry = users.first { userText.isEmpty ? $0.uid == 0 : $0.name == userText || $0.uid == number }
        guard let uid = entry?.uid ?? number else {
            throw RuntimeError(
                .userNotFound, "the image has no user `\(userText)` in /etc/passwd",
                hint: "use a user name that exists in the image, or a numeric id: --user 1000:1000")
        }
        if let groupText {
            let gid = try group(groupText)
            return OCIDocument.User(uid: uid, gid: gid, additionalGids: [gid])
        }
        let gid = entry?.gid ?? 0
        var all = [gid]
        var seen: Set<UInt32> = [gid]
        if let name = entry?.name, !name.isEmpty {
            for group in groups where group.members.containsBytes(",\(name),") && seen.insert(group.gid).inserted {
                all.append(group.gid)
            }
        }
        return OCIDocument.User(uid: uid, gid: gid, additionalGids: all)
    }

    /// - Parameter text: name or number.
    /// - Throws: `userNotFound`.
    func group(_ text: String) throws(RuntimeError) -> UInt32 {
        guard let gid = groups.first(where: { $0.name == text })?.gid ?? UInt32(text) else {
            throw RuntimeError(
                .userNotFound, "the image has no group `\(text)` in /etc/group",
                hint: "use a user name that exists in the image, or a numeric id: --user 1000:1000")
        }
        return gid
    }
}

extension ServiceSpec {
    /// The text for `UserDatabase.resolve`. A group alone, `:2000`, goes with the user of the image.
    func user(in image: ImageConfig) -> String {
        guard let user else { return image.user }
        return user.hasPrefix(":") ? image.user.prefix { $0 != ":" } + user : user
    }
}
