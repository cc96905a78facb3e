/* SPDX-License-Identifier: Apache-2.0
 * together.c - refuse services that must run on one node, but cannot.
 *
 * Two slots are connected if they have the same home of a volume, or will get the same one. A *group* is all that
 * is connected with a slot, directly or through others. It needs one node that has all its tied homes and meets
 * all its constraints. Separate homes of one name do not connect their users. */
#include <assert.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/label.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define GROUP_SLOTS_MAX 1024 /* of a larger group, the rest is not examined */

struct member {
    const struct check_service *service;
    const Swarm__V1__ServiceSpec *spec;
    uint64_t slot;
};

/* What a slot shares with others. */
struct link {
    char *name;
    const Swarm__V1__VolumeCopy *home; /* NULL: it has none yet */
    const struct member *first;        /* through which it was found */
    bool is_common;                    /* two members have it */
    bool is_tied;                      /* it has data, and stays on its node */
};

struct group {
    const struct check_cluster *k;
    bool is_before; /* of the stored specifications */
    struct member *members;
    size_t n_members;
    struct link *links;
    size_t n_links;
};

static void group_fini(struct group *g)
{
    for (size_t i = 0; i < g->n_links; i++)
        sw_free(g->links[i].name);
    sw_free(g->links);
    sw_free(g->members);
}

/* Return: NULL if @s has no homes. */
static const Swarm__V1__ServiceSpec *spec_of(const struct group *g, const struct check_service *s)
{
    const Swarm__V1__ServiceSpec *spec = !g->is_before       ? s->spec
                                         : s->stored != NULL ? s->stored->s->spec
                                                             : NULL;

    return spec != NULL && volume_policy_follows(spec) ? spec : NULL;
}

static const char *name_of(const struct member *m)
{
    return m->spec->annotations->name;
}

static void data_of(const struct group *g, const struct member *m, struct local_volumes *out)
{
    const struct view_service *stored = m->service->stored;

    local_data_of_slot(g->k->view, m->spec, stored != NULL ? stored->o->id : NULL, m->slot, out);
}

/* ---- the group ------------------------------------------------------------------------------- */

/* A quick test that spares most services the expansion of their templates. */
static bool may_mount(const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;
    const size_t len = strlen(spec->annotations->name);

    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *source = c->mounts[i]->source;
        const size_t literal = strcspn(source, "{");

        if (folder_is_name(name)
                ? data_mount_host_path(c->mounts[i]) != NULL
                : source[0] != '\0' &&
                      strncmp(source, name, literal + (source[literal] == '\0')) == 0)
            return true;
    }
    return strncmp(name, spec->annotations->name, len) == 0 && name[len] == '.'; /* a slot volume */
}

static bool has_writer(const struct group *g, const char *name)
{
    for (size_t i = 0; i < g->k->n; i++) {
        const Swarm__V1__ServiceSpec *spec = spec_of(g, &g->k->services[i]);

        if (spec != NULL && may_mount(spec, name) && !local_volume_is_read_only(spec, name))
            return true;
    }
    return false;
}

struct constraints {
    const struct view *view;
    const Swarm__V1__TaskSpec *task;
};

static bool constraints_allow(const void *arg, uint64_t node)
{
    const struct constraints *c = arg;

    return volume_drain_allows(c->task, view_node_msg(view_node(c->view, node)));
}

/* Sets @home to the one that @m has or will join, or to NULL if the first task creates it.
 * Return: false if @m need not share a home of @name. */
static bool find_home(const struct group *g, const struct member *m, const char *name,
                      const Swarm__V1__VolumeCopy **home)
{
    const struct view *v = g->k->view;
    const Swarm__V1__Volume *record = volume_record(v, name);
    const struct volume_node_filter allowed = { constraints_allow,
                                                &(struct constraints){ v, m->spec->task } };
    const bool spreads = volume_policy_spreads(m->spec);

    /* Of replicas that are spread, only one joins another service. */
    *home = spreads && m->slot != check_first_slot(m->spec)
                ? volume_copy_of(record, (struct volume_slot){ name_of(m), m->slot })
                : volume_home_among(record, m->spec, m->slot, &allowed);
    /* A folder that its tasks have left unchanged is usually a configuration file. */
    if (*home != NULL)
        return !folder_is_name(name) ||
               ((*home)->has_data && !folder_is_exempt(view_node(v, (*home)->node), name));
    return !spreads && (!local_volume_is_read_only(m->spec, name) || has_writer(g, name));
}

