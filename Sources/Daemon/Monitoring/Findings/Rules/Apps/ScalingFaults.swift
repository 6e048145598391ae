// SPDX-License-Identifier: Apache-2.0
internal import APIModel
internal import Model
internal import Orchestrator
internal import Store

/// Reports autoscaling commands that fail, and obstacles to automatic sizing.
enum ScalingFaults {
    static func find(_ facts: Facts) throws -> [Finding] {
        try facts.apps.flatMap { (app: AppPicture) -> [Finding] in
            let key: ObjectKey = app.app.key
            let scaling: [Finding] = try facts.state.autoscalers(of: key).compactMap { row in
                row.fault.map {
                    Finding(
                        $0, app.object(service: row.service), code: "scaling_failing",
                        about: "scaling of service \(row.service)", severity: .warning)
                }
            }
            let hint: String = "hivemind app recommend \(key.argument)"
            return try scaling
                + facts.state.serviceSizes(of: key).compactMap { row in
                    row.obstacle.map {
                        Finding(
                            Reason(.waiting, $0, hint: hint), app.object(service: row.service), code: "sizing_limited",
                            about: "size of service \(row.service)", severity: .note)
                    }
                }
        }
    }
}
