// SPDX-License-Identifier: Apache-2.0
internal import Admission
internal import Model

/// The job that runs Trivy, and the commands that the node runs in its container. Pure.
///
/// The job has no privileges, credentials or host paths. It receives the image as an archive on standard input.
struct TrivyJob: Sendable {
    static let name: String = "scan"
    /// The exit code of `command` when an offline database is missing.
    static let noDatabase: Int = 66
    static let receive: [String] = shell("cat > /scan/image.tar")
    static let readMetadata: [String] = shell(#"cat "$TRIVY_CACHE_DIR/db/metadata.json""#)

    var settings: ScannerSettings
    /// Changes with the settings. The cache is emptied then, because it may be from another source.
    var settingsVersion: UInt64
    /// The offline database, or the cache of a downloaded one.
    var volume: String?

    var hasCache: Bool { volume != nil && !settings.isOffline }

    func spec(image: String) -> JobSpec {
        var service: ServiceSpec = ServiceSpec(name: Self.name, image: settings.pinnedImage)
        service.entrypoint = ["sh", "-c"]
        service.command = ["until [ -s /scan/exit ]; do sleep 1; done; cat /scan/log; exit $(cat /scan/exit)"]
        service.environment = environment
        service.labels = ["scanned-image": image]
        service.isBackground = true
        service.user = "65534:65534"
        service.workingDirectory = "/scan"
        service.readOnlyRoot = true
        service.capabilitiesDrop = ["ALL"]
        service.noNewPrivileges = true
        service.health = HealthCheck(.disabled)
        service.stopSignal = "SIGKILL"
        service.resources.memoryBytes = settings.memoryBytes
        service.mounts = [MountSpec(source: .emptyDirectory(EmptyDirectory(name: "scan")), target: "/scan")]
        if let volume {
            service.mounts.append(
                MountSpec(source: .volume(volume), target: hasCache ? "/scan-cache" : "/scan-db", readOnly: !hasCache))
        }
        if settings.isOffline {
            var options: ContainerOptions = ContainerOptions()
            options.network = ContainerNetworkMode.none
            service.options = options
        }
        // The deadline ends the job if the node that started it fails.
        return JobSpec(service: service, deadlineMilliseconds: settings.timeoutMilliseconds + 15_000, priority: 50)
    }

    /// Prints the report, or the SBOM in `format`.
    func command(image: String, sbom format: SBOMRequest.Format?) -> [String] {
        var script: String = #"mkdir -p "$TRIVY_CACHE_DIR" && cd "$TRIVY_CACHE_DIR" || exit 1"# + "\n"
        if settings.isOffline {
            script += #"""
                if [ -d "$1/db" ]; then ln -s "$1/db" db; else ln -s "$1" db; fi
                if [ -d "$1/java-db" ]; then ln -s "$1/java-db" java-db; fi

                """#
            if format == nil { script += "[ -r db/trivy.db ] && [ -r db/metadata.json ] || exit \(Self.noDatabase)\n" }
        } else {
            script += #"[ "$(cat source 2>/dev/null)" = "$1" ] || { rm -rf db java-db; echo "$1" > source; }"# + "\n"
        }
        // Trivy names the subject of an SBOM after the input file.
        script += #"""
            input=$2; shift 2; mkdir /scan/in; cd /scan/in
            { mkdir -p "${input%/*}" && ln /scan/image.tar "$input"; } 2>/dev/null || input=/scan/image.tar
            trivy image --input "$input" "$@" 2>/scan/log
            code=$?; cat /scan/log >&2; exit $code
            """#
        let directory: String = settings.databaseVolume == nil ? settings.database ?? "" : "/scan-db"
        let flags: [String] = format.map { ["--format", $0.rawValue] } ?? ["--format", "json", "--scanners", "vuln"]
        return Self.shell(script) + ["sh", settings.isOffline ? directory : "\(settingsVersion)", image] + flags
    }

    /// The admin's variables for `command`. They may hold passwords, and viewers can read the job's spec.
    var privateEnvironment: [String: String] {
        var variables: [String: String] = [:]
        for text in settings.environment ?? [] {
            let name: Substring = text.prefix { $0 != "=" }
            if name != "TRIVY_CACHE_DIR" { variables[String(name)] = String(text.dropFirst(name.count + 1)) }
        }
        return variables
    }

    /// Makes the job print the scanner's log and end.
    static func finish(code: Int) -> [String] { shell("touch /scan/log; echo \(code) > /scan/exit") }

    private static func shell(_ script: String) -> [String] { ["sh", "-c", script] }

    /// Variables instead of flags, which older versions of Trivy would reject.
    private var environment: [String: String] {
        var variables: [String: String] = [
            "HOME": "/scan", "TMPDIR": "/scan", "TRIVY_CACHE_BACKEND": "memory", "TRIVY_TIMEOUT": "1h",
        ]
        var switches: [String] = [
            "DISABLE_TELEMETRY", "SKIP_VERSION_CHECK", "OFFLINE_SCAN", "NO_PROGRESS", "LIST_ALL_PKGS",
        ]
        if settings.isOffline {
            switches.append("SKIP_DB_UPDATE")
        } else {
            variables["TRIVY_DB_REPOSITORY"] = settings.database
        }
        variables["TRIVY_JAVA_DB_REPOSITORY"] = settings.javaDatabase
        // With a database of the user's choice, Trivy must not contact its public repositories.
        if settings.database != nil, settings.javaDatabase == nil { switches.append("SKIP_JAVA_DB_UPDATE") }
        for name in switches { variables["TRIVY_\(name)"] = "true" }
        variables["TRIVY_CACHE_DIR"] = hasCache ? "/scan-cache/trivy" : "/scan/cache"
        return variables
    }
}
