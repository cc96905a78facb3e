/* SPDX-License-Identifier: Apache-2.0
 * together.c - refuse services that must run on one node, but cannot.
 *
 * Two slots are connected if they have the same home of a volume, or will get the same one. A *group* is all that
 * is connected with a slot, directly or through others. It needs one node that has all its tied homes and meets
 * all its constraints. Separate homes of one name do not connect their users. */
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/rules/constraint.h"
#include "common/rules/label.h"
#include "manager/service/scheduler/volume_drain.h"
#include "manager/storage/check/parts.h"
#include "manager/storage/move/forecast.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/volume/folder.h"
#include "manager/volume/policy.h"
#include "manager/volume/replicated/tasks.h"
#include "proto/pb.h"

struct member {
    const struct check_service *service;
    const Swarm__V1__ServiceSpec *spec;
    uint64_t slot;
    const char *shared; /* a volume or folder that connects it with its group; or NULL */
    enum { NOT_ASKED, HAS_NODE, HAS_NO_NODE } constraints;
};

struct members {
    struct member *v;
    size_t n;
};

struct users { /* of one volume or folder */
    struct members slots;
    bool has_writer;
    char name[];
};

/* The services as they are stored, or as they will be. */
struct version {
    const struct check_cluster *k;
    bool is_before;
    struct sw_map users; /* by name; empty until a group needs it */
};

/* What a slot shares with others. */
struct link {
    const char *name;
    const Swarm__V1__VolumeCopy *home; /* NULL: it has none yet */
    size_t first;                      /* the member through which it was found */
    bool is_common;                    /* two members have it */
    bool is_tied;                      /* it has data, and stays on its node */
};

struct group {
    const struct check_cluster *k;
    struct version *version;
    bool with_new_folders; /* a folder without a home connects its users */
    struct members members;
    struct link *links;
    size_t n_links;
    struct sw_map has_member; /* by key_of() */
    struct sw_map has_link;   /* by the address of its home, or else of its users */
};

static void group_fini(struct group *g)
{
    sw_free(g->links);
    sw_free(g->members.v);
    sw_map_fini(&g->has_member);
    sw_map_fini(&g->has_link);
}

static void version_fini(struct version *w)
{
    struct users *u;

    for (size_t it = 0; (u = sw_map_next(&w->users, &it)) != NULL; sw_free(u))
        sw_free(u->slots.v);
    sw_map_fini(&w->users);
}

static void members_add(struct members *l, struct member m)
{
    if ((l->n & (l->n + 1)) == 0)
        sw_array_grow(l->v, l->n, l->n + 1);
    l->v[l->n++] = m;
}

/* Return: NULL if @s has no homes. */
static const Swarm__V1__ServiceSpec *spec_of(const struct version *w, const struct check_service *s)
{
    const Swarm__V1__ServiceSpec *spec = !w->is_before       ? s->spec
                                         : s->stored != NULL ? s->stored->s->spec
                                                             : NULL;

    return spec != NULL && volume_policy_follows(spec) ? spec : NULL;
}

static const char *name_of(const struct member *m)
{
    return m->spec->annotations->name;
}

static uint64_t key_of(const struct check_cluster *k, const struct member *m)
{
    return (uint64_t)(m->service - k->services) * (CHECK_SLOTS_MAX + 1) + m->slot;
}

static void data_of(const struct view *v, const struct member *m, struct local_volumes *out)
{
    const Swarm__V1__ContainerSpec *c = m->spec->task->container;
    const char *id = m->service->stored != NULL ? m->service->stored->o->id : NULL;

    local_data_of_slot(v, m->spec, id, m->slot, out);
    /* A replicated volume has no home, but only one node can mount it. */
    for (size_t i = 0; i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        char *name = c->mounts[i]->replicated
                         ? replicated_mount_name(c->mounts[i], m->spec->annotations, id, m->slot)
                         : NULL;

        if (name == NULL)
            continue;
        pb_add(&out->n, &out->names, name);
        sw_array_grow(out->flags, out->n, 0);
        out->flags[out->n - 1] = LOCAL_WRITABLE;
    }
}

/* Return: false if @m has no data. */
static bool index_slot(struct version *w, const struct member *m)
{
    SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

    data_of(w->k->view, m, &data);
    for (size_t i = 0; i < data.n; i++) {
        struct users *u = sw_strmap_get(&w->users, data.names[i]);

        if (u == NULL) {
            u = sw_calloc(1, sizeof(*u) + strlen(data.names[i]) + 1);
            sw_strmap_set(&w->users, strcpy(u->name, data.names[i]), u);
        }
        members_add(&u->slots, *m);
        u->has_writer |= (data.flags[i] & LOCAL_WRITABLE) != 0;
    }
    return data.n > 0;
}

