// SPDX-License-Identifier: Apache-2.0
internal import Compose
internal import Model
internal import Projects

/// Both `securityContext`s of a container.
enum KubeSecurity {
    /// - Parameters:
    ///   - own: the container's, which counts where both say something.
    ///   - pod: the pod's.
    static func secure(
        _ spec: inout ServiceSpec, _ options: inout ContainerOptions, _ own: KubeNode?, _ pod: KubeNode?,
        _ draft: inout KubeDraft
    ) {
        func value(_ key: String) -> KubeNode? { own?[key] ?? pod?[key] }
        let group = value("runAsGroup")
        if let user = value("runAsUser")?.integer {
            spec.user = "\(user)" + (group?.integer.map { ":\($0)" } ?? "")
        } else if let number = group?.integer {
            spec.user = ":\(number)"
        }
        if let wanted = value("runAsNonRoot"), wanted.isTrue, value("runAsUser")?.integer ?? 0 == 0 {
            options.nonRoot = true
            if draft.level < .level9 { draft.refuse(wanted, "set runAsUser, or upgrade all nodes first") }
        }
        spec.readOnlyRoot = own?["readOnlyRootFilesystem"]?.isTrue == true
        if own?["allowPrivilegeEscalation"]?.value.bool == false { spec.noNewPrivileges = true }
        if own?["privileged"]?.isTrue == true { options.privileged = true }
        spec.capabilitiesAdd = own?["capabilities"]?["add"]?.texts ?? []
        spec.capabilitiesDrop = own?["capabilities"]?["drop"]?.texts ?? []
        if let profile = value("seccompProfile"), let type = profile["type"]?.text, type != "RuntimeDefault" {
            draft.say(.changed, profile, "the default seccomp profile applies, except in privileged containers")
        }
        var groups = (pod?["supplementalGroups"]?.value.list ?? []).compactMap(\.integer).map { "\($0)" }
        if let owner = pod?["fsGroup"], let number = owner.integer {
            if !groups.contains("\(number)") { groups.append("\(number)") }
            if UInt32(exactly: number) == nil { draft.refuse(owner, "not a valid group ID") }
        }
        if let policy = pod?["fsGroupChangePolicy"], policy.text != "OnRootMismatch" {
            draft.note(
                policy, "the group of the files is changed only if the volume's root directory has a different group")
        }
        if !groups.isEmpty { options.groupAdd = groups }
        let settings = (pod?["sysctls"]?.items ?? []).compactMap { setting in
            setting["name"]?.text.map { ($0, setting["value"]?.text ?? "") }
        }
        if !settings.isEmpty { options.sysctls = Dictionary(settings, uniquingKeysWith: { $1 }) }
    }
}
