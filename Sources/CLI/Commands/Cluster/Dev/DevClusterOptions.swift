// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser

struct DevClusterOptions: ParsableArguments {
    @Option(help: "Directory for the dev cluster's files.", completion: .directory)
    var dir = DevCluster.standardDirectory
}
