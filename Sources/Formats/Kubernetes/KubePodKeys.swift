// SPDX-License-Identifier: Apache-2.0

/// Keys of pods and of what is in them.
extension KubeSection {
    private static let oneCluster = "pod overhead is not used for scheduling"
    private static let noKubernetes = "there is no Kubernetes API for containers to call"
    private static let noInput: String = "the container has no standard input; use `hivemind run -it` for that"
    private static let mesh: String = "every node forwards traffic to every replica"
    private static let equals = "all containers have the same priority"

    static let podKeys: [String: KubeKey] = [
        "containers": .list(.container), "initContainers": .list(.container),
        "ephemeralContainers": .refused("not supported; to open a shell in a container, run hivemind shell APP"),
        "volumes": .list(.volume), "restartPolicy": .text,
        "terminationGracePeriodSeconds": .number, "activeDeadlineSeconds": .number,
        "dnsPolicy": .ignored("containers resolve both app names and external names", .text),
        "dnsConfig": .changed("app names are resolved first; `nameservers` applies only with dnsPolicy None"),
        "nodeSelector": .pairs, "nodeName": .text, "affinity": .any,
        "tolerations": .list(.toleration), "topologySpreadConstraints": .list(.spread),
        "serviceAccountName": .ignored(noKubernetes), "serviceAccount": .ignored(noKubernetes),
        "automountServiceAccountToken": .ignored(noKubernetes),
        "hostNetwork": .flag, "hostPID": .flag,
        "hostIPC": .flag,
        "shareProcessNamespace": .warned(
            "each container sees only its own processes, so a sidecar cannot signal another container; a changed "
                + "ConfigMap or Secret replaces the pod", .flag),
        "hostUsers": .ignored("containers share the node's user namespace", .flag).refused { !$0.isTrue },
        "securityContext": .map(.podSecurity),
        "imagePullSecrets": .changed(
            "logins belong to the namespace, not to a pod; if an image cannot be pulled, log in once: hivemind registry login REGISTRY"
        ),
        "hostname": .text, "subdomain": .text,
        "setHostnameAsFQDN": .changed("`hostname` prints the short name, `hostname -f` the full one", .flag),
        "hostAliases": .list(.hostAlias),
        "schedulerName": .ignored("there is only one scheduler"), "priorityClassName": .ignored(equals),
        "priority": .ignored(equals), "preemptionPolicy": .ignored(equals),
        "readinessGates": .refused("only the probes of its containers decide when a pod is ready"),
        "runtimeClassName": .changed("all containers run with crun or runc")
            .refused { !["", "runc", "crun", "nvidia"].contains($0.text) },
        "enableServiceLinks": .ignored("no environment variables are set for Services; use their DNS names", .flag),
        "overhead": .ignored(oneCluster), "os": .ignored("nodes run Linux"),
        "schedulingGates": .refused("not supported; pods are scheduled immediately"),
        "resourceClaims": .refused("request devices under `limits` instead"),
        "resources": .refused("set resources on each container instead"),
    ]

    static let containerKeys: [String: KubeKey] = [
        "name": .text, "image": .text, "command": .texts, "args": .texts,
        "workingDir": .text, "ports": .list(.port), "env": .list(.variable),
        "envFrom": .list(.variables), "resources": .map(.resources),
        "volumeMounts": .list(.mount),
        "volumeDevices": .refused("block volumes are not supported; a volume is a directory"),
        "livenessProbe": .map(.probe), "readinessProbe": .map(.probe),
        "startupProbe": .map(.probe), "lifecycle": .map(.lifecycle),
        "securityContext": .map(.security), "restartPolicy": .text,
        "restartPolicyRules": .refused("use restartPolicy instead"),
        "imagePullPolicy": .ignored(
            "every deploy checks the registry, and uses the local image if the registry is unreachable", .text),
        "resizePolicy": .ignored("changing the limits creates a new release"),
        "terminationMessagePath": .ignored("the last log lines show why a container exited"),
        "terminationMessagePolicy": .ignored("the last log lines show why a container exited"),
        "stdin": .changed(noInput, .flag), "stdinOnce": .changed(noInput, .flag),
        "tty": .changed(
            "the container has no terminal, and its output goes to its log; use `hivemind run -it` for a terminal",
            .flag),
    ]

    static let mountKeys: [String: KubeKey] = [
        "name": .text, "mountPath": .text, "subPath": .text, "readOnly": .flag,
        "subPathExpr": .text,
        "recursiveReadOnly": .ignored("only readOnly applies").refused { $0.text == "Enabled" },
        "mountPropagation": .text,
    ]

