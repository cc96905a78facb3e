/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/volume/needs.h"

#include <string.h>

#include "common/base/macro.h"
#include "manager/view/predicates.h"
#include "manager/volume/holders.h"
#include "manager/volume/name_patterns.h"
#include "manager/volume/policy.h"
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
    struct volume_holders nodes; /* by the names in @reports */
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

static const struct view_service *first_user(const struct view *v, const Swarm__V1__Volume *record,
                                             Swarm__V1__VolumeUser *const *users, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct view_service *s = volume_user_service(v, record, users[i]);

        if (s != NULL)
            return s;
    }
    return NULL;
}

static bool declares_disposable(const struct view *v, const struct view_service *s, uint64_t slot,
                                const char *name)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes volumes = { 0 };

    local_volumes_of_slot(v, s->s->spec, s->o->id, slot, &volumes);
    return volume_names_include(volumes.disposable, volumes.n_disposable, name);
}

/* A volume that was renamed in a stack file by mistake has the data, however many deploys follow.
 * Return: an existing service for which @copy is still recorded as current, or NULL. */
static const struct view_service *former_writer(const struct view *v, const char *name,
                                                const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy->has_data && i < copy->n_users; i++) {
        const Swarm__V1__VolumeUser *user = copy->users[i];
        const struct view_service *s =
            view_as_service(view_by_name(v, VIEW_SERVICE, user->service));

        if (s != NULL && user->n_slots > 0 && !declares_disposable(v, s, user->slots[0], name))
            return s;
    }
    return NULL;
}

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

/* Return: true if the record has a current copy, and all of them can be used. */
static bool has_current_copies(const struct view *v, const Swarm__V1__Volume *record)
{
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        if (record->copies[i]->n_users > 0 && volume_copy_is_unavailable(v, record->copies[i]))
            return false;
    }
    return volume_has_current_copy(record);
}

static bool is_replaceable(const Swarm__V1__VolumeCopy *copy)
{
    const Swarm__V1__VolumeIdentity *id = copy->identity;

    if (copy->n_users > 0 || copy->n_departed > 0 || id == NULL)
        return false;
    return copy->outdated || (!copy->has_data && !copy->candidate && id->imported_ns == 0 &&
                              id->move == 0 && id->stamp == NULL && id->n_writers == 0);
}

/* Return: NULL if the volume is released. */
static Swarm__V1__VolumeNeed *judge(const struct volume_needs *x, const struct view_node *node,
                                    const Swarm__V1__OwnVolume *own)
{
    const Swarm__V1__Volume *record = volume_record(x->view, own->name);
    const Swarm__V1__VolumeCopy *copy = volume_copy_on(record, node->o->key);
    const struct search q = { x, node, own->name,
                              copy != NULL && is_replaceable(copy) &&
                                  copy->identity->imported_ns == own->imported_ns &&
                                  has_current_copies(x->view, record) };
    const struct view_service *s = find_service(&q);
    const struct view_service *user = NULL;
    Swarm__V1__VolumeNeed *need;

    if (copy != NULL)
        user = copy->n_users > 0 ? first_user(x->view, record, copy->users, copy->n_users)
                                 : first_user(x->view, record, copy->departed, copy->n_departed);
    if (copy != NULL && s == NULL && user == NULL)
        user = former_writer(x->view, own->name, copy);
    /* No pattern matches if a template computes with the slot number. */
    if (s == NULL && user == NULL)
        return NULL;
    need = pb_new(&swarm__v1__volume_need__descriptor);
    pb_set_string(&need->name, own->name);
    pb_set_string(&need->service, (user != NULL ? user : s)->s->spec->annotations->name);
    pb_set_string(&need->state, user != NULL ? volume_copy_state(copy) : "");
    return need;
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
        Swarm__V1__VolumeNeed *need = judge(x, n, report->volumes[i]);

        if (need != NULL)
            pb_add(&out->n_needed, &out->needed, need);
        else
            pb_add(&out->n_released, &out->released, pb_clone(report->volumes[i]));
    }
    return out;
}

/* ---- reports --------------------------------------------------------------------------------- */

