# SPDX-License-Identifier: Apache-2.0
"""Confines this process before it runs a user's code on a server. Nothing can undo that.

Landlock leaves only Python's files and the system's libraries readable. A seccomp filter leaves only the system calls that
a computation needs. Neither needs root or a namespace, so both also work in an unprivileged container.
"""

from __future__ import annotations

import contextlib
import ctypes
import errno
import os
import resource
import stat
import struct
import sys

THREADS_MAX = 256
NOBODY = 65534
SYSTEM_PATHS = """
    /lib /lib64 /usr/lib /usr/lib64 /usr/local/lib /usr/share/zoneinfo /etc/ld.so.cache /dev/null /dev/zero /dev/urandom
    /proc/cpuinfo /proc/meminfo /proc/self/maps /proc/self/statm /proc/self/status /sys/devices/system/cpu
"""
# The allowed system calls, with their numbers on x86-64 and on arm64.
CALLS = """
    access:21:- alarm:37:- brk:12:214 chdir:80:49 clock_getres:229:114 clock_gettime:228:113 clock_nanosleep:230:115
    clone:56:220 close:3:57 dup2:33:- dup3:292:24 dup:32:23 epoll_create1:291:20 epoll_ctl:233:21 epoll_pwait:281:22
    epoll_wait:232:- eventfd2:290:19 exit:60:93 exit_group:231:94 faccessat2:439:439 faccessat:269:48
    fadvise64:221:223 fchdir:81:50 fcntl:72:25 fstat:5:80 fstatfs:138:44 futex:202:98 getcpu:309:168 getcwd:79:17
    getdents64:217:61 getegid:108:177 geteuid:107:175 getgid:104:176 getgroups:115:158 getitimer:36:102
    getpeername:52:205 getpid:39:172 getppid:110:173 getrandom:318:278 getrlimit:97:163 getrusage:98:165
    getsockname:51:204 gettid:186:178 gettimeofday:96:169 getuid:102:174 ioctl:16:29 kill:62:129 lseek:8:62
    lstat:6:- madvise:28:233 membarrier:324:283 mincore:27:232 mmap:9:222 mprotect:10:226 mremap:25:216
    munmap:11:215 nanosleep:35:101 newfstatat:262:79 open:2:- openat:257:56 pause:34:- pipe2:293:59 pipe:22:-
    poll:7:- ppoll:271:73 prctl:157:167 pread64:17:67 prlimit64:302:261 pselect6:270:72 pwrite64:18:68 read:0:63
    readlink:89:- readlinkat:267:78 readv:19:65 recvfrom:45:207 restart_syscall:219:128 rseq:334:293
    rt_sigaction:13:134 rt_sigpending:127:136 rt_sigprocmask:14:135 rt_sigreturn:15:139 rt_sigsuspend:130:133
    rt_sigtimedwait:128:137 sched_get_priority_max:146:125 sched_get_priority_min:147:126 sched_getaffinity:204:123
    sched_getparam:143:121 sched_getscheduler:145:120 sched_yield:24:124 select:23:- sendto:44:206
    set_robust_list:273:99 set_tid_address:218:96 setitimer:38:103 sigaltstack:131:132 socketpair:53:199 stat:4:-
    statfs:137:43 statx:332:291 sysinfo:99:179 tgkill:234:131 time:201:- times:100:153 umask:95:166 uname:63:160
    write:1:64 writev:20:66
"""
# For each machine: its column in CALLS, and the kernel's name for its calling convention.
MACHINES = {"x86_64": (1, 0xC000003E), "aarch64": (2, 0xC00000B7)}
ALL_BITS = 0xFFFFFFFF

libc = ctypes.CDLL(None, use_errno=True)


def call(what: str, function: str, *arguments: int | bytes | None) -> int:
    values = [ctypes.c_long(value) if isinstance(value, int) else value for value in arguments]
    result: int = getattr(libc, function)(*values)
    if result < 0:
        raise OSError(f"cannot {what}: {os.strerror(ctypes.get_errno())}")
    return result


def readable_paths(private: list[str]) -> list[str]:
    paths = SYSTEM_PATHS.split() + sys.path + os.environ.get("LD_LIBRARY_PATH", "").split(":")
    paths += [f"{prefix}/lib" for prefix in (sys.prefix, sys.base_prefix)]
    found = sorted({os.path.realpath(path) for path in paths if path and os.path.exists(path)})
    for secret in map(os.path.realpath, private):
        for path in found:
            if os.path.commonpath([path, secret]) == path:
                raise OSError(f"functions may import from `{path}`, which contains `{secret}`; move one of them")
    return found


def restrict_files(paths: list[str]) -> None:
    create_ruleset, add_rule, restrict_self = 444, 445, 446
    write_file, read_file, read_directory = 2, 4, 8
    # The 13 rights of Landlock's first version. The filter denies the calls that later versions also cover.
    rules = call("use Landlock", "syscall", create_ruleset, struct.pack("Q", (1 << 13) - 1), 8, 0)
    for path in paths:
        target = os.open(path, os.O_PATH)
        rights = read_file | (read_directory if stat.S_ISDIR(os.fstat(target).st_mode) else 0)
        rights |= write_file if path == os.devnull else 0
        call(f"allow `{path}`", "syscall", add_rule, rules, 1, struct.pack("=Qi", rights, target), 0)
        os.close(target)
    call("use Landlock", "syscall", restrict_self, rules, 0)
    os.close(rules)


