/* SPDX-License-Identifier: Apache-2.0
 * copy.c - pair the volumes and generated secrets of two stacks, and refuse to replace what is no copy.
 *
 * Two volumes have the same role if their names differ only in the stack. Otherwise the service and the target of
 * their mounts decide. */
#include "manager/storage/check/copy.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/map.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "manager/storage/check/parts.h"
#include "manager/view/each.h"
#include "manager/view/predicates.h"
#include "manager/view/revision.h"
#include "manager/view/stack/stack.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/project.h"
#include "manager/volume/replicated/record.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

struct use { /* of a volume or folder by a service; only @name is owned */
    char *name;
    const Swarm__V1__ServiceSpec *spec;
    const Swarm__V1__Mount *mount; /* NULL for a VOLUME of the image */
    const char *target;
    uint64_t slot;
};

struct uses {
    struct use **v;
    size_t n;
    struct sw_map by_name; /* the first use of each */
};

struct planner {
    struct data_copy *c;
    const struct view *view;
    struct data_deploy deploy;
    struct check_cluster k;         /* with the VOLUMEs of the source's images as mounts */
    Swarm__V1__ServiceSpec **specs; /* owned; one for each service of the deploy */
    struct uses source, wanted;     /* the latter: of the deploy */
    struct uses deployed, foreign;  /* of the stored services of the target, and of all others */
    struct sw_map paired;           /* the names of wanted volumes that have a counterpart */
    struct sw_map copied;           /* the names of the source's */
    struct sw_map unknown; /* those of the source's VOLUMEs that the target's image may lack */
    bool has_source, has_target;
};

static void uses_fini(struct uses *u)
{
    for (size_t i = 0; i < u->n; i++) {
        sw_free(u->v[i]->name);
        sw_free(u->v[i]);
    }
    sw_free(u->v);
    sw_map_fini(&u->by_name);
}

static void planner_fini(struct planner *p)
{
    for (size_t i = 0; i < p->deploy.n_specs; i++)
        pb_free(p->specs[i]);
    sw_free(p->specs);
    sw_free(p->k.services);
    sw_free(p->deploy.imports);
    uses_fini(&p->source);
    uses_fini(&p->wanted);
    uses_fini(&p->deployed);
    uses_fini(&p->foreign);
    sw_map_fini(&p->paired);
    sw_map_fini(&p->copied);
    sw_map_fini(&p->unknown);
}

void data_copy_fini(struct data_copy *c)
{
    for (size_t i = 0; i < c->n_volumes; i++) {
        sw_free(c->volumes[i].from);
        sw_free(c->volumes[i].to);
        pb_free(c->volumes[i].mount);
    }
    sw_free(c->volumes);
    sw_strs_fini(&c->refusals);
    sw_strs_fini(&c->omitted);
    sw_strs_fini(&c->from_volumes);
    sw_strs_fini(&c->to_volumes);
    sw_strs_fini(&c->from_secrets);
    sw_strs_fini(&c->to_secrets);
    sw_strs_fini(&c->image_services);
    sw_strs_fini(&c->image_paths);
}

/* @text is owned. */
static void add_once(struct sw_strs *to, char *text)
{
    if (sw_strs_has(to, text))
        sw_free(text);
    else
        sw_strs_take(to, text);
}

#define refuse(p, ...) add_once(&(p)->c->refusals, sw_asprintf(__VA_ARGS__))
#define omit(p, ...)   add_once(&(p)->c->omitted, sw_asprintf(__VA_ARGS__))

/* ---- the volumes of both stacks -------------------------------------------------------------- */

static const struct use *find_use(const struct uses *all, const char *name)
{
    return sw_strmap_get(&all->by_name, name);
}

static void add_uses_at(struct uses *all, const struct view *v, const struct check_service *s,
                        const Swarm__V1__Mount *m, const char *target)
{
    for (uint64_t slot = check_first_slot(s->spec); slot <= check_last_slot(s->spec); slot++) {
        char *name = check_name_at(v, s, m, target, slot);
        struct use *u;

        if (name == NULL || (slot > check_first_slot(s->spec) && find_use(all, name) != NULL)) {
            sw_free(name);
            return;
        }
        u = sw_malloc(sizeof(*u));
        *u = (struct use){ name, s->spec, m, target, slot };
        pb_add(&all->n, &all->v, u);
        if (find_use(all, name) == NULL)
            sw_strmap_set(&all->by_name, name, u);
    }
}

