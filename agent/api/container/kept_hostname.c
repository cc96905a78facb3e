/* SPDX-License-Identifier: Apache-2.0
 * kept_hostname.c - programs such as Portainer's agent inspect their own container by their host name. That of a task may
 * be the short ID of an earlier container of its replica, which a user on the node can still mean by it. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/api_priv.h"
#include "common/http/peer.h"

constexpr size_t SHORT_ID_CHARS = 12;

struct search {
    const char *hostname;
    ino_t client; /* its PID namespace; 0 if that is not known */
    unsigned n_found;
    bool is_client; /* @id is the client's own container */
    char *id;
};

static ino_t pid_namespace_of(const char *process)
{
    char path[48];
    struct stat st;

    (void)snprintf(path, sizeof(path), "/proc/%s/ns/pid", process);
    return stat(path, &st) == 0 ? st.st_ino : 0;
}

static ino_t pid_namespace(pid_t pid)
{
    char number[16];

    (void)snprintf(number, sizeof(number), "%d", (int)pid);
    return pid > 0 ? pid_namespace_of(number) : 0;
}

/* A copy for staging has the same name, and may be on the same node. */
static void visit(void *arg, const struct container_view *t)
{
    struct search *s = arg;

    if (s->is_client || t->standalone || !t->running || t->container == nullptr ||
        strcmp(t->spec->container->hostname, s->hostname) != 0)
        return;
    s->n_found++;
    s->is_client = s->client != 0 && pid_namespace(container_pid(t->container)) == s->client;
    (void)snprintf(s->id, CONTAINER_ID_CHARS + 1, "%s", t->container_id);
}

bool api_container_by_kept_hostname(const struct agent_api *a, const struct http_request *req,
                                    const char *name, char id[CONTAINER_ID_CHARS + 1])
{
    struct search s = { .hostname = name, .id = id };
    struct container_ref other;
    struct http_peer peer;
    struct sw_err err;

    if (strlen(name) != SHORT_ID_CHARS || strspn(name, "0123456789abcdef") != SHORT_ID_CHARS)
        return false;
    http_peer(req, &peer);
    s.client = peer.kind == HTTP_PEER_UNIX ? pid_namespace(peer.pid) : 0;
    container_view_each(a, visit, &s);
    if (s.is_client || s.n_found != 1)
        return s.is_client;
    /* A client in another container may be a proxy for the socket. */
    return (s.client != 0 && s.client != pid_namespace_of("self")) ||
           api_container_find(a, name, &other, &err) == SW_E_NOT_FOUND;
}