/* Return: NULL if no slot that is examined has @name. */
static const struct users *users_of(struct version *w, const char *name)
{
    const size_t n = w->users.len == 0 ? w->k->n : 0;

    for (const struct check_service *s = w->k->services; s < w->k->services + n; s++) {
        struct member m = { .service = s, .spec = spec_of(w, s) };

        if (m.spec == NULL)
            continue;
        for (m.slot = check_first_slot(m.spec);
             m.slot <= check_last_slot(m.spec) && index_slot(w, &m);)
            m.slot++;
    }
    return sw_strmap_get(&w->users, name);
}

/* ---- the group ------------------------------------------------------------------------------- */

struct constraints {
    const struct view *view;
    const Swarm__V1__TaskSpec *task;
};

static bool constraints_allow(const void *arg, uint64_t node)
{
    const struct constraints *c = arg;

    return volume_drain_allows(c->task, view_node_msg(view_node(c->view, node)));
}

/* True if a copy that is no home has data, as after "volume use --empty". */
static bool has_former_data(const Swarm__V1__Volume *record)
{
    for (size_t i = 0; i < record->n_copies; i++) {
        if (record->copies[i]->n_users == 0 && record->copies[i]->has_data)
            return true;
    }
    return false;
}

/* Sets @home to the one that @m has or will join, or to NULL if the first task creates it.
 * Return: false if @m need not share a home of @name. */
static bool find_home(const struct group *g, const struct member *m, const struct users *u,
                      const Swarm__V1__VolumeCopy **home)
{
    const struct view *v = g->k->view;
    const Swarm__V1__Volume *record = volume_record(v, u->name);
    const struct volume_node_filter allowed = { constraints_allow,
                                                &(struct constraints){ v, m->spec->task } };
    const bool spreads = volume_policy_spreads(m->spec);

    /* Of replicas that are spread, only one joins another service. */
    *home = spreads && m->slot != check_first_slot(m->spec)
                ? volume_copy_of(record, (struct volume_slot){ name_of(m), m->slot })
                : volume_home_among(record, m->spec, m->slot, &allowed);
    /* A folder that its tasks have left unchanged is usually a configuration file, unless it has replaced one with data. */
    if (*home != NULL)
        return !folder_is_name(u->name) ||
               (((*home)->has_data || has_former_data(record)) &&
                !folder_is_exempt(view_node(v, (*home)->node), u->name));
    return !spreads && u->has_writer && (g->with_new_folders || !folder_is_name(u->name));
}

static void add_member(struct group *g, struct member m, const char *shared)
{
    if (sw_map_get(&g->has_member, key_of(g->k, &m)) != NULL)
        return;
    sw_map_set(&g->has_member, key_of(g->k, &m), g);
    m.shared = shared;
    members_add(&g->members, m);
}

/* True if a node has the volume @name with options such as those of NFS. Each node can then have the same files. */
static bool is_network_storage(const struct view *v, const char *name)
{
    view_each_node(node, v)
    {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, name);

        if (there != NULL && there->mounted)
            return true;
    }
    return false;
}

/* Adds the volume of @u that the member @first has, and the slots that share it. */
static void add_link(struct group *g, size_t first, const struct users *u)
{
    const struct view *v = g->k->view;
    struct link link = { .name = u->name, .first = first };
    const Swarm__V1__VolumeCopy *home;
    size_t n_users = 0;
    uintptr_t key;

    if (!find_home(g, &g->members.v[first], u, &link.home))
        return;
    key = link.home != NULL ? (uintptr_t)link.home : (uintptr_t)u;
    if (sw_map_get(&g->has_link, key) != NULL)
        return;
    sw_map_set(&g->has_link, key, g);
    if (link.home == NULL && u->slots.n > 1 && is_network_storage(v, u->name))
        return;
    link.is_tied = check_is_tied_home(v, link.home);
    for (const struct member *m = u->slots.v; m < u->slots.v + u->slots.n; m++) {
        if (!find_home(g, m, u, &home) || home != link.home)
            continue;
        /* The new constraints of a user move the volume, as a drain does. */
        if (!g->version->is_before && link.is_tied && home != NULL &&
            volume_users_find(home->users, home->n_users, name_of(m)) != NULL &&
            !volume_drain_allows(m->spec->task, view_node(v, home->node)->n))
            link.is_tied = false;
        add_member(g, *m, u->name);
        n_users++;
    }
    link.is_common = n_users > 1;
    if (link.is_common && g->members.v[first].shared == NULL)
        g->members.v[first].shared = u->name;
    sw_array_grow(g->links, g->n_links, 1);
    g->links[g->n_links++] = link;
}