/* Return: a node that meets the constraints of both, or NULL. */
static const struct view_node *common_node(const struct view *v, const Swarm__V1__ServiceSpec *a,
                                           const Swarm__V1__ServiceSpec *b)
{
    sw_list_each(l, view_list(v, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (volume_drain_allows(a->task, node->n) && volume_drain_allows(b->task, node->n))
            return node;
    }
    return NULL;
}

static bool has_member(const struct group *g, const struct member *m)
{
    for (size_t i = 0; i < g->n_members; i++) {
        if (g->members[i].service == m->service && g->members[i].slot == m->slot)
            return true;
    }
    return false;
}

/* Adds the slots of @s that have @link. */
static void add_users(struct group *g, struct link *link, const struct check_service *s)
{
    struct member m = { s, spec_of(g, s), 0 };

    if (m.spec == NULL || !may_mount(m.spec, link->name) ||
        (link->home == NULL && folder_is_name(link->name) &&
         common_node(g->k->view, m.spec, link->first->spec) == NULL))
        return;
    for (m.slot = check_first_slot(m.spec); m.slot <= check_last_slot(m.spec); m.slot++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };
        const Swarm__V1__VolumeCopy *home;

        data_of(g, &m, &data);
        if (!local_volumes_has(&data, link->name) || !find_home(g, &m, link->name, &home) ||
            home != link->home)
            continue;
        link->is_common |= s != link->first->service || m.slot != link->first->slot;
        /* The new constraints of a user move the volume, as a drain does. */
        if (!g->is_before && link->is_tied &&
            volume_users_find(home->users, home->n_users, name_of(&m)) != NULL &&
            !volume_drain_allows(m.spec->task, view_node(g->k->view, home->node)->n))
            link->is_tied = false;
        if (g->n_members < GROUP_SLOTS_MAX && !has_member(g, &m))
            g->members[g->n_members++] = m;
    }
}

static void add_link(struct group *g, const struct member *m, const char *name)
{
    const Swarm__V1__VolumeCopy *home;
    struct link *link;

    assert(m->spec != NULL); /* only a service that follows its volumes is a member */
    if (!find_home(g, m, name, &home))
        return;
    for (size_t i = 0; i < g->n_links; i++) {
        if (g->links[i].home == home && strcmp(g->links[i].name, name) == 0)
            return;
    }
    g->links = sw_realloc(g->links, (g->n_links + 1) * sizeof(*g->links));
    link = &g->links[g->n_links++];
    *link =
        (struct link){ sw_strdup(name), home, m, .is_tied = check_is_tied_home(g->k->view, home) };
    for (size_t i = 0; i < g->k->n; i++)
        add_users(g, link, &g->k->services[i]);
}

static void find_group(struct group *g, const struct check_service *s, uint64_t slot)
{
    g->members = sw_malloc(GROUP_SLOTS_MAX * sizeof(*g->members));
    if (spec_of(g, s) != NULL)
        g->members[g->n_members++] = (struct member){ s, spec_of(g, s), slot };
    for (size_t i = 0; i < g->n_members && g->n_links < GROUP_SLOTS_MAX; i++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

        data_of(g, &g->members[i], &data);
        for (size_t n = 0; n < data.n && n < CHECK_MOUNTS_MAX; n++)
            add_link(g, &g->members[i], data.names[n]);
    }
}

/* ---- the conflicts --------------------------------------------------------------------------- */

