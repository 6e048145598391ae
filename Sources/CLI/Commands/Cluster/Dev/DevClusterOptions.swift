// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct DevClusterOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp("Directory for the dev cluster's files.", valueName: "dir"),
        completion: .directory)
    var dir = DevCluster.standardDirectory
}