    static let probeKeys: [String: KubeKey] = [
        "httpGet": .map(.httpGet), "tcpSocket": .map(.socket), "grpc": .map(.socket),
        "exec": .map(.exec), "initialDelaySeconds": .number, "periodSeconds": .number,
        "timeoutSeconds": .number, "failureThreshold": .number,
        "successThreshold": .number,
        "terminationGracePeriodSeconds": .ignored("the pod's grace period applies"),
    ]

    static let securityKeys: [String: KubeKey] = [
        "runAsUser": .number, "runAsGroup": .number, "runAsNonRoot": .flag,
        "readOnlyRootFilesystem": .flag, "allowPrivilegeEscalation": .flag, "privileged": .flag,
        "capabilities": .map(.capabilities), "seccompProfile": .map(.profile),
        "appArmorProfile": .changed("the default profile applies").refused { $0["type"]?.text == "Localhost" },
        "seLinuxOptions": .changed("the node's own security settings apply"),
        "procMount": .changed("parts of /proc stay masked"), "windowsOptions": .refused("nodes run Linux"),
    ]

    static let podSecurityKeys: [String: KubeKey] = securityKeys.merging(
        [
            "fsGroup": .number, "supplementalGroups": .any, "sysctls": .list(.setting),
            "fsGroupChangePolicy": .text,
            "supplementalGroupsPolicy": .ignored("the groups defined in the image always apply too")
                .refused { $0.text == "Strict" },
            "seLinuxChangePolicy": .ignored("the node's own security settings apply"),
        ], uniquingKeysWith: { $1 })

    private static let onTheNodes = "this volume type is not supported; mount it on the nodes and use hostPath"

    static let volumeKeys: [String: KubeKey] = {
        var keys: [String: KubeKey] = [
            "name": .text, "configMap": .map(.configVolume), "secret": .map(.secretVolume),
            "emptyDir": .map(.emptyDirectory), "persistentVolumeClaim": .map(.claimVolume),
            "hostPath": .map(.hostPath), "projected": .map(.projected),
            "nfs": .map(.nfs),
            "downwardAPI": .map(.downwardVolume),
            "ephemeral": .changed("becomes an emptyDir on the node's disk, without a size limit"),
            "image": .refused("copy the files with an init container, or add them to the image"),
            "gitRepo": .refused("clone the repository in an init container"),
        ]
        for kind in [
            "csi", "iscsi", "fc", "cephfs", "rbd", "glusterfs", "awsElasticBlockStore", "gcePersistentDisk",
            "azureDisk", "azureFile", "cinder", "vsphereVolume", "portworxVolume", "scaleIO", "storageos", "quobyte",
            "photonPersistentDisk", "flocker", "flexVolume",
        ] { keys[kind] = .refused(onTheNodes) }
        return keys
    }()

    static let spreadKeys: [String: KubeKey] = [
        "topologyKey": .text, "whenUnsatisfiable": .text,
        "maxSkew": .ignored("replicas are spread as evenly as possible"),
        "minDomains": .ignored("replicas are spread as evenly as possible"),
        "labelSelector": .ignored("only the app's own replicas are counted"),
        "matchLabelKeys": .ignored("only the app's own replicas are counted"),
        "nodeAffinityPolicy": .ignored("only the nodes that can run the app are counted"),
        "nodeTaintsPolicy": .ignored("only the nodes that can run the app are counted"),
    ]

    static let serviceKeys: [String: KubeKey] = [
        "type": .text, "selector": .pairs, "ports": .list(.servicePort),
        "clusterIP": .text, "clusterIPs": .ignored("the cluster assigns IP addresses"),
        "externalName": .text, "externalIPs": .changed("only NodePort and LoadBalancer publish ports"),
        "loadBalancerIP": .changed("the Service's ports are published on every node"),
        "loadBalancerSourceRanges": .refused(
            "not supported, and the Service would be open to all addresses; remove the key, and restrict access "
                + "before the import: hivemind network policy create NAME --to APP --from RANGE"),
        "loadBalancerClass": .ignored("the ports are open on every node").refused { KubeRoutes.isPrivate($0.text) },
        "sessionAffinity": .text,
        "sessionAffinityConfig": .ignored("only sessionAffinity applies"),
        "externalTrafficPolicy": .changed(mesh),
        "internalTrafficPolicy": .changed(mesh),
        "healthCheckNodePort": .ignored("use /ready of each node's API as the health check"),
        "allocateLoadBalancerNodePorts": .ignored("a port is published under the same number on every node"),
        "ipFamilies": .ignored("containers have IPv4 addresses"),
        "ipFamilyPolicy": .ignored("containers have IPv4 addresses"),
        "publishNotReadyAddresses": .flag,
        "trafficDistribution": .ignored(mesh),
    ]
}
