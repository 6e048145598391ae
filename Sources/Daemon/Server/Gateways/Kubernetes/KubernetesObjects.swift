// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import BaseText
internal import DaemonSupport
internal import Model

/// Nodes, tasks, apps and services in the format of the Kubernetes API. A task is a pod, and an app is a deployment.
enum KubernetesObjects {
    private typealias Fields = [String: JSONValue]

    static func list(_ kind: String, _ items: [JSONValue], index: UInt64) -> JSONValue {
        [
            "kind": .text(kind + "List"), "apiVersion": apiVersion(kind),
            "metadata": ["resourceVersion": .text(String(index))], "items": .array(items),
        ]
    }

    static func namespace(_ name: String) -> JSONValue {
        let labels: [String: String] = ["kubernetes.io/metadata.name": name]
        return object("Namespace", metadata(name, nil, labels), spec: [:], status: ["phase": "Active"])
    }

    static func node(_ node: NodeView) -> JSONValue {
        let architecture: String = String(node.platform?.split(separator: "/").last ?? "")
        var labels: [String: String] = ["kubernetes.io/hostname": node.name, "kubernetes.io/os": "linux"]
        if node.platform != nil { labels["kubernetes.io/arch"] = architecture }
        if node.role == "voter" { labels["node-role.kubernetes.io/control-plane"] = "" }
        var fields: Fields = metadata(node.name, nil, labels.merging(node.labels) { $1 })
        fields["uid"] = .text(node.id.raw)
        var spec: Fields = ["podCIDR": .text(node.subnet.description)]
        if node.availability ?? "active" != "active" { spec["unschedulable"] = true }
        var capacity: Fields = quantities(node.capacity.cpuMillis, node.capacity.memoryBytes)
        capacity["pods"] = .text(String(node.capacity.tasks))
        let isReady: Bool = node.state == "ready" || node.state == "drained"
        let ready: JSONValue = ["type": "Ready", "status": isReady ? "True" : "Unknown", "reason": .text(node.state)]
        let addresses: [JSONValue] =
            [
                ["type": "InternalIP", "address": .text(node.address)],
                ["type": "Hostname", "address": .text(node.name)],
            ]
            + (node.publicAddresses ?? []).map { (address: String) -> JSONValue in
                ["type": "ExternalIP", "address": .text(address)]
            }
        var info: Fields = [
            "kubeletVersion": .text(node.version), "operatingSystem": "linux", "architecture": .text(architecture),
            "containerRuntimeVersion": .text(node.runtime.map { "\($0.kind)://\($0.version)" } ?? ""),
        ]
        // Kubernetes' clients reject a node without these fields.
        for key in ["bootID", "kernelVersion", "kubeProxyVersion", "machineID", "osImage", "systemUUID"] {
            info[key] = ""
        }
        let status: Fields = [
            "capacity": .object(capacity), "allocatable": .object(capacity), "conditions": [ready],
            "addresses": .array(addresses), "nodeInfo": .object(info),
        ]
        return object("Node", fields, spec: spec, status: status)
    }

    static func pod(_ task: TaskView, _ service: ServiceSpec) -> JSONValue {
        var fields: Fields = metadata(
            task.id.raw, task.namespace, LabelSelector.labels(app: task.app, service: service), task.createdAt)
        fields["uid"] = .text(task.id.raw)
        var spec: Fields = podSpec([service])
        spec["nodeName"] = .text(task.node)
        // A task has one state for all its containers.
        let containers: [JSONValue] = regularContainers(service).map { container -> JSONValue in
            [
                "name": .text(container.name), "image": .text(container.image), "imageID": "",
                "ready": .bool(task.ready),
                "restartCount": number(task.restarts), "state": containerState(task),
            ]
        }
        var status: Fields = [
            "phase": .text(phase(task.state)), "conditions": [condition("Ready", task.ready)],
            "containerStatuses": .array(containers),
        ]
        status["podIP"] = task.address.map { .text($0.description) }
        status["startTime"] = task.startedAt.map(time)
        status["message"] = task.reason.map { .text($0.message) }
        return object("Pod", fields, spec: spec, status: status)
    }

    static func deployment(_ app: AppView) -> JSONValue {
        let specs: [ServiceSpec] = app.services.map(\.spec)
        let labels: [String: String] =
            specs.count == 1 ? LabelSelector.labels(app: app.name, service: specs[0]) : ["app": app.name]
        var fields: Fields = metadata(app.name, app.namespace, labels, app.createdAt)
        fields["resourceVersion"] = .text(String(app.version))
        fields["generation"] = number(app.release)
        let template: JSONValue = ["metadata": ["labels": visible(labels)], "spec": .object(podSpec(specs))]
        let spec: Fields = [
            "replicas": number(app.replicas.desired), "selector": ["matchLabels": texts(["app": labels["app"] ?? ""])],
            "template": template,
        ]
        let status: Fields = [
            "observedGeneration": number(app.release), "replicas": number(app.replicas.running),
            "readyReplicas": number(app.replicas.ready), "availableReplicas": number(app.replicas.ready),
            "conditions": [condition("Available", app.replicas.ready >= app.replicas.expected)],
        ]
        return object("Deployment", fields, spec: spec, status: status)
    }

