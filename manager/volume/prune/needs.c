/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/prune/needs.h"

#include <string.h>

#include "common/base/macro.h"
#include "common/base/parse.h"
#include "common/rules/service/volume.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/volume/holders.h"
#include "manager/volume/policy.h"
#include "manager/volume/prune/name_patterns.h"
#include "manager/volume/record.h"
#include "manager/volume/replicated/record.h"
#include "proto/pb.h"
#include "proto/volume_need_limits.h"

#define KEY_BYTES (OWN_VOLUME_NAME_MAX + 2)

struct volume_needs {
    struct view *view;
    struct view_observer observer;
    void (*changed)(void *arg, uint64_t node);
    void *arg;
    struct sw_map reports;       /* key of a node -> its OwnVolumes, owned */
    struct volume_holders nodes; /* by the names in @reports, and by their slot_owner() */
    /* The keys of services, by their patterns up to and including the first VOLUME_PATTERN_ANY. */
    struct volume_holders services;
    size_t n_wildcards; /* of those patterns, the ones that have it */
    bool indexed;       /* @services is built at the first verdict, so most followers never do */
};

/* ---- the index of services ------------------------------------------------------------------- */

static void index_pattern(struct volume_needs *x, const char *pattern, uint64_t service, bool add)
{
    const size_t literal = strcspn(pattern, VOLUME_PATTERN_ANY);
    const bool wildcard = pattern[literal] != '\0';
    SW_CLEANUP(sw_free_ptr) char *key = sw_strndup(pattern, literal + wildcard);

    (add ? volume_holders_add : volume_holders_remove)(&x->services, key, service);
    if (wildcard)
        x->n_wildcards = add ? x->n_wildcards + 1 : x->n_wildcards - 1;
}

static void index_all(struct volume_needs *x)
{
    sw_list_each(l, view_list(x->view, VIEW_SERVICE))
    {
        SW_CLEANUP(sw_strs_fini) struct sw_strs patterns = { 0 };
        const struct view_object *o = sw_list_entry(l, struct view_object, link);

        volume_patterns_of(o->msg, NULL, &patterns);
        for (size_t i = 0; i < patterns.n; i++)
            index_pattern(x, patterns.v[i], o->key, true);
    }
    x->indexed = true;
}

/* ---- verdicts -------------------------------------------------------------------------------- */

struct search {
    const struct volume_needs *x;
    const struct view_node *node;
    const char *name;
    bool spare; /* only a service that does not follow its volumes needs this copy */
};

static bool mounts(const struct view_service *s, const struct search *q)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs patterns = { 0 };

    volume_patterns_of(s->s, q->node, &patterns);
    for (size_t i = 0; i < patterns.n; i++) {
        if (volume_pattern_matches(patterns.v[i], q->name))
            return true;
    }
    return false;
}

static const struct view_service *find_under(const struct search *q, const char *key)
{
    const uint64_t *services;
    const size_t n = volume_holders_of(&q->x->services, key, &services);

    for (size_t i = 0; i < n; i++) {
        const struct view_service *s = view_service(q->x->view, services[i]);

        if (s != NULL && !(q->spare && volume_policy_follows(s->s->spec)) && mounts(s, q))
            return s;
    }
    return NULL;
}

static const struct view_service *find_service(const struct search *q)
{
    const struct view_service *s = find_under(q, q->name);
    char key[KEY_BYTES];

    for (size_t i = 0; s == NULL && q->x->n_wildcards > 0 && q->name[i] != '\0'; i++) {
        memcpy(&key[i], VOLUME_PATTERN_ANY, sizeof(VOLUME_PATTERN_ANY));
        s = find_under(q, key);
        key[i] = q->name[i];
    }
    return s;
}

/* Return: "@SERVICE" if @name has the form of a slot volume's, for sw_free(); otherwise NULL. */
static char *slot_owner(const char *name)
{
    const char *first = strchr(name, '.'), *last = strrchr(name, '.');

    if (first == last || last[1] == '\0' || last[1 + strspn(last + 1, "0123456789")] != '\0')
        return NULL;
    return sw_asprintf("@%.*s", (int)(first - name), name);
}

/* Return: the service @service if it exists, and does not declare the volume disposable. Whether it still mounts it
 * does not matter: a volume that was renamed in a stack file by mistake has the data, however many deploys follow. */
