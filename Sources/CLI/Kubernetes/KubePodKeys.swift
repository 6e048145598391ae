// SPDX-License-Identifier: Apache-2.0

/// Keys of pods and of what is in them.
extension KubeSection {
    private static let oneCluster = "nothing here asks for it"
    private static let noKubernetes = "there is no Kubernetes that containers could ask"
    private static let equals = "all containers count the same"

    static let podKeys: [String: KubeKey] = [
        "containers": .done(.list(.container)), "initContainers": .done(.list(.container)),
        "ephemeralContainers": .refused("hivemind shell APP enters a container"),
        "volumes": .done(.list(.volume)), "restartPolicy": .done(.text),
        "terminationGracePeriodSeconds": .done(.number), "activeDeadlineSeconds": .done(.number),
        "dnsPolicy": .ignored("names of apps and of the world are found", .text),
        "dnsConfig": .changed("names of apps are found first; its nameservers count with dnsPolicy None"),
        "nodeSelector": .done(.pairs), "nodeName": .done(.text), "affinity": .done(.any),
        "tolerations": .done(.list(.toleration)), "topologySpreadConstraints": .done(.list(.spread)),
        "serviceAccountName": .ignored(noKubernetes), "serviceAccount": .ignored(noKubernetes),
        "automountServiceAccountToken": .ignored(noKubernetes),
        "hostNetwork": .done(.flag), "hostPID": .done(.flag),
        "hostIPC": .refused("containers share no memory", .flag),
        "shareProcessNamespace": .refused("containers see their own processes alone", .flag),
        "hostUsers": .ignored("users of a container are those of the node", .flag),
        "securityContext": .done(.map(.podSecurity)),
        "imagePullSecrets": .changed("log in once for the whole cluster: hivemind image login REGISTRY"),
        "hostname": .done(.text), "subdomain": .done(.text),
        "setHostnameAsFQDN": .changed("`hostname` prints the short name, `hostname -f` the full one", .flag),
        "hostAliases": .done(.list(.hostAlias)),
        "schedulerName": .ignored("there is one"), "priorityClassName": .ignored(equals),
        "priority": .ignored(equals), "preemptionPolicy": .ignored(equals),
        "readinessGates": .refused("the probes of its containers say when it is ready"),
        "runtimeClassName": .changed("all containers are run by runc"),
        "enableServiceLinks": .ignored("there are no variables for services: use their names", .flag),
        "overhead": .ignored(oneCluster), "os": .ignored("nodes run Linux"),
        "schedulingGates": .refused("it starts at once"), "resourceClaims": .refused("name devices under limits"),
        "resources": .refused("say it of each container"),
    ]

    static let containerKeys: [String: KubeKey] = [
        "name": .done(.text), "image": .done(.text), "command": .done(.texts), "args": .done(.texts),
        "workingDir": .done(.text), "ports": .done(.list(.port)), "env": .done(.list(.variable)),
        "envFrom": .done(.list(.variables)), "resources": .done(.map(.resources)),
        "volumeMounts": .done(.list(.mount)),
        "volumeDevices": .refused("a volume is a directory, not a disk"),
        "livenessProbe": .done(.map(.probe)), "readinessProbe": .done(.map(.probe)),
        "startupProbe": .done(.map(.probe)), "lifecycle": .done(.map(.lifecycle)),
        "securityContext": .done(.map(.security)), "restartPolicy": .done(.text),
        "restartPolicyRules": .refused("write restartPolicy"),
        "imagePullPolicy": .ignored("each deploy asks the registry, and takes what is there when it is silent", .text),
        "resizePolicy": .ignored("other limits make a new release"),
        "terminationMessagePath": .ignored("the end of the log says why it ended"),
        "terminationMessagePolicy": .ignored("the end of the log says why it ended"),
        "stdin": .changed("it has no input; `hivemind run -it` has one", .flag),
        "stdinOnce": .changed("it has no input; `hivemind run -it` has one", .flag),
        "tty": .changed("it has no terminal, what it writes is its log; `hivemind run -it` has one", .flag),
    ]

    static let mountKeys: [String: KubeKey] = [
        "name": .done(.text), "mountPath": .done(.text), "subPath": .done(.text), "readOnly": .done(.flag),
        "subPathExpr": .done(.text),
        "recursiveReadOnly": .ignored("readOnly counts"),
        "mountPropagation": .changed("mounts of a container stay in it"),
    ]

