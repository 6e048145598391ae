// SPDX-License-Identifier: Apache-2.0
#pragma once

/// In the mount namespace of process `pid`, replaces the deleted socket that is mounted at `target` by the socket `source`.
/// Blocks. Returns 0, also if `source` is already mounted there, or an errno. Requires Linux 5.2.
int hm_replace_socket_mount(int pid, const char *source, const char *target);