def conditions() -> dict[str, tuple[int, int, list[int]]]:
    """For calls that need a condition: the position of an argument, a mask for it, and its allowed values."""
    # Before Linux 6.2, Landlock lets O_TRUNC empty a file that is not opened for writing.
    modes = [os.O_RDONLY, os.O_WRONLY, os.O_RDWR, os.O_WRONLY | os.O_TRUNC, os.O_RDWR | os.O_TRUNC]
    clone_thread, namespaces = 0x10000, 0x7E020000
    return {
        "open": (1, os.O_ACCMODE | os.O_TRUNC, modes),
        "openat": (2, os.O_ACCMODE | os.O_TRUNC, modes),
        # Threads share the memory limit and end with the process. Child processes would do neither.
        "clone": (0, clone_thread | namespaces, [clone_thread]),
        "kill": (0, ALL_BITS, [os.getpid()]),
        "tgkill": (0, ALL_BITS, [os.getpid()]),
        "prlimit64": (0, ALL_BITS, [0]),
        # The name of a thread.
        "prctl": (0, ALL_BITS, [15, 16]),
        # Duplicates and flags. F_SETOWN could signal the server.
        "fcntl": (1, ALL_BITS, [0, 1, 2, 3, 4, 1030]),
        # TCGETS, FIONREAD, FIONBIO, FIONCLEX and FIOCLEX.
        "ioctl": (1, ALL_BITS, [0x5401, 0x541B, 0x5421, 0x5450, 0x5451]),
        # asyncio needs a pair of Unix sockets. Without an address, they reach only each other.
        "socketpair": (0, ALL_BITS, [1]),
        "sendto": (5, ALL_BITS, [0]),
    }


def seccomp_filter(machine: str) -> bytes:
    """A classic BPF program. Each instruction is an operation, the jumps for true and false, and an operand."""
    load, mask_with, if_equal, if_at_least, finish = 0x20, 0x54, 0x15, 0x35, 0x06
    allow, deny = (finish, 0, 0, 0x7FFF0000), (finish, 0, 0, 0x50000 | errno.EPERM)
    column, convention = MACHINES[machine]
    program = [(load, 0, 0, 4), (if_equal, 1, 0, convention), deny, (load, 0, 0, 0)]
    limited = conditions()
    for fields in (entry.split(":") for entry in CALLS.split()):
        if fields[column] == "-":
            continue
        body = [allow]
        if fields[0] in limited:
            position, mask, values = limited[fields[0]]
            body = [(load, 0, 0, 16 + 8 * position), (mask_with, 0, 0, mask)]
            body += [(if_equal, len(values) - index, 0, value) for index, value in enumerate(values)] + [deny, allow]
        program += [(if_equal, 0, len(body), int(fields[column])), *body]
    # For clone3 and newer calls, ENOSYS makes libc use the older one.
    program += [(if_at_least, 0, 1, 435), (finish, 0, 0, 0x50000 | errno.ENOSYS), deny]
    return b"".join(struct.pack("HBBI", *instruction) for instruction in program)


def restrict_calls(machine: str) -> None:
    program = seccomp_filter(machine)
    buffer = ctypes.create_string_buffer(program)
    set_seccomp, filter_mode = 22, 2
    header = struct.pack("HP", len(program) // 8, ctypes.addressof(buffer))
    call("use seccomp", "prctl", set_seccomp, filter_mode, header, 0, 0)


def limit(kind: int, value: int) -> None:
    hard = resource.getrlimit(kind)[1]
    value = value if hard == resource.RLIM_INFINITY else min(value, hard)
    resource.setrlimit(kind, (value, value))


def limit_threads() -> None:
    """The kernel counts all threads of a user, so this finds out how many there are already."""
    hard = resource.getrlimit(resource.RLIMIT_NPROC)[1]
    count = 0
    for count in range(THREADS_MAX // 2, 1 << 22 if hard == resource.RLIM_INFINITY else hard, THREADS_MAX // 2):
        resource.setrlimit(resource.RLIMIT_NPROC, (count, hard))
        with contextlib.suppress(BlockingIOError):
            if (child := os.fork()) == 0:
                os._exit(0)
            os.waitpid(child, 0)
            break
    limit(resource.RLIMIT_NPROC, count + THREADS_MAX // 2)


def drop_privileges() -> None:
    if os.getuid() == 0:
        # The limit on threads does not apply to root. The effective user stays, because Python may be in root's home.
        # A user namespace may have no other user, but then root is an ordinary user of the host.
        with contextlib.suppress(OSError):
            os.setresuid(NOBODY, -1, -1)
    call("drop capabilities", "capset", struct.pack("Ii", 0x20080522, 0), bytes(24))
    no_new_privileges = 38
    call("forbid new privileges", "prctl", no_new_privileges, 1, 0, 0, 0)


def confine(private: list[str], memory: int, output: int) -> None:
    """`private` are paths that must stay unreadable. `memory` and `output` are limits in bytes."""
    machine = os.uname().machine
    if machine not in MACHINES or sys.maxsize < 1 << 32:
        raise OSError("the sandbox needs a 64-bit Python on x86-64 or arm64")
    if len(os.listdir("/proc/self/task")) > 1:
        raise OSError("Python has started a thread that the sandbox would not confine; check its .pth files")
    sys.path[:] = map(os.path.abspath, sys.path)
    paths = readable_paths(private)
    os.chdir("/")
    # When the machine or the container runs out of memory, the kernel ends this process and not the server.
    with contextlib.suppress(OSError), open("/proc/self/oom_score_adj", "w") as score:
        score.write("1000")
    drop_privileges()
    limit_threads()
    limit(resource.RLIMIT_AS, memory)
    limit(resource.RLIMIT_FSIZE, output)
    limit(resource.RLIMIT_NOFILE, len(os.listdir("/proc/self/fd")) + 256)
    limit(resource.RLIMIT_CORE, 0)
    restrict_files(paths)
    restrict_calls(machine)
