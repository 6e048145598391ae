// SPDX-License-Identifier: Apache-2.0
import Compose

@testable import Kubernetes

/// Manifests of a small shop, as people have them.
enum KubernetesSample {
    static let shop = """
        apiVersion: v1
        kind: Namespace
        metadata: {name: default}
        ---
        apiVersion: v1
        kind: ConfigMap
        metadata: {name: web-config}
        data:
          LEVEL: info
          nginx.conf: |
            server { listen 8080; }
        ---
        apiVersion: v1
        kind: Secret
        metadata: {name: db}
        type: Opaque
        stringData: {password: open sesame}
        data: {user: c2hvcA==}
        ---
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: web, labels: {tier: front}}
        spec:
          replicas: 3
          selector: {matchLabels: {app: web}}
          template:
            metadata: {labels: {app: web}}
            spec:
              terminationGracePeriodSeconds: 45
              containers:
                - name: nginx
                  image: shop/web:1.4
                  args: ["--level", "$(LEVEL)"]
                  ports: [{name: http, containerPort: 8080}]
                  envFrom: [{configMapRef: {name: web-config}}]
                  env:
                    - name: DB_PASSWORD
                      valueFrom: {secretKeyRef: {name: db, key: password}}
                    - name: DATABASE_URL
                      value: postgres://shop:$(DB_PASSWORD)@db:5432/shop
                    - name: CACHE
                      value: redis://cache:6379
                  resources:
                    requests: {cpu: 100m, memory: 64Mi}
                    limits: {cpu: "0.5", memory: 128Mi}
                  readinessProbe: {httpGet: {path: /healthz, port: http}, periodSeconds: 5}
                  securityContext: {runAsUser: 1000, runAsGroup: 1000, allowPrivilegeEscalation: false}
                  volumeMounts:
                    - {name: conf, mountPath: /etc/nginx/nginx.conf, subPath: nginx.conf}
                    - {name: tmp, mountPath: /tmp}
              volumes:
                - name: conf
                  configMap: {name: web-config, items: [{key: nginx.conf, path: nginx.conf}]}
                - name: tmp
                  emptyDir: {sizeLimit: 64Mi}
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: web}
        spec:
          selector: {app: web}
          ports: [{port: 80, targetPort: http}]
        ---
        apiVersion: networking.k8s.io/v1
        kind: Ingress
        metadata: {name: shop}
        spec:
          rules:
            - host: shop.example
              http:
                paths:
                  - {path: /, pathType: Prefix, backend: {service: {name: web, port: {number: 80}}}}
        ---
        apiVersion: apps/v1
        kind: StatefulSet
        metadata: {name: postgres}
        spec:
          serviceName: db
          selector: {matchLabels: {app: db}}
          template:
            metadata: {labels: {app: db}}
            spec:
              containers:
                - name: postgres
                  image: postgres:16
                  ports: [{containerPort: 5432}]
                  env: [{name: POSTGRES_PASSWORD, valueFrom: {secretKeyRef: {name: db, key: password}}}]
                  livenessProbe: {exec: {command: [pg_isready]}, failureThreshold: 6}
                  volumeMounts: [{name: data, mountPath: /var/lib/postgresql/data}]
          volumeClaimTemplates:
            - metadata: {name: data}
              spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 8Gi}}}
        ---
        apiVersion: v1
        kind: Service
        metadata: {name: db}
        spec: {clusterIP: None, selector: {app: db}, ports: [{port: 5432}]}
        ---
        apiVersion: apps/v1
        kind: Deployment
        metadata: {name: cache}
        spec:
          selector: {matchLabels: {app: cache}}
          template:
            metadata: {labels: {app: cache}}
            spec: {containers: [{name: redis, image: "redis:7"}]}
        ---
        apiVersion: batch/v1
        kind: Job
        metadata: {name: migrate}
        spec:
          backoffLimit: 2
          template:
            spec:
              restartPolicy: Never
              containers: [{name: migrate, image: "shop/web:1.4", command: [./migrate]}]
        ---
        apiVersion: batch/v1
        kind: CronJob
        metadata: {name: backup}
        spec:
          schedule: "0 3 * * *"
          timeZone: Europe/Berlin
          concurrencyPolicy: Forbid
          jobTemplate:
            spec:
              template:
                spec:
                  restartPolicy: OnFailure
                  containers:
                    - name: backup
                      image: backup:2
                      volumeMounts: [{name: out, mountPath: /out}]
                  volumes: [{name: out, persistentVolumeClaim: {claimName: backups}}]
        ---
        apiVersion: v1
        kind: PersistentVolumeClaim
        metadata: {name: backups}
        spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 20Gi}}}
        """

    static func plan(_ text: String, namespace: String = "default") throws -> KubePlan {
        KubePlan(try PlainDocuments.read(Array(text.utf8), file: "shop.yaml"), namespace: namespace)
    }

    /// A Deployment called `a` with one container.
    /// - Parameters:
    ///   - container: further keys of the container, in flow style.
    ///   - pod: further keys of the pod.
    static func app(_ container: String = "", pod: String = "", spec: String = "") throws -> KubePlan {
        func more(_ text: String) -> String { text.isEmpty ? "" : ", \(text)" }
        return try plan(
            """
            kind: Deployment
            metadata: {name: a}
            spec:
              template: {metadata: {labels: {app: a}}, spec: {containers: [{name: a, image: a\(more(container))}]\(more(pod))}}
              \(spec)
            """)
    }
}
