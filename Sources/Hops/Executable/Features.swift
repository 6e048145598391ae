// SPDX-License-Identifier: Apache-2.0
internal import HopsCluster
internal import HopsConnectors
internal import HopsDrivers
internal import HopsFeatures
internal import HopsFiles
internal import HopsModel
internal import HopsPlatform
internal import HopsStorage
internal import HopsStoreCommands
internal import HopsTerminal
internal import HopsViews

/// The handlers of all operations, one feature per line.
let allHandlers: [Handler] = [
    groupHandlers,
    jobHandlers,
    viewHandlers(spark: spark),
    datasetHandlers(spark: spark),
    connectorHandlers,
    materializeHandlers,
    insightHandlers,
    definitionHandlers,
    onlineTableHandlers,
    transformationHandlers,
    modelHandlers,
    deploymentHandlers,
    storageHandlers,
].flatMap { $0 }

private let spark: JoinEngine = { task, context in
    try joinOnSpark(
        task, master: environmentValue("HOPS_SPARK_MASTER") ?? Settings.readConfig()["spark_master"], in: context)
}

/// The parts of a store that feature modules supply.
func storeExtensions() -> StoreExtensions {
    var extensions = StoreExtensions()
    extensions.externalRows = externalRows
    extensions.syncWindows = syncWindows
    extensions.online = { directory, project in
        try ValkeyOnlineStore.configured(
            setting: Settings.readConfig()["online_store"], project: project, directory: directory)
    }
    return extensions
}

/// Chooses the client for a command.
func makeClient(_ settings: Settings) throws -> any StoreClient {
    switch settings.location {
    case .directory(let root):
        var extensions = storeExtensions()
        extensions.isLocal = true
        let store = try FeatureStore(root: root, project: settings.project, extensions: extensions)
        return LocalClient(store: store, handlers: allHandlers)
    case .host(let host):
        return try RemoteClient(host: host, apiKey: settings.apiKey, project: settings.project)
    }
}

enum AllFeatures: ServedFeatures {
    static var handlers: [Handler] { allHandlers }
    static var extensions: StoreExtensions { storeExtensions() }
    static let onlineReads: Set<String> = [ViewOperations.vectors.info.id]
    static let replicatedKinds = [FeatureGroup.kind, FeatureView.kind, TrainingDataset.kind]
}
