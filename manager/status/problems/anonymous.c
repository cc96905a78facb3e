/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/status/problems/anonymous.h"

#include <string.h>

#include "common/base/strs.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume.h"
#include "manager/status/problems/mount_advice.h"
#include "manager/view/description.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/node_mounts.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define PATHS_SHOWN   2
#define VOLUMES_SHOWN 3

struct holders {
    char *service;
    uint64_t since_ns;
    uint64_t *nodes; /* ascending */
    size_t n;
};

/* ---- the index ------------------------------------------------------------------------------- */

static size_t position_of(const struct holders *h, uint64_t node)
{
    size_t i = h->n;

    while (i > 0 && h->nodes[i - 1] >= node)
        i--;
    return i;
}

static void add_holder(struct anonymous_index *x, const char *service, uint64_t key,
                       const Swarm__V1__Node *node)
{
    struct holders *h = sw_strmap_get(&x->by_service, service);
    size_t i;

    if (h == NULL) {
        h = sw_calloc(1, sizeof(*h));
        h->service = sw_strdup(service);
        h->since_ns = SW_MAX(node->meta->updated_ns, UINT64_C(1));
        sw_strmap_set(&x->by_service, h->service, h);
    }
    i = position_of(h, key);
    if (i < h->n && h->nodes[i] == key)
        return;
    h->nodes = sw_realloc(h->nodes, (h->n + 1) * sizeof(*h->nodes));
    memmove(h->nodes + i + 1, h->nodes + i, (h->n++ - i) * sizeof(*h->nodes));
    h->nodes[i] = key;
}

static void holders_free(struct holders *h)
{
    sw_free(h->service);
    sw_free(h->nodes);
    sw_free(h);
}

static void remove_holder(struct anonymous_index *x, const char *service, uint64_t key)
{
    struct holders *h = sw_strmap_get(&x->by_service, service);
    const size_t i = h != NULL ? position_of(h, key) : 0;

    if (h == NULL || i == h->n || h->nodes[i] != key)
        return;
    memmove(h->nodes + i, h->nodes + i + 1, (--h->n - i) * sizeof(*h->nodes));
    if (h->n == 0)
        holders_free(sw_strmap_del(&x->by_service, service));
}

static bool have_same_mounts(const Swarm__V1__Node *a, const Swarm__V1__Node *b)
{
    for (size_t i = 0; node_mount_at(a, i) != NULL || node_mount_at(b, i) != NULL; i++) {
        if (!pb_equal(node_mount_at(a, i), node_mount_at(b, i)))
            return false;
    }
    return true;
}

void anonymous_index_note(struct anonymous_index *x, uint64_t key, const Swarm__V1__Node *before,
                          const Swarm__V1__Node *after, void (*mark)(void *arg, const char *name),
                          void *arg)
{
    SW_CLEANUP(sw_map_fini) struct sw_map remaining = { 0 };
    const Swarm__V1__NodeMount *m;

    if (have_same_mounts(before, after))
        return;
    for (size_t i = 0; (m = node_mount_at(after, i)) != NULL; i++) {
        if (!node_mount_is_anonymous_data(m))
            continue;
        add_holder(x, m->service, key, after);
        sw_strmap_set(&remaining, m->service, x);
        if (mark != NULL)
            mark(arg, m->service);
    }
    for (size_t i = 0; (m = node_mount_at(before, i)) != NULL; i++) {
        if (!node_mount_is_anonymous_data(m) || sw_strmap_get(&remaining, m->service) != NULL)
            continue;
        remove_holder(x, m->service, key);
        if (mark != NULL)
            mark(arg, m->service);
    }
}

void anonymous_index_load(struct anonymous_index *x, const struct view *v)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        anonymous_index_note(x, o->key, NULL, o->msg, NULL, NULL);
    }
}

static const struct holders *holders_of(const struct anonymous_index *x,
                                        const Swarm__V1__Service *service)
{
    const Swarm__V1__Annotations *a = view_annotations(VIEW_SERVICE, service);

    return a != NULL ? sw_strmap_get(&x->by_service, a->name) : NULL;
}

bool anonymous_index_has(const struct anonymous_index *x, const Swarm__V1__Service *service)
{
    return holders_of(x, service) != NULL;
}

