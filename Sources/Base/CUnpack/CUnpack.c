// SPDX-License-Identifier: Apache-2.0
#include "CUnpack.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>
#include <zlib.h>

enum { CHUNK = 1 << 18 };

struct ends {
    int from, to;
    long long left;
    unsigned char *in, *out;
};

static ssize_t take(struct ends *ends) {
    ssize_t count;
    do count = read(ends->from, ends->in, CHUNK);
    while (count < 0 && errno == EINTR);
    return count;
}

static int put(struct ends *ends, size_t count) {
    if ((long long)count > ends->left) return EFBIG;
    ends->left -= (long long)count;
    for (size_t done = 0; done < count;) {
        ssize_t written = write(ends->to, ends->out + done, count - done);
        if (written < 0 && errno == EINTR) continue;
        if (written < 0) return errno;
        done += (size_t)written;
    }
    return 0;
}

static int gunzip(struct ends *ends) {
    z_stream stream = {0};
    // 16: a gzip header.
    if (inflateInit2(&stream, 15 + 16) != Z_OK) return ENOMEM;
    int status = 0, ended = 0;
    ssize_t count = 0;
    while (status == 0 && (count = take(ends)) > 0) {
        stream.next_in = ends->in;
        stream.avail_in = (uInt)count;
        do {
            if (ended) {
                // What is no next part is padding, as tapes have it.
                if (stream.avail_in == 0 || *stream.next_in != 0x1f) {
                    stream.avail_in = 0;
                    break;
                }
                inflateReset(&stream);
                ended = 0;
            }
            stream.next_out = ends->out;
            stream.avail_out = CHUNK;
            int code = inflate(&stream, Z_NO_FLUSH);
            if (code != Z_OK && code != Z_STREAM_END && code != Z_BUF_ERROR) {
                status = EBADMSG;
                break;
            }
            status = put(ends, CHUNK - stream.avail_out);
            ended = code == Z_STREAM_END;
        } while (status == 0 && (stream.avail_in > 0 || stream.avail_out == 0));
    }
    if (count < 0) status = errno;
    inflateEnd(&stream);
    return status != 0 ? status : ended ? 0 : EBADMSG;
}

// As zstd.h has it, stable since 1.0. The library is there wherever dpkg or rpm is; its header is not.
struct buffer {
    void *bytes;
    size_t size, position;
};

static int unzstd(struct ends *ends) {
    void *library = dlopen("libzstd.so.1", RTLD_NOW | RTLD_LOCAL);
    if (library == NULL) return ENOSYS;
    void *(*create)(void) = (void *(*)(void))dlsym(library, "ZSTD_createDStream");
    size_t (*release)(void *) = (size_t(*)(void *))dlsym(library, "ZSTD_freeDStream");
    size_t (*decompress)(void *, struct buffer *, struct buffer *) =
        (size_t(*)(void *, struct buffer *, struct buffer *))dlsym(library, "ZSTD_decompressStream");
    unsigned (*is_error)(size_t) = (unsigned (*)(size_t))dlsym(library, "ZSTD_isError");
    if (!create || !release || !decompress || !is_error) return ENOSYS;
    void *stream = create();
    if (stream == NULL) return ENOMEM;
    int status = 0;
    // Bytes still wanted for this part; 0 between two.
    size_t wanted = 1;
    ssize_t count = 0;
    while (status == 0 && (count = take(ends)) > 0) {
        struct buffer in = {ends->in, (size_t)count, 0}, out;
        do {
            // bsdtar pads its output with zeros, and no frame starts with one.
            if (wanted == 0 && ends->in[in.position] == 0) break;
            out = (struct buffer){ends->out, CHUNK, 0};
            wanted = decompress(stream, &out, &in);
            status = is_error(wanted) ? EBADMSG : put(ends, out.position);
        } while (status == 0 && (in.position < in.size || (wanted != 0 && out.position == out.size)));
    }
    if (count < 0) status = errno;
    release(stream);
    return status != 0 ? status : wanted == 0 ? 0 : EBADMSG;
}

int hm_unpack(enum hm_unpack_format format, int from, int to, long long bytes_max) {
    struct ends ends = {from, to, bytes_max, malloc(CHUNK), malloc(CHUNK)};
    int status = ENOMEM;
    if (ends.in != NULL && ends.out != NULL) status = format == HM_UNPACK_GZIP ? gunzip(&ends) : unzstd(&ends);
    free(ends.in);
    free(ends.out);
    return status;
}

size_t hm_pack_room(size_t count) { return compressBound(count); }

size_t hm_pack(const void *bytes, size_t count, void *packed, size_t room) {
    uLongf length = room;
    return compress2(packed, &length, bytes, count, Z_BEST_SPEED) == Z_OK ? length : 0;
}

size_t hm_unpack_memory(const void *packed, size_t count, void *bytes, size_t room) {
    uLongf length = room;
    return uncompress(bytes, &length, packed, count) == Z_OK ? length : 0;
}

size_t hm_gzip(const unsigned char *bytes, size_t count, unsigned char *into, size_t most, int level) {
    z_stream stream = {0};
    // 16: a gzip header, which is the same each time: it has no name and no time.
    if (deflateInit2(&stream, level, Z_DEFLATED, 15 + 16, 9, Z_DEFAULT_STRATEGY) != Z_OK) return 0;
    stream.next_in = (unsigned char *)bytes;
    stream.avail_in = (uInt)count;
    stream.next_out = into;
    stream.avail_out = (uInt)most;
    int status = deflate(&stream, Z_FINISH);
    size_t size = stream.total_out;
    deflateEnd(&stream);
    return status == Z_STREAM_END ? size : 0;
}
