// SPDX-License-Identifier: Apache-2.0
// A web server that behaves as apps do at their beginning and at their end:
//     server PORT SECONDS MANNER [MILLISECONDS]
// It answers after SECONDS; each request takes MILLISECONDS. MANNER, at SIGTERM:
//     polite   takes no new connection, ends the old ones after their next answer, and itself with the last
//     abrupt   ends at once, whatever is open
//     deaf     goes on until it is killed
//     early    as abrupt; listens from the start and answers with 503 until it is warm
// A body is read to its end; GET /poll is answered after 3 s more; GET /socket opens a WebSocket that sends back
// frames of two bytes. With SHARED_PORT=FILE in the environment several may have the port, and FILE is made once this one listens.
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

static atomic_int ending, closed, connections;
static int listener, pause_us, seconds;
static time_t begun;

static void at_once(int signal) { (void)signal; _exit(0); }

// For clients whose key is the example of RFC 6455.
static void echo_frames(int file) {
    const char *answer = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"
                         "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n\r\n";
    if (send(file, answer, strlen(answer), MSG_NOSIGNAL) < 0) return;
    // Kind, length, four bytes of mask, two of content.
    unsigned char frame[8];
    while (recv(file, frame, sizeof frame, MSG_WAITALL) == sizeof frame) {
        unsigned char echo[] = {frame[0], 2, frame[6] ^ frame[2], frame[7] ^ frame[3]};
        if (send(file, echo, sizeof echo, MSG_NOSIGNAL) != sizeof echo || frame[0] == 0x88) return;
    }
}

static void *serve(void *argument) {
    int file = (int)(long)argument;
    char text[4096];
    size_t length = 0;
    for (;;) {
        ssize_t count = recv(file, text + length, sizeof text - 1 - length, 0);
        if (count <= 0) break;
        length += (size_t)count;
        text[length] = 0;
        char *end = strstr(text, "\r\n\r\n");
        if (!end) continue;
        const char *size_of_body = strstr(text, "Content-Length: ");
        long missing = (size_of_body ? atol(size_of_body + 16) : 0) - (long)(length - (size_t)(end + 4 - text));
        char rest[4096];
        while (missing > 0 && (count = recv(file, rest, sizeof rest, 0)) > 0) missing -= count;
        if (missing > 0) break;
        length = 0;
        if (!strncmp(text, "GET /socket", 11)) {
            echo_frames(file);
            break;
        }
        if (!strncmp(text, "GET /poll", 9)) sleep(3);
        if (pause_us) usleep((useconds_t)pause_us);
        int is_last = atomic_load(&ending) || strstr(text, "onnection: close") != NULL;
        int is_warm = time(NULL) - begun >= seconds;
        char answer[200];
        int size = snprintf(answer, sizeof answer, "HTTP/1.1 %s\r\nContent-Length: 2\r\n%s\r\nok",
                            is_warm ? "200 OK" : "503 Not Yet", is_last ? "Connection: close\r\n" : "");
        if (send(file, answer, (size_t)size, MSG_NOSIGNAL) != size || is_last) break;
    }
    shutdown(file, SHUT_WR);
    // What came meanwhile is read, or the answer would be lost with it.
    while (recv(file, text, sizeof text, 0) > 0) {}
    close(file);
    atomic_fetch_sub(&connections, 1);
    return NULL;
}

static void *end_politely(void *argument) {
    sigset_t *signals = argument;
    int signal;
    sigwait(signals, &signal);
    atomic_store(&ending, 1);
    shutdown(listener, SHUT_RDWR);
    // The last connection it took may not be counted yet.
    for (int left = 500; left > 0 && (!atomic_load(&closed) || atomic_load(&connections) > 0); left--) usleep(10000);
    _exit(0);
}

int main(int count, char **words) {
    if (count < 4) return 2;
    seconds = atoi(words[2]);
    const char *manner = words[3];
    pause_us = count > 4 ? atoi(words[4]) * 1000 : 0;
    begun = time(NULL);
    static sigset_t signals;
    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    pthread_t thread;
    if (!strcmp(manner, "polite")) {
        pthread_sigmask(SIG_BLOCK, &signals, NULL);
        pthread_create(&thread, NULL, end_politely, &signals);
    } else if (strcmp(manner, "deaf")) {
        signal(SIGTERM, at_once);
    }
    if (strcmp(manner, "early")) sleep((unsigned)seconds);
    listener = socket(AF_INET, SOCK_STREAM, 0);
    int on = 1;
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const char *shared = getenv("SHARED_PORT");
    if (shared) setsockopt(listener, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
    struct sockaddr_in place = {.sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(words[1]))};
    if (bind(listener, (struct sockaddr *)&place, sizeof place) || listen(listener, 1024)) return 1;
    if (shared && close(creat(shared, 0600))) return 1;
    for (;;) {
        int file = accept(listener, NULL, NULL);
        if (file < 0) {
            // Its end is under way on another thread.
            if (atomic_load(&ending)) {
                atomic_store(&closed, 1);
                pause();
            }
            continue;
        }
        setsockopt(file, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
        atomic_fetch_add(&connections, 1);
        if (pthread_create(&thread, NULL, serve, (void *)(long)file)) {
            close(file);
            atomic_fetch_sub(&connections, 1);
        } else {
            pthread_detach(thread);
        }
    }
}
