// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <linux/fuse.h>
#include <spawn.h>
#include <sys/fanotify.h>
#include <sys/signalfd.h>
/// Moves the calling thread into the network namespace behind `fd`. 0 or -errno.
int hm_setns_net(int fd);
/// Gives the calling thread a new, empty network namespace. 0 or -errno.
int hm_unshare_net(void);
/// Gives the calling thread its own mount table, working directory and root; mounts made in it end with the thread and
/// are never seen outside. 0 or -errno.
int hm_unshare_mounts(void);
/// Gives the kernel back what the allocator keeps free.
void hm_trim_memory(void);
/// Unmaps the pages of the program and its libraries that are as they stand in their files; the first use of one maps it
/// again from the page cache. The bytes of the segments it went over.
size_t hm_release_program_pages(void);
/// Writes everything to the disk that the file system of `fd` has in memory. 0 or -errno.
int hm_sync_filesystem(int fd);

/// Makes `target` share all blocks of `source` (a reflink). 0 or -errno.
int hm_clone_file(int source, int target);

/// Frees a range of a file, which then reads as zeros. 0 or -errno.
int hm_punch_hole(int fd, long long offset, long long length);

/// Writes a file's dirty pages back, so that the next write through a memory mapping updates its ctime. 0 or -errno;
/// -ENOTSUP on a file system that is not known to behave so.
int hm_track_writes(int fd);
/// Gives two files or directories of `directory` each other's name, in one step. 0 or -errno.
int hm_exchange_names(int directory, const char *one, const char *other);
/// O_PATH, which Swift does not see.
static const int HM_O_PATH = 010000000;
/// Opens `path` below the directory `root` as a process would whose root that is: links and `..` do not lead outside. The
/// descriptor, or -errno; -ENOSYS before Linux 5.6.
int hm_open_in_root(int root, const char *path, int flags, unsigned int mode);

/// Opens a path below the directory `root`. Returns the descriptor, or minus errno: -EXDEV when the path leads out of `root`.
int hm_open_beneath(int root, const char *path, int flags);
/// 1 when something is mounted on `name` in `directory`, in the mount namespace that `directory` was opened through.
int hm_is_mount_point(int directory, const char *name);
/// A descriptor that can be read once the process has ended. -errno without one.
int hm_pidfd_open(int pid);
/// The process that listens at the other end of a local socket; 0 if it is in another PID namespace.
int hm_peer_pid(int socket);
/// 1 if a time service has told the kernel that the system clock is synchronized. Setting the clock ends that.
int hm_clock_is_synchronized(void);
/// In the child every descriptor from `first` on is closed. 0 or an errno.
int hm_spawn_close_from(posix_spawn_file_actions_t *actions, int first);
/// Extended attributes of what `name` is in `directory`, of a link its own. Names come each with a zero at its end. All give
/// a count of bytes, or -errno.
long hm_list_attributes(int directory, const char *name, char *names, size_t size);
long hm_get_attribute(int directory, const char *name, const char *attribute, void *value, size_t size);
int hm_set_attribute(int directory, const char *name, const char *attribute, const void *value, size_t size);
/// Takes a connection that waits at `listener`; `peer` has room for `length` bytes of its address. The descriptor, which never
/// blocks and is no other program's, or -errno.
int hm_accept(int listener, void *peer, unsigned int *length);
/// Watches many descriptors at once (epoll); with `HM_READ`, `HM_WRITE`, both or neither of them. 0 or a descriptor, or -errno.
enum { HM_READ = 1, HM_WRITE = 4 };
int hm_watch_open(void);
int hm_watch_change(int watch, int fd, unsigned long long token, unsigned int before, unsigned int after);
/// Waits up to so many milliseconds, without end for -1. How many tokens there are, of those that are ready or broken.
int hm_watch_wait(int watch, unsigned long long *tokens, int most, int milliseconds);
/// A descriptor that is ready once 8 bytes were written to it.
int hm_bell_open(void);
/// Hands open files to whoever is at the other end of a local socket. 0 or -errno.
int hm_send_files(int socket, const int *files, int count);
/// Takes them: how many there are, at most `most`, or -errno. No program that is started has them.
int hm_receive_files(int socket, int *files, int most);
/// A datagram of IPv4, with the address and port of the other side in host byte order.
typedef struct {
    void *bytes;
    unsigned int length;
    unsigned int address;
    unsigned short port;
} hm_datagram;
/// The most that one call takes or sends.
enum { HM_DATAGRAMS_MAX = 32 };
/// Takes those that wait, each cut to `room` bytes, without waiting for any. How many, or -errno.
int hm_receive_datagrams(int socket, hm_datagram *datagrams, int most, unsigned int room);
/// Sends without waiting. One that the kernel does not take is lost, and those after it are not.
void hm_send_datagrams(int socket, const hm_datagram *datagrams, int count);

/// Mounts the FUSE connection `device` read-only and without a mount point, so that the mount ends with its last user.
/// The descriptor of its root, or -errno.
int hm_mount_fuse(int device);
/// The same for a bind mount of a directory, in which no symbolic link is followed and no device opens. Needs Linux 5.14.
int hm_mount_confined(const char *path);
/// Blocks the signals of leases for the calling thread, and stores its ID. A signalfd for them, or -1.
int hm_lease_signals(int *thread);
/// Takes a read lease, whose break is signalled to `thread`. 0 if the file is open or mapped for writing, or has no leases.
int hm_take_lease(int fd, int thread);
/// 0 also while a writer waits for the end of the lease.
int hm_has_lease(int fd);
void hm_end_lease(int fd);
/// Starts a process that keeps all open files of this one open until the calling thread ends. Its pidfd, or -errno.
int hm_hold_files(void);
/// A duplicate of a descriptor of such a process, or -1.
int hm_held_file(int holder, int fd);
/// 1 on tmpfs, where a write through a mapping can leave the times of a file as they are.
int hm_is_in_memory(int fd);
/// The child starts in `directory`. 0 or an errno.
int hm_spawn_in(posix_spawn_file_actions_t *actions, const char *directory);
