// SPDX-License-Identifier: Apache-2.0
internal import Model

extension ProjectVolumes.PathNames {
    /// The long names that a path's volume may have. Version 0.2.0 used the whole of a path outside the project.
    func former(_ path: String) -> [String] { [long(path), ObjectName.make("\(app)-\(path)")] }
}
