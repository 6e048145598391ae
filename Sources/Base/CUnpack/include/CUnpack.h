// SPDX-License-Identifier: Apache-2.0
#pragma once
#include <stddef.h>

enum hm_unpack_format { HM_UNPACK_GZIP, HM_UNPACK_ZSTD };

/// Writes to `to` what `from` holds compressed, each from where it stands; several parts behind one another are one.
/// - bytes_max: more is not written.
/// Returns 0, or an errno: EBADMSG when it is damaged or cut off, EFBIG above `bytes_max`, ENOSYS when the library for the format
/// is not there.
int hm_unpack(enum hm_unpack_format format, int from, int to, long long bytes_max);

/// Packs what is in memory, quickly (zlib). The room it needs at most, and what came out: 0 when there is less.
size_t hm_pack_room(size_t count);
size_t hm_pack(const void *bytes, size_t count, void *packed, size_t room);
/// The way back. How many bytes came out: 0 when they are damaged or need more room.
size_t hm_unpack_memory(const void *packed, size_t count, void *bytes, size_t room);

/// Compresses bytes in the gzip format.
/// - level: from 1 (fastest) to 9 (smallest).
/// Returns the compressed size, or 0 if the result does not fit into `most` bytes.
size_t hm_gzip(const unsigned char *bytes, size_t count, unsigned char *into, size_t most, int level);