static void find_group(struct group *g, const struct check_service *s, uint64_t slot)
{
    const Swarm__V1__ServiceSpec *spec = spec_of(g->version, s);

    if (spec != NULL)
        add_member(g, (struct member){ .service = s, .spec = spec, .slot = slot }, NULL);
    for (size_t i = 0; i < g->members.n; i++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

        data_of(g->k->view, &g->members.v[i], &data);
        for (size_t n = 0; n < data.n && n < CHECK_MOUNTS_MAX; n++) {
            const struct users *u = users_of(g->version, data.names[n]);

            if (u != NULL)
                add_link(g, i, u);
        }
    }
}

void check_group_find(const struct check_cluster *k, const char *volume, struct check_group *out)
{
    SW_CLEANUP(version_fini) struct version after = { .k = k };
    SW_CLEANUP(group_fini) struct group g = { .k = k, .version = &after };
    const struct users *u = users_of(&after, volume);

    /* An import connects the readers of a volume as a writer does. */
    for (size_t i = 0; i < k->deploy->n_imports; i++) {
        struct users *imported = sw_strmap_get(&after.users, k->deploy->imports[i].volume);

        if (imported != NULL)
            imported->has_writer = true;
    }
    for (size_t i = 0; u != NULL && i < u->slots.n; i++) {
        if (!volume_policy_spreads(u->slots.v[i].spec) || mode_replicas(u->slots.v[i].spec) <= 1)
            add_member(&g, u->slots.v[i], volume);
    }
    if (g.members.n > 0)
        find_group(&g, g.members.v->service, g.members.v->slot);
    out->specs = sw_calloc(g.members.n + 1, sizeof(void *));
    for (; out->n < g.members.n; out->n++) {
        SW_CLEANUP(local_volumes_fini) struct local_volumes data = { 0 };

        out->specs[out->n] = g.members.v[out->n].spec;
        data_of(k->view, &g.members.v[out->n], &data);
        for (size_t i = 0; i < data.n; i++)
            sw_strs_insert(&out->volumes, data.names[i]);
    }
    for (size_t i = 0; out->tied == NULL && i < g.n_links; i++) {
        if (g.links[i].is_tied) {
            out->tied = sw_strdup(g.links[i].name);
            out->home = g.links[i].home->node;
        }
    }
}

