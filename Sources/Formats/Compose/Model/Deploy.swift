// SPDX-License-Identifier: Apache-2.0

extension Project {
    /// `deploy`: fields that are nil say nothing.
    public struct Deploy: Sendable {
        public struct Resources: Sendable {
            public var cpus: Double?
            public var memoryBytes: Int?
            public var pidsMax: Int?
            public var devices: [DeviceRequest]
        }

        public struct RestartPolicy: Sendable {
            /// `none`, `on-failure` or `any`.
            public var condition: String?
            public var delay: Duration?
            public var attemptsMax: Int?
            public var window: Duration?
        }

        public struct Update: Sendable {
            public var parallelism: Int?
            public var delay: Duration?
            public var monitor: Duration?
            /// `continue`, `pause` or `rollback`.
            public var failureAction: String?
            /// `start-first` or `stop-first`.
            public var order: String?
            public var failureRatioMax: Double?
        }

        /// `replicated`, `global`, `replicated-job` or `global-job`.
        public var mode: String?
        public var replicas: Int?
        /// Of the service, not of its containers.
        public var labels: [String: String]
        public var limits: Resources?
        public var reservations: Resources?
        public var restart: RestartPolicy?
        public var update: Update?
        public var rollback: Update?
        /// Such as `node.labels.disk == ssd`.
        public var constraints: [String]
        public var spreadOver: [String]
        public var replicasPerNodeMax: Int?
        /// `vip` or `dnsrr`.
        public var endpointMode: String?
        /// All keys, in the long form.
        public var values: Mapping
    }
}