static const struct view_service *keeper(const struct search *q, const char *service, uint64_t slot)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };
    const struct view *v = q->x->view;
    const struct view_service *s = view_as_service(view_by_name(v, VIEW_SERVICE, service));
    const Swarm__V1__NodeVolume *reported;
    struct sw_labels labels;

    if (s == NULL)
        return NULL;
    local_volumes_of_slot(v, s->s->spec, s->o->id, slot, &volumes);
    if (local_volumes_has(&volumes, q->name))
        return s;
    labels = service_labels(s->s->spec);
    reported = local_volume_on(q->node, q->name);
    if (reported != NULL && reported->identity != NULL && reported->identity->target[0] != '\0' &&
        sw_mount_use(&labels, reported->identity->target) == SW_MOUNT_DISPOSABLE)
        return NULL;
    return volume_names_include(volumes.disposable, volumes.n_disposable, q->name) ? NULL : s;
}

/* A restored record says nothing about the disk until the node has reported again. */
static bool is_up(const struct view *v, const Swarm__V1__Node *n)
{
    return n != NULL && !node_is_down(n) && !volume_node_is_unreported(v, n);
}

/* True if there is a home, all homes are up and have their data, and no choice of a copy is due. */
static bool is_safe_at_home(const struct view *v, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const struct view_node *node = view_node(v, copy->node);

        if (copy->n_users == 0
                ? volume_copy_holds(copy)
                : !copy->written || !copy->listed || node == NULL || !is_up(v, node->n))
            return false;
    }
    return volume_has_current_copy(record);
}

static bool is_spare(const Swarm__V1__VolumeCopy *copy)
{
    return copy->n_users + copy->n_departed == 0 && copy->identity != NULL &&
           (copy->outdated || (!copy->has_data && copy->identity->imported_ns == 0));
}

/* Return: the name of a service that needs the copy, which may be "" for a diverged one; NULL if it is released. */
static const char *needed_by(struct search q, const Swarm__V1__OwnVolume *own, const char **state)
{
    const Swarm__V1__Volume *record = volume_record(q.x->view, q.name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, q.node->o->key);
    SW_CLEANUP(sw_free_ptr) char *owner = slot_owner(q.name);
    const struct view_service *s = NULL;

    *state = copy != NULL ? volume_copy_state(copy) : "";
    if (copy != NULL && copy->n_users == 0 && copy->n_departed > 0)
        return copy->departed[0]->service;
    for (size_t i = 0; copy != NULL && s == NULL && i < copy->n_users; i++)
        s = keeper(&q, copy->users[i]->service, copy->users[i]->slots[0]);
    /* The record may not have the node's last import or task yet. */
    q.spare = copy != NULL && is_spare(copy) && copy->identity->token == own->token &&
              copy->identity->imported_ns == own->imported_ns && is_safe_at_home(q.x->view, record);
    if (s == NULL)
        s = find_service(&q);
    if (s == NULL && owner != NULL && !q.spare)
        s = keeper(&q, owner + 1, sw_uint_or(strrchr(q.name, '.') + 1, 0));
    if (s != NULL)
        return s->s->spec->annotations->name;
    return copy != NULL && volume_copy_holds(copy) ? "" : NULL;
}

Swarm__V1__VolumeNeeds *volume_needs_of(struct volume_needs *x, uint64_t node)
{
    const Swarm__V1__OwnVolumes *report = sw_map_get(&x->reports, node);
    const Swarm__V1__Cluster *cluster = view_cluster(x->view);
    const struct view_node *n = view_node(x->view, node);
    Swarm__V1__VolumeNeeds *out;

    if (report == NULL || n == NULL || cluster == NULL)
        return NULL;
    if (!x->indexed)
        index_all(x);
    out = pb_new(&swarm__v1__volume_needs__descriptor);
    pb_set_string(&out->cluster_id, view_object(x->view, cluster->meta->key)->id);
    out->restored_ns = cluster->restored_ns;
    for (size_t i = 0; i < report->n_volumes; i++) {
        const Swarm__V1__OwnVolume *own = report->volumes[i];
        const char *state;
        const char *service = needed_by((struct search){ x, n, own->name, false }, own, &state);
        Swarm__V1__VolumeNeed *need;

        if (service == NULL) {
            pb_add(&out->n_released, &out->released, pb_clone(own));
            continue;
        }
        need = pb_new(&swarm__v1__volume_need__descriptor);
        pb_set_string(&need->name, own->name);
        pb_set_string(&need->service, service);
        pb_set_string(&need->state, state);
        pb_add(&out->n_needed, &out->needed, need);
    }
    return out;
}

/* ---- reports --------------------------------------------------------------------------------- */

static void index_name(struct volume_needs *x, const char *name, uint64_t node, bool add)
{
    SW_CLEANUP(sw_free_ptr) char *owner = slot_owner(name);

    (add ? volume_holders_add : volume_holders_remove)(&x->nodes, name, node);
    if (owner != NULL)
        (add ? volume_holders_add : volume_holders_remove)(&x->nodes, owner, node);
}

static void forget_report(struct volume_needs *x, uint64_t node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OwnVolumes *report = sw_map_del(&x->reports, node);

    for (size_t i = 0; report != NULL && i < report->n_volumes; i++)
        index_name(x, report->volumes[i]->name, node, false);
}

