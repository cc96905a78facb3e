/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/audit/author.h"

#include <fcntl.h>
#include <pwd.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "agent/container/ctr.h"
#include "agent/container/spec/labels.h"
#include "common/base/alloc.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/shown_text.h"

#define ANCESTORS_MAX 64
#define USER_CACHE_NS (60 * SW_NS_PER_S)
#define NO_UID        ((uid_t)-1)

static void set_text(struct author *out, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

static void set_text(struct author *out, const char *format, ...)
{
    va_list ap;

    va_start(ap, format);
    (void)vsnprintf(out->text, sizeof(out->text), format, ap);
    va_end(ap);
    sw_shown_text(out->text, sizeof(out->text));
}

/* Reads the beginning of /proc/@pid/@name as a string. Return: false if the process is gone. */
static bool read_proc(pid_t pid, const char *name, char *out, size_t size)
{
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    char path[48];
    ssize_t n;

    (void)snprintf(path, sizeof(path), "/proc/%d/%s", (int)pid, name);
    fd = open(path, O_RDONLY | O_CLOEXEC);
    n = fd >= 0 ? read(fd, out, size - 1) : -1;
    out[n > 0 ? n : 0] = '\0';
    return n > 0;
}

/* ---- users ----------------------------------------------------------------------------------- */

/* getpwuid(3) is not used, because NSS may wait for a directory server. */
static void read_user(struct author_user *u)
{
    FILE *f = fopen("/etc/passwd", "re");
    const struct passwd *p;

    if (f == NULL)
        return;
    while ((p = fgetpwent(f)) != NULL && p->pw_uid != u->uid)
        continue;
    if (p != NULL)
        (void)snprintf(u->name, sizeof(u->name), "%.63s", p->pw_name);
    (void)fclose(f);
}

static struct author_user user_of(struct authors *all, uid_t uid)
{
    struct author_user *u = &all->users[uid % AUTHOR_USERS];

    if (uid == 0)
        return (struct author_user){ .name = "root" };
    if (u->uid != uid || u->expires_ns < sw_mono_ns()) {
        *u = (struct author_user){ .uid = uid, .expires_ns = sw_mono_ns() + USER_CACHE_NS };
        read_user(u);
    }
    return *u;
}

/* Adds the user to @client under the two keys. Return: it, with "uid N" if it has no name. */
static struct author_user add_user(struct authors *all, uid_t uid, json_t *client,
                                   const char *uid_key, const char *name_key)
{
    struct author_user u = user_of(all, uid);

    (void)json_object_set_new(client, uid_key, json_integer(uid));
    audit_record_set(client, name_key, u.name);
    if (u.name[0] == '\0')
        (void)snprintf(u.name, sizeof(u.name), "uid %u", (unsigned)uid);
    return u;
}

/* The user who logged in, as set by pam_loginuid(8). sudo and su do not change it. */
static uid_t login_uid(pid_t pid)
{
    char text[16];

    return read_proc(pid, "loginuid", text, sizeof(text)) ? (uid_t)sw_uint_or(text, NO_UID)
                                                          : NO_UID;
}

static void describe_user(struct authors *all, const struct http_peer *peer, struct author *out)
{
    const uid_t login = login_uid(peer->pid);
    struct author_user user, logged_in;

    out->client = json_pack("{s:s,s:i}", "Type", "user", "PID", (int)peer->pid);
    user = add_user(all, peer->uid, out->client, "UID", "User");
    logged_in = login != NO_UID ? add_user(all, login, out->client, "LoginUID", "LoginUser") : user;
    if (logged_in.uid != user.uid)
        set_text(out, "%s (as %s) on %s", logged_in.name, user.name, all->hostname);
    else
        set_text(out, "%s on %s", user.name, all->hostname);
}

/* It may have run in a container, so it must not look like the user of the machine. */
static void describe_unknown_process(struct authors *all, uid_t uid, struct author *out)
{
    struct author_user user;

    out->client = json_pack("{s:s}", "Type", "unknown");
    user = add_user(all, uid, out->client, "UID", "User");
    set_text(out, "unknown process of %s on %s", user.name, all->hostname);
}

/* ---- containers ------------------------------------------------------------------------------ */

struct search {
    pid_t shim;
    const struct ctr *found;
};

static void match_shim(void *arg, struct ctr *ctr)
{
    struct search *s = arg;
    struct ctr_info info;

    if (s->found != NULL)
        return;
    ctr_get_info(ctr, &info);
    if (info.container != NULL && container_shim_pid(info.container) == s->shim)
        s->found = ctr;
}

/* A process can take any name. The name only spares the search; the PID decides. The kernel escapes
 * line breaks in it (proc_pid_status(5)).
 * @out: NULL if @pid is in no container. Return: false if that is unknown, because an ancestor
 * exited during the search or there are too many. */
static bool find_container(const struct ctr_table *table, pid_t pid, const struct ctr **out)
{
    static const char shim_line[] = "Name:\tswarm-shim\n";
    struct search s = { .shim = pid };
    char status[512];

    for (int i = 0; i < ANCESTORS_MAX && s.shim > 1 && s.found == NULL; i++) {
        const char *parent =
            read_proc(s.shim, "status", status, sizeof(status)) ? strstr(status, "\nPPid:") : NULL;

        if (parent == NULL)
            break;
        if (strncmp(status, shim_line, strlen(shim_line)) == 0)
            ctr_table_each(table, NULL, match_shim, &s);
        s.shim = (pid_t)sw_int_or(parent + strlen("\nPPid:"), 0);
    }
    *out = s.found;
    return s.found != NULL || s.shim <= 1;
}

static void describe_container(const struct authors *all, const struct ctr *ctr, struct author *out)
{
    struct ctr_info info;

    ctr_get_info(ctr, &info);
    out->client = json_pack("{s:s}", "Type", "container");
    audit_record_set(out->client, "Name", info.spec->name);
    audit_record_set(out->client, "ID", info.id);
    if (strcmp(info.spec->owner, "task") == 0) { /* any other container chooses its own labels */
        const Swarm__V1__ContainerSpec *spec = info.spec->container;

        audit_record_set(out->client, "Service", labels_get(spec, "com.docker.swarm.service.name"));
        audit_record_set(out->client, "Task", labels_get(spec, "com.docker.swarm.task.id"));
    }
    set_text(out, "container %.128s on %s", info.spec->name[0] != '\0' ? info.spec->name : info.id,
             all->hostname);
}

/* ---- all clients ----------------------------------------------------------------------------- */

void author_of_manager(const char *reported, struct author *out)
{
    out->client = json_pack("{s:s}", "Type", "manager");
    set_text(out, "%s", reported != NULL ? reported : "a manager");
}

static void describe_process(struct authors *all, const struct http_peer *peer, struct author *out)
{
    const struct ctr *ctr = NULL;
    bool known;

    if (peer->pid == getpid()) { /* agent/api/disk_requests.c, for "system prune --all-nodes" */
        author_of_manager(NULL, out);
        return;
    }
    known = all->containers == NULL || find_container(all->containers, peer->pid, &ctr);
    if (ctr != NULL)
        describe_container(all, ctr, out);
    else if (known && peer->pid > 0 && kill(peer->pid, 0) == 0) /* it has not exited */
        describe_user(all, peer, out);
    else
        describe_unknown_process(all, peer->uid, out);
}

void author_of_peer(struct authors *all, const struct http_peer *peer, struct author *out)
{
    switch (peer->kind) {
    case HTTP_PEER_UNIX:
        describe_process(all, peer, out);
        return;
    case HTTP_PEER_TLS:
        out->client = json_pack("{s:s}", "Type", "certificate");
        set_text(out, "certificate \"%.128s\" from %s on %s", peer->name, peer->address,
                 all->hostname);
        break;
    case HTTP_PEER_TCP:
        out->client = json_pack("{s:s}", "Type", "tcp");
        set_text(out, "TCP client %s on %s", peer->address, all->hostname);
        break;
    case HTTP_PEER_NONE:
        out->client = json_pack("{s:s}", "Type", "unknown");
        set_text(out, "unknown client on %s", all->hostname);
        break;
    }
    audit_record_set(out->client, "Name", peer->name);
    audit_record_set(out->client, "Address", peer->address);
}
