// SPDX-License-Identifier: Apache-2.0
internal import Glibc
public import Model

/// Why a volume could not be made, measured or deleted.
public struct VolumeError: ReasonError, Hashable {
    /// `volumeFailed`, `noSpace` or `deadlineExceeded`.
    public var code: Reason.Code
    /// Which volume or file, what failed.
    public var message: String
    public var hint: String?
    /// errno as the kernel gave it; 0 when it refused nothing itself.
    public var errno: Int32
    /// The file or directory it is about; nil when it is about no file.
    public var path: String?

    public init(
        _ code: Reason.Code, _ message: String, hint: String? = nil, errno: Int32 = 0,
        path: String? = nil
    ) {
        self.code = code
        self.message = message
        self.hint = hint
        self.errno = errno
        self.path = path
    }

    public var reason: Reason { Reason(code, message, hint: hint) }

    /// A refused system call.
    /// - Parameter verb: what was tried, `open`.
    static func system(_ verb: String, _ path: String, errno: Int32) -> Self {
        let words = strerror(errno).map { String(cString: $0) } ?? "unknown error"
        let (code, hint) = meaning(errno: errno)
        return Self(
            code, "cannot \(verb) `\(path)`: \(words) (errno \(errno))", hint: hint, errno: errno, path: path)
    }

    static func mounted(_ path: String) -> Self {
        Self(
            .volumeFailed, "a filesystem is mounted at `\(path)`", hint: "unmount it, then delete the volume again",
            errno: EBUSY,
            path: path)
    }

    static func meaning(errno: Int32) -> (Reason.Code, String?) {
        switch errno {
        case ENOSPC: (.noSpace, "free up space or inodes on the disk that holds the volumes")
        case EDQUOT: (.noSpace, "raise the quota on the disk that holds the volumes")
        case EPERM, EACCES:
            (.volumeFailed, "run the daemon as root, and check with `lsattr` that the file is not immutable")
        case EROFS: (.volumeFailed, "remount the disk that holds the volumes read-write")
        case EBUSY: (.volumeFailed, "unmount the filesystem at that path, then try again")
        case ELOOP, ENOTDIR: (.volumeFailed, "the path must be a directory: move the file or link that replaced it")
        case EMFILE, ENFILE, ENOMEM, EAGAIN: (.volumeFailed, "free up memory or raise the open file limit")
        case EIO: (.volumeFailed, "check the disk; see the kernel log for details")
        default: (.volumeFailed, nil)
        }
    }
}
