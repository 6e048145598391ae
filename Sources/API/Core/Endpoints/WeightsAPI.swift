// SPDX-License-Identifier: Apache-2.0

/// The endpoints for installed model weights.
public enum WeightsAPI {
    public static let list = Endpoint<NoBody, ItemList<WeightsView>>(
        .get, "/v1/weights", access: .read(.volume), group: .data, summary: "List installed models")
    /// Gets 507 if a disk would be over 90% full, and 409 if another revision is installed.
    public static let install = Endpoint<InstallWeightsRequest, WeightsView>(
        .post, "/v1/weights", access: .write(.volume), group: .data, summary: "Install a model", statuses: [200, 202])
    public static let get = Endpoint<NoBody, WeightsView>(
        .get, "/v1/weights/{name}", access: .read(.volume), group: .data, summary: "Show an installed model")
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/weights/{name}", access: .write(.volume), group: .data,
        summary: "Remove a model and its volumes", query: ["unfinished"], statuses: [204])
    public static let verify = Endpoint<NoBody, WeightsView>(
        .post, "/v1/weights/{name}/verify", access: .write(.volume), group: .data,
        summary: "Verify the files of an installed model", statuses: [202])
    public static let diskUsage = Endpoint<NoBody, ItemList<WeightsRoomView>>(
        .get, "/v1/weights-rooms", access: .read(.volume), group: .data,
        summary: "Show the disk space that models use on each node")
}
