/* SPDX-License-Identifier: Apache-2.0
 *
 * How it works. HAProxy serves requests between any two commands, so their order matters:
 *
 * 1. A batch first adds and then removes. A service therefore never lacks a server, nor a host a
 *    certificate, because one is being replaced.
 * 2. A route is added after everything that it refers to, and removed before.
 * 3. A more specific route is added before a less specific one, and removed after it. Otherwise "/"
 *    would briefly serve "/admin" without its `auth`.
 * 4. A batch has only a few certificates, which are slow, so that they do not delay the draining.
 * 5. Requests are told to wait before the last server is disabled, and go on after the next one is enabled. */
#include "agent/https/proxy/model/plan.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/rules/route.h"

#define UPLOADS_PER_BATCH 8
#define COUNT_INTERVAL_NS (20 * SW_NS_PER_MS)
#define READY             "ready" /* a key of PROXY_VALUE that no item has */

struct pass { /* one call of proxy_plan_next() */
    struct proxy_plan *plan;
    struct proxy_actual *actual;
    struct proxy_batch *out;
    int64_t now_ns;
    size_t uploads;
};

struct difference {
    enum proxy_kind kind;
    const char *key;
    const char *wanted;        /* NULL: there is no such item */
    struct proxy_entry *entry; /* NULL: HAProxy does not have it */
};

void proxy_plan_mark(struct proxy_plan *p, enum proxy_kind kind, const char *key)
{
    if (sw_strmap_get(&p->dirty[kind], key) == NULL) {
        char *copy = sw_strdup(key);

        sw_strmap_set(&p->dirty[kind], copy, copy);
    }
}

static void mark_all(struct proxy_plan *p, enum proxy_kind kind)
{
    const struct proxy_item *item;
    const struct proxy_entry *e;

    for (size_t it = 0; (item = sw_map_next(&p->desired->items.by_key[kind], &it)) != NULL;)
        proxy_plan_mark(p, kind, item->key);
    for (size_t it = 0; (e = sw_map_next(&p->actual.entries[kind], &it)) != NULL;)
        proxy_plan_mark(p, kind, e->key);
}

static bool is_for_any_host(const char *key)
{
    return strncmp(key, SW_ROUTE_ANY_HOST "/", strlen(SW_ROUTE_ANY_HOST "/")) == 0;
}

static int compare_keys(const void *a, const void *b)
{
    const char *first = *(char *const *)a;
    const char *second = *(char *const *)b;

    if (is_for_any_host(first) != is_for_any_host(second))
        return is_for_any_host(first) ? -1 : 1;
    return strcmp(first, second);
}

/* In this order a host precedes the more specific ones, and a path precedes those below it. */
static struct sw_strs take_dirty(struct proxy_plan *p, enum proxy_kind kind)
{
    struct sw_strs keys = { 0 };
    char *key;

    for (size_t it = 0; (key = sw_map_next(&p->dirty[kind], &it)) != NULL;)
        sw_strs_take(&keys, key);
    sw_map_fini(&p->dirty[kind]);
    sw_map_init(&p->dirty[kind]);
    if (keys.n > 1)
        qsort(keys.v, keys.n, sizeof(*keys.v), compare_keys);
    return keys;
}

static struct difference compare(const struct proxy_plan *p, enum proxy_kind kind, const char *key)
{
    return (struct difference){ kind, key, proxy_items_get(&p->desired->items, kind, key),
                                proxy_actual_get(&p->actual, kind, key) };
}

/* ---- destinations and map entries ------------------------------------------------------------ */

static void add_destination(struct pass *x, struct difference d)
{
    if (d.entry != NULL)
        return;
    sw_strs_add(&x->out->allowed, d.key);
    (void)proxy_actual_set(x->actual, d.kind, d.key, "");
}

static void remove_destination(struct pass *x, struct difference d)
{
    if (d.wanted != NULL)
        return;
    sw_strs_add(&x->out->forbidden, d.key);
    proxy_actual_remove(x->actual, d.kind, d.entry);
}

