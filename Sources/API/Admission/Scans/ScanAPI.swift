// SPDX-License-Identifier: Apache-2.0
package import APIModel

/// The endpoints for vulnerability scans and software bills of materials (SBOM).
package enum ScanAPI {
    package static let scan: Endpoint<ScanRequest, ImageScan> = Endpoint(
        .post, "/v1/image-scans", access: .write(.image), group: .images,
        summary: "Scan an image for vulnerabilities")
    package static let list: Endpoint<NoBody, ItemList<ImageScan>> = Endpoint(
        .get, "/v1/image-scans", access: .read(.image), group: .images,
        summary: "List scanned images, and images in use that have no scan")
    package static let get: Endpoint<NoBody, ImageScan> = Endpoint(
        .get, "/v1/image-scans/{digest}", access: .read(.image), group: .images,
        summary: "Show the last scan of an image with its findings")
    package static let sbom: Endpoint<SBOMRequest, RawBody> = Endpoint(
        .post, "/v1/images/sbom", access: .write(.image), group: .images,
        summary: "Create the software bill of materials of an image", replyType: "application/json")
    package static let scanner: Endpoint<NoBody, ScannerSettings> = Endpoint(
        .get, "/v1/image-scanner", access: .read(.admission), group: .images, summary: "Show the scanner's settings")
    package static let setScanner: Endpoint<ScannerSettings, ScannerSettings> = Endpoint(
        .put, "/v1/image-scanner", access: .write(.admission), group: .images, summary: "Set up the scanner")
    package static let deleteScanner: Endpoint<NoBody, NoBody> = Endpoint(
        .delete, "/v1/image-scanner", access: .write(.admission), group: .images,
        summary: "Turn scanning off and delete its results", statuses: [204])
}

package struct ScanRequest: Hashable, Codable, Sendable {
    package var image: String
    /// Nil for `always`, as for a deploy.
    package var pull: PullPolicy?

    package init(image: String, pull: PullPolicy? = nil) {
        self.image = image
        self.pull = pull
    }
}

package struct SBOMRequest: Hashable, Codable, Sendable {
    package enum Format: String, Hashable, Codable, Sendable, CaseIterable {
        case cyclonedx
        case spdx = "spdx-json"
    }

    package var image: String
    /// Nil for `always`, as for a deploy.
    package var pull: PullPolicy?
    /// Nil for CycloneDX.
    package var format: Format?

    package init(image: String, pull: PullPolicy? = nil, format: Format? = nil) {
        self.image = image
        self.pull = pull
        self.format = format
    }
}