/* True if the client may be about to give @m other constraints. Docker's sends one service of a stack at a time. */
static bool may_change_next(const struct group *g, const struct member *m)
{
    const struct check_service *s = &g->k->services[0];
    const char *stack = view_label(s->spec->annotations, SW_LABEL_STACK);
    const char *its_stack = view_label(m->spec->annotations, SW_LABEL_STACK);

    return g->k->deploy->scope == DATA_DEPLOY_REQUEST && m->service != s && s->stored != NULL &&
           !pb_equal(s->spec->task->placement, s->stored->s->spec->task->placement) &&
           stack != NULL && its_stack != NULL && strcmp(stack, its_stack) == 0;
}

/* Return: a member whose constraints exclude @node, or NULL. One that no node suits waits for a new node anyway. */
static const struct member *excluder_of(const struct group *g, const struct view_node *node)
{
    for (const struct member *m = g->members; m < g->members + g->n_members; m++) {
        if ((m == g->members || m->service != m[-1].service) &&
            !volume_drain_allows(m->spec->task, node->n) && !may_change_next(g, m) &&
            common_node(g->k->view, m->spec, m->spec) != NULL)
            return m;
    }
    return NULL;
}

/* Return: a node that meets all constraints, if possible one with a tied home; or NULL. */
static const struct view_node *choose_node(const struct group *g)
{
    const struct view_node *best = NULL;

    /* The cluster cannot move a folder. */
    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        const struct view_node *node = l->is_tied ? view_node(g->k->view, l->home->node) : NULL;

        if (node != NULL && (best == NULL || folder_is_name(l->name)) &&
            excluder_of(g, node) == NULL)
            best = node;
    }
    sw_list_each(l, view_list(g->k->view, VIEW_NODE))
    {
        const struct view_node *node = view_as_node(sw_list_entry(l, struct view_object, link));

        if (best == NULL && excluder_of(g, node) == NULL)
            best = node;
    }
    return best;
}

/* Return: the volume that is the likely cause, which is a new one if there is any. */
static const struct link *common_link(const struct group *g)
{
    const struct link *best = g->links;

    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        if (l->is_common && (!best->is_common || (best->is_tied && !l->is_tied)))
            best = l;
    }
    return best;
}

static char *describe_constraints(const struct group *g)
{
    const struct link *link = common_link(g);
    SW_CLEANUP(sw_strs_fini) struct sw_strs seen = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf names = SW_BUF_INIT;

    for (const struct member *m = g->members; m < g->members + g->n_members && seen.n < 8; m++) {
        if (m->spec->task->placement == NULL || m->spec->task->placement->n_constraints == 0 ||
            sw_strs_has(&seen, name_of(m)))
            continue;
        sw_buf_printf(&names, "%s%s", seen.n > 0 ? ", " : "", name_of(m));
        sw_strs_add(&seen, name_of(m));
    }
    return sw_asprintf("services %s must run on one node because of %s %s, but no node meets all "
                       "their constraints\n"
                       "  To share the data, give them constraints that one node meets. If the "
                       "data is on another node, run: swarm volume move %s NODE\n"
                       "  To start empty, give each service a volume with its own name.",
                       sw_buf_str(&names), folder_noun(link->name), link->name, link->name);
}

