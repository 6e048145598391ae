// SPDX-License-Identifier: Apache-2.0
internal import Backend
internal import DockerReading
internal import Model
internal import Store

enum ContainerName {
    /// Returns the name without its leading slash, if it is valid and free. Clients search for the wording of the conflict.
    static func checked(_ text: String, in namespace: String, _ snapshot: ContainerSnapshot) throws -> String {
        let name: String = text.hasPrefix("/") ? String(text.dropFirst()) : text
        guard StandaloneSpec.isName(name) else {
            throw DockerError(
                400,
                "Invalid container name \(Validation.shown(name)): start with a letter or digit, then use letters, "
                    + "digits, `_`, `.` and `-`")
        }
        if let other = snapshot.containers.first(where: { $0.name == name && $0.namespace == namespace }) {
            throw DockerError(
                409,
                "Conflict. The container name \"/\(name)\" is already in use by container \"\(other.id)\". "
                    + "Remove or rename that container, or choose another name.")
        }
        return name
    }

    /// `postgres-k3m9x2`
    static func generated(image: String, task: TaskID) -> String {
        let repository: Substring = image.split(separator: "/").last?.prefix { $0 != ":" && $0 != "@" } ?? ""
        return label("\(repository.prefix(30))-\(task.raw.prefix(6))")
    }

    /// The name of the container's app: the closest DNS label that is free.
    static func app(for name: String, task: TaskID, in namespace: String, _ backend: NodeBackend) async throws -> String
    {
        let key: ObjectKey = ObjectKey(namespace: namespace, name: label(name))
        let isFree: Bool = try await backend.state.read { view in
            try view.app(key) == nil && !view.externalServices().contains { $0.key == key }
                // The name of an app would hide this alias in DNS.
                && !view.services(namespace: namespace).contains { $0.spec.aliases?.contains(key.name) == true }
        }
        return isFree && key.name.count <= 40 ? key.name : label("\(name.prefix(33))-\(task.raw.prefix(6))")
    }

    private static func label(_ text: String) -> String {
        text.lowercased().split { !$0.isASCII || !($0.isLetter || $0.isNumber) }.joined(separator: "-")
    }
}
