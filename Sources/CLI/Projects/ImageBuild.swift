// SPDX-License-Identifier: Apache-2.0

/// An image made from a directory with a Dockerfile, by whatever builder this machine has; the result is on every node.
struct ImageBuild: Hashable, Sendable {
    var image: String
    var context: String
    /// Nil for the one in the context.
    var file: String?
    var target: String?
    /// `NAME=value`, or a name whose value is this command's own.
    var arguments: [String] = []
    var labels: [String] = []
    var isWithoutCache = false
    var pulls = false
    /// Further names of it.
    var tags: [String] = []

    /// Whether an image of that name, as the daemon writes it, is the one that this makes.
    func isNamed(_ name: String) -> Bool {
        let last = image.split(separator: "/").last ?? ""
        let full = last.contains(":") ? image : "\(image):latest"
        return name == full || name.hasSuffix("/\(full)")
    }
}
