// DO NOT EDIT. `make protos` generates this file from the services in ../protos.
import GRPCCore
import SwiftProtobuf

/// A gRPC method with the types of its messages.
public struct RPCMethod<Request: Message, Reply: Message>: Sendable {
    public let descriptor: MethodDescriptor

    init(_ service: String, _ name: String, _ type: MethodDescriptor.RPCType) {
        descriptor = MethodDescriptor(service: ServiceDescriptor(fullyQualifiedService: service), method: name, type: type)
    }
}

public enum ContainersRPC {
    static let service = "containerd.services.containers.v1.Containers"
    public static let get = RPCMethod<Containerd_Services_Containers_V1_GetContainerRequest, Containerd_Services_Containers_V1_GetContainerResponse>(service, "Get", .unary)
    public static let list = RPCMethod<Containerd_Services_Containers_V1_ListContainersRequest, Containerd_Services_Containers_V1_ListContainersResponse>(service, "List", .unary)
    public static let create = RPCMethod<Containerd_Services_Containers_V1_CreateContainerRequest, Containerd_Services_Containers_V1_CreateContainerResponse>(service, "Create", .unary)
    public static let update = RPCMethod<Containerd_Services_Containers_V1_UpdateContainerRequest, Containerd_Services_Containers_V1_UpdateContainerResponse>(service, "Update", .unary)
    public static let delete = RPCMethod<Containerd_Services_Containers_V1_DeleteContainerRequest, Google_Protobuf_Empty>(service, "Delete", .unary)
}

public enum ContentRPC {
    static let service = "containerd.services.content.v1.Content"
    public static let info = RPCMethod<Containerd_Services_Content_V1_InfoRequest, Containerd_Services_Content_V1_InfoResponse>(service, "Info", .unary)
    public static let update = RPCMethod<Containerd_Services_Content_V1_UpdateRequest, Containerd_Services_Content_V1_UpdateResponse>(service, "Update", .unary)
    public static let list = RPCMethod<Containerd_Services_Content_V1_ListContentRequest, Containerd_Services_Content_V1_ListContentResponse>(service, "List", .serverStreaming)
    public static let delete = RPCMethod<Containerd_Services_Content_V1_DeleteContentRequest, Google_Protobuf_Empty>(service, "Delete", .unary)
    public static let read = RPCMethod<Containerd_Services_Content_V1_ReadContentRequest, Containerd_Services_Content_V1_ReadContentResponse>(service, "Read", .serverStreaming)
    public static let status = RPCMethod<Containerd_Services_Content_V1_StatusRequest, Containerd_Services_Content_V1_StatusResponse>(service, "Status", .unary)
    public static let listStatuses = RPCMethod<Containerd_Services_Content_V1_ListStatusesRequest, Containerd_Services_Content_V1_ListStatusesResponse>(service, "ListStatuses", .unary)
    public static let write = RPCMethod<Containerd_Services_Content_V1_WriteContentRequest, Containerd_Services_Content_V1_WriteContentResponse>(service, "Write", .bidirectionalStreaming)
    public static let abort = RPCMethod<Containerd_Services_Content_V1_AbortRequest, Google_Protobuf_Empty>(service, "Abort", .unary)
}

public enum DiffRPC {
    static let service = "containerd.services.diff.v1.Diff"
    public static let apply = RPCMethod<Containerd_Services_Diff_V1_ApplyRequest, Containerd_Services_Diff_V1_ApplyResponse>(service, "Apply", .unary)
}

public enum EventsRPC {
    static let service = "containerd.services.events.v1.Events"
    public static let publish = RPCMethod<Containerd_Services_Events_V1_PublishRequest, Google_Protobuf_Empty>(service, "Publish", .unary)
    public static let subscribe = RPCMethod<Containerd_Services_Events_V1_SubscribeRequest, Containerd_Types_Envelope>(service, "Subscribe", .serverStreaming)
}

public enum ImagesRPC {
    static let service = "containerd.services.images.v1.Images"
    public static let get = RPCMethod<Containerd_Services_Images_V1_GetImageRequest, Containerd_Services_Images_V1_GetImageResponse>(service, "Get", .unary)
    public static let list = RPCMethod<Containerd_Services_Images_V1_ListImagesRequest, Containerd_Services_Images_V1_ListImagesResponse>(service, "List", .unary)
    public static let create = RPCMethod<Containerd_Services_Images_V1_CreateImageRequest, Containerd_Services_Images_V1_CreateImageResponse>(service, "Create", .unary)
    public static let update = RPCMethod<Containerd_Services_Images_V1_UpdateImageRequest, Containerd_Services_Images_V1_UpdateImageResponse>(service, "Update", .unary)
    public static let delete = RPCMethod<Containerd_Services_Images_V1_DeleteImageRequest, Google_Protobuf_Empty>(service, "Delete", .unary)
}

public enum IntrospectionRPC {
    static let service = "containerd.services.introspection.v1.Introspection"
    public static let plugins = RPCMethod<Containerd_Services_Introspection_V1_PluginsRequest, Containerd_Services_Introspection_V1_PluginsResponse>(service, "Plugins", .unary)
    public static let server = RPCMethod<Google_Protobuf_Empty, Containerd_Services_Introspection_V1_ServerResponse>(service, "Server", .unary)
}

