// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct DevClusterOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Where everything of it lies (\(DevCluster.standardDirectory)).", valueName: "dir"),
        completion: .directory)
    var dir = DevCluster.standardDirectory
}
