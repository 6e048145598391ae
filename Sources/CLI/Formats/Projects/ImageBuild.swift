// SPDX-License-Identifier: Apache-2.0

/// An image made from a directory with a Dockerfile, by whatever builder this machine has; the result is on every node.
package struct ImageBuild: Hashable, Sendable {
    package var image: String
    package var context: String
    /// Nil for the one in the context.
    package var file: String?
    package var target: String?
    /// `NAME=value`, or a name whose value is this command's own.
    package var arguments: [String]
    package var labels: [String]
    package var isWithoutCache: Bool
    package var pulls: Bool
    /// Further names of it.
    package var tags: [String]

    package init(
        image: String, context: String, file: String? = nil, target: String? = nil, arguments: [String] = [],
        labels: [String] = [], isWithoutCache: Bool = false, pulls: Bool = false, tags: [String] = []
    ) {
        self.image = image
        self.context = context
        self.file = file
        self.target = target
        self.arguments = arguments
        self.labels = labels
        self.isWithoutCache = isWithoutCache
        self.pulls = pulls
        self.tags = tags
    }

    /// Whether an image of that name, as the daemon writes it, is the one that this makes.
    package func isNamed(_ name: String) -> Bool {
        let last = image.split(separator: "/").last ?? ""
        let full = last.contains(":") ? image : "\(image):latest"
        return name == full || name.hasSuffix("/\(full)")
    }
}
