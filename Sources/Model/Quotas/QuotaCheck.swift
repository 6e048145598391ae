// SPDX-License-Identifier: Apache-2.0

/// What a quota counts.
enum QuotaMeasure: CaseIterable {
    case apps, tasks, cpu, memory, volumes

    func limit(_ quota: NamespaceQuota) -> Int64? {
        switch self {
        case .apps: quota.apps.map(Int64.init)
        case .tasks: quota.tasks.map(Int64.init)
        case .cpu: quota.cpuMillis.map(Int64.init)
        case .memory: quota.memoryBytes
        case .volumes: quota.volumes.map(Int64.init)
        }
    }

    func amount(_ use: NamespaceUse) -> Int64 {
        switch self {
        case .apps: Int64(use.apps)
        case .tasks: Int64(use.tasks)
        case .cpu: Int64(use.cpuMillis)
        case .memory: use.memoryBytes
        case .volumes: Int64(use.volumes.count)
        }
    }

    /// The amount of one task; 0 for measures that do not count tasks.
    func size(_ group: NamespaceUse.Group) -> Int64 {
        switch self {
        case .apps, .volumes: 0
        case .tasks: 1
        case .cpu: Int64(group.cpuMillis ?? 0)
        case .memory: group.memoryBytes ?? 0
        }
    }

    /// Whether a task says how much of it it needs; all do but of processor and memory.
    func isSaid(_ service: NamespaceUse.Service) -> Bool {
        switch self {
        case .apps, .tasks, .volumes: true
        case .cpu: service.cpuMillis != nil
        case .memory: service.memoryBytes != nil
        }
    }

    /// For people.
    func text(_ amount: Int64) -> String {
        switch self {
        case .apps: amount == 1 ? "1 app" : "\(amount) apps"
        case .tasks: amount == 1 ? "1 task" : "\(amount) tasks"
        case .volumes: amount == 1 ? "1 volume" : "\(amount) volumes"
        case .cpu: amount == 1000 ? "1 core" : "\(Self.cores(amount)) cores"
        case .memory: "\(number(amount)) of memory"
        }
    }

    /// The same where it is clear what it is of.
    func number(_ amount: Int64) -> String {
        switch self {
        case .apps, .tasks, .volumes: "\(amount)"
        case .cpu: Self.cores(amount)
        case .memory: Self.size(amount, unit: "iB", separator: " ")
        }
    }

    /// Flag and value with which a quota has room for so much.
    func flag(_ amount: Int64) -> String {
        switch self {
        case .apps: "--apps \(amount)"
        case .tasks: "--tasks \(amount)"
        case .volumes: "--volumes \(amount)"
        case .cpu: "--cpus \(Self.cores(amount))"
        case .memory: "--memory \(Self.size(amount, unit: "i", separator: ""))"
        }
    }

    /// `0.25`, `2`
    private static func cores(_ millis: Int64) -> String {
        let rest = String(1000 + millis % 1000).dropFirst()
        let digits = String(rest.reversed().drop { $0 == "0" }.reversed())
        return digits.isEmpty ? "\(millis / 1000)" : "\(millis / 1000).\(digits)"
    }

    /// Exact, in the largest unit that has no rest, `1536 MiB`; what has one in all is rounded up to the next KiB.
    static func size(_ bytes: Int64, unit: String, separator: String) -> String {
        var (number, power) = (bytes / 1024 + (bytes % 1024 > 0 ? 1 : 0), 0)
        while number > 0, number % 1024 == 0, power < 3 { (number, power) = (number / 1024, power + 1) }
        return "\(number)\(separator)\(["K", "M", "G", "T"][power])\(unit)"
    }
}

extension NamespaceUse {
    public var tasks: Int { Int(counted(.tasks)) }
    public var cpuMillis: Int { Int(counted(.cpu)) }
    public var memoryBytes: Int64 { counted(.memory) }

    private func counted(_ measure: QuotaMeasure) -> Int64 { services.map { $0.counted(measure.size) }.saturatedSum }

    fileprivate func planned(_ measure: QuotaMeasure) -> Int64 {
        services.map { $0.planned(measure.size) }.saturatedSum
    }
}

