// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for images.
public enum ImageAPI {
    /// Here and for other images and logins, `owner` is a namespace, or `*` for the cluster. A lookup without it tries
    /// the request's namespace, then the cluster. An import belongs to the token's namespace, or else to the cluster.
    public static let list = Endpoint<NoBody, ItemList<ImageSummary>>(
        .get, "/v1/images", access: .read(.image), group: .images, summary: "List the images on this node",
        query: ["owner", "all"]
    )
    public static let pulls = Endpoint<NoBody, ItemList<PullProgress>>(
        .get, "/v1/images/pulls", access: .read(.image), group: .images, summary: "List image pulls in progress",
        query: ["all"])
    public static let pull = Endpoint<PullImageRequest, ImageSummary>(
        .post, "/v1/images/pull", access: .write(.image), group: .images, summary: "Pull an image", query: ["owner"])
    /// Takes an OCI or Docker archive (plain, gzip or zstd). It may omit layers that `GET /v1/images/blobs` reports, if
    /// `hivemind-left-out.json` lists them as `[{path, mediaType, digest, size}]`. It gets 422 if the node no longer
    /// has such a layer.
    public static let importArchive = Endpoint<RawBody, ItemList<ImageSummary>>(
        .post, "/v1/images/import", access: .write(.image), group: .images, summary: "Import images from an archive",
        query: ["name", "owner", "built"], bodyType: "application/x-tar")
    public static let blobs = Endpoint<NoBody, ItemList<String>>(
        .get, "/v1/images/blobs", access: .read(.image), group: .images,
        summary: "Check which of the given blobs this node has", query: ["digest"], requiredQuery: ["digest"])
    public static let pushes = Endpoint<NoBody, ItemList<PullProgress>>(
        .get, "/v1/images/pushes", access: .read(.image), group: .images,
        summary: "List image pushes in progress")
    public static let details = Endpoint<NoBody, ImageDetails>(
        .get, "/v1/images/details", access: .read(.image), group: .images, summary: "Show the details of an image",
        query: ["name", "owner"], requiredQuery: ["name"])
    // An archive has all files of an image. Reading a container's files requires an operator too.
    public static let archive = Endpoint<NoBody, RawBody>(
        .get, "/v1/images/archive", access: .write(.image), group: .images, summary: "Save images as an archive",
        query: ["name", "owner"], requiredQuery: ["name"], replyType: "application/x-tar")
    public static let tag = Endpoint<TagImageRequest, ImageSummary>(
        .post, "/v1/images/tag", access: .write(.image), group: .images, summary: "Tag an image",
        query: ["owner"])
    public static let push = Endpoint<PushImageRequest, PushedImage>(
        .post, "/v1/images/push", access: .write(.image), group: .images, summary: "Push an image to a registry",
        query: ["owner"])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/images", access: .write(.image), group: .images, summary: "Remove an image",
        query: ["name", "owner"],
        requiredQuery: ["name"], statuses: [204])
}
