// SPDX-License-Identifier: Apache-2.0
public import Model

/// The endpoints for volumes, their files and their backups.
public enum VolumeAPI {
    public static let list = Endpoint<NoBody, ItemList<VolumeView>>(
        .get, "/v1/volumes", access: .read(.volume), group: .data, summary: "List volumes")
    public static let get = Endpoint<NoBody, VolumeView>(
        .get, "/v1/volumes/{name}", access: .read(.volume), group: .data, summary: "Show a volume")
    public static let put = Endpoint<NoBody, VolumeView>(
        .put, "/v1/volumes/{name}", access: .write(.volume), group: .data, summary: "Create a volume",
        statuses: [200, 201])
    public static let delete = Endpoint<NoBody, NoBody>(
        .delete, "/v1/volumes/{name}", access: .write(.volume), group: .data, summary: "Delete a volume",
        statuses: [204])
    public static let rename = Endpoint<RenameRequest, VolumeView>(
        .post, "/v1/volumes/{name}/rename", access: .write(.volume), group: .data, summary: "Rename a volume"
    )
    public static let move = Endpoint<VolumeMoveRequest, VolumeMoveView>(
        .post, "/v1/volumes/{name}/move", access: .write(.volume), group: .data,
        summary: "Move a volume to another node", statuses: [202])
    public static let getMove = Endpoint<NoBody, VolumeMoveView>(
        .get, "/v1/volumes/{name}/move", access: .read(.volume), group: .data,
        summary: "Show the progress of a volume move")
    public static let cancelMove = Endpoint<NoBody, VolumeMoveView>(
        .delete, "/v1/volumes/{name}/move", access: .write(.volume), group: .data, summary: "Cancel a volume move")
    /// Returns a session, and has finished when that ends.
    public static let clone = Endpoint<VolumeCloneRequest, SessionView>(
        .post, "/v1/volumes/{name}/clone", access: .write(.volume), group: .data,
        summary: "Clone a volume", query: ["stop"], statuses: [201])
    /// `look=true` reads the targets' current contents.
    public static let backups = Endpoint<NoBody, VolumeBackupsView>(
        .get, "/v1/volumes/{name}/backups", access: .read(.volume), group: .data,
        summary: "Show the backups of a volume", query: ["look"])
    /// Keeps the schedules for other targets, up to 8.
    public static let putBackupRule = Endpoint<VolumeBackupRule, VolumeBackupsView>(
        .put, "/v1/volumes/{name}/backups", access: .write(.volume), group: .data,
        summary: "Set the backup schedule of a volume", query: ["now"], statuses: [200, 201])
    /// Keeps the files. `to` selects one schedule, and `forget` also forgets its target.
    public static let deleteBackupRule = Endpoint<NoBody, NoBody>(
        .delete, "/v1/volumes/{name}/backups", access: .write(.volume), group: .data,
        summary: "Delete the backup schedule of a volume", query: ["to", "forget"], statuses: [204])
    /// Returns a session, which prints the bytes so far and finally `{file, reason, consistency}`.
    public static let backUp = Endpoint<VolumeBackupOrder, SessionView>(
        .post, "/v1/volumes/{name}/backups", access: .write(.volume), group: .data, summary: "Back up a volume now",
        query: ["stop"], statuses: [201])
    /// Returns a session, which ends with `{file, skipped}`, or `proof` for a test. With `from` `-`, its input is a
    /// tar.
    public static let restore = Endpoint<VolumeRestoreRequest, SessionView>(
        .post, "/v1/volumes/{name}/restore", access: .write(.volume), group: .data,
        summary: "Restore a volume or test a backup", statuses: [201])
    public static let files = Endpoint<NoBody, VolumeFilesView>(
        .get, "/v1/volumes/{name}/files", access: .read(.volume), group: .data, summary: "List the files in a volume",
        query: ["path"])
    /// Returns a session. `to=read` streams a tar, then its consistency as standard error. `to=write` replaces all
    /// files once a whole tar has arrived. That gets 409 while an app runs on the volume, unless `stop=true`.
    public static let transferFiles = Endpoint<NoBody, SessionView>(
        .post, "/v1/volumes/{name}/files", access: .write(.volume), group: .data,
        summary: "Read or replace all files of a volume", query: ["to", "freeze", "stop"], requiredQuery: ["to"],
        statuses: [201])
    public static let readFile = Endpoint<NoBody, VolumeFileContent>(
        .get, "/v1/volumes/{name}/file", access: .write(.volume), group: .data,
        summary: "Read a small file of a volume", query: ["path"], requiredQuery: ["path"])
    /// Atomic; keeps the owner and mode. All methods of this path need the permissions `exec` and `secret`.
    public static let putFile = Endpoint<RawBody, NoBody>(
        .put, "/v1/volumes/{name}/file", access: .write(.volume), group: .data,
        summary: "Create or replace one file of a volume", query: ["path"], requiredQuery: ["path"],
        bodyType: "application/octet-stream", statuses: [204])
    public static let deleteFile = Endpoint<NoBody, NoBody>(
        .delete, "/v1/volumes/{name}/file", access: .write(.volume), group: .data,
        summary: "Delete one file or empty directory of a volume", query: ["path"], requiredQuery: ["path"],
        statuses: [204])
}
