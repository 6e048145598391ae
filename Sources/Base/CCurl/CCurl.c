// SPDX-License-Identifier: Apache-2.0
#define _GNU_SOURCE
#define CURL_DISABLE_TYPECHECK
#define CURL_DISABLE_DEPRECATION
#include "CCurl.h"

#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

// By number: headers of 7.76 do not have them. A library that does not know an option says so.
static const CURLoption cainfo_blob = (CURLoption)(40000 + 309);         // 7.77
static const CURLoption protocols_str = (CURLoption)(10000 + 318);       // 7.85
static const CURLoption redir_protocols_str = (CURLoption)(10000 + 319); // 7.85
static const CURLoption ca_cache_timeout = (CURLoption)321;              // 7.87

#define FUNCTIONS(X)                                                                                                   \
    X(global_init) X(easy_init) X(easy_reset) X(easy_cleanup) X(easy_strerror) X(easy_setopt) X(easy_getinfo) X(easy_pause) \
    X(slist_append) X(slist_free_all) X(multi_init) X(multi_cleanup) X(multi_add_handle) X(multi_remove_handle)        \
    X(multi_perform) X(multi_poll) X(multi_wakeup) X(multi_info_read)

#undef curl_easy_setopt
#undef curl_easy_getinfo
static struct {
#define FIELD(name) __typeof__(&curl_##name) name;
    FUNCTIONS(FIELD)
} curl;

static const char library[] = "libcurl.so.4";
static pthread_once_t once = PTHREAD_ONCE_INIT;
static char failure[512];