void check_group_fini(struct check_group *g)
{
    sw_free(g->specs);
    sw_strs_fini(&g->volumes);
    sw_free(g->tied);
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
    for (struct member *m = g->members.v; m < g->members.v + g->members.n; m++) {
        if ((m != g->members.v && m->service == m[-1].service) || m->constraints == HAS_NO_NODE ||
            volume_drain_allows(m->spec->task, node->n) || may_change_next(g, m))
            continue;
        if (m->constraints == NOT_ASKED)
            m->constraints =
                check_node_for(g->k->view, m->spec, 0) != NULL ? HAS_NODE : HAS_NO_NODE;
        if (m->constraints == HAS_NODE)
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
    view_each_node(node, g->k->view)
    {
        if (best != NULL || excluder_of(g, node) == NULL)
            return best != NULL ? best : node;
    }
    return NULL;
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

/* Adds to @labels those that the constraints of @m require, and that are not set. */
static void add_required_labels(Swarm__V1__Annotations *labels, const struct member *m)
{
    static const char prefix[] = "node.labels.";
    const Swarm__V1__Placement *p = m->spec->task->placement;
    const size_t skip = sizeof(prefix) - 1;

    for (size_t i = 0; p != NULL && i < p->n_constraints; i++) {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__Label *label = pb_new(&swarm__v1__label__descriptor);
        struct sw_constraint c;
        struct sw_err ignored;

        if (sw_constraint_split(p->constraints[i], &c, &ignored) < 0 || !c.equal ||
            c.key_len <= skip || strncasecmp(c.key, prefix, skip) != 0)
            continue;
        label->key = sw_strndup(c.key + skip, c.key_len - skip);
        label->value = sw_strndup(c.value, c.value_len);
        if (view_label(labels, label->key) == NULL && check_is_plain(label->key) &&
            check_is_plain(label->value))
            pb_add(&labels->n_labels, &labels->labels, sw_steal(label));
    }
}

/* Return: the options of "node update" with which @node suits @g, for sw_free(). NULL if no labels do that, or if they
 * would take another service off the node or start a global one there. */
static char *labels_for(const struct group *g, const struct view_node *node)
{
    const Swarm__V1__Annotations none = SWARM__V1__ANNOTATIONS__INIT;
    const Swarm__V1__Annotations *was =
        node->n->spec->annotations != NULL ? node->n->spec->annotations : &none;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Annotations *labels = pb_clone(was);
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    Swarm__V1__NodeSpec spec = *node->n->spec;
    Swarm__V1__Node next = *node->n;

    spec.annotations = labels;
    next.spec = &spec;
    for (const struct member *m = g->members.v; m < g->members.v + g->members.n; m++) {
        add_required_labels(labels, m);
        if (volume_node_is_down(node) || node_is_drained(node->n) ||
            !volume_drain_allows(m->spec->task, &next))
            return NULL;
    }
    for (const struct check_service *s = g->k->services; s < g->k->services + g->k->n; s++) {
        const bool is_allowed = volume_drain_allows(s->spec->task, node->n);

        if (is_allowed != volume_drain_allows(s->spec->task, &next) &&
            (is_allowed || mode_is_global(s->spec)))
            return NULL;
    }
    for (size_t i = was->n_labels; i < labels->n_labels; i++)
        sw_buf_printf(&options, " --label-add %s=%s", labels->labels[i]->key,
                      labels->labels[i]->value);
    return sw_strdup(sw_buf_str(&options));
}

/* Return: the node with the data of @g, or else one that the constraints of a member allow. The services that
 * exclude it are told to change, so one that the deploy leaves as it is comes first. */
static const struct view_node *main_node(const struct group *g)
{
    const struct view *v = g->k->view;
    const struct view_node *any =
        view_as_node(sw_list_entry(view_list(v, VIEW_NODE)->next, struct view_object, link));

    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, l->name);

        if (check_is_tied_home(v, l->home))
            return view_node(v, l->home->node);
        if (replicated != NULL && view_node(v, replicated->config->primary) != NULL)
            return view_node(v, replicated->config->primary);
    }
    for (const struct member *m = g->members.v; m < g->members.v + g->members.n; m++) {
        const struct view_node *node =
            !m->service->is_examined ? check_node_for(v, m->spec, 0) : NULL;

        if (node != NULL)
            return node;
    }
    return check_node_for(v, excluder_of(g, any)->spec, 0);
}

/* Return: the next constraint of @m, from the index *@i, that @node does not meet; or NULL. */
static const char *next_unmet(const struct group *g, const struct member *m,
                              const struct view_node *node, size_t *i)
{
    const Swarm__V1__Placement *p = m->spec->task->placement;
    Swarm__V1__Placement one = SWARM__V1__PLACEMENT__INIT;
    Swarm__V1__TaskSpec task = SWARM__V1__TASK_SPEC__INIT;

    for (const struct member *earlier = g->members.v; earlier < m; earlier++) {
        if (earlier->service == m->service)
            return NULL;
    }
    task.placement = &one;
    one.n_constraints = 1;
    while (p != NULL && *i < p->n_constraints) {
        one.constraints = &p->constraints[(*i)++];
        if (!volume_drain_allows(&task, node->n))
            return one.constraints[0];
    }
    return NULL;
}

/* True if the constraints of @m come from the file or the command that is being refused. */
static bool is_requested(const struct group *g, const struct member *m)
{
    const char *stack = view_label(g->members.v[0].spec->annotations, SW_LABEL_STACK);
    const char *its_stack = view_label(m->spec->annotations, SW_LABEL_STACK);

    return m->service->refusals != NULL ||
           (stack != NULL && its_stack != NULL && strcmp(stack, its_stack) == 0);
}

/* Return: the commands with which the request passes as it is, because other services give up their constraints and
 * bring the data to @node; for sw_free(). NULL if there are none. */
