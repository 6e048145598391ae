// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Projects

/// Joins the containers of a pod into one service.
extension KubePod {
    private struct Container {
        var node: KubeNode
        var role: PodContainer.Role
    }

    /// In the order in which they start.
    private var containers: [Container] {
        (spec["initContainers"]?.items ?? []).map {
            Container(node: $0, role: $0["restartPolicy"]?.text == "Always" ? .sidecar : .initial)
        } + (spec["containers"]?.items ?? []).map { Container(node: $0, role: .regular) }
    }

    /// The ports that its containers declare. Whichever container listens, they are ports of the pod.
    var ports: [KubeApp.Port] {
        containers.filter { $0.role != .initial }.flatMap { $0.node["ports"]?.items ?? [] }.compactMap { port in
            guard let number = port["containerPort"]?.port else { return nil }
            return KubeApp.Port(name: port["name"]?.text, number: number, kind: port["protocol"]?.text ?? "TCP")
        }
    }

    /// Nil when it has no containers.
    func service(_ draft: inout KubeDraft) -> ServiceSpec? {
        let all = containers
        var specs: [ServiceSpec] = []
        for (index, container) in all.enumerated() {
            let name = ObjectName.make(
                container.node["name"]?.text ?? "\(app)-\(index)", besides: Set(specs.map(\.name)))
            var spec = KubeContainer.service(container.node, named: name, self, &draft)
            if container.role == .initial { (spec.ports, spec.health) = ([], nil) }
            if let policy = container.node["restartPolicy"], container.role != .sidecar {
                draft.say(.changed, policy, "the restartPolicy of the pod applies")
            }
            specs.append(spec)
        }
        let lasting = all.indices.filter { all[$0].role != .initial }
        if lasting.count > 1 { for index in lasting { shareMemory(&specs[index]) } }

        // Only the main container can reserve devices. It is also the one that `exec` enters by default.
        let regular = all.indices.filter { all[$0].role == .regular }
        let preferred = annotations["kubectl.kubernetes.io/default-container"]
        guard
            let main = regular.first(where: { specs[$0].resources.reservedDevices != nil })
                ?? regular.first(where: { all[$0].node["name"]?.text == preferred }) ?? regular.first
        else {
            draft.refuse(spec, "no containers are defined")
            return nil
        }
        var service = specs[main]
        service.name = app
        if all.count > 1 || fileGroup != nil {
            service.pod = PodSpec(containerName: all.count > 1 ? specs[main].name : nil, fileGroup: fileGroup)
        }
        for index in all.indices where index != main { service.add(specs[index], as: all[index].role) }
        return service
    }

    /// The containers of a pod have one `/dev/shm`.
    private func shareMemory(_ container: inout ServiceSpec) {
        guard !container.mounts.contains(where: { SubPath.names($0.target) == ["dev", "shm"] }) else { return }
        let name = ObjectName.make(
            "dev-shm", besides: Set((spec["volumes"]?.items ?? []).compactMap { $0["name"]?.text }))
        let directory = EmptyDirectory(name: name, isInMemory: true, sizeBytes: 64 << 20)
        container.mounts.append(MountSpec(source: .emptyDirectory(directory), target: "/dev/shm"))
    }
}