    static let probeKeys: [String: KubeKey] = [
        "httpGet": .done(.map(.httpGet)), "tcpSocket": .done(.map(.socket)), "grpc": .done(.map(.socket)),
        "exec": .done(.map(.exec)), "initialDelaySeconds": .done(.number), "periodSeconds": .done(.number),
        "timeoutSeconds": .done(.number), "failureThreshold": .done(.number),
        "successThreshold": .done(.number),
        "terminationGracePeriodSeconds": .ignored("that of the pod counts"),
    ]

    static let securityKeys: [String: KubeKey] = [
        "runAsUser": .done(.number), "runAsGroup": .done(.number), "runAsNonRoot": .done(.flag),
        "readOnlyRootFilesystem": .done(.flag), "allowPrivilegeEscalation": .done(.flag), "privileged": .done(.flag),
        "capabilities": .done(.map(.capabilities)), "seccompProfile": .done(.map(.profile)),
        "appArmorProfile": .changed("the node's own rules count"),
        "seLinuxOptions": .changed("the node's own rules count"),
        "procMount": .changed("parts of /proc stay hidden"), "windowsOptions": .refused("nodes run Linux"),
    ]

    static let podSecurityKeys: [String: KubeKey] = securityKeys.merging(
        [
            "fsGroup": .done(.number), "supplementalGroups": .done(.any), "sysctls": .done(.list(.setting)),
            "fsGroupChangePolicy": .done(.text),
            "supplementalGroupsPolicy": .ignored("groups of the image count, too"),
            "seLinuxChangePolicy": .ignored("the node's own rules count"),
        ], uniquingKeysWith: { $1 })

    private static let onTheNodes = "mount it on the nodes, and name its path as hostPath"

    static let volumeKeys: [String: KubeKey] = {
        var keys: [String: KubeKey] = [
            "name": .done(.text), "configMap": .done(.map(.configVolume)), "secret": .done(.map(.secretVolume)),
            "emptyDir": .done(.map(.emptyDirectory)), "persistentVolumeClaim": .done(.map(.claimVolume)),
            "hostPath": .done(.map(.hostPath)), "projected": .done(.map(.projected)),
            "nfs": .done(.map(.nfs)),
            "downwardAPI": .done(.map(.downwardVolume)),
            "ephemeral": .refused("use emptyDir, or a persistentVolumeClaim"),
            "image": .refused("copy the files in an init container, or into the image"),
            "gitRepo": .refused("clone it in an init container"),
        ]
        for kind in [
            "csi", "iscsi", "fc", "cephfs", "rbd", "glusterfs", "awsElasticBlockStore", "gcePersistentDisk",
            "azureDisk", "azureFile", "cinder", "vsphereVolume", "portworxVolume", "scaleIO", "storageos", "quobyte",
            "photonPersistentDisk", "flocker", "flexVolume",
        ] { keys[kind] = .refused(onTheNodes) }
        return keys
    }()

    static let spreadKeys: [String: KubeKey] = [
        "topologyKey": .done(.text), "whenUnsatisfiable": .done(.text),
        "maxSkew": .ignored("numbers are as even as they can be"),
        "minDomains": .ignored("numbers are as even as they can be"),
        "labelSelector": .ignored("the replicas of the app count"),
        "matchLabelKeys": .ignored("the replicas of the app count"),
        "nodeAffinityPolicy": .ignored("nodes that may run it count"),
        "nodeTaintsPolicy": .ignored("nodes that may run it count"),
    ]

    static let serviceKeys: [String: KubeKey] = [
        "type": .done(.text), "selector": .done(.pairs), "ports": .done(.list(.servicePort)),
        "clusterIP": .done(.text), "clusterIPs": .ignored("addresses are given by the cluster"),
        "externalName": .done(.text), "externalIPs": .changed("its ports are on every node"),
        "loadBalancerIP": .changed("its ports are on every node"),
        "loadBalancerSourceRanges": .refused(
            "everybody would reach it: take it away, and before the import say who may: "
                + "hivemind security network-policy create NAME --to APP --from RANGE"),
        "loadBalancerClass": .ignored("each node balances"), "sessionAffinity": .done(.text),
        "sessionAffinityConfig": .ignored("it goes with sessionAffinity"),
        "externalTrafficPolicy": .changed("every node leads to every replica"),
        "internalTrafficPolicy": .changed("every node leads to every replica"),
        "healthCheckNodePort": .ignored("nodes answer at /ready of their API"),
        "allocateLoadBalancerNodePorts": .ignored("a port is the same on every node"),
        "ipFamilies": .ignored("containers have IPv4 addresses"),
        "ipFamilyPolicy": .ignored("containers have IPv4 addresses"),
        "publishNotReadyAddresses": .done(.flag),
        "trafficDistribution": .ignored("every node leads to every replica"),
    ]
}
