/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/failures.h"

#include "common/base/alloc.h"

struct failure {
    Swarm__V1__HttpsBackendFailure what; /* as first reported */
    size_t n_reports;
    int64_t since_ms;
    bool confirmed;
};

static uint64_t key_of(uint64_t service, uint32_t port)
{
    return service << 16 | (uint16_t)port;
}

void backend_failures_replace(struct backend_failures *f, const Swarm__V1__HttpsReport *was,
                              const Swarm__V1__HttpsReport *next, int64_t now_ms)
{
    for (size_t i = 0; next != NULL && i < next->n_failures; i++) {
        const Swarm__V1__HttpsBackendFailure *b = next->failures[i];
        struct failure *e = sw_map_get(&f->by_port, key_of(b->service, b->port));

        if (e == NULL) {
            e = sw_malloc(sizeof(*e));
            *e = (struct failure){
                .what = { .service = b->service, .port = b->port, .cause = b->cause },
                .since_ms = now_ms
            };
            sw_map_set(&f->by_port, key_of(b->service, b->port), e);
        }
        e->n_reports++;
    }
    for (size_t i = 0; was != NULL && i < was->n_failures; i++) {
        uint64_t key = key_of(was->failures[i]->service, was->failures[i]->port);
        struct failure *e = sw_map_get(&f->by_port, key);

        if (--e->n_reports > 0)
            continue;
        if (e->confirmed)
            f->changed(f->arg, e->what.service);
        sw_free(sw_map_del(&f->by_port, key));
    }
    if (f->by_port.len == 0)
        sw_map_fini(&f->by_port);
}

bool backend_failures_confirm(struct backend_failures *f, int64_t now_ms)
{
    bool waiting = false;
    struct failure *e;

    for (size_t it = 0; (e = sw_map_next(&f->by_port, &it)) != NULL;) {
        if (!e->confirmed && now_ms - e->since_ms >= BACKEND_FAILURE_GRACE_MS) {
            e->confirmed = true;
            f->changed(f->arg, e->what.service);
        }
        waiting |= !e->confirmed;
    }
    return waiting;
}

const Swarm__V1__HttpsBackendFailure *backend_failures_get(const struct backend_failures *f,
                                                           uint64_t service, uint32_t port)
{
    const struct failure *e = sw_map_get(&f->by_port, key_of(service, port));

    return e != NULL && e->confirmed ? &e->what : NULL;
}

bool backend_failures_has(const struct backend_failures *f, uint64_t service, uint32_t port)
{
    return sw_map_get(&f->by_port, key_of(service, port)) != NULL;
}