static void add_uses(struct uses *all, const struct view *v, const struct check_service *s)
{
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;
    SW_CLEANUP(sw_free_ptr) char *key = local_volume_paths_name(s->spec->annotations->name);
    const Swarm__V1__Volume *paths = volume_record(v, key);

    for (size_t i = 0; i < c->n_mounts; i++)
        add_uses_at(all, v, s, c->mounts[i], c->mounts[i]->target);
    for (size_t i = 0; paths != NULL && i < paths->n_image_volumes; i++) {
        if (source_mount_at(s->spec, paths->image_volumes[i]) == NULL)
            add_uses_at(all, v, s, NULL, paths->image_volumes[i]);
    }
}

static bool is_of_stack(const Swarm__V1__ServiceSpec *spec, const char *stack)
{
    const char *its = stack_name_of(spec->annotations);

    return its != NULL && strcmp(its, stack) == 0;
}

static void read_stored(struct planner *p)
{
    view_each_service(stored, p->view)
    {
        const struct check_service s = { .spec = stored->s->spec, .stored = stored };
        const bool is_target = is_of_stack(s.spec, p->c->target);

        p->has_target |= is_target;
        add_uses(is_target ? &p->deployed : &p->foreign, p->view, &s);
        if (!is_of_stack(s.spec, p->c->source))
            continue;
        p->has_source = true;
        add_uses(&p->source, p->view, &s);
        for (size_t i = 0; i < s.spec->task->container->n_mounts; i++) {
            const Swarm__V1__Mount *m = s.spec->task->container->mounts[i];

            if (data_mount_kind(m) == DATA_MOUNT_EXTERNAL && !m->read_only)
                omit(p, "volume %s is not stored on a node", m->source);
        }
    }
}

/* Return: @name with the target in place of the source, for sw_free(); "" if it does not begin with the source. */
static char *name_in_target(const struct data_copy *c, const char *name)
{
    const size_t n = strlen(c->source);

    if (strncmp(name, c->source, n) != 0 || (name[n] != '_' && name[n] != '.'))
        return sw_strdup("");
    return sw_asprintf("%s%s", c->target, name + n);
}

static bool is_slot_volume(const struct use *u)
{
    SW_CLEANUP(sw_free_ptr)
    char *name = sw_slot_volume_name(u->spec->annotations->name, u->target, u->slot);

    return strcmp(name, u->name) == 0;
}

/* An image without a digest is yet to be built, and the plan is made again after that. */
static bool is_other_image(const char *image, const char *source)
{
    const char *digest = strchr(image, '@');
    const size_t len = strcspn(source, "@");

    return digest != NULL && ((size_t)(digest - image) != len || strncmp(image, source, len) != 0);
}

/* The cluster learns of an image's VOLUME from a first task, which the target may not have had. */
static void add_image_volume(struct planner *p, const struct use *from)
{
    SW_CLEANUP(sw_free_ptr) char *service = name_in_target(p->c, from->spec->annotations->name);
    const bool applies = is_slot_volume(from);

    for (size_t i = 0; applies && i < p->deploy.n_specs; i++) {
        Swarm__V1__ContainerSpec *c = p->specs[i]->task->container;
        enum data_copy_declared declared;
        Swarm__V1__Mount *m;

        if (strcmp(p->specs[i]->annotations->name, service) != 0 ||
            source_mount_at(p->specs[i], from->target) != NULL)
            continue;
        declared = p->c->image_has(p->c->arg, service, from->target);
        if (declared == DATA_COPY_UNDECLARED)
            continue;
        if (declared == DATA_COPY_UNKNOWN &&
            is_other_image(c->image, from->spec->task->container->image)) {
            sw_strmap_set(&p->unknown, from->name, p);
            continue;
        }
        m = pb_new(&swarm__v1__mount__descriptor);
        m->type = SWARM__V1__MOUNT__TYPE__VOLUME;
        pb_set_string(&m->target, from->target);
        pb_add(&c->n_mounts, &c->mounts, m);
        sw_strs_add(&p->c->image_services, service);
        sw_strs_add(&p->c->image_paths, from->target);
    }
}

static void read_wanted(struct planner *p, const struct check_cluster *k)
{
    p->specs = sw_calloc(p->deploy.n_specs + 1, sizeof(void *));
    p->k = (struct check_cluster){ &p->deploy, p->view, sw_calloc(k->n + 1, sizeof(*k->services)),
                                   k->n };
    memcpy(p->k.services, k->services, k->n * sizeof(*k->services));
    for (size_t i = 0; i < p->deploy.n_specs; i++)
        p->k.services[i].spec = p->specs[i] = pb_clone(k->services[i].spec);
    for (size_t i = 0; i < p->source.n; i++)
        add_image_volume(p, p->source.v[i]);
    for (size_t i = 0; i < p->deploy.n_specs; i++)
        add_uses(&p->wanted, p->view, &p->k.services[i]);
}