static void add_to_map(struct pass *x, struct difference d)
{
    if (d.entry != NULL && strcmp(d.entry->value, d.wanted) == 0)
        return;
    proxy_batch_add(x->out, PROXY_REPLY_EMPTY, "%s map %s %s %s", d.entry != NULL ? "set" : "add",
                    proxy_map_name(d.kind), d.key, d.wanted);
    (void)proxy_actual_set(x->actual, d.kind, d.key, d.wanted);
}

/* Another thread may have found that a request need not wait, and not have chosen its server yet.
 * "show fd" waits for all threads to finish their current work, so the server is disabled after that. */
static void add_value(struct pass *x, struct difference d)
{
    add_to_map(x, d);
    if (d.entry == NULL && proxy_actual_get(x->actual, PROXY_BACKEND, d.key) != NULL)
        proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "show fd 0");
}

static void remove_from_map(struct pass *x, struct difference d)
{
    if (d.wanted != NULL || strcmp(d.key, READY) == 0)
        return;
    proxy_batch_add(x->out, PROXY_REPLY_EMPTY, "del map %s %s", proxy_map_name(d.kind), d.key);
    proxy_actual_remove(x->actual, d.kind, d.entry);
}

/* ---- certificates ---------------------------------------------------------------------------- */

static void upload(struct pass *x, struct difference d)
{
    proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "set ssl cert %s <<%s", d.key,
                    d.wanted + strcspn(d.wanted, "\n"));
    /* A transaction that has failed would block all later ones. */
    proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "commit ssl cert %s; abort ssl cert %s", d.key,
                    d.key);
}

/* A listing does not tell which one HAProxy has, so it is sent again after each. If HAProxy rejects it,
 * the previous one stays. */
static void replace_default_certificate(struct pass *x, struct difference d)
{
    SW_CLEANUP(sw_free_ptr) char *digest = sw_strndup(d.wanted, strcspn(d.wanted, "\n"));

    if (d.entry != NULL && strcmp(d.entry->value, digest) == 0)
        return;
    upload(x, d);
    (void)proxy_actual_set(x->actual, d.kind, d.key, digest);
}

static void add_certificate(struct pass *x, struct difference d)
{
    SW_CLEANUP(sw_free_ptr) char *names = NULL;

    if (strcmp(d.key, PROXY_DEFAULT_CERTIFICATE) == 0) {
        replace_default_certificate(x, d);
        return;
    }
    if (d.entry != NULL && (d.entry->enabled || sw_strmap_get(&x->actual->rejected, d.key) != NULL))
        return;
    if (x->uploads++ >= UPLOADS_PER_BATCH) {
        proxy_plan_mark(x->plan, d.kind, d.key);
        return;
    }
    names = sw_strndup(d.wanted, strcspn(d.wanted, "\n"));
    proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "new ssl cert %s", d.key);
    upload(x, d);
    proxy_batch_add(x->out, PROXY_REPLY_CERTIFICATE, "add ssl crt-list certificates <<\n%s %s\n",
                    d.key, names);
    (void)proxy_actual_set(x->actual, d.kind, d.key, names);
}

static bool successor_was_rejected(const struct proxy_actual *a, const struct proxy_entry *old)
{
    const struct proxy_entry *e;

    for (size_t it = 0; (e = sw_map_next(&a->rejected, &it)) != NULL;)
        if (strcmp(e->value, old->value) == 0)
            return true;
    return false;
}

static void remove_certificate(struct pass *x, struct difference d)
{
    if (d.wanted != NULL || strcmp(d.key, PROXY_DEFAULT_CERTIFICATE) == 0)
        return;
    if (x->uploads > 0) { /* its successor may be among them */
        proxy_plan_mark(x->plan, d.kind, d.key);
        return;
    }
    if (d.entry->enabled && successor_was_rejected(x->actual, d.entry))
        return;
    if (!d.entry->enabled) /* a predecessor may have been kept in its place */
        mark_all(x->plan, d.kind);
    else
        proxy_batch_add(x->out, PROXY_REPLY_DELETED, "del ssl crt-list certificates %s", d.key);
    proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "del ssl cert %s", d.key);
    proxy_actual_remove(x->actual, d.kind, d.entry);
}