static void forget_report(struct volume_needs *x, uint64_t node)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__OwnVolumes *report = sw_map_del(&x->reports, node);

    for (size_t i = 0; report != NULL && i < report->n_volumes; i++)
        volume_holders_remove(&x->nodes, report->volumes[i]->name, node);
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
        volume_holders_add(&x->nodes, name, node);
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

        if (copy->n_users > 0 && copy->node != 0) {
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

static bool has_prefix(const Swarm__V1__OwnVolumes *report, const char *prefix, size_t len)
{
    for (size_t i = 0; i < report->n_volumes; i++) {
        if (strncmp(report->volumes[i]->name, prefix, len) == 0)
            return true;
    }
    return false;
}

static void mark_holders(const struct volume_needs *x, const char *pattern)
{
    const size_t literal = strcspn(pattern, VOLUME_PATTERN_ANY);
    const Swarm__V1__OwnVolumes *report;
    const uint64_t *nodes;
    uint64_t node;

    if (pattern[literal] == '\0') {
        for (size_t i = volume_holders_of(&x->nodes, pattern, &nodes); i-- > 0;)
            x->changed(x->arg, nodes[i]);
        return;
    }
    for (size_t it = 0; (report = sw_map_next_key(&x->reports, &it, &node)) != NULL;) {
        if (has_prefix(report, pattern, literal))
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
    bool same_policy;

    if (before != NULL && after == NULL)
        mark_written_copies(x, before->spec->annotations->name);
    volume_patterns_of(before, NULL, &was);
    volume_patterns_of(after, NULL, &is);
    same_policy = before != NULL && after != NULL &&
                  volume_policy_follows(before->spec) == volume_policy_follows(after->spec);
    for (size_t i = 0; i < was.n; i++) {
        if (same_policy && sw_strs_has(&is, was.v[i]))
            continue;
        index_pattern(x, was.v[i], c->key, false);
        mark_holders(x, was.v[i]);
    }
    for (size_t i = 0; i < is.n; i++) {
        if (same_policy && sw_strs_has(&was, is.v[i]))
            continue;
        index_pattern(x, is.v[i], c->key, true);
        mark_holders(x, is.v[i]);
    }
}

static bool has_same_verdict(const Swarm__V1__VolumeCopy *a, const Swarm__V1__VolumeCopy *b)
{
    return a != NULL && a->n_users == b->n_users && a->n_departed == b->n_departed &&
           is_replaceable(a) == is_replaceable(b) &&
           (!is_replaceable(a) || a->identity->imported_ns == b->identity->imported_ns);
}

static void note_record(const struct volume_needs *x, const Swarm__V1__Volume *before,
                        const Swarm__V1__Volume *after)
{
    SW_CLEANUP(sw_map_fini) struct sw_map was = { 0 };
    const Swarm__V1__VolumeCopy *gone;
    const bool same = has_current_copies(x->view, before) == has_current_copies(x->view, after);

    for (size_t i = 0; before != NULL && i < before->n_copies; i++)
        sw_map_set(&was, before->copies[i]->node, before->copies[i]);
    for (size_t i = 0; after != NULL && i < after->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = after->copies[i];

        if (!has_same_verdict(sw_map_del(&was, copy->node), copy) || !same || copy->outdated)
            x->changed(x->arg, copy->node);
    }
    for (size_t it = 0; (gone = sw_map_next(&was, &it)) != NULL;)
        x->changed(x->arg, gone->node);
}

static bool is_down(const Swarm__V1__Node *n)
{
    return n == NULL || node_is_down(n);
}

/* While a current copy is unavailable, the other copies of its volume are needed. */
static void note_node(struct volume_needs *x, const struct view_change *c)
{
    const Swarm__V1__Node *n = c->after != NULL ? c->after : c->before;
    const Swarm__V1__NodeDescription *d = n->description;

    if (c->after == NULL)
        forget_report(x, c->key);
    if (d == NULL || is_down(c->before) == is_down(c->after))
        return;
    for (size_t i = 0; i < d->n_volumes; i++) {
        const Swarm__V1__Volume *record = volume_record(x->view, d->volumes[i]->name);
        const Swarm__V1__VolumeCopy *own = volume_copy_on(record, c->key);

        for (size_t k = 0; own != NULL && own->n_users > 0 && k < record->n_copies; k++) {
            if (is_replaceable(record->copies[k]))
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