public enum LeasesRPC {
    static let service = "containerd.services.leases.v1.Leases"
    public static let create = RPCMethod<Containerd_Services_Leases_V1_CreateRequest, Containerd_Services_Leases_V1_CreateResponse>(service, "Create", .unary)
    public static let delete = RPCMethod<Containerd_Services_Leases_V1_DeleteRequest, Google_Protobuf_Empty>(service, "Delete", .unary)
    public static let list = RPCMethod<Containerd_Services_Leases_V1_ListRequest, Containerd_Services_Leases_V1_ListResponse>(service, "List", .unary)
}

public enum SnapshotsRPC {
    static let service = "containerd.services.snapshots.v1.Snapshots"
    public static let prepare = RPCMethod<Containerd_Services_Snapshots_V1_PrepareSnapshotRequest, Containerd_Services_Snapshots_V1_PrepareSnapshotResponse>(service, "Prepare", .unary)
    public static let view = RPCMethod<Containerd_Services_Snapshots_V1_ViewSnapshotRequest, Containerd_Services_Snapshots_V1_ViewSnapshotResponse>(service, "View", .unary)
    public static let mounts = RPCMethod<Containerd_Services_Snapshots_V1_MountsRequest, Containerd_Services_Snapshots_V1_MountsResponse>(service, "Mounts", .unary)
    public static let commit = RPCMethod<Containerd_Services_Snapshots_V1_CommitSnapshotRequest, Google_Protobuf_Empty>(service, "Commit", .unary)
    public static let remove = RPCMethod<Containerd_Services_Snapshots_V1_RemoveSnapshotRequest, Google_Protobuf_Empty>(service, "Remove", .unary)
    public static let stat = RPCMethod<Containerd_Services_Snapshots_V1_StatSnapshotRequest, Containerd_Services_Snapshots_V1_StatSnapshotResponse>(service, "Stat", .unary)
    public static let list = RPCMethod<Containerd_Services_Snapshots_V1_ListSnapshotsRequest, Containerd_Services_Snapshots_V1_ListSnapshotsResponse>(service, "List", .serverStreaming)
    public static let usage = RPCMethod<Containerd_Services_Snapshots_V1_UsageRequest, Containerd_Services_Snapshots_V1_UsageResponse>(service, "Usage", .unary)
}

public enum TasksRPC {
    static let service = "containerd.services.tasks.v1.Tasks"
    public static let create = RPCMethod<Containerd_Services_Tasks_V1_CreateTaskRequest, Containerd_Services_Tasks_V1_CreateTaskResponse>(service, "Create", .unary)
    public static let start = RPCMethod<Containerd_Services_Tasks_V1_StartRequest, Containerd_Services_Tasks_V1_StartResponse>(service, "Start", .unary)
    public static let delete = RPCMethod<Containerd_Services_Tasks_V1_DeleteTaskRequest, Containerd_Services_Tasks_V1_DeleteResponse>(service, "Delete", .unary)
    public static let deleteProcess = RPCMethod<Containerd_Services_Tasks_V1_DeleteProcessRequest, Containerd_Services_Tasks_V1_DeleteResponse>(service, "DeleteProcess", .unary)
    public static let get = RPCMethod<Containerd_Services_Tasks_V1_GetRequest, Containerd_Services_Tasks_V1_GetResponse>(service, "Get", .unary)
    public static let list = RPCMethod<Containerd_Services_Tasks_V1_ListTasksRequest, Containerd_Services_Tasks_V1_ListTasksResponse>(service, "List", .unary)
    public static let kill = RPCMethod<Containerd_Services_Tasks_V1_KillRequest, Google_Protobuf_Empty>(service, "Kill", .unary)
    public static let pause = RPCMethod<Containerd_Services_Tasks_V1_PauseTaskRequest, Google_Protobuf_Empty>(service, "Pause", .unary)
    public static let resume = RPCMethod<Containerd_Services_Tasks_V1_ResumeTaskRequest, Google_Protobuf_Empty>(service, "Resume", .unary)
    public static let exec = RPCMethod<Containerd_Services_Tasks_V1_ExecProcessRequest, Google_Protobuf_Empty>(service, "Exec", .unary)
    public static let resizePty = RPCMethod<Containerd_Services_Tasks_V1_ResizePtyRequest, Google_Protobuf_Empty>(service, "ResizePty", .unary)
    public static let closeIO = RPCMethod<Containerd_Services_Tasks_V1_CloseIORequest, Google_Protobuf_Empty>(service, "CloseIO", .unary)
    public static let listPids = RPCMethod<Containerd_Services_Tasks_V1_ListPidsRequest, Containerd_Services_Tasks_V1_ListPidsResponse>(service, "ListPids", .unary)
    public static let update = RPCMethod<Containerd_Services_Tasks_V1_UpdateTaskRequest, Google_Protobuf_Empty>(service, "Update", .unary)
    public static let metrics = RPCMethod<Containerd_Services_Tasks_V1_MetricsRequest, Containerd_Services_Tasks_V1_MetricsResponse>(service, "Metrics", .unary)
    public static let wait = RPCMethod<Containerd_Services_Tasks_V1_WaitRequest, Containerd_Services_Tasks_V1_WaitResponse>(service, "Wait", .unary)
}

public enum VersionRPC {
    static let service = "containerd.services.version.v1.Version"
    public static let version = RPCMethod<Google_Protobuf_Empty, Containerd_Services_Version_V1_VersionResponse>(service, "Version", .unary)
}
