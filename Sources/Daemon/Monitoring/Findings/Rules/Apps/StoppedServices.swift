// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports an app or a service that a user has stopped.
enum StoppedServices {
    static let code: String = "app_stopped"

    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.apps.filter { $0.job == nil && !$0.app.deleting }.flatMap { (app: AppPicture) -> [Finding] in
            let key: ObjectKey = app.app.key
            func start(_ service: String) -> FixAction {
                FixAction(.appStart, ["\(key.name)/\(service)"], namespace: key.namespace)
            }
            func finding(_ service: String?, _ message: String, _ action: FixAction) -> Finding {
                // An app that is stopped as a whole is meant to be; one that runs without a service rarely works.
                Finding(
                    Reason(.stopped, message, advice: "\(action)"),
                    app.object(service: service), code: code,
                    about: service.map { "service `\(key.name)/\($0)` is stopped" },
                    severity: service == nil ? .note : .warning)
            }
            if app.isStopped {
                let since: String = try facts.state.stopTime(of: key).map { " at \($0)" } ?? ""
                return [finding(nil, "stopped manually\(since)", FixAction(.appStart, key))]
            }
            guard !app.stoppedServices.isEmpty else { return [] }
            let times: [String: Timestamp] = try facts.state.serviceStopTimes(of: key)
            return app.services.filter { !$0.removed && app.stoppedServices.contains($0.name) }.map { service in
                if let since = times[service.name] {
                    return finding(service.name, "stopped manually at \(since)", start(service.name))
                }
                let host: String = service.spec.options?.hostService ?? ""
                return finding(
                    service.name,
                    "shares the \(service.spec.sharedPart) of service `\(host)`, which has no running replica",
                    times[host] == nil
                        ? FixAction(.appScale, ["\(key.name)/\(host)", "1"], namespace: key.namespace) : start(host))
            }
        }
    }
}