static const char *subpath_of(const struct use *u)
{
    return u->mount != NULL ? u->mount->volume_subpath : "";
}

static const struct use *counterpart_of(const struct planner *p, const struct use *from)
{
    SW_CLEANUP(sw_free_ptr) char *name = name_in_target(p->c, from->name);
    SW_CLEANUP(sw_free_ptr) char *service = name_in_target(p->c, from->spec->annotations->name);
    const struct use *to = find_use(&p->wanted, name);

    for (size_t i = 0; to == NULL && i < p->wanted.n; i++) {
        const struct use *u = p->wanted.v[i];

        if (strcmp(u->spec->annotations->name, service) == 0 && u->slot == from->slot &&
            sw_container_path_equal(u->target, from->target) && !folder_is_name(u->name) &&
            strcmp(subpath_of(u), subpath_of(from)) == 0)
            to = u;
    }
    /* The cluster also remembers the VOLUMEs of a service's earlier images. */
    if (to != NULL && to->mount == NULL &&
        p->c->image_has(p->c->arg, to->spec->annotations->name, to->target) == DATA_COPY_UNDECLARED)
        return NULL;
    return to;
}

/* ---- what may be replaced -------------------------------------------------------------------- */

static void check_stacks(struct planner *p)
{
    const struct data_copy *c = p->c;
    const Swarm__V1__Stack *s = stack_find(p->view, c->target);
    const Swarm__V1__Stack *source = stack_find(p->view, c->source);
    const char *origin = s != NULL ? s->data_from : "";

    p->has_target |= s != NULL && s->target != 0;
    if (strcmp(c->source, c->target) == 0)
        refuse(
            p,
            "--data-from %s names the stack that is being deployed\n  Name the other stack last, "
            "as in: swarm deploy --data-from %s staging",
            c->source, c->source);
    else if (!p->has_source && !c->is_filled)
        refuse(p, "--data-from: there is no stack %s", c->source);
    /* The copy may have become production, so the other order is not recommended. */
    else if (p->has_target && source != NULL && strcmp(source->data_from, c->target) == 0 &&
             strcmp(origin, c->source) != 0)
        refuse(p,
               "stack %s was not created as a copy of %s, so its data is not replaced\n"
               "  Give the copy a new name. The other order of the names would replace the data of "
               "%s.",
               c->target, c->source, c->source);
    else if (p->has_target && strcmp(origin, c->source) != 0)
        refuse(p,
               "stack %s was not created as a copy of %s, so its data is not replaced\n"
               "  Give the copy a new name.",
               c->target, c->source);
}

/* Return: why a copy must not write to the volume of @u, or NULL. */
static const char *why_not_own(const struct planner *p, const struct use *u)
{
    const char *stack = is_slot_volume(u) ? p->c->target : check_stack_of_mount(u->mount);

    if (find_use(&p->foreign, u->name) != NULL)
        return "a service outside the stack mounts it";
    return stack == NULL || strcmp(stack, p->c->target) != 0 ? "it is external" : NULL;
}

/* Return: a node on which @name has data that is more than an unused import; or NULL. */
static const struct view_node *node_with_used_data(const struct view *v, const char *name)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, name);

    if (replicated != NULL)
        return view_node(v, replicated->config->primary);
    view_each_node(node, v)
    {
        if (check_has_data_on(v, node, name) &&
            !source_is_unused_import(v, node, local_volume_on(node, name)))
            return node;
    }
    return NULL;
}

/* A removed stack is not known to have been a copy, and neither is a volume that a copy begins to mount. */
static void refuse_left_data(struct planner *p, const struct use *u)
{
    const struct view_node *node = node_with_used_data(p->view, u->name);
    const bool is_local = replicated_volume_find(p->view, u->name) == NULL;

    if (node == NULL || find_use(&p->deployed, u->name) != NULL ||
        (p->has_target && sw_strmap_get(&p->paired, u->name) == NULL))
        return;
    refuse(p,
           "volume %s has data on %s that no service of stack %s uses, so it is not replaced\n"
           "  To continue with that data, deploy without --data-from.\n"
           "  To delete it, run: swarm volume rm %s%s%s",
           u->name, view_node_name(node), p->c->target,
           is_local ? check_node_word(p->view, node->o->key) : "", is_local ? "/" : "", u->name);
}

/* ---- the nodes ------------------------------------------------------------------------------- */

