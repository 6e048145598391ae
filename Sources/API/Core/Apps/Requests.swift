// SPDX-License-Identifier: Apache-2.0
public import Model

/// `PUT /v1/apps/{name}`
public struct PutAppRequest: Hashable, Codable, Sendable {
    public var services: [ServiceSpec]
    /// For a plan: objects that you create first. `config/NAME` and `secret/NAME` have the mark of their new content,
    /// and `route/ADDRESS` the route as JSON. `image/NAME` is built. Other keys only count for the plan's ID.
    public var given: [String: String]?
    /// `10%` or `2`: only so many replicas get the release until it is promoted.
    public var canary: String?
    /// By service: `always` (the default), `missing` (only if no node has the image) or `never`.
    public var pull: [String: PullPolicy]?
    /// Secrets and configs that are written with the release, or not at all. A rollback restores them. Other apps that
    /// use them get a release too.
    public var files: [AppFile]?
    /// Other apps that use `files` and get no release for them, because the client deploys them next.
    public var skipApps: [String]?
    /// For a plan: reject what the deploy rejects, also a missing image and a blue-green release with too little capacity.
    public var strict: Bool?
    /// The volume names that a Compose project claims.
    public var volumes: VolumeClaims?
    /// Domains to route to the app's main service, in addition to its routes. A route that exists stays as it is.
    public var domains: [String]?
    /// Deployed services that stay as they are, although `services` lacks them; `*` stands for all.
    public var keep: [String]?
    /// Changes to single fields of deployed services. All other fields and services stay as they are, so concurrent
    /// patches all take effect.
    public var patches: [ServicePatch]?
    /// Services whose tasks are replaced even if nothing has changed.
    public var recreate: [String]?
    /// The Compose project that the services were made from. It is kept with the release.
    public var project: KeptProject?
    /// The digests of the images that were built for this deploy, by name. Services run these, even if a name has moved on.
    public var built: [String: String]?
    /// The variables that the project uses without a default, and that are unset. The deploy is rejected if that would
    /// empty a value of the app.
    public var unset: [UnsetVariable]?
    /// A namespace. The named services, or else all, get the images that the app runs there.
    public var imagesFrom: String?
    /// With `imagesFrom`: the images that the project would build, and that the other namespace must therefore have.
    public var unbuilt: [String]?
    /// The git commit that is deployed, for the history.
    public var commit: String?

    public init(services: [ServiceSpec], given: [String: String]? = nil, canary: String? = nil) {
        self.services = services
        self.given = given
        self.canary = canary
    }

    /// What tells one content of a secret or config from another. Only the daemon is sent it, which gets the content next.
    public static func mark(of content: [UInt8]) -> String {
        "\(StableHash.of(content))-\(StableHash.of(content, salt: 1))"
    }
}

/// One use of an unset variable in a Compose project.
public struct UnsetVariable: Hashable, Codable, Sendable {
    public var name: String
    public var service: String?
    /// The value that lacks it: `command`, `entrypoint` or `environment/NAME` of the service, or `variable/NAME` or
    /// `secret/NAME` of the project. Nil for any other place.
    public var value: String?

    public init(_ name: String, service: String? = nil, value: String? = nil) {
        (self.name, self.service, self.value) = (name, service, value)
    }
}

/// `POST /v1/apps/{name}/scale`
public struct ScaleRequest: Hashable, Codable, Sendable {
    /// Nil for the app's only service, or the one named like it.
    public var service: String?
    /// 0...1000
    public var replicas: Int

    public init(service: String?, replicas: Int) {
        self.service = service
        self.replicas = replicas
    }
}

/// `POST /v1/apps/{name}/rename`, `POST /v1/volumes/{name}/rename`
public struct RenameRequest: Hashable, Codable, Sendable {
    /// The new one.
    public var name: String

    public init(name: String) { self.name = name }
}

/// `POST /v1/images/pull`
public struct PullImageRequest: Hashable, Codable, Sendable {
    public var image: String

    public init(image: String) { self.image = image }
}

/// `PUT /v1/configs/{name}`
public struct PutConfigRequest: Hashable, Codable, Sendable {
    /// At most 1 MiB.
    public var data: String

    public init(data: String) { self.data = data }
}

/// `POST /v1/cluster/transfer-leader`
public struct TransferLeaderRequest: Hashable, Codable, Sendable {
    /// A name or ID; nil for the most up-to-date voter.
    public var to: String?

    public init(to: String?) { self.to = to }
}

/// `POST /v1/query`
public struct QueryRequest: Hashable, Codable, Sendable {
    public var sql: String

    public init(sql: String) { self.sql = sql }
}
