// SPDX-License-Identifier: Apache-2.0

/// The maps that manifests consist of, with what becomes of each of their keys.
enum KubeSection: Sendable {
    case metadata, claim, template
    case deployment, statefulSet, daemonSet, job, cronJob, jobTemplate
    case pod, container, port, variable, variableSource, variables, keyReference, reference, field, resourceField
    case resources, mount, probe, httpGet, socket, exec, lifecycle, security, podSecurity, capabilities, profile,
        setting
    case volume, configVolume, secretVolume, item, emptyDirectory, claimVolume, hostPath, projected, projectedSource
    case nfs, downwardVolume, downwardItem
    case ordinals, toleration, spread, hostAlias
    case service, servicePort, ingress, ingressMetadata, tls, rule, paths, path, backend, ingressService, backendPort
    case autoscaler, scaleTarget, metric, resourceMetric, metricTarget
    case autosizer, sizeUpdates, sizePolicies, sizePolicy, sizeBounds
    case policy, policyRule, peer, addresses, policyPort, selector, labelRule

    /// Of a whole object.
    static func keys(of kind: String) -> [String: KubeKey] {
        var keys: [String: KubeKey] = [
            "apiVersion": .done(.text), "kind": .done(.text), "metadata": .done(.map(.metadata)),
            "status": .ignored("describes the state in the previous cluster"),
        ]
        let section: KubeSection? =
            switch kind {
            case "Deployment": .deployment
            case "StatefulSet": .statefulSet
            case "DaemonSet": .daemonSet
            case "Pod": .pod
            case "Job": .job
            case "CronJob": .cronJob
            case "Service": .service
            case "Ingress": .ingress
            case "HorizontalPodAutoscaler": .autoscaler
            case "VerticalPodAutoscaler": .autosizer
            case "NetworkPolicy": .policy
            case "PersistentVolumeClaim": .claim
            default: nil
            }
        if let section { keys["spec"] = .done(.map(section)) }
        switch kind {
        case "Ingress": keys["metadata"] = .done(.map(.ingressMetadata))
        case "ConfigMap":
            keys["data"] = .done(.pairs)
            keys["binaryData"] = .done(.pairs)
            keys["immutable"] = .ignored("the content can still be updated")
        case "Secret":
            keys["data"] = .done(.pairs)
            keys["stringData"] = .done(.pairs)
            keys["type"] = .done(.text)
            keys["immutable"] = .ignored("the content can still be updated")
        default: break
        }
        return keys
    }