void volume_needs_report(struct volume_needs *x, uint64_t node, const Swarm__V1__OwnVolumes *report)
{
    SW_CLEANUP(sw_map_fini) struct sw_map seen = { 0 };
    Swarm__V1__OwnVolumes *kept = pb_new(&swarm__v1__own_volumes__descriptor);

    forget_report(x, node);
    for (size_t i = 0; i < SW_MIN(report->n_volumes, (size_t)OWN_VOLUMES_MAX); i++) {
        const char *name = report->volumes[i]->name;
        Swarm__V1__OwnVolume *own;

        if (name[0] == '\0' || strlen(name) > OWN_VOLUME_NAME_MAX ||
            sw_strmap_get(&seen, name) != NULL)
            continue;
        /* A clone would also keep unknown fields of any size. */
        own = pb_new(&swarm__v1__own_volume__descriptor);
        pb_set_string(&own->name, name);
        own->imported_ns = report->volumes[i]->imported_ns;
        own->token = report->volumes[i]->token;
        pb_add(&kept->n_volumes, &kept->volumes, own);
        sw_strmap_set(&seen, own->name, own);
        index_name(x, name, node, true);
    }
    sw_map_set(&x->reports, node, kept);
}

/* ---- volumes of other nodes ------------------------------------------------------------------ */

static void find_elsewhere(const struct volume_needs *x, uint64_t asker, Swarm__V1__FoundVolume *f)
{
    const Swarm__V1__Volume *record = volume_record(x->view, f->name);
    const Swarm__V1__VolumeCopy *own = volume_copy_on(record, asker);
    const uint64_t *nodes;
    const size_t n = volume_holders_of(&x->nodes, f->name, &nodes);

    if (own != NULL && own->n_users > 0)
        return;
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];

        if (copy->n_users > 0 && copy->former_node != asker) {
            pb_set_string(&f->hostname, copy->hostname);
            pb_set_string(&f->service, copy->users[0]->service);
            return;
        }
    }
    for (size_t i = 0; i < n; i++) {
        const struct view_node *node = view_node(x->view, nodes[i]);

        if (nodes[i] != asker && node != NULL) {
            pb_set_string(&f->hostname, view_node_name(node));
            return;
        }
    }
}

Swarm__V1__FindVolumesReply *volume_needs_find(const struct volume_needs *x, uint64_t asker,
                                               const Swarm__V1__FindVolumesRequest *request)
{
    Swarm__V1__FindVolumesReply *out = pb_new(&swarm__v1__find_volumes_reply__descriptor);

    for (size_t i = 0; i < SW_MIN(request->n_names, (size_t)FIND_VOLUMES_MAX); i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__FoundVolume *f = NULL;
        const Swarm__V1__ReplicatedVolume *replicated;

        if (strlen(request->names[i]) > OWN_VOLUME_NAME_MAX)
            continue;
        f = pb_new(&swarm__v1__found_volume__descriptor);
        pb_set_string(&f->name, request->names[i]);
        replicated = replicated_volume_find(x->view, f->name);
        f->replicated = replicated != NULL && !replicated->from_local;
        if (!f->replicated)
            find_elsewhere(x, asker, f);
        if (f->replicated || f->hostname[0] != '\0')
            pb_add(&out->n_volumes, &out->volumes, sw_steal(f));
    }
    return out;
}

/* ---- changes of the view --------------------------------------------------------------------- */

static void mark_holders(const struct volume_needs *x, const char *pattern)
{
    const size_t literal = strcspn(pattern, VOLUME_PATTERN_ANY);
    const Swarm__V1__OwnVolumes *report;
    const uint64_t *nodes;
    uint64_t node;

    for (size_t i = volume_holders_of(&x->nodes, pattern, &nodes); i-- > 0;)
        x->changed(x->arg, nodes[i]);
    for (size_t it = 0;
         pattern[literal] != '\0' && (report = sw_map_next_key(&x->reports, &it, &node)) != NULL;) {
        size_t i = 0;

        while (i < report->n_volumes && strncmp(report->volumes[i]->name, pattern, literal) != 0)
            i++;
        if (i < report->n_volumes)
            x->changed(x->arg, node);
    }
}

static void mark_written_copies(const struct volume_needs *x, const char *service)
{
    sw_list_each(l, view_list(x->view, VIEW_VOLUME))
    {
        const Swarm__V1__Volume *record = sw_list_entry(l, struct view_object, link)->msg;

        for (size_t i = 0; i < record->n_copies; i++) {
            if (volume_users_find(record->copies[i]->users, record->copies[i]->n_users, service) !=
                NULL)
                x->changed(x->arg, record->copies[i]->node);
        }
    }
}