static void abort_uploads(struct pass *x)
{
    const struct proxy_entry *e;

    for (size_t it = 0; (e = sw_map_next(&x->actual->entries[PROXY_CERTIFICATE], &it)) != NULL;)
        if (e->uploading)
            proxy_batch_add(x->out, PROXY_REPLY_IGNORED, "abort ssl cert %s", e->key);
}

/* ---- backends -------------------------------------------------------------------------------- */

static void add_backend(struct pass *x, struct difference d)
{
    unsigned spare = 0;

    if (d.entry != NULL)
        return;
    while (spare < x->actual->backends && x->actual->targets[spare] != NULL)
        spare++;
    if (spare == x->actual->backends) {
        x->plan->out_of_backends = true;
        return;
    }
    proxy_batch_add(x->out, PROXY_REPLY_EMPTY, "add map backends %s b%u", d.key, spare);
    x->actual->targets[spare] = proxy_actual_set(x->actual, d.kind, d.key, "");
    x->actual->targets[spare]->backend = spare;
}

static void remove_backend(struct pass *x, struct difference d)
{
    if (d.wanted != NULL || d.entry->servers > 0)
        return;
    x->actual->targets[d.entry->backend] = NULL;
    remove_from_map(x, d);
    if (x->plan->out_of_backends) {
        x->plan->out_of_backends = false;
        mark_all(x->plan, PROXY_BACKEND);
        mark_all(x->plan, PROXY_SERVER);
    }
}

/* ---- servers --------------------------------------------------------------------------------- */

static const char *server_name(const char *key)
{
    return key + strcspn(key, "/") + 1;
}

static void server_command(struct pass *x, enum proxy_reply expected, const char *verb,
                           const struct proxy_entry *server)
{
    proxy_batch_add(x->out, expected, "%s server b%u/%s", verb, server->backend,
                    server_name(server->key));
}

static void start_draining(struct proxy_plan *p, struct proxy_entry *server, int64_t now_ns)
{
    server->drain_until_ns = now_ns + PROXY_DRAIN_MS * SW_NS_PER_MS;
    sw_strmap_set(&p->actual.draining, server->key, server);
    p->count_at_ns = now_ns;
}

static void set_enabled(struct pass *x, struct proxy_entry *server, bool enabled)
{
    if (server->enabled == enabled)
        return;
    server->enabled = enabled;
    server_command(x, PROXY_REPLY_EMPTY, enabled ? "enable" : "disable", server);
    if (enabled)
        (void)sw_strmap_del(&x->actual->draining, server->key);
    else
        start_draining(x->plan, server, x->now_ns);
}

/* Return: NULL if its target has no backend. */
static struct proxy_entry *create_server(struct pass *x, struct difference d)
{
    static const char *const protocols[] = {
        [SW_ROUTE_HTTP1] = "",
        [SW_ROUTE_H2C] = " proto h2",
        [SW_ROUTE_HTTPS] = " ssl verify none alpn h2,http/1.1 sni var(txn.host)",
    };
    SW_CLEANUP(sw_free_ptr) char *name = sw_strndup(d.key, strcspn(d.key, "/"));
    struct proxy_entry *target = proxy_actual_get(x->actual, PROXY_BACKEND, name);
    struct proxy_target parsed;
    struct proxy_entry *server;

    if (target == NULL || !proxy_target_parse(name, &parsed))
        return NULL;
    /* Without the pool options, 2.6 keeps no idle connection. The delay is short, so that HAProxy
     * usually closes one before the task does, which could coincide with a request. That takes three
     * delays for a single connection, and one more for each doubling of their number. */
    proxy_batch_add(x->out, PROXY_REPLY_REGISTERED,
                    "add server b%u/%s %s pool-max-conn -1 pool-purge-delay 250ms%s",
                    target->backend, server_name(d.key), d.wanted + 1, protocols[parsed.protocol]);
    server = proxy_actual_set(x->actual, d.kind, d.key, "");
    server->backend = target->backend;
    target->servers++;
    return server;
}

static void add_server(struct pass *x, struct difference d)
{
    (void)sw_strmap_del(&x->plan->retired, d.key);
    if (d.wanted[0] != PROXY_SERVING)
        return;
    if (d.entry == NULL)
        d.entry = create_server(x, d);
    if (d.entry != NULL)
        set_enabled(x, d.entry, true);
}

