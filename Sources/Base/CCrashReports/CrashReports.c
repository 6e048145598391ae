// SPDX-License-Identifier: Apache-2.0
// Configures the backtrace that the Swift runtime prints at a crash. Its defaults do not suit us: it prints registers and the
// memory they point to, which may hold secrets, it waits for a key on a terminal, and in a static program it may run a
// `swift-backtrace` from the working directory. A SWIFT_BACKTRACE in the environment replaces all of these settings.
#define _GNU_SOURCE
#include "CCrashReports.h"

#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

// The preset shows all threads. `threads=all` would show only the crashed one in Swift 6.3.
static const char defaults[] = "enable=yes,interactive=no,color=no,output-to=stderr,preset=full,registers=none,"
                               "images=none,symbolicate=fast";

/// The value that the runtime uses when SWIFT_BACKTRACE is not set. `setenv` is no alternative: the runtime finds the program's
/// arguments through `environ`, and children would inherit the variable. The symbol is private to the runtime, so it is weak
/// here, and only a static link resolves it. The installation tests fail if a toolchain renames it.
extern const char *runtime_default __asm__("_ZN5swift7runtime11environment24SWIFT_BACKTRACE_variableE") __attribute__((weak));

/// Looks where an installation has the helper, then beside the program, where a build has it.
static bool find_helper(char *path, size_t size) {
    char program[PATH_MAX] = {0};
    if (readlink("/proc/self/exe", program, sizeof program - 1) <= 0) return false;
    char *name = strrchr(program, '/');
    // A comma would end the setting.
    if (!name || strchr(program, ',')) return false;
    *name = 0;
    const char *places[] = {"../lib/hivemind/swift-backtrace", "swift-backtrace"};
    for (size_t index = 0; index < sizeof places / sizeof *places; index++) {
        int length = snprintf(path, size, "%s/%s", program, places[index]);
        if (length > 0 && (size_t)length < size && access(path, X_OK) == 0) return true;
    }
    return false;
}

/// The priority puts this before the runtime's own initialiser.
__attribute__((constructor(101))) static void configure(void) {
    if (!&runtime_default) return;
    char helper[PATH_MAX], *settings;
    bool is_ready = find_helper(helper, sizeof helper) && asprintf(&settings, "%s,swift-backtrace=%s", defaults, helper) > 0;
    runtime_default = is_ready ? settings : "enable=no";
}

static void (*runtime_handler)(int, siginfo_t *, void *);

/// The runtime prints the backtrace, restores the default action and returns. A faulting instruction then faults again,
/// but a signal that a process sent would be lost.
static void report_and_end(int number, siginfo_t *information, void *context) {
    runtime_handler(number, information, context);
    if (information->si_code > 0) return;
    signal(number, SIG_DFL);
    raise(number);
}

void hm_crash_reports_start(void) {
    const int numbers[] = {SIGQUIT, SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    for (size_t index = 0; index < sizeof numbers / sizeof *numbers; index++) {
        struct sigaction action;
        if (sigaction(numbers[index], NULL, &action) != 0 || !(action.sa_flags & SA_SIGINFO)) continue;
        // A sanitizer may have its own handler for some of them.
        if (runtime_handler && action.sa_sigaction != runtime_handler) continue;
        runtime_handler = action.sa_sigaction;
        action.sa_sigaction = report_and_end;
        sigaction(numbers[index], &action, NULL);
    }
}