    /// A service is named `APP-SERVICE`, or `APP` if that name resolves to it.
    static func services(_ app: AppView) -> [JSONValue] {
        app.services.map { service -> JSONValue in
            let isDefault: Bool = app.services.count == 1 || service.name == app.name
            let labels: [String: String] = LabelSelector.labels(app: app.name, service: service.spec)
            let ports: [JSONValue] = service.ports.map { port -> JSONValue in
                var fields: Fields = [
                    "port": number(Int(port.containerPort)), "targetPort": number(Int(port.containerPort)),
                    "protocol": .text(port.protocol.rawValue.uppercased()),
                ]
                fields["nodePort"] = port.hostPort.map { number(Int($0)) }
                return .object(fields)
            }
            let served: [JSONValue] = modelPorts(service.spec).map { port -> JSONValue in
                ["port": number(port), "targetPort": number(port), "protocol": "TCP"]
            }
            let spec: Fields = [
                "type": ports.isEmpty ? "ClusterIP" : "NodePort",
                "clusterIP": .text(service.vip?.description ?? "None"),
                "ports": .array(ports + served),
                "selector": texts(labels.filter { $0.key == "app" || $0.key == "service" }),
            ]
            let name: String = isDefault ? app.name : "\(app.name)-\(service.name)"
            return object("Service", metadata(name, app.namespace, labels, app.createdAt), spec: spec, status: [:])
        }
    }

    static func scale(of deployment: JSONValue) -> JSONValue {
        [
            "kind": "Scale", "apiVersion": "autoscaling/v1", "metadata": deployment.member(["metadata"]),
            "spec": ["replicas": deployment.member(["spec", "replicas"])],
            "status": ["replicas": deployment.member(["status", "replicas"])],
        ]
    }

    private static func phase(_ state: String) -> String {
        switch state {
        case "pending", "preparing", "starting": "Pending"
        case "stopped": "Succeeded"
        case "failed": "Failed"
        case "unknown": "Unknown"
        default: "Running"
        }
    }

    private static func containerState(_ task: TaskView) -> JSONValue {
        if task.state == "stopped" || task.state == "failed" {
            return ["terminated": ["exitCode": number(task.exitCode ?? (task.state == "failed" ? 1 : 0))]]
        }
        if task.state == "restarting" { return ["waiting": ["reason": "CrashLoopBackOff"]] }
        guard let started = task.startedAt else { return ["waiting": ["reason": "ContainerCreating"]] }
        return ["running": ["startedAt": time(started)]]
    }

    private static func regularContainers(_ service: ServiceSpec) -> [ServiceSpec] {
        var main: ServiceSpec = service
        main.name = service.containerNames[0]
        return [main] + service.otherContainers.filter { $0.role != .initial }.map(\.spec)
    }

    /// Environment variables are left out, because they often contain credentials.
    private static func podSpec(_ services: [ServiceSpec]) -> Fields {
        let containers: [JSONValue] = services.flatMap(regularContainers).map { container -> JSONValue in
            let resources: Resources = container.resources
            let limits: Fields = quantities(resources.cpuMillis, resources.memoryBytes)
            let requests: Fields = quantities(resources.reservedCpuMillis, resources.reservedMemoryBytes)
            let ports: [JSONValue] = container.ports.map { port -> JSONValue in
                [
                    "containerPort": number(Int(port.containerPort)),
                    "protocol": .text(port.protocol.rawValue.uppercased()),
                ]
            }
            let served: [JSONValue] = modelPorts(container).map { ["containerPort": number($0), "protocol": "TCP"] }
            return [
                "name": .text(container.name), "image": .text(container.image), "ports": .array(ports + served),
                "resources": ["limits": .object(limits), "requests": .object(requests)],
            ]
        }
        return ["containers": .array(containers)]
    }

    /// The port of a served model, unless the service lists it already.
    private static func modelPorts(_ service: ServiceSpec) -> [Int] {
        guard let port = ServedModelLabel(service)?.port, !service.ports.contains(where: { $0.containerPort == port })
        else { return [] }
        return [Int(port)]
    }

    private static func object(_ kind: String, _ metadata: Fields, spec: Fields, status: Fields) -> JSONValue {
        [
            "kind": .text(kind), "apiVersion": apiVersion(kind), "metadata": .object(metadata), "spec": .object(spec),
            "status": .object(status),
        ]
    }

    private static func metadata(
        _ name: String, _ namespace: String?, _ labels: [String: String], _ created: Timestamp? = nil
    ) -> Fields {
        var fields: Fields = ["name": .text(name), "labels": visible(labels)]
        fields["namespace"] = namespace.map { .text($0) }
        fields["creationTimestamp"] = created.map(time)
        return fields
    }

    /// The label of a served model holds JSON, which is not a valid label value in Kubernetes.
    private static func visible(_ labels: [String: String]) -> JSONValue {
        texts(labels.filter { $0.key != ServedModelLabel.key })
    }

    private static func quantities(_ cpuMillis: Int?, _ memoryBytes: Int64?) -> Fields {
        var fields: Fields = [:]
        fields["cpu"] = cpuMillis.map { .text($0 % 1000 == 0 ? "\($0 / 1000)" : "\($0)m") }
        fields["memory"] = memoryBytes.map { .text($0 % 1024 == 0 ? "\($0 / 1024)Ki" : "\($0)") }
        return fields
    }

    private static func condition(_ type: String, _ holds: Bool) -> JSONValue {
        ["type": .text(type), "status": holds ? "True" : "False"]
    }

    private static func apiVersion(_ kind: String) -> JSONValue { kind == "Deployment" ? "apps/v1" : "v1" }
    private static func texts(_ values: [String: String]) -> JSONValue { .object(values.mapValues { .text($0) }) }
    private static func number(_ value: Int) -> JSONValue { .integer(Int64(value)) }
    /// Kubernetes writes times in whole seconds.
    private static func time(_ time: Timestamp) -> JSONValue { .text(time.description.prefix(19) + "Z") }
}
