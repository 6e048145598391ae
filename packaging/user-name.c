// SPDX-License-Identifier: Apache-2.0
// A database replica preloads this library if its user is not in /etc/passwd, because PostgreSQL's programs need a name.
// Unlike nss_wrapper, it needs no C library, so one file works with every version of glibc and musl.

struct passwd {
    const char *name, *password;
    unsigned user, group;
    const char *comment, *home, *shell;
};

int getpwuid_r(unsigned user, struct passwd *entry, char *buffer, unsigned long size, struct passwd **found) {
    entry->name = "postgres";
    entry->password = "x";
    entry->user = entry->group = user;
    entry->comment = "";
    entry->home = "/tmp";
    entry->shell = "/bin/sh";
    *found = entry;
    return 0;
}

struct passwd *getpwuid(unsigned user) {
    static struct passwd entry;
    struct passwd *found;
    getpwuid_r(user, &entry, 0, 0, &found);
    return found;
}