    var keys: [String: KubeKey] {
        switch self {
        case .metadata: Self.metadataKeys
        case .deployment: Self.deploymentKeys
        case .statefulSet: Self.statefulSetKeys
        case .daemonSet: Self.daemonSetKeys
        case .job: Self.jobKeys
        case .cronJob: Self.cronJobKeys
        case .template: ["metadata": .done(.map(.metadata)), "spec": .done(.map(.pod))]
        case .jobTemplate: ["metadata": .done(.map(.metadata)), "spec": .done(.map(.job))]
        case .claim: Self.claimKeys
        case .pod: Self.podKeys
        case .container: Self.containerKeys
        case .port:
            [
                "name": .done(.text), "containerPort": .done(.number), "protocol": .done(.text),
                "hostPort": .done(.number), "hostIP": .done(.text),
            ]
        case .variable: ["name": .done(.text), "value": .done(.text), "valueFrom": .done(.map(.variableSource))]
        case .variableSource:
            [
                "configMapKeyRef": .done(.map(.keyReference)), "secretKeyRef": .done(.map(.keyReference)),
                "fieldRef": .done(.map(.field)), "resourceFieldRef": .done(.map(.resourceField)),
                "fileKeyRef": .refused("read the file in the container instead"),
            ]
        case .variables:
            [
                "prefix": .done(.text), "configMapRef": .done(.map(.reference)), "secretRef": .done(.map(.reference)),
            ]
        case .keyReference: ["name": .done(.text), "key": .done(.text), "optional": .done(.flag)]
        case .reference: ["name": .done(.text), "optional": .done(.flag)]
        case .field: ["apiVersion": .done(.text), "fieldPath": .done(.text)]
        case .resourceField:
            ["containerName": .done(.text), "resource": .done(.text), "divisor": .done(.quantity)]
        case .resources:
            [
                "limits": .done(.any), "requests": .done(.any),
                "claims": .refused("request devices under `limits` instead, such as nvidia.com/gpu"),
            ]
        case .mount: Self.mountKeys
        case .probe: Self.probeKeys
        case .httpGet:
            [
                "path": .done(.text), "port": .done(.port), "host": .done(.text), "scheme": .done(.text),
                "httpHeaders": .done(.list(.setting)),
            ]
        case .socket:
            ["port": .done(.port), "host": .done(.text), "service": .done(.text)]
        case .exec: ["command": .done(.texts)]
        case .lifecycle:
            [
                "preStop": .done(.any), "stopSignal": .done(.text),
                "postStart": .done(.any),
            ]
        case .security: Self.securityKeys
        case .podSecurity: Self.podSecurityKeys
        case .capabilities: ["add": .done(.texts), "drop": .done(.texts)]
        case .profile: ["type": .done(.text), "localhostProfile": .refused("use the type RuntimeDefault")]
        case .setting: ["name": .done(.text), "value": .done(.text)]
        case .volume: Self.volumeKeys
        case .configVolume:
            [
                "name": .done(.text), "items": .done(.list(.item)), "defaultMode": .done(.number),
                "optional": .done(.flag),
            ]
        case .secretVolume:
            [
                "secretName": .done(.text), "items": .done(.list(.item)), "defaultMode": .done(.number),
                "optional": .done(.flag),
            ]
        case .item: ["key": .done(.text), "path": .done(.text), "mode": .done(.number)]
        case .downwardVolume: ["items": .done(.list(.downwardItem)), "defaultMode": .done(.number)]
        case .downwardItem:
            [
                "path": .done(.text), "mode": .done(.number), "fieldRef": .done(.map(.field)),
                "resourceFieldRef": .done(.map(.resourceField)),
            ]
        case .emptyDirectory: ["medium": .done(.text), "sizeLimit": .done(.quantity)]
        case .claimVolume: ["claimName": .done(.text), "readOnly": .done(.flag)]
        case .nfs: ["server": .done(.text), "path": .done(.text), "readOnly": .done(.flag)]
        case .hostPath: ["path": .done(.text), "type": .done(.text)]
        case .projected: ["sources": .done(.list(.projectedSource)), "defaultMode": .done(.number)]
        case .projectedSource:
            [
                "configMap": .done(.map(.configVolume)), "secret": .done(.map(.configVolume)),
                "downwardAPI": .done(.map(.downwardVolume)),
                "serviceAccountToken": .warned("the token file is missing, because there is no Kubernetes API"),
                "clusterTrustBundle": .refused("put the certificates into a ConfigMap"),
                "podCertificate": .refused("put the certificate into a Secret"),
            ]
        case .toleration:
            [
                "key": .done(.text), "operator": .done(.text), "value": .done(.text),
                "effect": .ignored("a taint only prevents new tasks from being scheduled", .text),
                "tolerationSeconds": .ignored("a taint never evicts running tasks"),
            ]
        case .ordinals: ["start": .done(.number)]
        case .spread: Self.spreadKeys
        case .hostAlias: ["ip": .done(.text), "hostnames": .done(.texts)]
        case .service: Self.serviceKeys
        case .servicePort:
            [
                "name": .done(.text), "port": .done(.number), "targetPort": .done(.port), "nodePort": .done(.number),
                "protocol": .done(.text),
                "appProtocol": .ignored("traffic is forwarded without inspecting its protocol"),
            ]
        case .ingress:
            [
                "rules": .done(.list(.rule)), "defaultBackend": .done(.map(.backend)), "tls": .done(.list(.tls)),
                "ingressClassName": .ignored("the only ingress controller is the built-in one, which is public")
                    .refused { KubeRoutes.isPrivate($0.text) },
            ]
        case .ingressMetadata: Self.metadataKeys.merging(["annotations": .done(.pairs)]) { $1 }
        case .tls: ["hosts": .done(.texts), "secretName": .done(.text)]
        case .rule: ["host": .done(.text), "http": .done(.map(.paths))]
        case .paths: ["paths": .done(.list(.path))]
        case .path: ["path": .done(.text), "pathType": .done(.text), "backend": .done(.map(.backend))]
        case .backend:
            [
                "service": .done(.map(.ingressService)), "resource": .refused("the backend must be a Service"),
                "serviceName": .done(.text), "servicePort": .done(.port),
            ]
        case .ingressService: ["name": .done(.text), "port": .done(.map(.backendPort))]
        case .backendPort: ["name": .done(.text), "number": .done(.number)]
        case .autoscaler:
            [
                "scaleTargetRef": .done(.map(.scaleTarget)), "minReplicas": .done(.number),
                "maxReplicas": .done(.number), "metrics": .done(.list(.metric)),
                "targetCPUUtilizationPercentage": .done(.number),
                "behavior": .changed(
                    "autoscaling adds replicas within 30 seconds, and removes them after five minutes of lower load"),
            ]
        case .autosizer:
            [
                "targetRef": .done(.map(.scaleTarget)), "updatePolicy": .done(.map(.sizeUpdates)),
                "resourcePolicy": .done(.map(.sizePolicies)),
                "recommenders": .ignored("there is only one recommender, the built-in one"),
            ]
        case .sizeUpdates:
            [
                "updateMode": .done(.text), "minReplicas": .ignored("containers are resized in place", .number),
                "evictionRequirements": .ignored("containers are resized in place"),
            ]
        case .sizePolicies: ["containerPolicies": .done(.list(.sizePolicy))]
        case .sizePolicy:
            [
                "containerName": .done(.text), "mode": .done(.text), "minAllowed": .done(.map(.sizeBounds)),
                "maxAllowed": .done(.map(.sizeBounds)), "controlledResources": .done(.texts),
                "controlledValues": .done(.text),
            ]
        case .sizeBounds: ["cpu": .done(.quantity), "memory": .done(.quantity)]
        case .scaleTarget: ["apiVersion": .done(.text), "kind": .done(.text), "name": .done(.text)]
        case .metric:
            [
                "type": .done(.text), "resource": .done(.map(.resourceMetric)), "containerResource": .done(.any),
                "pods": .done(.any), "object": .done(.any), "external": .done(.any),
            ]
        case .resourceMetric: ["name": .done(.text), "target": .done(.map(.metricTarget))]
        case .metricTarget:
            [
                "type": .done(.text), "averageUtilization": .done(.number), "averageValue": .done(.quantity),
                "value": .done(.quantity),
            ]
        case .policy:
            [
                "podSelector": .done(.map(.selector)), "policyTypes": .done(.texts),
                "ingress": .done(.list(.policyRule)), "egress": .done(.list(.policyRule)),
            ]
        case .policyRule:
            [
                "from": .done(.list(.peer)), "to": .done(.list(.peer)), "ports": .done(.list(.policyPort)),
            ]
        case .peer:
            [
                "podSelector": .done(.map(.selector)), "namespaceSelector": .done(.map(.selector)),
                "ipBlock": .done(.map(.addresses)),
            ]
        case .addresses: ["cidr": .done(.text), "except": .done(.texts)]
        case .policyPort: ["protocol": .done(.text), "port": .done(.port), "endPort": .done(.number)]
        case .selector: ["matchLabels": .done(.pairs), "matchExpressions": .done(.list(.labelRule))]
        case .labelRule: ["key": .done(.text), "operator": .done(.text), "values": .done(.texts)]
        }
    }

