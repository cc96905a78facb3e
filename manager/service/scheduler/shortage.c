/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/service/scheduler/shortage.h"

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/rules/device.h"

/* A resource is identified by its index: these two, then those in spec.generic. */
enum { RESOURCE_CPU, RESOURCE_MEMORY, RESOURCE_GENERIC };

struct supply {
    int64_t unreserved;
    int64_t total;
};

static size_t count_resources(const struct spec *p)
{
    return RESOURCE_GENERIC + p->n_generic;
}

static int64_t needed(const struct spec *p, size_t resource)
{
    const Swarm__V1__GenericResource *g;

    if (resource < RESOURCE_GENERIC)
        return resource == RESOURCE_CPU ? p->cpu : p->mem;
    g = p->generic[resource - RESOURCE_GENERIC];
    return g->value[0] != '\0' ? 1 : g->count;
}

static struct supply supply_of(const struct filter_run *f, uint32_t i, size_t resource)
{
    const struct nodes *t = f->nodes;
    struct supply s;

    if (resource == RESOURCE_CPU) {
        s = (struct supply){ t->total_cpu[i] - t->used_cpu[i], t->total_cpu[i] };
    } else if (resource == RESOURCE_MEMORY) {
        s = (struct supply){ t->total_mem[i] - t->used_mem[i], t->total_mem[i] };
    } else {
        const Swarm__V1__GenericResource *g = f->spec->generic[resource - RESOURCE_GENERIC];

        s = (struct supply){ nodes_generic_free(t, i, g), nodes_generic_total(t, i, g) };
    }
    s.unreserved = SW_MAX(s.unreserved, 0); /* a node can return with less than it had */
    return s;
}

/* Sizes are written as the docker client writes memory sizes. */
static void put_amount(size_t resource, int64_t amount, struct sw_buf *out)
{
    static const char *const units[] = { "B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB" };
    double size = (double)amount;
    size_t unit = 0;

    if (resource == RESOURCE_CPU) {
        sw_buf_printf(out, "%.9g", (double)amount / 1e9);
    } else if (resource == RESOURCE_MEMORY) {
        for (; size >= 1024 && unit + 1 < SW_ARRAY_LEN(units); unit++)
            size /= 1024;
        sw_buf_printf(out, "%.4g%s", size, units[unit]);
    } else if (amount == SW_GENERIC_ALL) {
        sw_buf_puts(out, "all");
    } else {
        sw_buf_printf(out, "%lld", (long long)amount);
    }
}

static void put_named_amount(const struct spec *p, size_t resource, int64_t amount,
                             struct sw_buf *out)
{
    put_amount(resource, amount, out);
    if (resource >= RESOURCE_GENERIC)
        sw_buf_printf(out, " %s", p->generic[resource - RESOURCE_GENERIC]->kind);
    else
        sw_buf_puts(out, resource == RESOURCE_CPU ? " CPU" : " memory");
}

void shortage_describe(const struct filter_run *f, uint32_t node, struct sw_buf *out)
{
    const char *separator = "";

    for (size_t r = 0; r < count_resources(f->spec); r++) {
        struct supply s = supply_of(f, node, r);
        int64_t need = needed(f->spec, r);

        if (s.unreserved >= (need == SW_GENERIC_ALL ? SW_MAX(s.total, 1) : need))
            continue;
        sw_buf_printf(out, "%sneeds ", separator);
        put_named_amount(f->spec, r, need, out);
        sw_buf_puts(out, ", ");
        put_amount(r, s.unreserved, out);
        sw_buf_puts(out, " of ");
        put_amount(r, s.total, out);
        sw_buf_puts(out, " free");
        separator = "; ";
    }
}

/* Return: the largest free amount on a node that is rejected for lack of @resource; -1 if there is
 * no such node. */
static int64_t most_free(const struct filter_run *f, uint32_t first, uint32_t end, size_t resource)
{
    int64_t need = needed(f->spec, resource);
    int64_t most = -1;

    for (uint32_t i = first; need > 0 && i < end; i++) {
        int64_t amount = f->nodes->ready[i] ? supply_of(f, i, resource).unreserved : -1;

        if (amount > most && amount < need && filter_refusal(f, i) == FILTER_RESOURCES)
            most = amount;
    }
    return most;
}

size_t shortage_summarize(const struct filter_run *f, uint32_t first, uint32_t end,
                          struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf amounts = SW_BUF_INIT;
    size_t stable_len;

    for (size_t r = 0; r < count_resources(f->spec); r++) {
        int64_t most = most_free(f, first, end, r);

        if (most < 0)
            continue;
        sw_buf_puts(out, amounts.len == 0 ? ": needs " : ", ");
        put_named_amount(f->spec, r, needed(f->spec, r), out);
        sw_buf_puts(&amounts, amounts.len == 0 ? "" : ", ");
        put_named_amount(f->spec, r, most, &amounts);
    }
    if (amounts.len == 0)
        return out->len;
    sw_buf_puts(out, "; at most ");
    stable_len = out->len;
    sw_buf_printf(out, "%s free", sw_buf_str(&amounts));
    return stable_len;
}
