// SPDX-License-Identifier: Apache-2.0
import Admission
import Expectations
import FeatureAPI
import HTTPAPI
import Model
import Testing

@testable import SecretSources

@Suite struct OutsideServiceTests {
    @Test func `the default scanner is pinned by its digest, also in settings that name only its tag`() throws {
        var settings = ScannerSettings()
        try expectEqual(settings.validated().image?.hasPrefix(ScannerSettings.defaultTag + "@sha256:"), true)
        settings.image = ScannerSettings.defaultTag
        expectEqual(settings.pinnedImage, ScannerSettings.defaultImage)
        settings.database = "volume:trivy-db"
        expectEqual(settings.pinnedImage, ScannerSettings.defaultTag)
    }

    @Test func `the AWS regions of China have their own domain`() throws {
        for (region, domain) in [("eu-west-1", "amazonaws.com"), ("cn-north-1", "amazonaws.com.cn")] {
            var request = SecretSourceRequest(kind: .aws, path: "db")
            (request.region, request.credentials) = (region, Secret("id\nkey"))
            let source = try SecretSource(request, by: Caller(kind: .socket, name: "root", role: .admin))
            expectEqual(source.url, "https://secretsmanager.\(region).\(domain)")
        }
    }

    @Test func `a refresh without a caller counts against the namespace of its secret`() throws {
        let request = SecretSourceRequest(kind: .url, url: "https://store.test/db")
        let source = try SecretSource(request, by: Caller(kind: .socket, name: "root", role: .admin))
        expectEqual(StoreClient(source: source, key: ObjectKey(namespace: "team", name: "db")).share, "team")
    }
}
