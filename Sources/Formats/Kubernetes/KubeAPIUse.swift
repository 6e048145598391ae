// SPDX-License-Identifier: Apache-2.0
internal import Compose

/// Finds the pods that expect the Kubernetes API: those whose service account is granted rights in the same files.
struct KubeAPIUse: Sendable {
    private var accounts: Set<String> = []

    init(_ documents: [Value]) {
        let objects = documents.flatMap { $0["items"]?.list ?? [$0] }
        // Roles without rules, or only for security policies, are no sign that a program calls the API.
        var unused: Set<String> = []
        for role in objects where ["Role", "ClusterRole"].contains(role["kind"]?.text) {
            let verbs = (role["rules"]?.list ?? []).flatMap { $0["verbs"]?.list ?? [] }
            guard verbs.allSatisfy({ $0.text == "use" }) else { continue }
            unused.insert("\(role["kind"]?.text ?? "")/\(role["metadata"]?["name"]?.text ?? "")")
        }
        for binding in objects where ["RoleBinding", "ClusterRoleBinding"].contains(binding["kind"]?.text) {
            let role = "\(binding["roleRef"]?["kind"]?.text ?? "")/\(binding["roleRef"]?["name"]?.text ?? "")"
            guard !unused.contains(role) else { continue }
            for subject in binding["subjects"]?.list ?? [] where subject["kind"]?.text == "ServiceAccount" {
                accounts.insert(subject["name"]?.text ?? "")
            }
        }
    }

    func check(_ object: KubeObject, _ draft: inout KubeDraft) {
        let spec = object.node["spec"]?["jobTemplate"]?["spec"] ?? object.node["spec"]
        let pod = spec?["template"]?["spec"] ?? spec
        guard let account = pod?["serviceAccountName"], accounts.contains(account.text ?? ""),
            pod?["automountServiceAccountToken"]?.value.bool != false
        else { return }
        draft.warn(
            account,
            "the service account has permissions in the Kubernetes API, which Hivemind does not provide; calls "
                + "to that API fail")
    }
}
