// SPDX-License-Identifier: Apache-2.0
package import Model

/// The target of the cluster's backups, with the credentials that reach it.
package struct TargetConnection: Codable, Sendable {
    package var target: ClusterTarget
    /// The content of the secret that `--credentials` named; nil for a target that needs none.
    package var credentials: SecretBytes?
    /// The name of that secret, for errors.
    package var secret: ObjectKey?

    package init(_ target: ClusterTarget, credentials: SecretBytes?, secret: ObjectKey?) {
        (self.target, self.credentials, self.secret) = (target, credentials, secret)
    }

    /// - Throws: `badRequest` if the credentials are missing or are not those of a bucket.
    package func bucketKeys() throws(Problem) -> BucketCredentials {
        guard let credentials else {
            throw Problem(
                .badRequest, "no credentials are configured for `\(target)`",
                advice: "run `\(FixAction.setBucketKeys(in: ObjectKey(name: "NAME")))`, then add --credentials NAME")
        }
        return try BucketCredentials(credentials, of: secret)
    }

    func bucket() throws(Problem) -> BucketClient {
        var client: BucketClient = try BucketClient(try BucketPlace(target.url), access, try bucketKeys())
        client.secret = secret
        return client
    }

    private var access: BucketAccess {
        BucketAccess(credentials: secret?.name ?? "", endpoint: target.endpoint, region: target.region)
    }

    /// Creates a repository unless it exists. Only the leader does so.
    /// - Parameter password: a random one, which gets a `ResticKey` unless only restic can reach the target.
    package func ensureRepository(_ path: String, password: Secret) async throws {
        let repository: ResticRepository = try repository(path, password: password)
        do { return try await repository.check() } catch let problem as Problem where problem.code == .notFound {}
        try await repository.check(creates: true)
        guard target.isBucket || target.isDirectory else { return }
        let key: ResticKey = try ResticKey(master: try await repository.masterKey(), password: password)
        let others: [String] = try await repository.keyNames()
        try await put(key.bytes, as: key.name, in: "\(path)/keys")
        // Restic keeps the key that it has used, so the old one goes only if the new one works.
        for name in others { try await repository.removeKey(name, using: key.name) }
    }

    /// - Parameter path: below the target, such as `volumes/shop`.
    package func repository(_ path: String, password: Secret) throws(Problem) -> ResticRepository {
        var values: [String: Secret] = credentials.map(ResticSecret.values) ?? [:]
        let isS3: Bool = target.isBucket || target.url.hasPrefix("\(ResticPlace.scheme)s3:")
        if isS3, target.isBucket || values["AWS_ACCESS_KEY_ID"] == nil {
            let keys: BucketCredentials = try bucketKeys()
            values = ["AWS_ACCESS_KEY_ID": Secret(keys.id), "AWS_SECRET_ACCESS_KEY": keys.key]
            values["AWS_SESSION_TOKEN"] = keys.token
        }
        values["RESTIC_PASSWORD"] = password
        var (location, options): (String?, [String]) = (nil, [])
        if target.isBucket {
            let (place, region) = (try BucketPlace(target.url), target.region ?? BucketAccess.standardRegion)
            let host: BucketHost = try BucketHost(access, bucket: place.bucket)
            // Restic always takes the bucket from the path, and puts it into the host name itself.
            let server: Substring = host.authority.dropFirst(host.path.isEmpty ? place.bucket.count + 1 : 0)
            location = "s3:\(host.isSecure ? "https" : "http")://\(server)/\(place.bucket)/\(place.key(path))"
            options = ["--option", "s3.bucket-lookup=\(host.path.isEmpty ? "dns" : "path")"]
            values["AWS_DEFAULT_REGION"] = Secret(region)
        }
        var repository: ResticRepository = ResticRepository(
            place: try ResticPlace(target.resticPlace(path)), secret: nil, keys: ResticSecret(values: values))
        (repository.location, repository.options) = (location, options)
        return repository
    }
}