static char *commands_for(const struct group *g, const struct view_node *node)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const struct view *v = g->k->view;
    const struct link *away = NULL;
    const char *unmet;

    if (volume_node_is_down(node) || node_is_drained(node->n))
        return NULL;
    for (const struct member *m = g->members.v; m < g->members.v + g->members.n; m++) {
        size_t i = 0;

        if ((unmet = next_unmet(g, m, node, &i)) == NULL)
            continue;
        if (is_requested(g, m))
            return NULL;
        sw_buf_printf(&text, "%sswarm service update --detach", text.len > 0 ? " && " : "");
        for (; unmet != NULL; unmet = next_unmet(g, m, node, &i)) {
            sw_buf_puts(&text, " --constraint-rm");
            check_put_word(&text, unmet);
        }
        sw_buf_printf(&text, " %s", name_of(m));
    }
    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        if (!check_is_tied_home(v, l->home) || l->home->node == node->o->key)
            continue;
        if (folder_is_name(l->name))
            return NULL;
        away = away != NULL ? away : l; /* the move takes the others along */
    }
    if (away != NULL)
        sw_buf_printf(&text, " && swarm volume move %s/%s %s", check_node_word(v, away->home->node),
                      away->name, check_node_word(v, node->o->key));
    return sw_strdup(sw_buf_str(&text));
}

/* Appends the change after which all of @g can run on @node, and a command that makes it unnecessary. */
static void put_sharing(struct sw_buf *out, const struct group *g, const struct view_node *node)
{
    SW_CLEANUP(sw_free_ptr) char *labels = labels_for(g, node);
    const char *before = "\n  To share the data, remove";
    const char *unmet;

    for (const struct member *m = g->members.v; m < g->members.v + g->members.n; m++) {
        for (size_t i = 0; (unmet = next_unmet(g, m, node, &i)) != NULL; before = ", and")
            sw_buf_printf(out, "%s the constraint \"%s\" of service %s", before, unmet, name_of(m));
    }
    if (labels != NULL) {
        sw_buf_printf(out, ". If %s suits them all, you can instead run: swarm node update%s %s",
                      view_node_name(node), labels, check_node_word(g->k->view, node->o->key));
        return;
    }
    view_each_node(other, g->k->view)
    {
        SW_CLEANUP(sw_free_ptr) char *commands = commands_for(g, other);

        if (commands == NULL)
            continue;
        sw_buf_printf(out, ". If %s suits them all, you can instead run: %s", view_node_name(other),
                      commands);
        return;
    }
}

static char *describe_constraints(const struct group *g)
{
    const struct link *link = common_link(g);
    const struct view_node *node = main_node(g);
    const struct member *apart = excluder_of(g, node);
    const Swarm__V1__ContainerSpec *c = apart->spec->task->container;
    SW_CLEANUP(sw_free_ptr) char *place = sw_asprintf("for service %s", name_of(apart));
    SW_CLEANUP(sw_strs_fini) struct sw_strs seen = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const Swarm__V1__Mount *mount = NULL;

    for (const struct member *m = g->members.v; m < g->members.v + g->members.n && seen.n < 8;
         m++) {
        if (m->spec->task->placement == NULL || m->spec->task->placement->n_constraints == 0 ||
            sw_strs_has(&seen, name_of(m)))
            continue;
        sw_buf_printf(&text, "%s%s", seen.n > 0 ? ", " : "services ", name_of(m));
        sw_strs_add(&seen, name_of(m));
    }
    sw_buf_printf(&text,
                  " must run on one node because of %s %s, but no node meets all their constraints",
                  folder_noun(link->name), link->name);
    put_sharing(&text, g, node);
    for (size_t i = 0; apart->shared != NULL && i < c->n_mounts; i++) {
        if (strcmp(c->mounts[i]->source, apart->shared) == 0)
            mount = c->mounts[i];
    }
    if (mount != NULL)
        check_put_own_volume(&text, g->k->view, apart->service, mount, mount->source, place);
    else /* its name is made from a template */
        sw_buf_printf(&text, "\n  To start empty, replace the mount of %s with a new one %s",
                      apart->shared != NULL ? apart->shared : link->name, place);
    return sw_strdup(sw_buf_str(&text));
}

/* A move takes all the data that the services have now. Return: a written folder that prevents that of @away, although the
 * deploy drops it; for sw_free(). NULL if there is none. */