static void remove_server(struct pass *x, struct difference d)
{
    struct proxy_plan *p = x->plan;

    if (d.wanted == NULL || d.wanted[0] != PROXY_SERVING)
        set_enabled(x, d.entry, false);
    if (d.wanted != NULL && d.wanted[0] == PROXY_LOST)
        server_command(x, PROXY_REPLY_EMPTY, "shutdown sessions", d.entry);
    if (d.wanted != NULL || sw_strmap_get(&p->retired, d.key) != NULL)
        return;
    d.entry->delete_at_ns = x->now_ns + PROXY_DELETE_MS * SW_NS_PER_MS;
    p->delete_at_ns = SW_MIN(p->delete_at_ns, d.entry->delete_at_ns);
    sw_strmap_set(&p->retired, d.entry->key, d.entry);
}

static void delete_servers(struct pass *x)
{
    struct proxy_plan *p = x->plan;
    struct proxy_entry *server;

    p->delete_at_ns = INT64_MAX;
    for (size_t it = 0; (server = sw_map_next(&p->retired, &it)) != NULL;) {
        struct proxy_entry *target = x->actual->targets[server->backend];

        if (server->delete_at_ns > x->now_ns) {
            p->delete_at_ns = SW_MIN(p->delete_at_ns, server->delete_at_ns);
            continue;
        }
        server_command(x, PROXY_REPLY_EMPTY, "shutdown sessions", server);
        server_command(x, PROXY_REPLY_DELETED, "del", server);
        (void)sw_strmap_del(&p->retired, server->key);
        proxy_actual_remove(x->actual, PROXY_SERVER, server);
        target->servers--;
        proxy_plan_mark(p, PROXY_BACKEND, target->key);
    }
}

static void count_requests(struct pass *x)
{
    SW_CLEANUP(sw_map_fini) struct sw_map asked = { 0 };
    struct proxy_entry *server;

    x->plan->count_at_ns = x->now_ns + COUNT_INTERVAL_NS;
    for (size_t it = 0; (server = sw_map_next(&x->actual->draining, &it)) != NULL;) {
        if (server->drain_until_ns <= x->now_ns) {
            (void)sw_strmap_del(&x->actual->draining, server->key);
        } else if (sw_map_get(&asked, server->backend) == NULL) {
            sw_map_set(&asked, server->backend, server);
            proxy_batch_add(x->out, PROXY_REPLY_SESSIONS, "show stat b%u 4 -1", server->backend);
        }
    }
}

/* ---- batches --------------------------------------------------------------------------------- */

/* In the order of additions. add() is called if there is an item, and remove() if there is an entry. */
static const struct {
    enum proxy_kind kind;
    void (*add)(struct pass *x, struct difference d);
    void (*remove)(struct pass *x, struct difference d);
} steps[PROXY_KINDS] = {
    { PROXY_DESTINATION, add_destination, remove_destination },
    { PROXY_BACKEND, add_backend, remove_backend },
    { PROXY_SERVER, add_server, remove_server },
    { PROXY_VALUE, add_value, remove_from_map },
    { PROXY_TRUSTED, add_to_map, remove_from_map },
    { PROXY_CLUSTER, add_to_map, remove_from_map },
    { PROXY_SENDER, add_to_map, remove_from_map },
    { PROXY_ALLOWED, add_to_map, remove_from_map },
    { PROXY_PROTECTED, add_to_map, remove_from_map },
    { PROXY_ROUTE, add_to_map, remove_from_map },
    { PROXY_CERTIFICATE, add_certificate, remove_certificate },
};

static void apply_differences(struct pass *x)
{
    struct sw_strs keys[PROXY_KINDS];

    for (size_t s = 0; s < PROXY_KINDS; s++) {
        keys[s] = take_dirty(x->plan, steps[s].kind);
        for (size_t i = keys[s].n; i-- > 0;) {
            struct difference d = compare(x->plan, steps[s].kind, keys[s].v[i]);

            if (d.wanted != NULL)
                steps[s].add(x, d);
        }
    }
    for (size_t s = PROXY_KINDS; s-- > 0;) {
        for (size_t i = 0; i < keys[s].n; i++) {
            struct difference d = compare(x->plan, steps[s].kind, keys[s].v[i]);

            if (d.entry != NULL)
                steps[s].remove(x, d);
        }
        sw_strs_fini(&keys[s]);
    }
}

