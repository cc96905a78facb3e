/* SPDX-License-Identifier: Apache-2.0 */
#include <netinet/in.h>
#include <stdlib.h>

#include "agent/net/kernel/flush.h"
#include "common/base/alloc.h"
#include "common/base/compare.h"

struct published { /* by_id() requires @id to be first, as in struct flush_port */
    uint32_t id;
    uint64_t service;
    bool serves;
};

void flush_ports_sort(struct flush_port *p, size_t n)
{
    if (n > 1)
        qsort(p, n, sizeof(*p), sw_compare_u32);
}

static size_t count_ports(const struct table *t)
{
    size_t n = 0;

    for (size_t i = 0; t != NULL && i < t->n_services; i++)
        n += t->services[i].n_ports;
    return n;
}

/* Write the published UDP ports of @t to @out, sorted by id. Return: their number. */
static size_t list_ports(const struct table *t, struct published *out)
{
    size_t n = 0;

    for (size_t i = 0; t != NULL && i < t->n_services; i++) {
        const struct table_service *s = &t->services[i];

        for (size_t j = 0; j < s->n_ports; j++)
            if (s->ports[j].proto == IPPROTO_UDP)
                out[n++] = (struct published){ FLUSH_PORT_ID(IPPROTO_UDP, s->ports[j].published),
                                               s->key, s->n_backends > 0 };
    }
    if (n > 1)
        qsort(out, n, sizeof(*out), sw_compare_u32);
    return n;
}

void flush_ports(const struct table *old, const struct table *new, struct flush_port **out,
                 size_t *n)
{
    size_t cap_old = count_ports(old);
    size_t cap_new = count_ports(new);
    SW_CLEANUP(sw_free_ptr) struct published *a = sw_calloc(cap_old + 1, sizeof(*a));
    SW_CLEANUP(sw_free_ptr) struct published *b = sw_calloc(cap_new + 1, sizeof(*b));
    size_t n_a = list_ports(old, a);
    size_t n_b = list_ports(new, b);
    size_t i = 0;
    size_t j = 0;

    *n = 0;
    *out = sw_calloc(cap_old + cap_new + 1, sizeof(**out));
    while (i < n_a || j < n_b) {
        if (j == n_b || (i < n_a && a[i].id < b[j].id)) {
            (*out)[(*n)++] = (struct flush_port){ a[i++].id, true };
        } else if (i == n_a || b[j].id < a[i].id) {
            (*out)[(*n)++] = (struct flush_port){ b[j++].id, false };
        } else {
            bool moved = a[i].service != b[j].service;

            if (moved || (b[j].serves && !a[i].serves))
                (*out)[(*n)++] = (struct flush_port){ b[j].id, moved };
            i++;
            j++;
        }
    }
}