void anonymous_index_fini(struct anonymous_index *x)
{
    struct holders *h;

    for (size_t it = 0; (h = sw_map_next(&x->by_service, &it)) != NULL;)
        holders_free(h);
    sw_map_fini(&x->by_service);
    sw_map_init(&x->by_service);
}

/* ---- the description ------------------------------------------------------------------------- */

struct path {
    const char *target;
    struct sw_strs volumes; /* NODE/NAME of the first ones */
    bool has_more;
};

/* The node chooses both names, and users paste them into a shell. */
static void add_volume(struct path *p, const struct view_node *node, const Swarm__V1__NodeMount *m)
{
    const char *hostname = node_hostname(node->n);

    if (p->volumes.n == VOLUMES_SHOWN)
        p->has_more = true;
    else
        sw_strs_take(&p->volumes,
                     sw_asprintf("%s/%.64s",
                                 description_hostname_is_plain(hostname) ? hostname : node->o->id,
                                 description_hostname_is_plain(m->volume) ? m->volume : "NAME"));
}

bool anonymous_has_other_mount(const Swarm__V1__TaskSpec *task, const char *target)
{
    const Swarm__V1__ContainerSpec *c = task != NULL ? task->container : NULL;

    for (size_t i = 0; c != NULL && i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, target))
            return data_mount_kind(c->mounts[i]) != DATA_MOUNT_ANONYMOUS;
    }
    return false;
}

static void describe_path(const struct view *v, const Swarm__V1__ServiceSpec *spec,
                          const struct path *p, struct sw_strs *advised, struct sw_buf *out)
{
    if (out->len > 0)
        sw_buf_puts(out, "; ");
    if (anonymous_has_other_mount(spec->task, p->target)) {
        sw_buf_printf(out, "%.200s has another mount now, but its earlier data is in", p->target);
    } else {
        const char *volume = mount_advice_describe(v, spec, p->target, advised, out);
        const bool has_slots = mount_advice_has_slots(spec);

        sw_buf_printf(
            out,
            "; the new volume %s%s starts empty unless you import the data first, and the "
            "label gives the data up; ",
            volume, has_slots ? "-SLOT" : "");
        if (has_slots) {
            sw_buf_printf(out, "\"swarm service why %s\" names the anonymous volume of each SLOT",
                          spec->annotations->name);
            return;
        }
        sw_buf_puts(out, "the data is in");
    }
    for (size_t i = 0; i < p->volumes.n; i++)
        sw_buf_printf(out, " %s", p->volumes.v[i]);
    if (p->has_more)
        sw_buf_puts(out, " and others");
}

uint64_t anonymous_describe(const struct anonymous_index *x, const struct view *v,
                            const struct view_service *s, struct sw_buf *out)
{
    const struct holders *h = holders_of(x, s->s);
    const struct sw_labels labels = service_labels(s->s->spec);
    SW_CLEANUP(sw_strs_fini) struct sw_strs advised = { 0 };
    struct path paths[PATHS_SHOWN] = { 0 };
    bool has_more = false;
    size_t n = 0;

    for (size_t i = 0; h != NULL && i < h->n; i++) {
        const struct view_node *node = view_node(v, h->nodes[i]);
        const Swarm__V1__NodeMount *m;

        for (size_t k = 0; node != NULL && (m = node_mount_at(node->n, k)) != NULL; k++) {
            size_t at = 0;

            if (!node_mount_is_anonymous_data(m) || strcmp(m->service, h->service) != 0 ||
                sw_mount_use(&labels, m->target) != SW_MOUNT_DATA)
                continue;
            while (at < n && strcmp(paths[at].target, m->target) != 0)
                at++;
            if (at == n && n < PATHS_SHOWN)
                paths[n++].target = m->target;
            if (at < n)
                add_volume(&paths[at], node, m);
            has_more |= at == n;
        }
    }
    for (size_t i = 0; i < n; i++) {
        describe_path(v, s->s->spec, &paths[i], &advised, out);
        sw_strs_fini(&paths[i].volumes);
    }
    if (has_more)
        sw_buf_puts(out, "; there are further paths");
    return h != NULL && n > 0 ? h->since_ns : 0;
}
