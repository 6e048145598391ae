// SPDX-License-Identifier: Apache-2.0

extension ServiceSpec {
    /// The mount that shows a copied file alone: it has the file's target, and its subpath is the file's place in the volume.
    public func mount(ofWritable file: FileSpec) -> MountSpec? {
        guard file.copied == true else { return nil }
        return mounts.first { mount in
            guard case .volume = mount.source else { return false }
            return mount.target == file.target && mount.container == file.container && mount.subPath != nil
        }
    }
}

extension FileSpec {
    /// The part of `target` below a directory, or nil when the file is somewhere else.
    public func path(below directory: String) -> String? {
        guard let target, target.utf8.starts(with: "\(directory)/".utf8) else { return nil }
        return String(decoding: target.utf8.dropFirst(directory.utf8.count + 1), as: UTF8.self)
    }
}

extension Validation {
    /// A copied file must end up in a volume, never in a directory of the node.
    static func checkCopiedFiles(of spec: ServiceSpec, _ field: String, _ faults: inout SpecFaults) {
        for file in spec[.secret] + spec[.config] where file.copied == true && spec.mount(ofWritable: file) == nil {
            let above = spec.mounts.filter { $0.container == file.container && file.path(below: $0.target) != nil }
            if case .volume? = above.max(by: { $0.target.utf8.count < $1.target.utf8.count })?.source { continue }
            faults.add(
                field, "\(shown(file.name)) is marked `copied`, but its target is not in a volume",
                hint: "mount a volume at a directory above the target, or remove `copied`")
        }
    }
}