static void follow_silent_nodes(struct pass *x)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs keys = take_dirty(x->plan, PROXY_SERVER);

    for (size_t i = 0; i < keys.n; i++) {
        struct difference d = compare(x->plan, PROXY_SERVER, keys.v[i]);

        if (d.entry != NULL && d.wanted != NULL && d.wanted[0] != PROXY_NOT_SERVING)
            set_enabled(x, d.entry, d.wanted[0] == PROXY_SERVING);
    }
}

int64_t proxy_plan_next(struct proxy_plan *p, bool complete, int64_t now_ns,
                        struct proxy_batch *out)
{
    struct pass x = { .plan = p, .actual = &p->actual, .out = out, .now_ns = now_ns };

    if (!p->listed) {
        proxy_actual_list(out);
        return INT64_MAX;
    }
    proxy_servers_refresh(&p->desired->servers, &p->desired->items);
    if (complete && !p->compared) {
        p->compared = out->replace_filter = true;
        abort_uploads(&x);
        for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++)
            mark_all(p, kind);
    }
    if (complete)
        apply_differences(&x);
    else
        follow_silent_nodes(&x);
    if (complete && !proxy_plan_is_ready(p) && !proxy_plan_has_uploads(p))
        add_to_map(&x, (struct difference){ PROXY_VALUE, READY, "1", NULL });
    if (now_ns >= p->delete_at_ns)
        delete_servers(&x);
    if (now_ns >= p->count_at_ns)
        count_requests(&x);
    return SW_MIN(p->actual.draining.len > 0 ? p->count_at_ns : INT64_MAX, p->delete_at_ns);
}

bool proxy_plan_done(struct proxy_plan *p, struct proxy_batch *batch, int64_t now_ns)
{
    struct proxy_entry *e;

    for (size_t i = 0; i < batch->n; i++)
        if (!proxy_actual_read(&p->actual, &batch->commands[i]))
            return false;
    if (p->listed)
        return true;
    p->listed = true;
    for (size_t it = 0; (e = sw_map_next(&p->actual.entries[PROXY_BACKEND], &it)) != NULL;)
        proxy_desired_assume(p->desired, e->key);
    for (size_t it = 0; (e = sw_map_next(&p->actual.entries[PROXY_SERVER], &it)) != NULL;)
        if (!e->enabled)
            start_draining(p, e, now_ns);
    mark_all(p, PROXY_SERVER);
    return true;
}

bool proxy_plan_is_ready(const struct proxy_plan *p)
{
    return proxy_actual_get(&p->actual, PROXY_VALUE, READY) != NULL;
}

bool proxy_plan_has_uploads(const struct proxy_plan *p)
{
    return p->dirty[PROXY_CERTIFICATE].len > 0;
}

void proxy_plan_busy_tasks(const struct proxy_plan *p, struct sw_map *tasks)
{
    struct proxy_entry *server;

    for (size_t it = 0; (server = sw_map_next(&p->actual.draining, &it)) != NULL;)
        sw_map_set(tasks, sw_uint_or(server_name(server->key), 0), tasks);
}

void proxy_plan_init(struct proxy_plan *p, struct proxy_desired *desired, unsigned backends)
{
    *p = (struct proxy_plan){ .desired = desired, .delete_at_ns = INT64_MAX };
    proxy_actual_init(&p->actual, backends);
}

void proxy_plan_fini(struct proxy_plan *p)
{
    for (enum proxy_kind kind = 0; kind < PROXY_KINDS; kind++) {
        struct sw_strs keys = take_dirty(p, kind);

        sw_strs_fini(&keys);
    }
    sw_map_fini(&p->retired);
    proxy_actual_fini(&p->actual);
}

void proxy_plan_reset(struct proxy_plan *p)
{
    proxy_plan_fini(p);
    proxy_plan_init(p, p->desired, p->actual.backends);
}
