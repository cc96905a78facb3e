/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/container/volume_servers.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/macro.h"
#include "common/io/timer.h"
#include "common/rules/plugin_name.h"
#include "proto/data_mount.h"

/* For all lookups of one container. The resolver tries each name server twice, for 5 s each
 * time. */
#define DEADLINE_MS 30000
#define RETRY_MS    500

/* ---- volume options -------------------------------------------------------------------------- */

/* The value of "addr=" or "ip=" among options of mount(8); NULL: neither is there. */
static const char *address_of(const char *o)
{
    for (; *o != '\0'; o += strcspn(o, ","), o += *o == ',') {
        if (strncmp(o, "addr=", 5) == 0 || strncmp(o, "ip=", 3) == 0)
            return strchr(o, '=') + 1;
    }
    return NULL;
}

bool volume_servers_name(const Swarm__V1__Mount *m, char name[VOLUME_SERVERS_NAME_MAX])
{
    const char *type = data_mount_option(m, "type");
    const char *device = data_mount_option(m, "device");
    bool cifs = strcmp(type, "cifs") == 0 || strcmp(type, "smb3") == 0;
    const char *at = address_of(data_mount_option(m, "o"));
    size_t n;

    if (sw_driver_is_plugin(m->volume_driver))
        return false;
    if (!cifs && strcmp(type, "nfs") != 0 && strcmp(type, "nfs4") != 0)
        return false;
    if (at == NULL && cifs && strncmp(device, "//", 2) == 0)
        at = device + 2;
    n = at != NULL ? strcspn(at, at == device + 2 ? "/" : ",") : 0;
    if (n == 0 || n >= VOLUME_SERVERS_NAME_MAX)
        return false;
    memcpy(name, at, n);
    name[n] = '\0';
    return !sw_ip_parse(name, &(struct sw_ip){ 0 });
}

char *volume_servers_options(const Swarm__V1__Mount *m, const char *address)
{
    const char *o = data_mount_option(m, "o");
    const char *at = address_of(o);

    if (at == NULL) /* a cifs device, //server/share */
        return sw_asprintf("%s%saddr=%s", o, o[0] != '\0' ? "," : "", address);
    return sw_asprintf("%.*s%s%s", (int)(at - o), o, address, at + strcspn(at, ","));
}

/* ---- looking up ------------------------------------------------------------------------------ */

struct server {
    char name[VOLUME_SERVERS_NAME_MAX];
    char address[INET6_ADDRSTRLEN];
};

struct servers {
    uv_getaddrinfo_t req;
    bool asking; /* a request is pending, and its callback frees the struct if need be */
    bool freed;
    struct sw_timer limit;
    struct sw_timer retry;
    struct uv_loop_s *loop;
    void (*done)(void *arg, const struct sw_err *err);
    void *arg;
    size_t n, found;
    struct server v[];
};

void volume_servers_free(struct servers *s)
{
    if (s == NULL)
        return;
    sw_timer_fini(&s->limit);
    sw_timer_fini(&s->retry);
    s->freed = true;
    if (s->asking)
        (void)uv_cancel((uv_req_t *)&s->req);
    else
        sw_free(s);
}

const char *volume_servers_address(const struct servers *s, const char *name)
{
    for (size_t i = 0; s != NULL && i < s->found; i++) {
        if (strcmp(s->v[i].name, name) == 0)
            return s->v[i].address;
    }
    return NULL;
}

static void finish(struct servers *s, const struct sw_err *err)
{
    void (*done)(void *arg, const struct sw_err *err) = s->done;

    sw_timer_stop(&s->limit);
    sw_timer_stop(&s->retry);
    s->done = NULL;
    if (done != NULL)
        done(s->arg, err); /* may free @s */
}

static void on_limit(void *arg)
{
    struct servers *s = arg;
    struct sw_err err;

    (void)sw_err_set(&err, -ETIMEDOUT,
                     "the server \"%s\" of a volume can't be looked up: no name server answered "
                     "this node within %d s",
                     s->v[s->found].name, DEADLINE_MS / 1000);
    finish(s, &err);
}

/* Prefers an IPv4 address, as Docker does. */
static void keep_address(struct server *v, const struct addrinfo *list)
{
    for (const struct addrinfo *ai = list; ai != NULL; ai = ai->ai_next) {
        if (ai->ai_family == AF_INET) {
            (void)uv_ip4_name((const void *)ai->ai_addr, v->address, sizeof(v->address));
            return;
        }
        if (ai->ai_family == AF_INET6 && v->address[0] == '\0')
            (void)uv_ip6_name((const void *)ai->ai_addr, v->address, sizeof(v->address));
    }
}

static int ask(struct servers *s, struct sw_err *err);

static void on_retry(void *arg)
{
    struct sw_err err;

    if (ask(arg, &err) < 0)
        finish(arg, &err);
}

static void on_answer(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct servers *s = req->data;
    struct server *v = &s->v[s->found];
    struct sw_err err = { 0 };

    s->asking = false;
    if (status == 0)
        keep_address(v, list);
    uv_freeaddrinfo(list);
    if (s->freed) {
        sw_free(s);
        return;
    }
    if (s->done == NULL)
        return; /* the deadline has passed */
    if (status == UV_EAI_AGAIN) {
        /* This happens after a boot, before a name server is reachable. */
        sw_timer_start(&s->retry, RETRY_MS);
        return;
    }
    if (v->address[0] == '\0')
        (void)sw_err_set(&err, -EHOSTUNREACH,
                         "the server \"%s\" of a volume can't be looked up on this node: %s",
                         v->name, uv_strerror(status != 0 ? status : UV_EAI_NODATA));
    else if (++s->found < s->n && ask(s, &err) == 0)
        return;
    finish(s, &err);
}

static int ask(struct servers *s, struct sw_err *err)
{
    static const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_ADDRCONFIG };
    const char *name = s->v[s->found].name;
    int r = uv_getaddrinfo(s->loop, &s->req, on_answer, name, NULL, &hints);

    if (r < 0)
        return sw_err_set(err, r, "the server \"%s\" of a volume can't be looked up: %s", name,
                          uv_strerror(r));
    s->asking = true;
    return 0;
}

static void add(struct servers *s, const char *name)
{
    for (size_t i = 0; i < s->n; i++) {
        if (strcmp(s->v[i].name, name) == 0)
            return;
    }
    (void)snprintf(s->v[s->n++].name, VOLUME_SERVERS_NAME_MAX, "%s", name);
}

int volume_servers_find(struct servers **out, struct uv_loop_s *loop,
                        const Swarm__V1__ContainerSpec *c,
                        void (*done)(void *arg, const struct sw_err *err), void *arg,
                        struct sw_err *err)
{
    struct servers *s = sw_calloc(1, sizeof(*s) + c->n_mounts * sizeof(s->v[0]));
    char name[VOLUME_SERVERS_NAME_MAX];
    int r = 0;

    *out = NULL;
    s->loop = loop;
    s->done = done;
    s->arg = arg;
    s->req.data = s;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (c->mounts[i]->type == SWARM__V1__MOUNT__TYPE__VOLUME &&
            volume_servers_name(c->mounts[i], name))
            add(s, name);
    }
    if (s->n > 0) {
        sw_timer_init(&s->limit, loop, on_limit, s);
        sw_timer_init(&s->retry, loop, on_retry, s);
        r = ask(s, err);
    }
    if (r < 0 || s->n == 0) {
        volume_servers_free(s);
        return r;
    }
    sw_timer_start(&s->limit, DEADLINE_MS);
    *out = s;
    return 0;
}
