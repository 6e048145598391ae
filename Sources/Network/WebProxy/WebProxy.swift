// SPDX-License-Identifier: Apache-2.0
internal import CNetlink
internal import Glibc
internal import Model
internal import Programs
internal import Synchronization

/// The web proxy of this node: an HAProxy that goes on when the daemon ends and is taken over by the next one.
///
/// On a thread of its own: it waits for the program. A change reaches it without a lost connection: new workers take over the
/// sockets, old ones end with what they were answering.
actor WebProxy {
    private static let patience = Duration.seconds(10)

    private let worker: WorkerThread
    private let directory: String
    private let ports: WebPorts
    /// What is in force, and what could not be had.
    private var last: (table: WebTable, obstacles: [WebObstacle])?
    private var lastTry: ContinuousClock.Instant?
    private var counters = ProxyCounters()
    /// The process that counts now is asked about its servers, too.
    private var countsServers = false
    private var busyRate = ProxyKeeping.busyRate
    private let capacity: ProxyCapacity
    private let shelter: @Sendable (Int32) -> Void
    private let hasRoutes: Atomic<Bool> = Atomic(false)
    nonisolated let processes: ProxyProcess

    /// Without routes, the proxy only finishes its requests and takes no commands.
    nonisolated var isNeeded: Bool { hasRoutes.load(ordering: .relaxed) }

    nonisolated var unownedExecutor: UnownedSerialExecutor { worker.asUnownedSerialExecutor() }

    /// - Parameter dataDirectory: absolute; files are in its folder `web`.
    /// - Parameter shelter: moves a process out of the daemon's service.
    init(worker: WorkerThread, dataDirectory: String, ports: WebPorts, shelter: @escaping @Sendable (Int32) -> Void) {
        self.worker = worker
        directory = dataDirectory + "/web"
        processes = ProxyProcess(directory: directory)
        self.ports = ports
        self.shelter = shelter
        var files = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &files)
        capacity = ProxyCapacity(memoryBytes: NodeMemory.read().totalBytes, openFiles: Int64(clamping: files.rlim_max))
    }

    /// Requests in a second from which on connections are kept, with the next table that differs.
    func count(asBusy rate: Int) { busyRate = rate }

    /// Ports that clients are to reach.
    var published: [UInt16] { last.map { $0.table.isEmpty ? [] : [ports.http, ports.https] } ?? [] }

    /// Leads to what `table` says; costs next to nothing when that is in force.
    /// - Parameter isForced: reloads the proxy even if its configuration stays the same.
    /// - Returns: what is in the way of some of it.
    /// - Throws: when nothing of it can be served.
    func serve(_ table: WebTable, isForced: Bool = false) throws(NetworkError) -> [WebObstacle] {
        if let refusal = worker.refusal { throw refusal }
        hasRoutes.store(!table.isEmpty, ordering: .relaxed)
        let master = master
        if let last, last.table == table, !isForced, table.isEmpty || master != nil {
            // A port that another program had may be free by now.
            guard !last.obstacles.isEmpty, lastTry.map({ ContinuousClock.now - $0 > .seconds(10) }) ?? true else {
                return last.obstacles
            }
        }
        lastTry = .now
        // A proxy that another daemon has left goes on counting: what it has counted so far is not this one's.
        if last == nil, master != nil {
            countsServers = ProxyConfiguration.needsServerCounts(
                readText("\(directory)/\(ProxyConfiguration.file)") ?? "")
            count()
            for process in processes.all { shelter(process.pid) }
        }
        guard !table.isEmpty else {
            if let master { kill(master, SIGUSR1) }
            last = (table, [])
            return []
        }
        guard let program = HostProgram("haproxy") else {
            throw NetworkError(
                .notFound, "`haproxy`, which serves web routes, is not installed on this node",
                hint: "run `apt-get install haproxy`, or stop this node from serving routes: hivemind node label "
                    + "NAME routes=no")
        }
        // A hung worker outlives its master, and keeps the ports.
        if master == nil, hasOrphans { processes.killAll() }
        let held = master == nil ? [] : heldPorts()
        var obstacles: [Reason] = []
        func usable(_ port: UInt16) -> UInt16? {
            if held.contains(port) || Self.isFree(port) { return port }
            obstacles.append(
                Reason(
                    .portInUse,
                    "cannot serve web routes on port \(port) of this node: the port is in use by another program or "
                        + "published by an app",
                    hint: "if `hivemind app ls` shows an app that publishes it, remove that port. Otherwise stop the "
                        + "program that `ss -ltnp 'sport = :\(port)'` shows, or start the daemon with other ports: "
                        + "--web-ports 8080,8443"))
            return nil
        }
        var configuration = ProxyConfiguration(
            table: table, directory: directory, httpPort: usable(ports.http),
            httpsPort: table.certificates.isEmpty ? nil : usable(ports.https), hasIPv6: Self.hasIPv6,
            busyRate: busyRate, capacity: capacity)
        guard configuration.httpPort != nil || configuration.httpsPort != nil else {
            throw NetworkError(.busy, obstacles.map(\.message).joined(separator: "; "), hint: obstacles.first?.hint)
        }
        var found = obstacles.map { WebObstacle(reason: $0) }
        while master == nil || isForced || info("description") != configuration.identity {
            let file = "\(directory)/\(ProxyConfiguration.file)"
            // Thousands of them take seconds to read, and those that are in use are good.
            let hasCertificates = master != nil && last?.table.certificates == table.certificates
            try write(configuration, hasCertificates: hasCertificates)
            if hasCertificates { try Self.write(Array(configuration.textWithoutCertificates.utf8), to: "\(file).new") }
            // What runs must find a file that is good, whenever it reads it again.
            let check = try program.run(["-c", "-f", "\(file).new"])
            if check.status != 0 {
                found.append(try leaveOut(of: &configuration, check.text))
                continue
            }
            if hasCertificates { try Self.write(Array(configuration.text.utf8), to: "\(file).new") }
            guard rename("\(file).new", file) == 0 else { throw .system("cannot write `\(file)`", errno: errno) }
            let replaced: String? = isForced ? info("pid") : nil
            if let master {
                lead(to: configuration.table)
                count()
                kill(master, SIGUSR2)
            } else {
                let masterSocket = "\(directory)/\(ProxyConfiguration.masterSocket)"
                unlink("\(directory)/\(ProxyConfiguration.socket)")
                unlink(masterSocket)
                try ProxyRequests.makePipe("\(directory)/\(ProxyConfiguration.requestPipe)")
                try program.checked(
                    ["-W", "-D", "-S", "\(masterSocket),mode,600", "-p", processes.pidFile, "-f", file],
                    with: HostProgram.OpenFile(
                        path: "\(directory)/\(ProxyConfiguration.requestPipe)", descriptor: ProxyRequests.descriptor))
            }
            try wait(for: configuration.identity, after: replaced)
            if master == nil { for process in processes.all { shelter(process.pid) } }
            counters.beginAnew()
            countsServers = configuration.table.targets.contains { !$0.shares.isEmpty || $0.spec.sticky == true }
            endSurplus()
            break
        }
        try seat(configuration.table)
        last = (table, found)
        return found
    }

    /// Makes the master execute its program again, which loads updated files. No connection is lost.
    func reload() throws(NetworkError) {
        if let last { _ = try serve(last.table, isForced: true) }
    }

    /// Replicas come and go in the process that runs. Its file stays as it is: it is written anew before it is read again.
    private func seat(_ table: WebTable) throws(NetworkError) {
        for target in table.targets where ProxySeats.areUsed(by: target) {
            func missing() -> [String]? {
                ask(ProxySeats.question(target)).flatMap { ProxySeats.commands(for: target, $0) }
            }
            let commands = missing()
            if commands?.isEmpty == true { continue }
            for command in commands ?? [] { _ = ask(command) }
            guard missing()?.isEmpty == true else {
                // Half of it may be in force, also when the table of before is asked for again.
                last?.table.targets.removeAll { $0.address == target.address }
                throw NetworkError(
                    .kernel, "the web proxy did not apply the new replicas of route `\(target.address)`",
                    hint: "the daemon retries automatically; until then the proxy uses the previous replicas")
            }
        }
    }

    /// What was counted of the routes that are served, since the daemon began.
    func traffic() -> [WebTraffic] {
        guard let last, !last.table.isEmpty, worker.refusal == nil else { return [] }
        count()
        return last.table.targets.flatMap { target in
            let backend = ProxyConfiguration.backend(target.address)
            return (0..<max(1, target.shares.count)).compactMap { goal in
                counters.totals[ProxyCounters.name(of: backend, goal: goal)].map { count in
                    WebTraffic(
                        address: target.address, goal: goal, requests: count.requests, forwarded: count.forwarded,
                        errors: count.errors, responseMilliseconds: count.responseMilliseconds)
                }
            }
        }
    }

    /// Routes that wait for their service, or whose service was asked for within the last seconds; of those that may sleep.
    func asked() -> [WebAddress] {
        guard let last, last.table.targets.contains(where: \.maySleep), worker.refusal == nil else { return [] }
        let question = "show table \(ProxyConfiguration.asked)"
        let answers = [ask(question), askFormer(question)].compactMap { $0 }
        let names = Set(
            answers.joined(separator: "\n").split(separator: "\n").compactMap { line in
                line.split(separator: " ").first { $0.hasPrefix("key=") }.map { String($0.dropFirst(4)) }
            })
        return last.table.targets.map(\.address).filter { names.contains(ProxyConfiguration.backend($0)) }
    }

    /// What was waiting when the proxy took up a change waits in the process that had it.
    /// - Returns: nil where nobody is left from before.
    private func askFormer(_ question: String) -> String? {
        let master = ProxyConfiguration.masterSocket
        guard let list = ask(ProxyWorkers.question, at: master),
            let command = ProxyWorkers.ask(question, ofThoseIn: list)
        else { return nil }
        return ask(command, at: master)
    }

    /// Requests that wait for a service that had no address go to where it answers now.
    ///
    /// Before their process is replaced: from then on it refuses to change a server ("Proxy is disabled").
    private func lead(to table: WebTable) {
        let before = last?.table.targets ?? []
        for target in table.targets {
            guard let command = ProxyConfiguration.leading(to: target),
                before.first(where: { $0.address == target.address })?.servers != target.servers
            else { continue }
            // A busy proxy may miss the first try.
            for _ in 0..<3 where ask(command) != nil { break }
        }
    }

    private func endSurplus() {
        guard let list = ask(ProxyWorkers.question, at: ProxyConfiguration.masterSocket) else { return }
        let surplus: [Int32] = ProxyWorkers.surplus(in: list, bytesMax: capacity.formerWorkerBytes) { pid in
            (number(after: "RssAnon:", in: readText("/proc/\(pid)/status")) ?? 0) << 10
        }
        for pid in surplus { kill(pid, SIGTERM) }
    }

    private func count() {
        if let answer = ask(ProxyCounters.question(withServers: countsServers)) { counters.add(answer) }
    }

    /// One route that the program does not understand must not hold up the others.
    /// - Parameter said: as `[ALERT] … parsing [/…/haproxy.cfg.new:71]: …`
    /// - Returns: what is served without.
    private func leaveOut(of configuration: inout ProxyConfiguration, _ said: String) throws(NetworkError)
        -> WebObstacle
    {
        let alert = said.split(separator: "\n").first {
            $0.contains("[ALERT]") && $0.contains("\(ProxyConfiguration.file).new:")
        }
        let parts = alert?.split(separator: ":").map { $0.prefix { $0.isNumber } }
        let line = parts?.compactMap { Int($0) }.first { $0 > 0 }
        guard let alert, let line, let target = configuration.target(ofLine: line) else {
            let words = said.split(separator: "\n").filter { $0.contains("[ALERT]") }.joined(separator: "; ")
            throw NetworkError(.kernel, "`haproxy` rejected its configuration: \(words.prefix(400))")
        }
        configuration.table.targets.removeAll { $0.address == target.address }
        let why = alert.split(separator: "]:", maxSplits: 1).last ?? alert
        let create = FixAction(
            .routeCreate, ["\(target.address)"], namespace: target.namespace, options: [("app", target.spec.app)],
            needsInput: true)
        let reason = Reason(
            .networkFailed, "cannot serve route `\(target.address)`:\(why.prefix(300))",
            advice: "correct the route: \(create)")
        return WebObstacle(domain: target.address.domain, reason: reason)
    }

    /// Ends it at once.
    func stop() {
        hasRoutes.store(false, ordering: .relaxed)
        if let master { kill(master, SIGTERM) }
        last = nil
    }

    // MARK: - The process

    private var master: pid_t? { processes.master?.pid }

    /// Saves the search of all processes in the usual case.
    private var hasOrphans: Bool {
        (try? ConnectedSocket.connect(to: "\(directory)/\(ProxyConfiguration.socket)")) != nil
    }

    /// - Parameter replaced: the PID of a worker that has this configuration already.
    private func wait(for identity: String, after replaced: String?) throws(NetworkError) {
        let end = ContinuousClock.now + Self.patience
        var next = ContinuousClock.now + .seconds(1)
        while ContinuousClock.now < end {
            if info("description") == identity, replaced == nil || info("pid") ?? replaced != replaced { return }
            usleep(10_000)
            guard ContinuousClock.now >= next else { continue }
            guard let master else { throw NetworkError(.kernel, "the web proxy has exited", hint: "it is restarted") }
            // A program that is just taking up the change before does not hear of this one.
            kill(master, SIGUSR2)
            next = .now + .seconds(2)
        }
        throw NetworkError(
            .timedOut, "the web proxy did not apply a configuration change within \(Self.patience)",
            hint: "check the load on this node; the previous configuration stays active, and the daemon retries")
    }

    /// A field of the current worker's `show info`.
    private func info(_ name: String) -> String? {
        let line: Substring? = ask("show info")?.split(separator: "\n").first { $0.lowercased().hasPrefix("\(name): ") }
        return line.map { String($0.dropFirst(name.count + 2)) }
    }

    /// - Parameter name: of the socket: that of the process that takes connections, or that of the master of all.
    /// - Returns: nil when nobody answers.
    private func ask(_ command: String, at name: String = ProxyConfiguration.socket) -> String? {
        ProxySocket(path: "\(directory)/\(name)").ask(command)
    }

    // MARK: - Files and ports

    /// All but the configuration itself, which is to be checked first. Certificates go that nobody needs any more; keys are for
    /// their owner alone.
    /// - Parameter hasCertificates: they lie there already.
    private func write(_ configuration: ProxyConfiguration, hasCertificates: Bool) throws(NetworkError) {
        let files = configuration.files
        for folder in [directory, "\(directory)/certificates"] where mkdir(folder, 0o700) != 0 && errno != EEXIST {
            throw .system("cannot create `\(folder)`", errno: errno)
        }
        if let root = ProxyDaemon.root(configuration.table, directory: directory), mkdir(root, 0o711) != 0,
            errno != EEXIST
        {
            throw .system("cannot create `\(root)`", errno: errno)
        }
        for file in files {
            let path = "\(directory)/\(file.name)", new = path + ".new"
            if hasCertificates, file.name.hasPrefix("certificates/"), access(path, F_OK) == 0 { continue }
            try Self.write(file.content, to: new)
            guard file.name == ProxyConfiguration.file || rename(new, path) == 0 else {
                throw .system("cannot write `\(path)`", errno: errno)
            }
        }
        let kept = Set(files.map(\.name))
        for name in Self.names(in: "\(directory)/certificates") where !kept.contains("certificates/\(name)") {
            unlink("\(directory)/certificates/\(name)")
        }
    }

    private static func write(_ content: [UInt8], to path: String) throws(NetworkError) {
        unlink(path)
        let descriptor = try Descriptor(opening: path, O_WRONLY | O_CREAT | O_EXCL, mode: 0o600)
        guard writeAll(content, to: descriptor.raw) else { throw .system("cannot write `\(path)`", errno: errno) }
    }

    static func names(in folder: String) -> [String] {
        guard let handle = opendir(folder) else { return [] }
        defer { closedir(handle) }
        var names: [String] = []
        while let entry = readdir(handle) {
            let name = withUnsafePointer(to: &entry.pointee.d_name) {
                $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
            }
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }

    static func readAll(_ descriptor: Int32) -> String? {
        var all: [UInt8] = []
        var part = [UInt8](repeating: 0, count: 1 << 16)
        while all.count < 8 << 20 {
            let count = Glibc.read(descriptor, &part, part.count)
            guard count > 0 else { return count == 0 || !all.isEmpty ? String(decoding: all, as: UTF8.self) : nil }
            all += part[..<count]
        }
        return String(decoding: all, as: UTF8.self)
    }

    /// Ports that the running proxy has already, by its own configuration.
    private func heldPorts() -> Set<UInt16> {
        let lines = (readText("\(directory)/\(ProxyConfiguration.file)") ?? "").split(separator: "\n")
        return Set(
            lines.compactMap { line in
                let words = line.split(separator: " ")
                guard words.count > 1, words[0] == "bind" else { return nil }
                return words[1].split(separator: ":").last.flatMap { UInt16($0) }
            })
    }

    private static func isFree(_ port: UInt16) -> Bool {
        let descriptor = Descriptor(raw: socket(AF_INET, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0))
        let raw = descriptor.raw
        setOption(raw, SOL_SOCKET, SO_REUSEADDR, 1)
        return withSocketAddress(IPv4Address(value: 0), port: port) { bind(raw, $0, $1) } == 0
    }

    /// A machine may have it built in and turned off.
    private static var hasIPv6: Bool {
        readText("/proc/thread-self/net/if_inet6").map { !$0.isEmpty } ?? false
    }
}
