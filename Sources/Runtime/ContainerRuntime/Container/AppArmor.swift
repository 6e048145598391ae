// SPDX-License-Identifier: Apache-2.0
internal import CoreFoundation
internal import Glibc
internal import Programs

/// The AppArmor profile of containers, where the host has AppArmor: after Docker's default, with its rules against writing
/// to the kernel's files and against mounts.
enum AppArmor {
    static let profile = "hivemind-default"
    /// Allows everything. Without a profile, those of the host would attach to a build's programs by their paths.
    static let builderProfile: String = "hivemind-builder"

    enum Outcome: Hashable, Sendable {
        /// The host has none, or it is off.
        case absent
        case loaded
        /// Containers run without a profile.
        case failed(String)
    }

    /// Loads the profile anew: another version may have left an older one.
    static func load(directory: String) -> Outcome {
        guard HostFacts.text("/sys/module/apparmor/parameters/enabled")?.first == "Y" else { return .absent }
        // Inside a container the kernel's switch is seen, but nothing can be loaded.
        guard access("/sys/kernel/security/apparmor/.replace", W_OK) == 0 else { return .absent }
        let parsers = ["/usr/sbin/apparmor_parser", "/sbin/apparmor_parser"]
        guard let parser = parsers.first(where: { access($0, X_OK) == 0 }) else {
            return .failed("apparmor_parser is not installed (apt-get install apparmor)")
        }
        // Made into what the kernel takes once; after that each start only hands it over.
        let folder = "\(directory)/apparmor"
        let path = "\(folder)/\(profile)"
        let text: String = Self.text(
            hasABI: access("/etc/apparmor.d/abi/3.0", R_OK) == 0, daemonLabel: HostFacts.text("/proc/self/attr/current")
        )
        do {
            try TaskFiles.makeDirectories(folder)
            if HostFacts.text(path) != text { try TaskFiles.write(text, to: path) }
        } catch { return .failed("\(error)") }
        let start = ProgramStart(
            parser, ["--replace", "--write-cache", "--cache-loc=\(folder)", "--quiet", path],
            environment: ["PATH": "/usr/sbin:/usr/bin:/sbin:/bin"], files: [1: .open(1), 2: .open(2)])
        let pid: Int32
        do throws(ProgramFault) { pid = try start.begin() } catch { return .failed("cannot run \(parser): \(error)") }
        return ProgramStart.wait(for: pid) == 0
            ? .loaded : .failed("\(parser) rejected the profile; see the daemon's log for its output")
    }

    /// - Parameters:
    ///   - hasABI: whether the host has the file of ABI 3.0. In later ABIs, `network` excludes Unix sockets.
    ///   - daemonLabel: the daemon's own profile and its mode, such as `hivemindd (enforce)`.
    static func text(hasABI: Bool, daemonLabel: String?) -> String {
        let name: Substring = (daemonLabel ?? "").prefix { !"(\"\0\n".contains($0) }
        let daemon: Substring = name.last == " " ? name.dropLast() : name
        return (hasABI ? "abi <abi/3.0>,\n" : "") + rules(daemon: daemon.isEmpty ? "unconfined" : String(daemon))
    }

    private static func rules(daemon: String) -> String {
        """
        #include <tunables/global>

        profile \(profile) flags=(attach_disconnected,mediate_deleted) {
          #include <abstractions/base>

          network,
          deny network alg,
          deny network vsock,
          capability,
          file,
          umount,

          # The host, and runc where it has a profile of its own, may end processes; containers' own processes each other.
          signal (receive) peer=unconfined,
          signal (receive) peer=runc,
          signal (receive) peer=crun,
          signal (receive) peer="\(daemon)",
          signal (send,receive) peer=\(profile),
          ptrace (trace,read,tracedby,readby) peer=\(profile),

          deny mount,

          deny @{PROC}/* w,
          deny @{PROC}/{[^1-9/],[^1-9/][^0-9/],[^1-9s/][^0-9y/][^0-9s/],[^1-9/][^0-9/][^0-9/][^0-9/]*}/** w,
          deny @{PROC}/sys/[^k]** w,
          deny @{PROC}/sys/kernel/{?,??,[^s][^h][^m]**} w,
          deny @{PROC}/sysrq-trigger rwklx,
          deny @{PROC}/kcore rwklx,

          deny /sys/[^f]*/** wklx,
          deny /sys/f[^s]*/** wklx,
          deny /sys/fs/[^c]*/** wklx,
          deny /sys/fs/c[^g]*/** wklx,
          deny /sys/fs/cg[^r]*/** wklx,
          deny /sys/firmware/** rwklx,
          deny /sys/devices/virtual/powercap/** rwklx,
          deny /sys/kernel/security/** rwklx,
        }

        profile \(builderProfile) flags=(attach_disconnected,mediate_deleted) {
          network,
          capability,
          /{,**} rwlkmix,
          mount,
          umount,
          pivot_root,
          signal,
          ptrace,
          unix,
        }

        """
    }
}