    // MARK: - Objects

    private static let formerCluster = "applies only to the Kubernetes cluster that the object came from"

    private static let metadataKeys: [String: KubeKey] = [
        "name": .done(.text), "namespace": .done(.text), "labels": .done(.pairs), "generateName": .done(.text),
        "annotations": .ignored("only the annotations of hooks and Ingresses have an effect", .pairs),
        "uid": .ignored(formerCluster), "resourceVersion": .ignored(formerCluster),
        "generation": .ignored(formerCluster), "creationTimestamp": .ignored(formerCluster),
        "selfLink": .ignored(formerCluster), "managedFields": .ignored(formerCluster),
        "ownerReferences": .ignored(formerCluster), "finalizers": .ignored(formerCluster),
        "deletionTimestamp": .ignored(formerCluster), "deletionGracePeriodSeconds": .ignored(formerCluster),
    ]

    private static let history = "the last ten releases are kept"

    private static let deploymentKeys: [String: KubeKey] = [
        "replicas": .done(.number), "selector": .done(.any), "template": .done(.map(.template)),
        "strategy": .done(.any), "minReadySeconds": .done(.number), "revisionHistoryLimit": .ignored(history),
        "progressDeadlineSeconds": .done(.number),
        "paused": .refused("the app would be deployed immediately; remove the key when it may roll out", .flag),
    ]