static char *folder_beside(const struct group *g, const struct link *away)
{
    const struct view *v = g->k->view;

    for (size_t i = 0; i < away->home->n_users; i++) {
        const Swarm__V1__VolumeUser *user = away->home->users[i];
        const struct view_service *s = view_service_by_name(v, user->service);
        SW_CLEANUP(local_volumes_fini) struct local_volumes has = {};

        if (s == nullptr || user->n_slots == 0)
            continue;
        local_data_of_slot(v, s->s->spec, s->o->id, user->slots[0], &has);
        for (size_t k = 0; local_volumes_has(&has, away->name) && k < has.n; k++) {
            const Swarm__V1__VolumeCopy *home =
                volume_copy_of(volume_record(v, has.names[k]),
                               (struct volume_slot){ user->service, user->slots[0] });

            if (folder_is_name(has.names[k]) && home != nullptr && home->has_data)
                return sw_strdup(has.names[k]);
        }
    }
    return nullptr;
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
    const char *name = check_is_plain(away->name) ? away->name : "/PATH";
    SW_CLEANUP(sw_free_ptr) char *folder = folder_beside(g, away);
    struct sw_err why;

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
                      name_of(&g->members.v[away->first]), to, to, name);
    else if (folder != nullptr)
        sw_buf_printf(
            &text,
            "\n  To continue with the data, first deploy only the removal of the folder %s, "
            "and run: swarm volume move %s/%s %s",
            folder, from, away->name, to);
    else if (volume_move_has_conflict(v, view_node(v, away->home->node), away->name, node, &why))
        sw_buf_printf(&text,
                      "\n  To continue with the data, first remove what is in the way (%s), and "
                      "run: swarm volume move %s/%s %s",
                      why.msg, from, away->name, to);
    else
        sw_buf_printf(&text, "\n  To continue with the data, run: swarm volume move %s/%s %s", from,
                      away->name, to);
    sw_buf_printf(
        &text,
        "\n  To start empty, and keep that data unused on %s, run: swarm volume use --empty %s/%s",
        from, to, name);
    if (cause->is_common && !cause->is_tied && excluder == NULL)
        sw_buf_printf(&text, "\n  If no task writes to %s, mount it read-only.", cause->name);
    return sw_strdup(sw_buf_str(&text));
}

/* Return: true if no node suits @g. Then @why, unless it is NULL, gets the reason, for sw_free(). */
static bool has_conflict(const struct group *g, char **why)
{
    const struct view_node *node;

    if (g->n_links == 0 || view_count(g->k->view, VIEW_NODE) == 0)
        return false;
    node = choose_node(g);
    /* Services that constraints keep apart each get their own folder. */
    if (node == NULL && !g->with_new_folders && why != NULL)
        *why = describe_constraints(g);
    if (node == NULL)
        return !g->with_new_folders;
    for (const struct link *l = g->links; l < g->links + g->n_links; l++) {
        if (!l->is_tied || l->home->node == node->o->key)
            continue;
        if (why != NULL)
            *why = describe_move(g, l, node);
        return true;
    }
    return false;
}

/* ---- the deploy ------------------------------------------------------------------------------ */

struct pass {
    struct version before, after;
    bool with_new_folders;
    bool has_refused;
    struct sw_map done; /* the slots of the groups that have been judged */
};

static void check_slot(struct pass *p, const struct member *m)
{
    const struct check_cluster *k = p->after.k;
    SW_CLEANUP(group_fini)
    struct group g = { k, &p->after, .with_new_folders = p->with_new_folders };
    SW_CLEANUP(group_fini)
    struct group before = { k, &p->before, .with_new_folders = p->with_new_folders };
    SW_CLEANUP(sw_free_ptr) char *why = NULL;

    if (sw_map_get(&p->done, key_of(k, m)) != NULL)
        return;
    find_group(&g, m->service, m->slot);
    for (size_t i = 0; i < g.members.n; i++)
        sw_map_set(&p->done, key_of(k, &g.members.v[i]), p);
    if (!has_conflict(&g, &why))
        return;
    /* A service that cannot be placed already must remain editable. */
    find_group(&before, m->service, m->slot);
    if (has_conflict(&before, NULL))
        return;
    check_refuse(m->service, sw_steal(why));
    p->has_refused = true;
}

static void check_services(struct pass *p)
{
    const struct check_cluster *k = p->after.k;

    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        for (uint64_t slot = check_first_slot(s->spec);
             s->is_examined && slot <= check_last_slot(s->spec); slot++)
            check_slot(p, &(struct member){ .service = s, .slot = slot });
    }
    sw_map_fini(&p->done);
}

void refuse_apart(const struct check_cluster *k)
{
    struct pass p = { .before = { .k = k, .is_before = true }, .after = { .k = k } };

    check_services(&p);
    p.with_new_folders = true;
    if (!p.has_refused)
        check_services(&p);
    version_fini(&p.before);
    version_fini(&p.after);
}
