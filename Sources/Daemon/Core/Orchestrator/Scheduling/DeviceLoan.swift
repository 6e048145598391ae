// SPDX-License-Identifier: Apache-2.0
internal import Model
internal import Store

/// Devices of a model's task that ended for an urgent job: kept for that job, and once it is over for the model.
///
/// No table has them. The reason with which the task was stopped names the job, and the tasks that came later tell whether it is
/// over: so every leader goes on where the one before was.
struct DeviceLoan: Hashable, Sendable {
    /// The model.
    var app: ObjectKey
    var service: String
    var node: NodeID
    var devices: [String]
    var job: ObjectKey
    /// Nobody else gets the devices.
    var keeper: Scheduler.Generation
    /// The job has them, or has a copy to begin with them.
    var isOut: Bool
    /// The model's task has yet to end.
    var isEnding: Bool
    /// The model lacks the replica that had them.
    var isMissed: Bool

    func isKept(for generation: Scheduler.Generation) -> Bool {
        (keeper.app, keeper.service) == (generation.app, generation.service)
    }

    /// Why a task of a model ends, and why it is not there.
    static func reason(_ job: ObjectKey) -> Reason {
        Reason(
            .deviceLent, "its device is lent to job `\(job.name)`",
            advice:
                "it restarts automatically when that job finishes; to cancel the job: \(FixAction(.jobCancel, job))",
            subject: job.name)
    }

    /// - Complexity: most often one look at the tasks that have devices.
    static func all(_ state: StateView) throws -> [DeviceLoan] {
        var loans: [DeviceLoan] = []
        for app in try state.lendingApps() {
            let tasks = try state.tasks(app: app)
            let services = try wantedServices(of: app, state)
            for task in tasks { if let loan = try loan(of: task, among: tasks, services, state) { loans.append(loan) } }
        }
        return loans
    }

    private static func wantedServices(of app: ObjectKey, _ state: StateView) throws -> [ServiceRow] {
        guard let row = try state.app(app), !row.deleting, try state.stopTime(of: app) == nil else { return [] }
        let stopped = try state.stoppedServices(of: app)
        return try state.services(of: app).filter { !$0.removed && !stopped.contains($0.name) }
    }

    private static func loan(
        of task: TaskRow, among tasks: [TaskRow], _ services: [ServiceRow], _ state: StateView
    ) throws -> DeviceLoan? {
        guard task.goal == .stop, !task.devices.isEmpty, let id = task.status.reason?.borrowingJob else { return nil }
        let key = task.app.sibling(id)
        let row = try state.job(key)
        let later = tasks.filter { $0.service == task.service && $0.sequence > task.sequence }
        let hasBack = later.contains { $0.node == task.node && !Set($0.devices).isDisjoint(with: task.devices) }
        var isOut = try state.heldDevices(of: key).contains {
            $0.node == task.node && task.devices.contains($0.device)
        }
        if !isOut, !hasBack, let row, row.state == .running { isOut = lacksCopies(row, try state.tasks(app: key)) }
        let there = tasks.count { $0.service == task.service && $0.goal == .run }
        let service = services.first {
            $0.name == task.service && there < $0.replicas && task.replica ?? 1 <= $0.replicas
        }
        let isMissed = service != nil && !later.contains { $0.replica == task.replica }
        // A new release may want others, and looks for them as everybody does.
        guard isOut || isMissed && service?.generation == task.generation else { return nil }
        return DeviceLoan(
            app: task.app, service: task.service, node: task.node, devices: task.devices, job: key,
            keeper: isOut
                ? Scheduler.Generation(app: key, service: row?.spec.service.name ?? id, number: 1)
                : Scheduler.Generation(app: task.app, service: task.service, number: task.generation),
            isOut: isOut, isEnding: !task.status.state.isTerminal, isMissed: isMissed)
    }

    /// Fewer copies are there than may run now.
    private static func lacksCopies(_ job: JobRow, _ tasks: [TaskRow]) -> Bool {
        let wanted = tasks.filter { $0.goal == .run }
        let left = job.spec.service.replicas - wanted.count { $0.isCompleted }
        return wanted.count { !$0.status.state.isTerminal } < min(left, job.spec.parallel ?? left)
    }
}

extension TaskRow {
    /// What became of its devices is told from its row until another task has its number.
    func isLending(among tasks: [TaskRow]) -> Bool {
        goal == .stop && status.reason?.code == .deviceLent
            && !tasks.contains { $0.replica == replica && $0.sequence > sequence }
    }
}

extension Scheduler {
    /// What a model or a job waits for on a node without room, where one lends to the other.
    func loanReason(for obstacle: Obstacle, of position: Int, _ want: Want) -> Reason? {
        switch obstacle {
        case .cpu, .memory, .devices: break
        default: return nil
        }
        for loan in loans where loan.isOut && loan.node == nodes[position].id {
            if loan.isMissed, (loan.app, loan.service) == (want.key.app, want.key.service) {
                return DeviceLoan.reason(loan.job)
            }
            if loan.isEnding, loan.isKept(for: want.key) {
                return Reason(
                    .deviceLent,
                    "it borrows a device from model `\(loan.app.name)`, which has not stopped on that node "
                        + "yet")
            }
        }
        return nil
    }
}