    private static let statefulSetKeys: [String: KubeKey] = [
        "replicas": .done(.number), "selector": .done(.any), "template": .done(.map(.template)),
        "volumeClaimTemplates": .done(.any), "updateStrategy": .done(.any),
        "serviceName": .done(.text),
        "podManagementPolicy": .done(.text), "minReadySeconds": .done(.number),
        "revisionHistoryLimit": .ignored(history), "ordinals": .done(.map(.ordinals)),
        "persistentVolumeClaimRetentionPolicy": .changed(
            "volumes are always kept; delete them with hivemind volume delete"),
    ]

    private static let daemonSetKeys: [String: KubeKey] = [
        "selector": .done(.any), "template": .done(.map(.template)), "updateStrategy": .done(.any),
        "minReadySeconds": .done(.number), "revisionHistoryLimit": .ignored(history),
    ]

    private static let jobKeys: [String: KubeKey] = [
        "template": .done(.map(.template)), "completions": .done(.number), "parallelism": .done(.number),
        "backoffLimit": .done(.number), "activeDeadlineSeconds": .done(.number), "completionMode": .done(.text),
        "suspend": .done(.flag), "selector": .ignored("a job needs no selector"),
        "manualSelector": .ignored("a job needs no selector"),
        "ttlSecondsAfterFinished": .ignored("the job is kept with its output; delete it with hivemind job rm"),
        "podFailurePolicy": .changed("every failure counts toward the retry limit"),
        "successPolicy": .refused("every copy must succeed"),
        "backoffLimitPerIndex": .changed("the failures of all copies are counted together"),
        "maxFailedIndexes": .changed("the failures of all copies are counted together"),
        "podReplacementPolicy": .ignored("a copy is replaced only after it has exited"),
        "managedBy": .refused("Hivemind always manages its own jobs"),
    ]

    private static let cronJobKeys: [String: KubeKey] = [
        "schedule": .done(.text), "timeZone": .done(.text), "concurrencyPolicy": .done(.text),
        "suspend": .done(.flag), "startingDeadlineSeconds": .done(.number), "jobTemplate": .done(.map(.jobTemplate)),
        "successfulJobsHistoryLimit": .ignored("the most recent jobs are kept"),
        "failedJobsHistoryLimit": .ignored("the most recent jobs are kept"),
    ]

    private static let local: String = "volumes are directories on the nodes"
    private static let claimKeys: [String: KubeKey] = [
        "accessModes": .done(.texts), "volumeMode": .done(.text),
        "resources": .ignored("a volume's size is not limited; it can fill the node's disk"),
        "storageClassName": .ignored(local),
        "volumeName": .ignored(local),
        "selector": .ignored(local),
        "volumeAttributesClassName": .ignored(local),
        "dataSource": .refused("fill the volume after the import with hivemind volume restore"),
        "dataSourceRef": .refused("fill the volume after the import with hivemind volume restore"),
    ]
}