static void note_service(struct volume_needs *x, const struct view_change *c)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs was = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs is = { 0 };
    const Swarm__V1__Service *before = c->before;
    const Swarm__V1__Service *after = c->after;
    const Swarm__V1__Annotations *service = (after != NULL ? after : before)->spec->annotations;
    const bool same_labels =
        before != NULL && after != NULL && pb_equal(before->spec->annotations, service);
    SW_CLEANUP(sw_free_ptr) char *owner = sw_asprintf("@%s", service->name);

    if (after == NULL)
        mark_written_copies(x, service->name);
    if (!same_labels)
        mark_holders(x, owner);
    volume_patterns_of(before, NULL, &was);
    volume_patterns_of(after, NULL, &is);
    for (size_t i = 0; i < was.n; i++) {
        if (same_labels && sw_strs_has(&is, was.v[i]))
            continue;
        index_pattern(x, was.v[i], c->key, false);
        mark_holders(x, was.v[i]);
    }
    for (size_t i = 0; i < is.n; i++) {
        if (same_labels && sw_strs_has(&was, is.v[i]))
            continue;
        index_pattern(x, is.v[i], c->key, true);
        mark_holders(x, is.v[i]);
    }
}

static bool has_same_verdict(const Swarm__V1__VolumeCopy *a, const Swarm__V1__VolumeCopy *b)
{
    return a != NULL && a->n_users == b->n_users && a->n_departed == b->n_departed &&
           (a->n_users > 0 || pb_equal(a, b));
}

static void note_record(const struct volume_needs *x, const Swarm__V1__Volume *before,
                        const Swarm__V1__Volume *after)
{
    SW_CLEANUP(sw_map_fini) struct sw_map was = { 0 };
    const Swarm__V1__VolumeCopy *gone;
    const bool same = is_safe_at_home(x->view, before) == is_safe_at_home(x->view, after);

    for (size_t i = 0; before != NULL && i < before->n_copies; i++)
        sw_map_set(&was, before->copies[i]->node, before->copies[i]);
    for (size_t i = 0; after != NULL && i < after->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = after->copies[i];

        if (!has_same_verdict(sw_map_del(&was, copy->node), copy) || (!same && is_spare(copy)))
            x->changed(x->arg, copy->node);
    }
    for (size_t it = 0; (gone = sw_map_next(&was, &it)) != NULL;)
        x->changed(x->arg, gone->node);
}

/* While a home is unavailable, the other copies of its volume are needed. */
static void note_node(struct volume_needs *x, const struct view_change *c)
{
    const Swarm__V1__Node *n = c->after != NULL ? c->after : c->before;
    const Swarm__V1__NodeDescription *d = n->description;

    if (c->after == NULL)
        forget_report(x, c->key);
    if (d == NULL || is_up(x->view, c->before) == is_up(x->view, c->after))
        return;
    for (size_t i = 0; i < d->n_volumes; i++) {
        const Swarm__V1__Volume *record = volume_record(x->view, d->volumes[i]->name);

        for (size_t k = 0; record != NULL && k < record->n_copies; k++) {
            if (is_spare(record->copies[k]))
                x->changed(x->arg, record->copies[k]->node);
        }
    }
}

static void on_change(void *arg, const struct view *v, const struct view_change *c)
{
    struct volume_needs *x = arg;

    (void)v;
    if (c->kind == VIEW_NODE && x->reports.len > 0)
        note_node(x, c);
    else if (c->kind == VIEW_SERVICE && x->indexed)
        note_service(x, c);
    else if (c->kind == VIEW_VOLUME && x->indexed)
        note_record(x, c->before, c->after);
}

/* Only a follower gets a snapshot, and it has no sessions. */
static void on_reset(void *arg, const struct view *v)
{
    struct volume_needs *x = arg;
    Swarm__V1__OwnVolumes *report;

    (void)v;
    for (size_t it = 0; (report = sw_map_next(&x->reports, &it)) != NULL;)
        pb_free(report);
    sw_map_fini(&x->reports);
    volume_holders_fini(&x->nodes);
    volume_holders_fini(&x->services);
    x->n_wildcards = 0;
    x->indexed = false;
}

struct volume_needs *volume_needs_new(struct view *v, void (*changed)(void *arg, uint64_t node),
                                      void *arg)
{
    struct volume_needs *x = sw_calloc(1, sizeof(*x));

    x->view = v;
    x->changed = changed;
    x->arg = arg;
    x->observer = (struct view_observer){ .on_change = on_change, .on_reset = on_reset, .arg = x };
    view_observe(v, &x->observer);
    return x;
}

void volume_needs_free(struct volume_needs *x)
{
    if (x == NULL)
        return;
    view_unobserve(&x->observer);
    on_reset(x, x->view);
    sw_free(x);
}