enum home { HOME_NONE, HOME_ONE, HOME_SEVERAL, HOME_UNAVAILABLE };

/* Refuses the copy for HOME_UNAVAILABLE. @node is set for HOME_ONE. */
static enum home find_home(struct planner *p, const char *name, const struct view_node **node)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(p->view, name);
    const Swarm__V1__Volume *record = volume_record(p->view, name);
    uint64_t key = replicated != NULL ? replicated->config->primary : 0;

    if (replicated == NULL && !volume_has_current_copy(record))
        return HOME_NONE;
    if (replicated == NULL && volume_count_homes(record) > 1)
        return HOME_SEVERAL;
    for (size_t i = 0; replicated == NULL && i < record->n_copies; i++)
        key = record->copies[i]->n_users > 0 ? record->copies[i]->node : key;
    *node = view_node(p->view, key);
    if (*node != NULL && node_is_ready((*node)->n))
        return HOME_ONE;
    refuse(p, "volume %s is lost, or its node is not ready\n  See: swarm status", name);
    return HOME_UNAVAILABLE;
}

static bool has_home_with_data(const struct view *v, const struct use *u,
                               const struct view_node *node)
{
    if (replicated_volume_find(v, u->name) != NULL)
        return true;
    return node != NULL && local_volume_on(node, u->name) != NULL &&
           !volume_project_is_unwritten(v, u->spec->task, u->name);
}

static void add_volume(struct planner *p, const struct use *from, const struct use *to)
{
    struct data_copy *c = p->c;
    struct data_copy_volume v = { .is_replicated =
                                      replicated_volume_find(p->view, to->name) != NULL };
    const enum home source = find_home(p, from->name, &v.from_node);
    const enum home target = find_home(p, to->name, &v.to_node);

    if (source == HOME_SEVERAL || target == HOME_SEVERAL) {
        omit(p, "volume %s has a copy for each replica or node",
             source == HOME_SEVERAL ? from->name : to->name);
        return;
    }
    v.replaces = has_home_with_data(p->view, to, v.to_node);
    /* The files of the project need no copy, unless they are to replace data. */
    if (!has_home_with_data(p->view, from, v.from_node) &&
        !(v.replaces && local_volume_on(v.from_node, from->name) != NULL)) {
        if (v.replaces || !volume_is_of_project(from->spec->task, from->name))
            omit(p, "volume %s has no data yet", from->name);
        return;
    }
    v.from = sw_strdup(from->name);
    v.to = sw_strdup(to->name);
    v.mount = to->mount != NULL ? pb_clone(to->mount) : pb_new(&swarm__v1__mount__descriptor);
    sw_array_grow(c->volumes, c->n_volumes, 1);
    c->volumes[c->n_volumes++] = v;
    sw_strmap_set(&p->copied, from->name, p);
}

static void choose_node(struct planner *p, struct data_copy_volume *v)
{
    SW_CLEANUP(check_group_fini) struct check_group g = { 0 };
    struct data_import im = { .volume = v->to };
    char *why;

    check_group_find(&p->k, v->to, &g);
    for (const struct data_copy_volume *o = p->c->volumes; o < v && im.node == NULL; o++)
        im.node = sw_strs_has(&g.volumes, o->to) ? o->to_node : NULL;
    why = im.node == NULL ? check_choose_node(&p->k, &g, &im) : NULL;
    v->to_node = im.node;
    if (why != NULL)
        add_once(&p->c->refusals, why);
    else if (im.node == NULL)
        refuse(p, "volume %s has a copy for each replica or node, so it cannot be filled", v->to);
}

static void place_volumes(struct planner *p)
{
    struct data_copy *c = p->c;

    p->deploy.imports = sw_calloc(c->n_volumes + 1, sizeof(*p->deploy.imports));
    for (; p->deploy.n_imports < c->n_volumes; p->deploy.n_imports++)
        p->deploy.imports[p->deploy.n_imports].volume = c->volumes[p->deploy.n_imports].to;
    for (struct data_copy_volume *v = c->volumes; v < c->volumes + c->n_volumes; v++) {
        const Swarm__V1__NodeVolume *there;

        if (v->to_node == NULL)
            choose_node(p, v);
        there = local_volume_on(v->to_node, v->to);
        v->is_new = !v->is_replicated &&
                    (there == NULL || source_is_unused_import(p->view, v->to_node, there));
    }
}

/* ---- the pairs ------------------------------------------------------------------------------- */

