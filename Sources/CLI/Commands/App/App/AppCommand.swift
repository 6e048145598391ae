// SPDX-License-Identifier: Apache-2.0
package import ArgumentParser

package struct AppCommand: ParsableCommand {
    package init() {}

    package static let configuration = CommandConfiguration(
        commandName: "app", abstract: "Deploy and manage apps.",
        subcommands: [
            AppDeploy.self, AppPlan.self, AppUpdate.self, AppList.self, AppInfo.self, AppScale.self, AppAutoscale.self,
            AppRecommend.self, AppAutosize.self, AppStop.self,
            AppStart.self,
            AppRestart.self, AppHistory.self, AppDiff.self, AppRollback.self, AppRebalance.self, AppLogs.self,
            AppRename.self, AppDelete.self, AppRun.self, AppBuild.self, AppConfig.self, AppCheck.self, AppExport.self,
            AppSchema.self, SourceCommand.self,
        ])
}
