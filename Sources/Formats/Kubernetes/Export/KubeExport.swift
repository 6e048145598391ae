// SPDX-License-Identifier: Apache-2.0
package import BaseText
internal import Idioms
package import Model
package import Projects

/// An app as manifests of Kubernetes, for those who go there. What has no word there is named.
package struct KubeExport: Sendable {
    package private(set) var objects: [JSONValue] = []
    /// What is lost or wants a hand, with its service.
    package private(set) var losses: [String] = []
    private let app: String
    private var claims: [String: Bool] = [:]
    private var keys: [FileKind: [String: Set<String>]] = [:]

    /// All of it as one object.
    package var list: JSONValue { .object(["apiVersion": "v1", "kind": "List", "items": .array(objects)]) }

    package init(app: String, _ services: [ServiceSpec], routes: [ProjectRoute] = []) {
        self.app = app
        var workloads: [JSONValue] = []
        let web = KubeRouteExport(app: app, services, routes: routes)
        for spec in services {
            workloads.append(workload(spec))
            workloads += names(spec)
            if spec.options?.network == ContainerNetworkMode.none { workloads.append(isolation(spec)) }
            if let ports = web.ports[spec.name] { workloads.append(routed(spec, ports)) }
        }
        if let ingress = web.ingress { workloads.append(ingress) }
        losses += web.losses
        objects = claims.sorted(on: \.key).map { Self.claim($0.key, isShared: $0.value) } + workloads
        if !claims.isEmpty {
            losses.append("volumes: each claim requests 1Gi; set the real size, and copy the data yourself")
        }
        for (kind, word, command) in [
            (FileKind.config, "ConfigMap", "configmap"), (.secret, "Secret", "secret generic"),
        ] {
            for (name, list) in (keys[kind] ?? [:]).sorted(on: \.key) {
                let files = list.sorted().map { "--from-file=\($0)" }.joined(separator: " ")
                losses.append(
                    "\(word) `\(name)` is not exported; create it with: kubectl create \(command) \(name) "
                        + "\(files)")
            }
        }
    }

    private mutating func lose(_ spec: ServiceSpec, _ what: String) { losses.append("\(spec.name): \(what)") }

    private func labels(_ spec: ServiceSpec) -> [String: JSONValue] {
        ["app.kubernetes.io/name": .text(spec.name), "app.kubernetes.io/part-of": .text(app)]
    }

    /// Every pod has a network, so a policy closes it.
    private func isolation(_ spec: ServiceSpec) -> JSONValue {
        [
            "apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": ["name": .text(spec.name)],
            "spec": ["podSelector": ["matchLabels": .object(labels(spec))], "policyTypes": ["Ingress", "Egress"]],
        ]
    }

    /// Longer texts, and those with other characters, are annotations.
    private static func isLabel(_ value: String) -> Bool {
        value.utf8.count < 64 && value.allSatisfy { $0.isASCIIAlphanumeric(or: "-_.") }
            && value.first.map { $0.isLetter || $0.isNumber } != false
            && value.last.map { $0.isLetter || $0.isNumber } != false
    }

    private static func claim(_ name: String, isShared: Bool) -> JSONValue {
        [
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": ["name": .text(name)],
            "spec": claimSpec(isShared: isShared),
        ]
    }

    private static func claimSpec(isShared: Bool) -> JSONValue {
        [
            "accessModes": [isShared ? "ReadWriteMany" : "ReadWriteOnce"],
            "resources": ["requests": ["storage": "1Gi"]],
        ]
    }

    // MARK: - What runs

    private mutating func workload(_ spec: ServiceSpec) -> JSONValue {
        var pod = KubePodExport(spec)
        let own = spec.labels.filter { $0.key != OriginLabel.kubernetes }
        let plain: [String: JSONValue] = own.filter { Self.isLabel($0.value) }.mapValues { .text($0) }
        let annotations: [String: JSONValue] = own.filter { !Self.isLabel($0.value) }.mapValues { .text($0) }
        var metadata: [String: JSONValue] = ["labels": .object(plain.merging(labels(spec)) { $1 })]
        if !annotations.isEmpty { metadata["annotations"] = .object(annotations) }
        let template: JSONValue = ["metadata": .object(metadata), "spec": pod.spec()]
        for loss in pod.losses { lose(spec, loss) }
        for name in spec.containers.flatMap({ $0.options?.expand ?? [] }) {
            lose(spec, "$(\(name)) is exported escaped; to expand it, remove the extra $ before it")
        }
        for (kind, found) in pod.keys {
            keys[kind, default: [:]].merge(found) { $0.union($1) }
        }
        for name in pod.claims { claims[name] = claims[name] != nil || spec.replicas > 1 }
        for other in spec.dependsOn ?? [] {
            lose(spec, "the pod does not wait for `\(other.service)`, so it must retry until that service is available")
        }
        var body: [String: JSONValue] = ["template": template]
        let kind: String
        if spec.restart != .always {
            (kind, body["completions"], body["parallelism"]) = (
                "Job", .integer(Int64(spec.replicas)), .integer(Int64(spec.replicas))
            )
            body["backoffLimit"] = spec.restart == .no ? 0 : 6
        } else {
            body["selector"] = ["matchLabels": .object(labels(spec))]
            if !spec.isGlobal { body["replicas"] = .integer(Int64(spec.replicas)) }
            kind =
                spec.isGlobal
                ? "DaemonSet" : spec.hasReplicaVolumes || spec.options?.ordinals != nil ? "StatefulSet" : "Deployment"
            if kind == "StatefulSet" {
                body["serviceName"] = .text(
                    spec.options?.domainName.map { String($0.prefix { $0 != "." }) } ?? spec.name)
                body["volumeClaimTemplates"] = .array(
                    pod.templates.map { ["metadata": ["name": .text($0)], "spec": Self.claimSpec(isShared: false)] })
            } else if kind == "Deployment",
                spec.hasWritableVolume || spec.update?.order == .stopFirst && spec.update?.parallelism == 0
            {
                // Two of them would write one volume.
                body["strategy"] = ["type": "Recreate"]
            }
        }
        return [
            "apiVersion": kind == "Job" ? "batch/v1" : "apps/v1", "kind": .text(kind),
            "metadata": ["name": .text(spec.name), "labels": .object(labels(spec))], "spec": .object(body),
        ]
    }

    // MARK: - Names and ports

    /// What an Ingress leads to has to name its ports.
    private func routed(_ spec: ServiceSpec, _ numbers: Set<UInt16>) -> JSONValue {
        let ports = numbers.sorted().map { number -> JSONValue in
            ["name": .text("tcp-\(number)"), "port": .integer(Int64(number))]
        }
        return service(KubeRouteExport.name(of: spec.name), of: spec, ["ports": .array(ports)])
    }

    private func service(_ name: String, of spec: ServiceSpec, _ more: [String: JSONValue]) -> JSONValue {
        [
            "apiVersion": "v1", "kind": "Service", "metadata": ["name": .text(name)],
            "spec": .object(more.merging(["selector": .object(labels(spec))]) { $1 }),
        ]
    }

    /// A name leads to the containers, at every port; what is published is a service of its own.
    private mutating func names(_ spec: ServiceSpec) -> [JSONValue] {
        if spec.automation != nil {
            lose(spec, "schedules, backups, standbys, autoscaling and automatic updates are not exported")
        }
        if spec.options?.postStartHooks != nil || spec.options?.preStopHooks != nil {
            lose(spec, "the post_start and pre_stop hooks are not exported")
        }
        guard spec.isInCluster, spec.restart == .always else { return [] }
        if spec.endpointMode == .vip, spec.replicas > 1 || spec.isGlobal {
            lose(spec, "the service name resolves to the addresses of the replicas, not to a virtual IP")
        }
        if let signal = spec.reloadSignal {
            lose(spec, "\(signal) is not sent when the service's secrets or configs change")
        }
        if let balance = spec.balance { lose(spec, "the load balancing mode `\(balance.rawValue)` is not exported") }
        var names = [spec.name]
        for alias in spec.aliases ?? [] {
            // Each name is found with its namespace behind it anyway.
            if let point = alias.firstIndex(of: "."), names.contains(String(alias[..<point])) { continue }
            let isName = alias.count < 64 && alias.allSatisfy { $0.isLetter || $0.isNumber || $0 == "-" }
            if isName { names.append(alias) } else { lose(spec, "the alias `\(alias)` is not exported") }
        }
        let listed = (spec.discovery?.ports ?? []).map { port -> JSONValue in
            [
                "name": .text(port.name ?? "\(port.outer.protocol.rawValue)-\(port.port)"),
                "port": .integer(Int64(port.port)),
                "targetPort": .integer(Int64(port.containerPort)),
                "protocol": .text(port.outer.protocol.rawValue.uppercased()),
            ]
        }
        var services = names.map { name -> JSONValue in
            if spec.discovery?.unready?.contains(name) == true {
                return service(name, of: spec, ["clusterIP": "None", "publishNotReadyAddresses": true])
            }
            let isForwarding =
                spec.discovery?.forwarded.isEmpty == false && spec.discovery?.headless?.contains(name) != true
            return service(name, of: spec, isForwarding ? ["ports": .array(listed)] : ["clusterIP": "None"])
        }
        var ports: [JSONValue] = []
        for port in spec.ports where port.mode == .ingress {
            if let address = port.hostAddress {
                lose(
                    spec,
                    "port \(port) is not published, because a Service cannot listen only on \(address); use "
                        + "kubectl port-forward")
                continue
            }
            let number = port.hostPort ?? port.containerPort
            ports.append([
                "name": .text("\(port.protocol.rawValue)-\(number)"), "port": .integer(Int64(number)),
                "targetPort": .integer(Int64(port.containerPort)),
                "protocol": .text(port.protocol.rawValue.uppercased()),
            ])
        }
        if !ports.isEmpty {
            services.append(service("\(spec.name)-public", of: spec, ["type": "LoadBalancer", "ports": .array(ports)]))
        }
        return services
    }
}
