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
            "apiVersion": .text, "kind": .text, "metadata": .map(.metadata),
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
        if let section { keys["spec"] = KubeKey.map(section) }
        switch kind {
        case "Ingress": keys["metadata"] = KubeKey.map(.ingressMetadata)
        case "ConfigMap":
            keys["data"] = .pairs
            keys["binaryData"] = .pairs
            keys["immutable"] = .ignored("the content can still be updated")
        case "Secret":
            keys["data"] = .pairs
            keys["stringData"] = .pairs
            keys["type"] = .text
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
        case .template: ["metadata": .map(.metadata), "spec": .map(.pod)]
        case .jobTemplate: ["metadata": .map(.metadata), "spec": .map(.job)]
        case .claim: Self.claimKeys
        case .pod: Self.podKeys
        case .container: Self.containerKeys
        case .port:
            [
                "name": .text, "containerPort": .number, "protocol": .text,
                "hostPort": .number, "hostIP": .text,
            ]
        case .variable: ["name": .text, "value": .text, "valueFrom": .map(.variableSource)]
        case .variableSource:
            [
                "configMapKeyRef": .map(.keyReference), "secretKeyRef": .map(.keyReference),
                "fieldRef": .map(.field), "resourceFieldRef": .map(.resourceField),
                "fileKeyRef": .refused("read the file in the container instead"),
            ]
        case .variables:
            [
                "prefix": .text, "configMapRef": .map(.reference), "secretRef": .map(.reference),
            ]
        case .keyReference: ["name": .text, "key": .text, "optional": .flag]
        case .reference: ["name": .text, "optional": .flag]
        case .field: ["apiVersion": .text, "fieldPath": .text]
        case .resourceField:
            ["containerName": .text, "resource": .text, "divisor": .quantity]
        case .resources:
            [
                "limits": .any, "requests": .any,
                "claims": .refused("request devices under `limits` instead, such as nvidia.com/gpu"),
            ]
        case .mount: Self.mountKeys
        case .probe: Self.probeKeys
        case .httpGet:
            [
                "path": .text, "port": .port, "host": .text, "scheme": .text,
                "httpHeaders": .list(.setting),
            ]
        case .socket:
            ["port": .port, "host": .text, "service": .text]
        case .exec: ["command": .texts]
        case .lifecycle:
            [
                "preStop": .any, "stopSignal": .text,
                "postStart": .any,
            ]
        case .security: Self.securityKeys
        case .podSecurity: Self.podSecurityKeys
        case .capabilities: ["add": .texts, "drop": .texts]
        case .profile: ["type": .text, "localhostProfile": .refused("use the type RuntimeDefault")]
        case .setting: ["name": .text, "value": .text]
        case .volume: Self.volumeKeys
        case .configVolume:
            [
                "name": .text, "items": .list(.item), "defaultMode": .number,
                "optional": .flag,
            ]
        case .secretVolume:
            [
                "secretName": .text, "items": .list(.item), "defaultMode": .number,
                "optional": .flag,
            ]
        case .item: ["key": .text, "path": .text, "mode": .number]
        case .downwardVolume: ["items": .list(.downwardItem), "defaultMode": .number]
        case .downwardItem:
            [
                "path": .text, "mode": .number, "fieldRef": .map(.field),
                "resourceFieldRef": .map(.resourceField),
            ]
        case .emptyDirectory: ["medium": .text, "sizeLimit": .quantity]
        case .claimVolume: ["claimName": .text, "readOnly": .flag]
        case .nfs: ["server": .text, "path": .text, "readOnly": .flag]
        case .hostPath: ["path": .text, "type": .text]
        case .projected: ["sources": .list(.projectedSource), "defaultMode": .number]
        case .projectedSource:
            [
                "configMap": .map(.configVolume), "secret": .map(.configVolume),
                "downwardAPI": .map(.downwardVolume),
                "serviceAccountToken": .warned("the token file is missing, because there is no Kubernetes API"),
                "clusterTrustBundle": .refused("put the certificates into a ConfigMap"),
                "podCertificate": .refused("put the certificate into a Secret"),
            ]
        case .toleration:
            [
                "key": .text, "operator": .text, "value": .text,
                "effect": .ignored("a taint only prevents new tasks from being scheduled", .text),
                "tolerationSeconds": .ignored("a taint never evicts running tasks"),
            ]
        case .ordinals: ["start": .number]
        case .spread: Self.spreadKeys
        case .hostAlias: ["ip": .text, "hostnames": .texts]
        case .service: Self.serviceKeys
        case .servicePort:
            [
                "name": .text, "port": .number, "targetPort": .port, "nodePort": .number,
                "protocol": .text,
                "appProtocol": .ignored("traffic is forwarded without inspecting its protocol"),
            ]
        case .ingress:
            [
                "rules": .list(.rule), "defaultBackend": .map(.backend), "tls": .list(.tls),
                "ingressClassName": .ignored("the only ingress controller is the built-in one, which is public")
                    .refused { KubeRoutes.isPrivate($0.text) },
            ]
        case .ingressMetadata: Self.metadataKeys.merging(["annotations": .pairs]) { $1 }
        case .tls: ["hosts": .texts, "secretName": .text]
        case .rule: ["host": .text, "http": .map(.paths)]
        case .paths: ["paths": .list(.path)]
        case .path: ["path": .text, "pathType": .text, "backend": .map(.backend)]
        case .backend:
            [
                "service": .map(.ingressService), "resource": .refused("the backend must be a Service"),
                "serviceName": .text, "servicePort": .port,
            ]
        case .ingressService: ["name": .text, "port": .map(.backendPort)]
        case .backendPort: ["name": .text, "number": .number]
        case .autoscaler:
            [
                "scaleTargetRef": .map(.scaleTarget), "minReplicas": .number,
                "maxReplicas": .number, "metrics": .list(.metric),
                "targetCPUUtilizationPercentage": .number,
                "behavior": .changed(
                    "autoscaling adds replicas within 30 seconds, and removes them after five minutes of lower load"),
            ]
        case .autosizer:
            [
                "targetRef": .map(.scaleTarget), "updatePolicy": .map(.sizeUpdates),
                "resourcePolicy": .map(.sizePolicies),
                "recommenders": .ignored("there is only one recommender, the built-in one"),
            ]
        case .sizeUpdates:
            [
                "updateMode": .text, "minReplicas": .ignored("containers are resized in place", .number),
                "evictionRequirements": .ignored("containers are resized in place"),
            ]
        case .sizePolicies: ["containerPolicies": .list(.sizePolicy)]
        case .sizePolicy:
            [
                "containerName": .text, "mode": .text, "minAllowed": .map(.sizeBounds),
                "maxAllowed": .map(.sizeBounds), "controlledResources": .texts,
                "controlledValues": .text,
            ]
        case .sizeBounds: ["cpu": .quantity, "memory": .quantity]
        case .scaleTarget: ["apiVersion": .text, "kind": .text, "name": .text]
        case .metric:
            [
                "type": .text, "resource": .map(.resourceMetric), "containerResource": .any,
                "pods": .any, "object": .any, "external": .any,
            ]
        case .resourceMetric: ["name": .text, "target": .map(.metricTarget)]
        case .metricTarget:
            [
                "type": .text, "averageUtilization": .number, "averageValue": .quantity,
                "value": .quantity,
            ]
        case .policy:
            [
                "podSelector": .map(.selector), "policyTypes": .texts,
                "ingress": .list(.policyRule), "egress": .list(.policyRule),
            ]
        case .policyRule:
            [
                "from": .list(.peer), "to": .list(.peer), "ports": .list(.policyPort),
            ]
        case .peer:
            [
                "podSelector": .map(.selector), "namespaceSelector": .map(.selector),
                "ipBlock": .map(.addresses),
            ]
        case .addresses: ["cidr": .text, "except": .texts]
        case .policyPort: ["protocol": .text, "port": .port, "endPort": .number]
        case .selector: ["matchLabels": .pairs, "matchExpressions": .list(.labelRule)]
        case .labelRule: ["key": .text, "operator": .text, "values": .texts]
        }
    }

    // MARK: - Objects

    private static let formerCluster = "applies only to the Kubernetes cluster that the object came from"

    private static let metadataKeys: [String: KubeKey] = [
        "name": .text, "namespace": .text, "labels": .pairs, "generateName": .text,
        "annotations": .ignored("only the annotations of hooks and Ingresses have an effect", .pairs),
        "uid": .ignored(formerCluster), "resourceVersion": .ignored(formerCluster),
        "generation": .ignored(formerCluster), "creationTimestamp": .ignored(formerCluster),
        "selfLink": .ignored(formerCluster), "managedFields": .ignored(formerCluster),
        "ownerReferences": .ignored(formerCluster), "finalizers": .ignored(formerCluster),
        "deletionTimestamp": .ignored(formerCluster), "deletionGracePeriodSeconds": .ignored(formerCluster),
    ]

    private static let history = "the last ten releases are kept"

    private static let deploymentKeys: [String: KubeKey] = [
        "replicas": .number, "selector": .any, "template": .map(.template),
        "strategy": .any, "minReadySeconds": .number, "revisionHistoryLimit": .ignored(history),
        "progressDeadlineSeconds": .number,
        "paused": .refused("the app would be deployed immediately; remove the key when it may roll out", .flag),
    ]

    private static let statefulSetKeys: [String: KubeKey] = [
        "replicas": .number, "selector": .any, "template": .map(.template),
        "volumeClaimTemplates": .any, "updateStrategy": .any,
        "serviceName": .text,
        "podManagementPolicy": .text, "minReadySeconds": .number,
        "revisionHistoryLimit": .ignored(history), "ordinals": .map(.ordinals),
        "persistentVolumeClaimRetentionPolicy": .changed(
            "volumes are always kept; delete them with hivemind volume delete"),
    ]

    private static let daemonSetKeys: [String: KubeKey] = [
        "selector": .any, "template": .map(.template), "updateStrategy": .any,
        "minReadySeconds": .number, "revisionHistoryLimit": .ignored(history),
    ]

    private static let jobKeys: [String: KubeKey] = [
        "template": .map(.template), "completions": .number, "parallelism": .number,
        "backoffLimit": .number, "activeDeadlineSeconds": .number, "completionMode": .text,
        "suspend": .flag, "selector": .ignored("a job needs no selector"),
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
        "schedule": .text, "timeZone": .text, "concurrencyPolicy": .text,
        "suspend": .flag, "startingDeadlineSeconds": .number, "jobTemplate": .map(.jobTemplate),
        "successfulJobsHistoryLimit": .ignored("the most recent jobs are kept"),
        "failedJobsHistoryLimit": .ignored("the most recent jobs are kept"),
    ]

    private static let local: String = "volumes are directories on the nodes"
    private static let claimKeys: [String: KubeKey] = [
        "accessModes": .texts, "volumeMode": .text,
        "resources": .ignored("a volume's size is not limited; it can fill the node's disk"),
        "storageClassName": .ignored(local),
        "volumeName": .ignored(local),
        "selector": .ignored(local),
        "volumeAttributesClassName": .ignored(local),
        "dataSource": .refused("fill the volume after the import with hivemind volume restore"),
        "dataSourceRef": .refused("fill the volume after the import with hivemind volume restore"),
    ]
}
