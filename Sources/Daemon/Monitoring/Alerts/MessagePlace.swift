// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Store

/// Where the subject of a notification is.
struct MessagePlace: Hashable, Sendable {
    /// Its domain, or else its ID.
    var cluster: String
    /// The namespace, unless it is the default one.
    var environment: String?
    /// The page of the web UI, if the cluster serves that at a domain.
    var url: String?

    init(of subject: Notifier.Message.Subject, _ view: StateView) throws {
        let (kind, namespace, name): (String, String?, String) =
            switch subject {
            case .alert(let alert): (alert.kind, alert.namespace, alert.name)
            case .job(let job): ("job", job.namespace, job.id)
            }
        cluster = try view.clusterDomain()?.name ?? view.meta().clusterID
        environment = namespace == ObjectKey.defaultNamespace ? nil : namespace
        var page: String = "alerts"
        if let namespace, ["app", "volume", "database", "job"].contains(kind) {
            page = "\(kind)s/\(namespace)/\(percentEncoded(name))"
        }
        url = try view.servedUIHost().map { "https://\($0)/#/\(page)" }
    }

    /// `Cluster apps.example.com, environment staging: URL`
    var line: String {
        "Cluster \(cluster)" + (environment.map { ", environment \($0)" } ?? "") + (url.map { ": \($0)" } ?? "")
    }
}