extension NamespaceQuota {
    /// Why a change of what a namespace has is refused; nil when it is not.
    ///
    /// Only what grows is: a namespace that has more than a new quota allows goes on, takes new releases and can be made smaller.
    public func refusal(in namespace: String, before: NamespaceUse, after: NamespaceUse) -> Problem? {
        for measure in QuotaMeasure.allCases {
            guard let limit = measure.limit(self) else { continue }
            if let service = Self.unsaid(measure, before, after) {
                return unsaidProblem(measure, service, namespace)
            }
            let (old, new) = (measure.amount(before), measure.amount(after))
            // Tasks that are about to end must not turn into a lasting claim above the limit.
            let growth = new > old ? new - old : after.planned(measure) - before.planned(measure)
            guard growth > 0, new > limit else { continue }
            let number = measure.number(old)
            let quota = "the quota of namespace `\(namespace)` is \(measure.text(limit))"
            let (more, raise) = (measure.number(growth), "hivemind quota set \(namespace) \(measure.flag(new))")
            return Problem(
                .conflict,
                "\(quota): it uses \(number), and this change needs \(more) more" + Self.explanation(measure, after),
                hint:
                    "run `hivemind quota info \(namespace)` to see the usage, or ask an admin to raise the limit: \(raise)"
            )
        }
        return nil
    }

    /// Names a service that counts with more than its spec asks for, because the numbers would look wrong otherwise.
    private static func explanation(_ measure: QuotaMeasure, _ use: NamespaceUse) -> String {
        for service in use.services {
            var settled = service
            (settled.previous, settled.running) = (nil, [])
            guard
                service.counted(measure.size) > settled.counted(measure.size)
                    || measure == .apps && service.stopping > 0 && service.tasks == 0
            else { continue }
            return service.planned(measure.size) > settled.planned(measure.size)
                ? "; the previous release of app `\(service.app)` counts until the rollout has succeeded"
                : "; tasks of app `\(service.app)` count until they have stopped"
        }
        return ""
    }

    /// Whether it limits tasks, CPU or memory.
    public var limitsTasks: Bool { tasks != nil || cpuMillis != nil || memoryBytes != nil }

    /// How many tasks of a group may start now.
    ///
    /// A service can always reach the number that it was admitted with, and one more while none of its tasks is stopping. Further
    /// tasks need free quota.
    /// - Parameter index: of the service in `use`.
    public func startable(_ group: NamespaceUse.Group, for index: Int, in use: NamespaceUse) -> Int {
        let service = use.services[index]
        let admitted = service.planned { _ in 1 } + (service.stopping == 0 ? 1 : 0) - service.occupied { _ in 1 }
        var free = Int64.max
        for measure in QuotaMeasure.allCases {
            guard let limit = measure.limit(self), measure.size(group) > 0 else { continue }
            let taken = use.services.enumerated().map { other in
                let occupied = other.element.occupied(measure.size)
                return other.offset == index ? occupied : max(occupied, other.element.planned(measure.size))
            }.saturatedSum
            free = min(free, (limit - taken) / measure.size(group))
        }
        return Int(min(Int64(group.tasks), max(0, admitted, free)))
    }

    /// A service that gets more tasks which do not say what they need.
    private static func unsaid(
        _ measure: QuotaMeasure, _ before: NamespaceUse, _ after: NamespaceUse
    ) -> NamespaceUse.Service? {
        after.services.first { service in
            guard service.tasks > 0, !measure.isSaid(service) else { return false }
            let old = before.services.first { $0.app == service.app && $0.name == service.name }
            return old.map { measure.isSaid($0) || $0.tasks < service.tasks } ?? true
        }
    }

    private func unsaidProblem(
        _ measure: QuotaMeasure, _ service: NamespaceUse.Service, _ namespace: String
    ) -> Problem {
        let (what, flag, key) =
            measure == .cpu
            ? ("CPU", "--reserve-cpu 0.25", "cpus")
            : ("memory", "--reserve-memory 256m", "memory")
        return Problem(
            .conflict,
            "namespace `\(namespace)` has a \(what) quota, but service `\(service.name)` of app `\(service.app)` "
                + "has no \(what) reservation or limit",
            hint: "add \(flag), or deploy.resources.reservations.\(key) in a Compose file, or set a limit"
        )
    }

    /// To how many tasks a service may grow.
    /// - Parameter wanted: at most so many.
    /// - Returns: at least as many as it is to have now.
    public func tasksMost(of service: String, app: String, upTo wanted: Int, in use: NamespaceUse) -> Int {
        guard let index = use.services.firstIndex(where: { $0.app == app && $0.name == service }) else { return wanted }
        var least = use.services[index].tasks, most = max(wanted, least)
        while least < most {
            let middle = (least + most + 1) / 2
            var next = use
            next.services[index].tasks = middle
            if refusal(in: "", before: use, after: next) == nil { least = middle } else { most = middle - 1 }
        }
        return least
    }
}
