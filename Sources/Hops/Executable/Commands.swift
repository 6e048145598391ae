// SPDX-License-Identifier: Apache-2.0
internal import ArgumentParser
internal import HopsPlatformCommands
internal import HopsStoreCommands
internal import HopsTerminal

struct RootCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hops", abstract: "A feature store and model registry.",
        discussion: "`hops --version` prints the version of this program.",
        subcommands: [
            GroupCommand.self,
            ConnectorCommand.self,
            ViewCommand.self,
            DatasetCommand.self,
            TransformationCommand.self,
            PlanCommand.self,
            ApplyCommand.self,
            ModelCommand.self,
            DeploymentCommand.self,
            JobCommand.self,
            KafkaCommand.self,
            RonDBCommand.self,
            SparkCommand.self,
            HDFSCommand.self,
            MetastoreCommand.self,
            MinIOCommand.self,
            FlightCommand.self,
            GrafanaCommand.self,
            SearchCommand.self,
            AirflowCommand.self,
            ConsulCommand.self,
            ImageRegistryCommand.self,
            SetupCommand.self,
            ServeCommand<AllFeatures>.self,
            UICommand<AllFeatures>.self,
            SessionCommand<AllFeatures>.self,
            BackupCommand.self,
            InitCommand<RootCommand>.self,
            UpdateCommand<AllFeatures>.self,
            StatusCommand<AllFeatures>.self,
            TerminalCommand.self,
            ClusterCommand.self,
            MetricsCommand.self,
            CertsCommand.self,
            ConfigCommand.self,
        ])
    @OptionGroup var global: GlobalOptions
}