/* @away is a tied home that is not on @node. */
static char *describe_move(const struct group *g, const struct link *away,
                           const struct view_node *node)
{
    const struct view *v = g->k->view;
    const struct member *excluder = excluder_of(g, view_node(v, away->home->node));
    const char *from = check_node_word(v, away->home->node);
    const char *to = check_node_word(v, node->o->key);
    const struct link *cause = common_link(g);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct link *here = g->links;

    while (here < g->links + g->n_links && !(here->is_tied && here->home->node == node->o->key))
        here++;
    sw_buf_printf(&text, "%s %s is on %s", folder_noun(away->name), away->name, from);
    if (excluder != NULL)
        sw_buf_printf(&text, ", which the constraints of service %s exclude", name_of(excluder));
    else
        sw_buf_printf(&text, " and %s %s on %s, but their tasks must run on one node",
                      folder_noun(here->name), here->name, to);
    if (cause->is_common && cause != away && cause != here)
        sw_buf_printf(&text, " because they share %s %s", folder_noun(cause->name), cause->name);
    if (folder_is_name(away->name))
        sw_buf_printf(&text,
                      "\n  To continue with the data, stop service %s, copy the folder to %s, and "
                      "run: swarm volume use %s/%s",
                      name_of(away->first), to, to, away->name);
    else
        sw_buf_printf(&text, "\n  To continue with the data, run: swarm volume move %s/%s %s", from,
                      away->name, to);
    sw_buf_printf(
        &text,
        "\n  To start empty, and keep that data unused on %s, run: swarm volume use --empty %s/%s",
        from, to, away->name);
    if (cause->is_common && !cause->is_tied && excluder == NULL)
        sw_buf_printf(&text, "\n  If no task writes to %s, mount it read-only.", cause->name);
    return sw_strdup(sw_buf_str(&text));
}

/* Return: why no node suits @g, for sw_free(); or NULL. */
static char *find_conflict(const struct group *g)
{
    const struct view_node *node = g->n_links > 0 ? choose_node(g) : NULL;

    if (node == NULL)
        return g->n_links > 0 && view_count(g->k->view, VIEW_NODE) > 0 ? describe_constraints(g)
                                                                       : NULL;
    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        if (l->is_tied && l->home->node != node->o->key)
            return describe_move(g, l, node);
    }
    return NULL;
}

/* ---- the deploy ------------------------------------------------------------------------------ */

static bool is_unchanged(const struct check_service *s)
{
    const Swarm__V1__ServiceSpec *was = s->stored != NULL ? s->stored->s->spec : NULL;
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    if (was == NULL || mode_replicas(s->spec) > mode_replicas(was) ||
        c->n_mounts != was->task->container->n_mounts ||
        !pb_equal(s->spec->task->placement, was->task->placement) ||
        volume_policy_follows(s->spec) != volume_policy_follows(was) ||
        volume_policy_spreads(s->spec) != volume_policy_spreads(was))
        return false;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (!pb_equal(c->mounts[i], was->task->container->mounts[i]) ||
            folder_mount_use(s->spec->annotations, c->mounts[i]) !=
                folder_mount_use(was->annotations, c->mounts[i]))
            return false;
    }
    return true;
}

/* A service that cannot be placed already must remain editable. */
static bool had_conflict(const struct check_cluster *k, const struct member *m)
{
    SW_CLEANUP(group_fini) struct group before = { .k = k, .is_before = true };
    SW_CLEANUP(sw_free_ptr) char *conflict = NULL;

    find_group(&before, m->service, m->slot);
    conflict = find_conflict(&before);
    return conflict != NULL;
}

static uint64_t key_of(const struct check_cluster *k, const struct member *m)
{
    return (uint64_t)(m->service - k->services) * (CHECK_SLOTS_MAX + 1) + m->slot;
}

/* @done: the slots of the groups that have been judged. */
static void check_slot(const struct check_cluster *k, const struct member *m, struct sw_map *done)
{
    SW_CLEANUP(group_fini) struct group g = { .k = k };
    SW_CLEANUP(sw_free_ptr) char *conflict = NULL;

    if (sw_map_get(done, key_of(k, m)) != NULL)
        return;
    find_group(&g, m->service, m->slot);
    conflict = find_conflict(&g);
    for (size_t i = 0; i < g.n_members; i++)
        sw_map_set(done, key_of(k, &g.members[i]), done);
    if (conflict != NULL && !had_conflict(k, m))
        check_refuse(m->service, sw_steal(conflict));
}

void refuse_apart(const struct check_cluster *k)
{
    SW_CLEANUP(sw_map_fini) struct sw_map done = { 0 };

    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        const uint64_t last = check_last_slot(s->spec);

        if (is_unchanged(s))
            continue;
        for (uint64_t slot = check_first_slot(s->spec); slot <= last; slot++)
            check_slot(k, &(struct member){ s, s->spec, slot }, &done);
    }
}
