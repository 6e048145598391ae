// SPDX-License-Identifier: Apache-2.0

/// What `push` means by a word, by its form alone: a file that happens to be called like an image changes nothing.
package enum PushWay: Hashable, Sendable {
    /// A file, or standard input, goes to the cluster.
    case archive
    /// An image of a program of this machine goes to the cluster.
    case local
    /// An image of the node goes to the registry that it names.
    case registry

    package init(_ word: String) {
        let isPath = ["/", "./", "../"].contains { word.hasPrefix($0) }
        let isArchive = [".tar", ".tar.gz", ".tgz", ".tar.zst"].contains { word.hasSuffix($0) }
        let parts = word.split(separator: "/")
        if word == "-" || isPath || isArchive {
            self = .archive
        } else if parts.count > 1, parts[0] == "localhost" || parts[0].contains(where: { $0 == "." || $0 == ":" }) {
            self = .registry
        } else {
            self = .local
        }
    }
}