static void load(void) {
    // Local scope: other copies of the TLS functions in this process stay out of its sight, and its own out of theirs.
    void *handle = dlopen(library, RTLD_NOW | RTLD_LOCAL);
    if (handle == NULL) {
        snprintf(failure, sizeof failure, "%s", dlerror());
        return;
    }
#define FIND(name)                                                                                                     \
    *(void **)&curl.name = dlsym(handle, "curl_" #name);                                                               \
    if (curl.name == NULL) {                                                                                           \
        snprintf(failure, sizeof failure, "%s has no function curl_" #name, library);                                  \
        return;                                                                                                        \
    }
    FUNCTIONS(FIND)
    CURLcode code = curl.global_init(CURL_GLOBAL_ALL);
    if (code != CURLE_OK) snprintf(failure, sizeof failure, "%s cannot start: %s", library, curl.easy_strerror(code));
}

const char *hm_curl_load(void) {
    pthread_once(&once, load);
    return failure[0] ? failure : NULL;
}

CURL *hm_easy_init(void) { return curl.easy_init(); }
void hm_easy_reset(CURL *easy) { curl.easy_reset(easy); }
void hm_easy_cleanup(CURL *easy) { curl.easy_cleanup(easy); }
const char *hm_easy_strerror(CURLcode code) { return curl.easy_strerror(code); }
CURLcode hm_easy_set_long(CURL *easy, CURLoption option, long value) { return curl.easy_setopt(easy, option, value); }
CURLcode hm_easy_set_offset(CURL *easy, CURLoption option, curl_off_t value) {
    return curl.easy_setopt(easy, option, value);
}
CURLcode hm_easy_set_string(CURL *easy, CURLoption option, const char *value) {
    return curl.easy_setopt(easy, option, value);
}
CURLcode hm_easy_set_pointer(CURL *easy, CURLoption option, void *value) {
    return curl.easy_setopt(easy, option, value);
}
CURLcode hm_easy_set_protocols(CURL *easy) {
    CURLcode code = curl.easy_setopt(easy, protocols_str, "http,https");
    if (code == CURLE_OK) return curl.easy_setopt(easy, redir_protocols_str, "http,https");
    code = curl.easy_setopt(easy, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    if (code != CURLE_OK) return code;
    return curl.easy_setopt(easy, CURLOPT_REDIR_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
}
CURLcode hm_easy_set_authorities(CURL *easy, const void *pem, size_t count, int as_file, int *file) {
    *file = -1;
    // The directory of the system's authorities would be believed beside them.
    CURLcode code = curl.easy_setopt(easy, CURLOPT_CAPATH, NULL);
    if (code != CURLE_OK) return code;
    if (!as_file) {
        struct curl_blob blob = {.data = (void *)pem, .len = count, .flags = CURL_BLOB_COPY};
        code = curl.easy_setopt(easy, cainfo_blob, &blob);
        if (code != CURLE_UNKNOWN_OPTION && code != CURLE_NOT_BUILT_IN) return code;
    }
    int memory = memfd_create("hivemind-authorities", MFD_CLOEXEC);
    if (memory < 0) return CURLE_SSL_CACERT_BADFILE;
    for (size_t done = 0; done < count;) {
        ssize_t more = write(memory, (const char *)pem + done, count - done);
        if (more < 0 && errno == EINTR) continue;
        if (more <= 0) {
            close(memory);
            return CURLE_SSL_CACERT_BADFILE;
        }
        done += (size_t)more;
    }
    char path[40];
    snprintf(path, sizeof path, "/proc/self/fd/%d", memory);
    code = curl.easy_setopt(easy, CURLOPT_CAINFO, path);
    // The next file may have the same number and other authorities: nothing libcurl keeps by the file's name may be used
    // for who believes those.
    if (code == CURLE_OK) code = curl.easy_setopt(easy, CURLOPT_FORBID_REUSE, 1L);
    if (code == CURLE_OK) code = curl.easy_setopt(easy, CURLOPT_FRESH_CONNECT, 1L);
    if (code == CURLE_OK) code = curl.easy_setopt(easy, CURLOPT_SSL_SESSIONID_CACHE, 0L);
    curl.easy_setopt(easy, ca_cache_timeout, 0L);
    *file = memory;
    return code;
}
CURLcode hm_easy_set_list(CURL *easy, CURLoption option, struct curl_slist *value) {
    return curl.easy_setopt(easy, option, value);
}
CURLcode hm_easy_set_io(CURL *easy, CURLoption option, hm_curl_io function) {
    return curl.easy_setopt(easy, option, function);
}
CURLcode hm_easy_set_seek(CURL *easy, hm_curl_seek function) {
    return curl.easy_setopt(easy, CURLOPT_SEEKFUNCTION, function);
}
CURLcode hm_easy_set_open(CURL *easy, hm_curl_open function) {
    return curl.easy_setopt(easy, CURLOPT_OPENSOCKETFUNCTION, function);
}
CURLcode hm_easy_resume(CURL *easy) { return curl.easy_pause(easy, CURLPAUSE_CONT); }
CURLcode hm_easy_get_string(CURL *easy, CURLINFO info, char **value) { return curl.easy_getinfo(easy, info, value); }
CURLcode hm_easy_get_long(CURL *easy, CURLINFO info, long *value) { return curl.easy_getinfo(easy, info, value); }

struct curl_slist *hm_slist_append(struct curl_slist *list, const char *text) {
    return curl.slist_append(list, text);
}
void hm_slist_free(struct curl_slist *list) { curl.slist_free_all(list); }

CURLM *hm_multi_init(void) { return curl.multi_init(); }
void hm_multi_cleanup(CURLM *multi) { curl.multi_cleanup(multi); }
CURLMcode hm_multi_add(CURLM *multi, CURL *easy) { return curl.multi_add_handle(multi, easy); }
CURLMcode hm_multi_remove(CURLM *multi, CURL *easy) { return curl.multi_remove_handle(multi, easy); }
CURLMcode hm_multi_perform(CURLM *multi, int *running) { return curl.multi_perform(multi, running); }
CURLMcode hm_multi_poll(CURLM *multi, int timeout_ms) { return curl.multi_poll(multi, NULL, 0, timeout_ms, NULL); }
CURLMcode hm_multi_wakeup(CURLM *multi) { return curl.multi_wakeup(multi); }
int hm_multi_ended(CURLM *multi, CURLcode *code) {
    int left = 0;
    CURLMsg *message;
    while ((message = curl.multi_info_read(multi, &left)) != NULL) {
        if (message->msg == CURLMSG_DONE) {
            *code = message->data.result;
            return 1;
        }
    }
    return 0;
}
