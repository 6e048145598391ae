// SPDX-License-Identifier: Apache-2.0
internal import Glibc

extension VolumeFacts {
    /// Whether an operator mounted another file system there: that is found by its path after the next boot.
    package static func isMount(_ path: String) -> Bool {
        var (own, parent) = (stat(), stat())
        return stat(path, &own) == 0 && stat("\(path)/..", &parent) == 0 && own.st_dev != parent.st_dev
    }
}
