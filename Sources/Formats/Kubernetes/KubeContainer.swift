// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Projects

/// One container of a pod as a service.
enum KubeContainer {
    /// - Parameter name: of the service.
    static func service(
        _ container: KubeNode, named name: String, _ pod: KubePod, _ draft: inout KubeDraft
    ) -> ServiceSpec {
        // Without an image there is no app: its check says so.
        var spec = ServiceSpec(name: name, image: container["image"]?.text ?? "", replicas: pod.replicas)
        spec.mode = pod.mode
        spec.labels = pod.labels
        var reading = VariableMapping(pod: pod)
        reading.read(container, &draft)
        reading.variables.give(to: &spec)
        spec.entrypoint = words(container["command"], reading.variables)
        spec.command = words(container["args"], reading.variables)
        spec.workingDirectory = container["workingDir"]?.text
        // As there, where nothing is said.
        spec.stopTimeoutMilliseconds =
            min(
                max(0, pod.spec["terminationGracePeriodSeconds"]?.integer ?? 30), 3600) * 1000
        if let grace = pod.spec["terminationGracePeriodSeconds"], grace.integer ?? 0 > 3600 {
            draft.note(grace, "reduced to the limit of 3600")
        }
        spec.health = KubeProbes.check(container, reading.variables, &draft)
        for mount in container["volumeMounts"]?.items ?? [] { KubeFiles.mount(mount, in: &spec, pod, &draft) }
        KubePlacement.place(&spec, pod, &draft)
        var options = spec.options ?? ContainerOptions()
        amounts(container, &spec, &draft)
        KubeSecurity.secure(&spec, &options, container["securityContext"], pod.spec["securityContext"], &draft)
        surroundings(&spec, &options, pod)
        if let lifecycle = container["lifecycle"] {
            spec.stopSignal = lifecycle["stopSignal"]?.text
            hooks(lifecycle, &options, &draft)
        }
        spec.options = options.isEmpty ? nil : options
        ports(container, &spec, &draft)
        reading.variables.markReferences(in: &spec)
        return spec
    }

    private static func words(_ list: KubeNode?, _ variables: KubeVariables) -> [String]? {
        guard let list, !list.texts.isEmpty else { return nil }
        return list.texts.map { variables.expand($0).template }
    }

    private static func amounts(_ container: KubeNode, _ spec: inout ServiceSpec, _ draft: inout KubeDraft) {
        let limits = container["resources"]?["limits"], requests = container["resources"]?["requests"]
        for amount in (limits?.entries ?? []) + (requests?.entries ?? []) {
            if KubeQuantity.value(amount.node.value) == nil {
                draft.refuse(amount.node, "expected a quantity such as 500m or 64Mi")
            }
            switch amount.key {
            case "cpu", "memory": continue
            case "nvidia.com/gpu", "amd.com/gpu":
                let known = spec.resources.reservedDevices ?? []
                guard !known.contains(where: { $0.kind == amount.key }), let count = KubeQuantity.whole(amount.node),
                    count > 0
                else { continue }
                spec.resources.reservedDevices =
                    known + [DeviceReservation(kind: amount.key, count: Int(clamping: count))]
            case "ephemeral-storage":
                draft.say(.ignored, amount.node, "a container's disk usage is not limited; it can fill the node's disk")
            default: draft.refuse(amount.node, "this resource type is not supported")
            }
        }
        // Tiny limits are written where none is meant.
        if let cpu = KubeQuantity.millis(limits?["cpu"]), cpu > 0 { spec.resources.cpuMillis = max(10, cpu) }
        spec.resources.memoryBytes = KubeQuantity.whole(limits?["memory"]).flatMap { $0 > 0 ? $0 : nil }
        // What is limited and not asked for is set aside, as there.
        spec.resources.reservedCpuMillis = KubeQuantity.millis(requests?["cpu"]) ?? spec.resources.cpuMillis
        spec.resources.reservedMemoryBytes = KubeQuantity.whole(requests?["memory"]) ?? spec.resources.memoryBytes
    }

    /// What the pod says of all containers.
    private static func surroundings(_ spec: inout ServiceSpec, _ options: inout ContainerOptions, _ pod: KubePod) {
        spec.hostname = pod.spec["hostname"]?.text
        if pod.spec["hostNetwork"]?.isTrue == true { options.network = .host }
        if pod.spec["hostPID"]?.isTrue == true { options.hostProcesses = true }
        if pod.spec["hostIPC"]?.isTrue == true { options.hostNamespaces = [.ipc] }
        let hosts = (pod.spec["hostAliases"]?.items ?? []).flatMap { alias in
            (alias["hostnames"]?.texts ?? []).map { ExtraHost(name: $0, address: alias["ip"]?.text ?? "") }
        }
        if !hosts.isEmpty { options.extraHosts = hosts }
        guard let resolver = pod.spec["dnsConfig"] else { return }
        // With any other policy they stand behind the cluster's server, which answers everything.
        if pod.spec["dnsPolicy"]?.text == "None" { options.dns = resolver["nameservers"]?.texts }
        options.dnsSearch = resolver["searches"]?.texts
        options.dnsOptions = resolver["options"]?.items.map { option -> String in
            let name = option["name"]?.text ?? ""
            guard let value = option["value"]?.text ?? option["value"]?.integer?.description else { return name }
            return "\(name):\(value)"
        }
    }

    private static func hooks(_ lifecycle: KubeNode, _ options: inout ContainerOptions, _ draft: inout KubeDraft) {
        options.postStart = lifecycle["postStart"]?["exec"]?["command"]?.texts
        options.preStop = lifecycle["preStop"]?["exec"]?["command"]?.texts
        if let hook = lifecycle["postStart"], options.postStart == nil {
            draft.refuse(hook, "only exec hooks are supported; use a command instead")
        }
        guard let hook = lifecycle["preStop"], options.preStop == nil else { return }
        if hook["sleep"] != nil {
            draft.note(hook, "the sleep is skipped; open requests always finish before the stop signal is sent")
        } else {
            draft.warn(hook, "the hook does not run; only exec hooks are supported")
        }
    }

    /// Ports of the node itself; all others are said by Services.
    private static func ports(_ container: KubeNode, _ spec: inout ServiceSpec, _ draft: inout KubeDraft) {
        for port in container["ports"]?.items ?? [] {
            guard let wanted = port["hostPort"], spec.isInCluster else { continue }
            guard let host = wanted.port,
                let inside = port["containerPort"]?.port,
                let kind = PortProtocol(rawValue: port["protocol"]?.text?.lowercased() ?? "tcp")
            else {
                draft.refuse(port, "not a valid TCP or UDP port")
                continue
            }
            var address: IPAddress?
            if let given = port["hostIP"], let text = given.text, !["", "0.0.0.0", "::"].contains(text) {
                address = IPAddress(text)
                if address == nil {
                    draft.refuse(given, "not a valid IP address")
                    continue
                }
            }
            spec.ports.append(
                PortSpec(hostPort: host, containerPort: inside, protocol: kind, mode: .host, hostAddress: address))
        }
    }
}