static void pair_volume(struct planner *p, const struct use *from)
{
    const struct use *to = counterpart_of(p, from);
    const char *why = to != NULL ? why_not_own(p, to) : NULL;

    if (folder_is_name(from->name)) {
        if (volume_has_current_copy(volume_record(p->view, from->name)))
            omit(p, "%s is a directory of the host", from->name);
    } else if (to == NULL && sw_strmap_get(&p->unknown, from->name) != NULL) {
        omit(
            p,
            "volume %s, because this node does not know whether the other image has the VOLUME %s; "
            "pull that image first",
            from->name, from->target);
    } else if (to == NULL || (why == NULL && sw_strmap_get(&p->paired, to->name) != NULL)) {
        omit(p, "volume %s has no counterpart in stack %s", from->name, p->c->target);
    } else if (why != NULL) {
        omit(p, "volume %s is not written, because %s", to->name, why);
    } else {
        sw_strmap_set(&p->paired, to->name, p);
        sw_strs_add(&p->c->from_volumes, from->name);
        sw_strs_add(&p->c->to_volumes, to->name);
        if (!p->c->is_filled)
            add_volume(p, from, to);
    }
}

static const char *foreign_user_of(const struct planner *p, const char *secret)
{
    const struct view_object *o = view_by_name(p->view, VIEW_SECRET, secret);

    view_each_service(s, p->view)
    {
        if (o != NULL && !is_of_stack(s->s->spec, p->c->target) &&
            revision_ref_to(s->s->spec->task, o->key).number != 0)
            return s->s->spec->annotations->name;
    }
    return NULL;
}

static void pair_secret(struct planner *p, const char *from)
{
    const struct view_object *o = view_by_name(p->view, VIEW_SECRET, from);
    SW_CLEANUP(sw_free_ptr) char *to = name_in_target(p->c, from);
    struct data_copy *c = p->c;
    const char *user;

    if (o == NULL || ((const Swarm__V1__Secret *)o->msg)->spec->generator == NULL ||
        sw_strs_has(&c->from_secrets, from) || sw_strs_has(c->generated, from))
        return;
    if (!sw_strs_has(c->generated, to)) {
        omit(p, "secret %s has no generated counterpart in stack %s", from, c->target);
    } else if ((user = foreign_user_of(p, to)) != NULL) {
        omit(p, "secret %s is not written, because service %s uses it", to, user);
    } else {
        sw_strs_add(&c->from_secrets, from);
        sw_strs_add(&c->to_secrets, to);
    }
}

static void pair_secrets(struct planner *p)
{
    for (size_t i = 0; i < p->source.n; i++) {
        const struct use *u = p->source.v[i];
        const Swarm__V1__ContainerSpec *c = u->spec->task->container;

        /* A password in the data is that of its writer. */
        if (sw_strmap_get(&p->copied, u->name) == NULL || (u->mount != NULL && u->mount->read_only))
            continue;
        for (size_t k = 0; k < c->n_secrets; k++)
            pair_secret(p, c->secrets[k]->name);
    }
}

static void refuse_empty_copy(struct planner *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf omitted = SW_BUF_INIT;

    for (size_t i = 0; i < p->c->omitted.n; i++)
        sw_buf_printf(&omitted, "  Not copied: %s\n", p->c->omitted.v[i]);
    refuse(p, "stack %s has no data for the volumes of stack %s\n%s  Deploy without --data-from.",
           p->c->source, p->c->target, sw_buf_str(&omitted));
}

void plan_copy(const struct check_cluster *k)
{
    struct data_copy *c = k->deploy->copy;
    SW_CLEANUP(planner_fini) struct planner p = { .c = c, .view = k->view, .deploy = *k->deploy };

    p.deploy.imports = NULL;
    p.deploy.n_imports = 0;
    read_stored(&p);
    read_wanted(&p, k);
    check_stacks(&p);
    if (c->refusals.n > 0)
        return;
    for (size_t i = 0; i < p.source.n; i++) {
        if (find_use(&p.source, p.source.v[i]->name) == p.source.v[i])
            pair_volume(&p, p.source.v[i]);
    }
    for (size_t i = 0; i < p.wanted.n; i++) {
        const struct use *u = p.wanted.v[i];

        if (folder_is_name(u->name) || why_not_own(&p, u) != NULL)
            continue;
        refuse_left_data(&p, u);
        if (sw_strmap_get(&p.paired, u->name) == NULL)
            omit(&p, "volume %s has no counterpart in stack %s", u->name, c->source);
    }
    if (c->refusals.n > 0 || c->is_filled)
        return;
    if (c->n_volumes == 0)
        refuse_empty_copy(&p);
    place_volumes(&p);
    pair_secrets(&p);
}
