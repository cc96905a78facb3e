/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/inside.h"

#include <ifaddrs.h>
#include <limits.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "agent/storage/backup/helper/engine.h"
#include "common/backup/key.h"
#include "common/io/hostport.h"
#include "common/json/member.h"

/* ---- servers ---- */

int inside_load(struct inside *in, struct operation *op, struct sw_err *err)
{
    return engine_call(op, "GET", "/snapshots/hosts", NULL, &in->hosts, err);
}

void inside_fini(struct inside *in)
{
    json_decref(in->hosts);
    json_decref(in->answers);
}

static bool is_listed(const struct inside *in, const char *host)
{
    const char *dot = strchr(host, '.');
    const json_t *each;
    size_t i;

    json_array_foreach(in->hosts, i, each)
    {
        const char *own = json_is_string(each) ? json_string_value(each) : "";

        if (own[0] == '*' ? dot != NULL && strcasecmp(own + 1, dot) == 0
                          : strcasecmp(own, host) == 0)
            return true;
    }
    return false;
}

static bool is_own_address(const struct inside *in, struct sw_ip ip)
{
    struct ifaddrs *all = NULL;
    bool found = (ip.len == 4 && ip.b[0] == 127) || is_listed(in, sw_ip_text(ip).s);

    if (found || getifaddrs(&all) < 0)
        return found;
    for (const struct ifaddrs *a = all; a != NULL && !found; a = a->ifa_next)
        found = sw_ip_equal(sw_ip_of_sockaddr(a->ifa_addr), ip);
    freeifaddrs(all);
    return found;
}

static bool resolves_inside(const struct inside *in, const char *host)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    struct addrinfo *all = NULL;
    bool found = false;

    (void)setenv("RES_OPTIONS", "timeout:2 attempts:1", 1); /* resolv.conf(5) */
    if (getaddrinfo(host, NULL, &hints, &all) != 0)
        return false;
    for (const struct addrinfo *a = all; a != NULL && !found; a = a->ai_next)
        found = is_own_address(in, sw_ip_of_sockaddr(a->ai_addr));
    freeaddrinfo(all);
    return found;
}

bool inside_has(struct inside *in, const char *server)
{
    struct sw_hostport parts;
    struct sw_err ignored;

    if (sw_hostport_parse(server, 1, &parts, &ignored) < 0 || parts.host[0] == '\0')
        return false;
    if (in->answers == NULL)
        in->answers = json_object();
    if (json_object_get(in->answers, parts.host) == NULL)
        (void)json_object_set_new(
            in->answers, parts.host,
            json_boolean(is_listed(in, parts.host) || resolves_inside(in, parts.host)));
    return json_is_true(json_object_get(in->answers, parts.host));
}

/* Return: the HOST[:PORT] of an S3 or REST repository; release it with sw_free(). */
static char *server_of(const json_t *key)
{
    SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(key);
    const char *scheme = strstr(location, "://");
    const char *server = scheme != NULL ? scheme + strlen("://") : strchr(location, ':') + 1;

    return sw_strndup(server, strcspn(server, "/"));
}

void inside_warn_of_server(struct operation *op, Swarm__V1__Manifest *report)
{
    const enum backup_backend backend = backup_key_backend(op->key);
    SW_CLEANUP(inside_fini) struct inside in = { 0 };
    SW_CLEANUP(sw_free_ptr) char *server = NULL;
    struct sw_err ignored; /* the addresses of this machine can still be compared */

    if (backend != BACKUP_S3 && backend != BACKUP_REST)
        return;
    server = server_of(op->key);
    (void)inside_load(&in, op, &ignored);
    if (inside_has(&in, server))
        operation_warn(report,
                       "the server has an address of this cluster, and would be lost with it. If "
                       "it is a service, give that the label swarm.backup=off, or each backup "
                       "saves the earlier ones again");
}

/* ---- a directory ---- */

static bool has_directory(const struct operation *op, const char *node_id)
{
    return backup_key_backend(op->key) == BACKUP_DIRECTORY &&
           strcmp(op->request->node_id, node_id) == 0;
}

const char *inside_plan_query(const struct operation *op, const char *node_id)
{
    return has_directory(op, node_id) ? "?paths=true" : "";
}

/* Inodes are compared, because either path may lead through a symbolic link or a bind mount. */
static bool contains(const char *directory, const char *repository)
{
    char path[PATH_MAX];
    struct stat wanted, st;
    char *slash;

    if (stat(directory, &wanted) < 0 || realpath(repository, path) == NULL)
        return false;
    for (; (slash = strrchr(path, '/')) != NULL; *slash = '\0') {
        if (stat(path, &st) == 0 && st.st_dev == wanted.st_dev && st.st_ino == wanted.st_ino)
            return true;
    }
    return false;
}

void inside_exclude_repository(const struct operation *op, const char *node_id,
                               Swarm__V1__CapturePlan *plan)
{
    const char *repository = sw_json_text(op->key, BACKUP_KEY_REPOSITORY);
    json_auto_t *paths = codec_labels(plan->n_paths, (void *const *)plan->paths);

    for (size_t i = 0; has_directory(op, node_id) && i < plan->n_groups; i++) {
        Swarm__V1__CaptureGroup *group = plan->groups[i];

        for (size_t k = group->n_names; k-- > 0;) {
            if (!contains(sw_json_text(paths, group->names[k]), repository))
                continue;
            capture_plan_exclude(plan, group->names[k], "repository", "it contains the repository");
            capture_group_remove(group, k);
        }
    }
}
