/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/proxy_state.h"

#include <string.h>

#include "proto/pb.h"

struct entry {
    char *name;
    void *msg;
};

static void entry_free(struct entry *e)
{
    pb_free(e->msg);
    sw_free(e->name);
    sw_free(e);
}

void proxy_state_init(struct proxy_state *s)
{
    *s = (struct proxy_state){ 0 };
    sw_list_init(&s->readers);
}

void proxy_state_fini(struct proxy_state *s)
{
    for (size_t kind = 0; kind < PROXY_ENTRY_KINDS; kind++) {
        struct entry *e;

        for (size_t it = 0; (e = sw_map_next(&s->entries[kind], &it)) != NULL;)
            entry_free(e);
        sw_map_fini(&s->entries[kind]);
    }
}

static void mark(struct sw_map *pending, const char *name)
{
    char *copy;

    if (sw_strmap_get(pending, name) != NULL)
        return;
    copy = sw_strdup(name);
    sw_strmap_set(pending, copy, copy);
}

void proxy_state_set(struct proxy_state *s, enum proxy_entry_kind kind, const char *name, void *msg)
{
    struct entry *e = sw_strmap_get(&s->entries[kind], name);

    if (pb_equal(e != NULL ? e->msg : NULL, msg)) {
        pb_free(msg);
        return;
    }
    sw_list_each(l, &s->readers)
        mark(&sw_list_entry(l, struct proxy_reader, link)->pending[kind], name);
    if (e != NULL)
        entry_free(sw_strmap_del(&s->entries[kind], name));
    if (msg == NULL)
        return;
    e = sw_malloc(sizeof(*e));
    *e = (struct entry){ sw_strdup(name), msg };
    sw_strmap_set(&s->entries[kind], e->name, e);
}

void proxy_reader_open(struct proxy_reader *r, struct proxy_state *s)
{
    *r = (struct proxy_reader){ .state = s };
    sw_list_push_back(&s->readers, &r->link);
    for (size_t kind = 0; kind < PROXY_ENTRY_KINDS; kind++) {
        const struct entry *e;

        for (size_t it = 0; (e = sw_map_next(&s->entries[kind], &it)) != NULL;)
            mark(&r->pending[kind], e->name);
    }
}

void proxy_reader_close(struct proxy_reader *r)
{
    if (r->state == NULL)
        return;
    sw_list_del(&r->link);
    for (size_t kind = 0; kind < PROXY_ENTRY_KINDS; kind++) {
        char *name;

        for (size_t it = 0; (name = sw_map_next(&r->pending[kind], &it)) != NULL;)
            sw_free(name);
        sw_map_fini(&r->pending[kind]);
    }
    *r = (struct proxy_reader){ 0 };
}

static void add_entry(Swarm__V1__HttpsUpdate *u, enum proxy_entry_kind kind, const void *msg)
{
    if (kind == PROXY_OPTIONS)
        u->options = pb_clone(msg);
    else if (kind == PROXY_CERTIFICATE)
        pb_add(&u->n_certificates, &u->certificates, pb_clone(msg));
    else if (kind == PROXY_CHALLENGE)
        pb_add(&u->n_challenges, &u->challenges, pb_clone(msg));
    else
        pb_add(&u->n_routes, &u->routes, pb_clone(msg));
}

static void add_removal(Swarm__V1__HttpsUpdate *u, enum proxy_entry_kind kind, const char *name)
{
    if (kind == PROXY_CERTIFICATE)
        pb_add(&u->n_removed_certificates, &u->removed_certificates, sw_strdup(name));
    else if (kind == PROXY_CHALLENGE)
        pb_add(&u->n_removed_challenges, &u->removed_challenges, sw_strdup(name));
    else if (kind == PROXY_ROUTE)
        pb_add(&u->n_removed_routes, &u->removed_routes, sw_strdup(name));
}

static bool is_behind(const struct proxy_reader *r)
{
    for (size_t kind = 0; kind < PROXY_ENTRY_KINDS; kind++) {
        if (r->pending[kind].len > 0)
            return true;
    }
    return false;
}

Swarm__V1__HttpsUpdate *proxy_reader_next(struct proxy_reader *r, size_t limit_bytes)
{
    Swarm__V1__HttpsUpdate *u;
    size_t bytes = 0;

    if (!is_behind(r))
        return NULL;
    u = pb_new(&swarm__v1__https_update__descriptor);
    for (enum proxy_entry_kind kind = 0; kind < PROXY_ENTRY_KINDS; kind++) {
        struct sw_map *pending = &r->pending[kind];
        char *name;

        for (size_t it = 0; bytes < limit_bytes && (name = sw_map_next(pending, &it)) != NULL;) {
            const struct entry *e = sw_strmap_get(&r->state->entries[kind], name);

            if (e != NULL)
                add_entry(u, kind, e->msg);
            else
                add_removal(u, kind, name);
            bytes += e != NULL ? protobuf_c_message_get_packed_size(e->msg) : strlen(name);
            sw_free(sw_strmap_del(pending, name));
        }
        if (pending->len == 0) { /* iterating over a map costs as much as its largest size */
            sw_map_fini(pending);
            sw_map_init(pending);
        }
    }
    u->sequence = ++r->sequence;
    u->complete = u->sequence == 1;
    u->more = is_behind(r);
    return u;
}
