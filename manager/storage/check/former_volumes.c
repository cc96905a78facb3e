/* SPDX-License-Identifier: Apache-2.0
 * former_volumes.c - refuse a service that would start empty in place of existing data, usually because a name has
 * changed.
 *
 * The check depends only on the stored state, so a repeated request is refused too. Both remedies create the new
 * volume, which ends the refusal. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/rules/label.h"
#include "common/rules/name.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/project_files.h"
#include "common/rules/service/volume_name.h"
#include "common/template/service.h"
#include "manager/storage/check/parts.h"
#include "manager/view/each.h"
#include "manager/view/label/list.h"
#include "manager/view/predicates.h"
#include "manager/view/service_labels.h"
#include "manager/view/slot_mount.h"
#include "manager/volume/bound_volume.h"
#include "manager/volume/folder.h"
#include "manager/volume/node_mounts.h"
#include "manager/volume/policy.h"
#include "manager/volume/project.h"
#include "manager/volume/rename.h"
#include "manager/volume/replicated/record.h"
#include "proto/data_mount.h"
#include "proto/pb.h"

#define COMMAND_SLOTS_MAX 4 /* in one message; the next request is told of the others */

/* ---- names and their data -------------------------------------------------------------------- */

const Swarm__V1__Mount *check_mount_at(const Swarm__V1__ServiceSpec *spec, const char *target)
{
    const Swarm__V1__ContainerSpec *c = spec->task->container;

    for (size_t i = 0; i < c->n_mounts; i++) {
        if (sw_container_path_equal(c->mounts[i]->target, target))
            return c->mounts[i];
    }
    return NULL;
}

char *check_name_at(const struct check_service *s, const Swarm__V1__Mount *m, const char *target,
                    uint64_t slot)
{
    const struct sw_labels labels = service_labels(s->spec);
    const enum data_mount_kind kind = m != NULL ? data_mount_kind(m) : DATA_MOUNT_ANONYMOUS;
    const char *path = m != NULL ? folder_path(s->spec->annotations, m) : NULL;
    SW_CLEANUP(sw_free_ptr) char *name = NULL;
    char number[24], folder[FOLDER_NAME_BYTES];
    const struct sw_template values = { .service_id = s->stored != NULL ? s->stored->o->id : NULL,
                                        .service_name = s->spec->annotations->name,
                                        .task_slot = number,
                                        .labels = s->spec->annotations->labels,
                                        .n_labels = s->spec->annotations->n_labels };
    struct sw_err ignored;

    (void)snprintf(number, sizeof(number), "%" PRIu64, slot);
    if (sw_mount_use(&labels, target) == SW_MOUNT_DISPOSABLE)
        return NULL;
    if (kind == DATA_MOUNT_ANONYMOUS)
        return sw_slot_volume_applies(&labels, target) &&
                       (m == NULL || (!m->read_only && !volume_mount_is_of_project(m)))
                   ? sw_slot_volume_name(s->spec->annotations->name, target, slot)
                   : NULL;
    if ((path == NULL && kind != DATA_MOUNT_NAMED && kind != DATA_MOUNT_REPLICATED) ||
        sw_template_expand(path != NULL ? path : m->source, &values, &name, &ignored) != 0)
        return NULL;
    if (path != NULL)
        return sw_strdup(folder_name(name, folder));
    return sw_name_volume(name, &ignored) == 0 ? sw_steal(name) : NULL;
}

static bool mounts(const struct check_service *s, const char *name, uint64_t slot)
{
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;

    for (size_t i = 0; i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *own = check_name_at(s, c->mounts[i], c->mounts[i]->target, slot);

        if (own != NULL && strcmp(own, name) == 0)
            return true;
    }
    return false;
}

/* True if a user has imported @there, which @node lists, and no service has used it. */
bool check_is_unused_import(const struct view *v, const struct view_node *node,
                            const Swarm__V1__NodeVolume *there)
{
    const Swarm__V1__Volume *record;
    const Swarm__V1__VolumeCopy *copy;

    if (there == NULL || there->identity == NULL || there->identity->imported_ns == 0 ||
        there->content == MOUNT_CONTENT(EMPTY))
        return false;
    record = volume_record(v, there->name);
    copy = volume_copy_on(record, node->o->key);
    return !volume_has_current_copy(record) && (copy == NULL || !copy->outdated);
}

/* Return: the key of a node on which @name is such a volume, or 0. */
static uint64_t node_with_import(const struct view *v, const char *name)
{
    view_each_node(node, v)
    {
        if (check_is_unused_import(v, node, local_volume_on(node, name)))
            return node->o->key;
    }
    return 0;
}

/* Return: the key of the node on which @user, or any service if that is NULL, has data in @name; or 0. */
static uint64_t node_with_data(const struct view *v, const char *name,
                               const struct volume_slot *user)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, name);
    const Swarm__V1__Volume *record = volume_record(v, name);

    if (replicated != NULL)
        return view_node(v, replicated->config->primary) != NULL ? replicated->config->primary : 0;
    for (size_t i = 0; record != NULL && i < record->n_copies; i++) {
        const Swarm__V1__VolumeCopy *copy = record->copies[i];
        const Swarm__V1__NodeVolume *there;

        if ((user != NULL && copy != volume_copy_of(record, *user)) || !check_is_tied_home(v, copy))
            continue;
        /* An ordinary volume ties its writer before that has written anything. */
        there = local_volume_on(view_node(v, copy->node), name);
        if (there == NULL || there->content != MOUNT_CONTENT(EMPTY))
            return copy->node;
    }
    return volume_has_current_copy(record) ? 0 : node_with_import(v, name);
}

/* True if @name has data, or a user has created it. One that a mount has left empty does not count. */
static bool exists(const struct view *v, const char *name)
{
    if (node_with_data(v, name, NULL) != 0 || replicated_volume_find(v, name) != NULL)
        return true;
    view_each_node(node, v)
    {
        const Swarm__V1__NodeVolume *there = local_volume_on(node, name);

        if (there != NULL && (there->content != MOUNT_CONTENT(EMPTY) ||
                              (there->identity != NULL &&
                               (there->identity->requested || there->identity->imported_ns != 0))))
            return true;
    }
    return false;
}

/* ---- the message ----------------------------------------------------------------------------- */

/* A mount whose data would be replaced by an empty volume, in some of its slots. */
struct replacement {
    const struct check_cluster *k;
    const struct check_service *service;
    const char *target;
    const Swarm__V1__Mount *from, *to; /* NULL: a VOLUME of the image */
    const struct view_service *owner;  /* of the data; NULL if no service uses it */
    const char *former_stack;          /* without @owner: the prefix of its name, which may be "" */
    bool is_imported;
    size_t n;
    struct {
        uint64_t slot, node;
        char *from, *to;
    } slots[COMMAND_SLOTS_MAX];
};

static void replacement_fini(struct replacement *r)
{
    for (size_t i = 0; i < r->n; i++) {
        sw_free(r->slots[i].from);
        sw_free(r->slots[i].to);
    }
}

/* Adds @slot if @from, which @user has written to, has data, and nothing is in its place. */
static void add_slot(struct replacement *r, const char *user, uint64_t slot, const char *from)
{
    SW_CLEANUP(sw_free_ptr) char *to = check_name_at(r->service, r->to, r->target, slot);
    char folder[FOLDER_NAME_BYTES];
    const char *path;
    uint64_t node;

    if (from == NULL || to == NULL || strcmp(from, to) == 0 || r->n == COMMAND_SLOTS_MAX ||
        (r->n > 0 && strcmp(r->slots[0].to, to) == 0))
        return;
    for (size_t i = 0; i < r->k->deploy->n_imports; i++) {
        if (strcmp(r->k->deploy->imports[i].volume, to) == 0)
            return;
    }
    /* Only its node knows what a new folder contains. Unless it may create it, it rejects a missing one. */
    if (r->to != NULL && folder_is_name(to) && !r->to->create_mountpoint)
        return;
    path = bound_volume_path(r->k->view, from, (struct volume_slot){ user, slot }, NULL);
    if (path != NULL && !mounts(r->service, from, slot))
        from = folder_name(path, folder);
    node = node_with_data(r->k->view, from, &(struct volume_slot){ user, slot });
    if (node == 0 || mounts(r->service, from, slot) || exists(r->k->view, to))
        return;
    r->slots[r->n].slot = slot;
    r->slots[r->n].node = node;
    r->slots[r->n].from = sw_strdup(from);
    r->slots[r->n++].to = sw_steal(to);
}

static const char *subpath_of(const Swarm__V1__Mount *m)
{
    return m != NULL ? m->volume_subpath : "";
}

static const char *project_path_of(const Swarm__V1__Mount *m)
{
    return label_list_find(m->volume_labels, m->n_volume_labels, SW_LABEL_PROJECT_PATH);
}

/* Appends the value of a --mount option like @m, but with these members. */
static void put_mount(struct sw_buf *out, const Swarm__V1__Mount *m, const char *target,
                      const char *subpath, bool read_only)
{
    sw_buf_printf(
        out, "%s%s%s%starget=%s%s%s%s", m->type == SWARM__V1__MOUNT__TYPE__BIND ? "type=bind," : "",
        m->source[0] != '\0' ? "source=" : "", m->source, m->source[0] != '\0' ? "," : "", target,
        read_only ? ",readonly" : "", *subpath != '\0' ? ",volume-subpath=" : "", subpath);
    if (project_path_of(m) != NULL)
        sw_buf_printf(out, ",volume-nocopy,volume-label=" SW_LABEL_PROJECT_PATH "=%s",
                      project_path_of(m));
}

/* An archive keeps the layout of the volume. A node converts that of an ordinary volume to a project's. */
static bool has_same_layout(const struct replacement *r)
{
    return !folder_is_name(r->slots[0].from) &&
           (r->owner == NULL || strcmp(subpath_of(r->from), r->to->volume_subpath) == 0 ||
            (*subpath_of(r->from) == '\0' && volume_mount_is_of_project(r->to) &&
             strcmp(r->to->volume_subpath, SW_PROJECT_ROOT) == 0));
}

static void put_copy(struct sw_buf *out, const struct replacement *r, size_t i)
{
    const char *node = check_node_word(r->k->view, r->slots[i].node);
    const char *from = r->slots[i].from;

    if (has_same_layout(r)) {
        sw_buf_printf(out, "swarm volume export %s/%s | swarm volume import %s/%s", node, from,
                      node, r->slots[i].to);
        return;
    }
    sw_buf_printf(
        out,
        "swarm service create --quiet --name copy-data --mode replicated-job --constraint "
        "node.id==%s --mount %ssource=%s,target=/from,readonly%s%s --mount source=%s,target=/to "
        "busybox:1 sh -c 'mkdir -p /to/%s && cp -a /from/. /to/%s' && swarm service rm copy-data",
        view_node(r->k->view, r->slots[i].node)->o->id, folder_is_name(from) ? "type=bind," : "",
        from, *subpath_of(r->from) != '\0' ? ",volume-subpath=" : "", subpath_of(r->from),
        r->slots[i].to, r->to->volume_subpath, r->to->volume_subpath);
}

/* Return: the stored mount of @s that has the former volume and is about to be replaced; or NULL. A stack file
 * renames a volume in all its services, but Docker's client sends them one at a time. */
static const Swarm__V1__Mount *mount_to_switch(const struct replacement *r,
                                               const struct check_service *s)
{
    const char *stack = check_stack_of_mount(r->to);
    const Swarm__V1__ContainerSpec *c =
        s->stored != NULL ? s->stored->s->spec->task->container : NULL;

    if (c == NULL || s == r->service || r->from == NULL || r->from->source[0] == '\0' ||
        stack == NULL || !mode_is_replicated(s->stored->s->spec) ||
        (s->refusals != NULL ? mounts(s, r->slots[0].from, r->slots[0].slot)
                             : r->k->deploy->scope == DATA_DEPLOY_WHOLE))
        return NULL;
    for (size_t i = 0; i < c->n_mounts; i++) {
        const char *its_stack = view_label(s->spec->annotations, SW_LABEL_STACK);

        if (strcmp(c->mounts[i]->source, r->from->source) == 0 && !c->mounts[i]->read_only &&
            its_stack != NULL && strcmp(its_stack, stack) == 0 && s->stored != r->owner)
            return c->mounts[i];
    }
    return NULL;
}

/* The writers are stopped for the copy, and then start with the new volume, so that no write is left behind. */
static void put_continuation(struct sw_buf *out, const struct replacement *r)
{
    const bool is_own = r->owner != NULL && r->owner == r->service->stored;
    SW_CLEANUP(sw_buf_fini) struct sw_buf stopped = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf started = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf updates = SW_BUF_INIT;

    if (r->owner != NULL && !is_own && mode_is_replicated(r->owner->s->spec))
        sw_buf_printf(&stopped, " %s", r->owner->s->spec->annotations->name);
    for (const struct check_service *s = r->k->services; s < r->k->services + r->k->n; s++) {
        const Swarm__V1__Mount *m = s == r->service && is_own ? r->to : mount_to_switch(r, s);

        if (m == NULL || s->stored == NULL || !mode_is_replicated(s->spec))
            continue;
        sw_buf_printf(&stopped, " %s", s->spec->annotations->name);
        if (s->stored->s->stopped_ns == 0)
            sw_buf_printf(&started, " %s", s->spec->annotations->name);
        sw_buf_puts(&updates, " && swarm service update --detach --mount-add ");
        put_mount(&updates, r->to, m->target,
                  m == r->to || strcmp(subpath_of(m), subpath_of(r->from)) == 0
                      ? r->to->volume_subpath
                      : subpath_of(m),
                  m->read_only);
        sw_buf_printf(&updates, " %s", s->spec->annotations->name);
    }
    if (stopped.len > 0)
        sw_buf_printf(out, "swarm service stop%s && ", sw_buf_str(&stopped));
    for (size_t i = 0; i < r->n; i++) {
        sw_buf_puts(out, i > 0 ? " && " : "");
        put_copy(out, r, i);
    }
    sw_buf_puts(out, sw_buf_str(&updates));
    if (started.len > 0)
        sw_buf_printf(out, " && swarm service start%s", sw_buf_str(&started));
}

static void put_creation(struct sw_buf *out, const struct replacement *r)
{
    for (size_t i = 0; i < r->n; i++) {
        sw_buf_printf(out, "%sswarm volume create ", i > 0 ? " && " : "");
        if (r->to != NULL && r->to->replicated)
            sw_buf_puts(out, "--driver replicated ");
        if (r->to != NULL && r->to->replicated && data_mount_option(r->to, "size")[0] != '\0')
            sw_buf_printf(out, "--opt size=%s ", data_mount_option(r->to, "size"));
        sw_buf_puts(out, r->slots[i].to);
    }
}

/* The scheduler does not know the VOLUME of an image before a first task, so it would miss an imported copy. An import
 * does not create a replicated volume. */
static bool can_copy(const struct replacement *r)
{
    return r->to != NULL && !r->to->replicated && !folder_is_name(r->slots[0].to) &&
           check_is_plain(r->slots[0].from) && check_is_plain(r->to->source) &&
           check_is_plain(r->target) && check_is_plain(r->to->volume_subpath) &&
           check_is_plain(subpath_of(r->from)) &&
           (project_path_of(r->to) == NULL || check_is_plain(project_path_of(r->to)));
}

static void refuse(const struct replacement *r)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    const char *name = r->service->spec->annotations->name;
    const char *from = r->slots[0].from, *to = r->slots[0].to;
    const char *node = check_node_word(r->k->view, r->slots[0].node);

    sw_buf_printf(&text, "service %s would start with the new, empty %s %s at %s, while ", name,
                  folder_noun(to), to, r->target);
    if (r->is_imported)
        sw_buf_puts(&text, "imported data that no service uses");
    else if (r->owner == NULL)
        sw_buf_printf(&text, "the data of the removed stack %s", r->former_stack);
    else if (r->owner != r->service->stored)
        sw_buf_printf(&text, "the data of service %s", r->owner->s->spec->annotations->name);
    else
        sw_buf_puts(&text, "its data");
    sw_buf_printf(&text, " is in %s %s on %s\n  To continue with the data, ", folder_noun(from),
                  from, node);
    if (r->is_imported)
        sw_buf_puts(&text, "mount that volume");
    else if (r->owner == NULL)
        sw_buf_printf(&text, "deploy the stack as %s", r->former_stack);
    else if (r->owner != r->service->stored && (r->from == NULL || r->from->source[0] == '\0'))
        sw_buf_puts(&text, "keep the name of the service");
    else
        sw_buf_puts(&text, "keep the former mount");
    if (can_copy(r)) {
        sw_buf_puts(&text, ", or run: ");
        put_continuation(&text, r);
    }
    if (folder_is_name(to)) {
        sw_buf_printf(
            &text,
            "\n  To start empty, or with files that you have copied there, create %s on %s, and ",
            to, node);
        if (check_is_plain(r->to->source) && check_is_plain(r->target)) {
            sw_buf_puts(&text, "run: swarm service update --mount-add ");
            put_mount(&text, r->to, r->target, "", false);
            sw_buf_printf(&text, " %s", name);
        } else {
            sw_buf_puts(&text, "mount it with \"swarm service update --mount-add\"");
        }
    } else {
        sw_buf_puts(&text, "\n  To start empty, run: ");
        put_creation(&text, r);
    }
    check_refuse(r->service, sw_strdup(sw_buf_str(&text)));
}

/* The volume of a relative mount is named after its path, so both get the same suffix. Return: false if that does not
 * hold for @m. */
static bool can_add_suffix(const Swarm__V1__Mount *m)
{
    const char *path = project_path_of(m);

    return path == NULL ||
           (path[strlen(path) - (*path != '\0')] != '.' && check_is_plain(path) &&
            strlen(m->source) + 8 < SW_VOLUME_PATH_NAME_MAX && strstr(m->source, "__x") == NULL);
}

/* Appends what the user must change for @m to mount the volume @own. */
static void put_edit(struct sw_buf *out, const Swarm__V1__Mount *m, const char *own,
                     const char *place)
{
    const char *path = project_path_of(m);

    if (path == NULL)
        sw_buf_printf(out, "change the volume's name to %s %s", own, place);
    else
        sw_buf_printf(out, "replace %s with %s%s %s, copy the project's files there if it has any",
                      path, path, own + strlen(m->source), place);
}

void check_put_own_volume(struct sw_buf *out, const struct view *v, const struct check_service *s,
                          const Swarm__V1__Mount *m, const char *name, const char *place)
{
    const Swarm__V1__ReplicatedVolume *replicated = replicated_volume_find(v, m->source);
    const char *base = project_path_of(m) != NULL ? m->source : name;
    SW_CLEANUP(sw_free_ptr) char *own = sw_strdup(base);
    SW_CLEANUP(sw_buf_fini) struct sw_buf create = SW_BUF_INIT;
    const uint64_t from = node_with_data(v, m->source, NULL);
    const struct view_node *to = check_node_for(v, s->spec, from);
    struct sw_err ignored;

    if (m->type != SWARM__V1__MOUNT__TYPE__VOLUME || !can_add_suffix(m)) {
        sw_buf_printf(out, "\n  To start empty, mount another directory at %s %s", m->target,
                      place);
        return;
    }
    for (unsigned n = 2;
         strcmp(own, m->source) == 0 || volume_record(v, own) != NULL || exists(v, own); n++) {
        sw_free(own);
        own = sw_asprintf("%s-%u", base, n);
    }
    /* No command can create a directory on a server, nor a volume for each slot. */
    if ((!m->replicated && data_mount_kind(m) != DATA_MOUNT_NAMED) ||
        sw_name_volume(own, &ignored) < 0) {
        sw_buf_puts(out, "\n  To start empty, ");
        put_edit(out, m, own, place);
        if (data_mount_option(m, "device")[0] != '\0')
            sw_buf_puts(out, ", and its option \"device\" to an empty directory");
        return;
    }
    sw_buf_printf(&create, "swarm volume create %s", m->replicated ? "--driver replicated " : "");
    if (m->replicated && replicated != NULL && !replicated->grows)
        sw_buf_printf(&create, "--opt size=%" PRIu64 "M ", replicated->size_bytes >> 20);
    else if (m->replicated && data_mount_option(m, "size")[0] != '\0')
        sw_buf_printf(&create, "--opt size=%s ", data_mount_option(m, "size"));
    sw_buf_puts(&create, own);
    if (from != 0 && to != NULL) {
        sw_buf_puts(out, "\n  To continue with a copy of the data, ");
        put_edit(out, m, own, place);
        if (m->replicated)
            sw_buf_printf(out, ", and run: %s && swarm volume export %s | swarm volume import %s",
                          sw_buf_str(&create), m->source, own);
        else
            sw_buf_printf(out, ", and run: swarm volume export %s/%s | swarm volume import %s/%s",
                          check_node_word(v, from), m->source, check_node_word(v, to->o->key), own);
    }
    sw_buf_puts(out, "\n  To start empty, ");
    put_edit(out, m, own, place);
    sw_buf_printf(out, ", and run: %s", sw_buf_str(&create));
}

/* ---- a mount or a service with a new name ---------------------------------------------------- */

/* @owner is @s as it is stored, or a service that @s replaces. @from: its mount at @target, or NULL. */
static void compare_mount(const struct check_cluster *k, const struct check_service *s,
                          const struct view_service *owner, const Swarm__V1__Mount *from,
                          const char *target)
{
    SW_CLEANUP(replacement_fini)
    struct replacement r = { k, s, target, from, check_mount_at(s->spec, target), owner, .n = 0 };
    const struct check_service was = { .spec = owner->s->spec, .stored = owner };
    const uint64_t last = SW_MIN(check_last_slot(s->spec), check_last_slot(was.spec));

    /* Whether the image has a VOLUME there is known only where the service had no mount. */
    if ((r.to == NULL && from != NULL) ||
        (owner != s->stored && r.to != NULL && data_mount_host_path(r.to) != NULL))
        return;
    for (uint64_t slot = check_first_slot(was.spec); slot <= last; slot++) {
        SW_CLEANUP(sw_free_ptr) char *name = check_name_at(&was, from, target, slot);

        add_slot(&r, owner->o->name, slot, name);
    }
    if (r.n > 0)
        refuse(&r);
}

static void compare(const struct check_cluster *k, const struct check_service *s,
                    const struct view_service *owner)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ServiceSpec *given = pb_clone(owner->s->spec);
    Swarm__V1__ContainerSpec *c = given->task->container;
    SW_CLEANUP(sw_free_ptr) char *key = local_volume_paths_name(owner->s->spec->annotations->name);
    const Swarm__V1__Volume *image = volume_record(k->view, key);

    slot_mounts_remove(c); /* a service with another name does not get them */
    for (size_t i = 0; i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++)
        compare_mount(k, s, owner, c->mounts[i], c->mounts[i]->target);
    for (size_t i = 0; image != NULL && i < image->n_image_volumes; i++) {
        if (check_mount_at(given, image->image_volumes[i]) == NULL)
            compare_mount(k, s, owner, NULL, image->image_volumes[i]);
    }
}

/* ---- a stack with a new name ----------------------------------------------------------------- */

/* Return: what follows @stack in @name, from the separator; NULL if it has another prefix. */
static const char *suffix_in(const char *stack, const char *name)
{
    const size_t len = strlen(stack);

    return strncmp(name, stack, len) == 0 && (name[len] == '_' || name[len] == '.') ? name + len
                                                                                    : NULL;
}

/* True if @s is deployed beside the stack @former, or beside another stack with the same service. A file is often
 * deployed under several names on purpose. */
static bool is_second_stack(const struct check_cluster *k, const struct check_service *s,
                            const char *former, uint64_t former_used_ns)
{
    const char *stack = view_label(s->spec->annotations, SW_LABEL_STACK);

    view_each_service(other, k->view)
    {
        const char *its_stack = view_label(other->s->spec->annotations, SW_LABEL_STACK);
        const char *key =
            its_stack != NULL ? suffix_in(its_stack, other->s->spec->annotations->name) : NULL;

        if (its_stack == NULL)
            continue;
        if (strcasecmp(its_stack, former) == 0 ||
            (strcmp(its_stack, stack) == 0
                 ? other->s->meta->created_ns < former_used_ns
                 : key != NULL && strcmp(key, suffix_in(stack, s->spec->annotations->name)) == 0 &&
                       rename_runs_same_program(other->s->spec, s->spec)))
            return true;
    }
    return false;
}

/* Data that a stack may have had under another name. Everything is borrowed. */
struct leftover {
    const char *volume;
    const char *user;   /* the removed service that has written to it; NULL if that is not known */
    const char *stack;  /* without @user: of a replicated volume; NULL for an import */
    const char *target; /* of a slot volume; otherwise NULL or "" */
    uint64_t used_ns;
};

struct leftovers {
    struct leftover *v;
    size_t n;
    bool is_read;
};

static void add_leftover(struct leftovers *all, struct leftover l)
{
    if ((all->n & (all->n + 1)) == 0)
        sw_array_grow(all->v, all->n, all->n + 1);
    all->v[all->n++] = l;
}

static void add_removed_users(struct leftovers *all, const struct view *v, const char *volume,
                              const Swarm__V1__VolumeCopy *copy)
{
    for (size_t i = 0; copy->has_data && i < copy->n_users; i++) {
        if (view_by_name(v, VIEW_SERVICE, copy->users[i]->service) == NULL)
            add_leftover(all,
                         (struct leftover){ volume, copy->users[i]->service, NULL,
                                            copy->identity != NULL ? copy->identity->target : NULL,
                                            copy->used_ns });
    }
}

/* Adds the replicated volumes that a removed service had at the VOLUMEs in its record @paths. */
static void add_image_volumes(struct leftovers *all, const struct view *v,
                              const Swarm__V1__Volume *paths)
{
    const char *user = paths->name + 1;

    for (size_t i = 0; i < paths->n_image_volumes; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = sw_slot_volume_name(user, paths->image_volumes[i], 1);
        const Swarm__V1__Resource *r = resource_find(v, RESOURCE_REPLICATED_VOLUME, name);

        if (r != NULL && view_by_name(v, VIEW_SERVICE, user) == NULL)
            add_leftover(all, (struct leftover){ r->name, user, NULL, paths->image_volumes[i], 0 });
    }
}

static void read_leftovers(struct leftovers *all, const struct view *v)
{
    view_each(o, v, VIEW_VOLUME)
    {
        const Swarm__V1__Volume *record = o->msg;

        for (size_t i = 0; i < record->n_copies; i++)
            add_removed_users(all, v, record->name, record->copies[i]);
        add_image_volumes(all, v, record);
    }
    /* The record of a replicated volume names its stack, but not its users. */
    replicated_volume_each(r, v)
    {
        const Swarm__V1__ReplicatedVolume *record = replicated_volume_of(v, r);
        const char *stack = label_list_find(record->labels, record->n_labels, SW_LABEL_STACK);

        if (stack != NULL)
            add_leftover(all, (struct leftover){ .volume = r->name, .stack = stack });
    }
    view_each_node(node, v)
    {
        const Swarm__V1__NodeDescription *d = node->n->description;

        for (size_t i = 0; d != NULL && i < d->n_volumes; i++) {
            if (check_is_unused_import(v, node, d->volumes[i]))
                add_leftover(all, (struct leftover){ .volume = d->volumes[i]->name });
        }
    }
    all->is_read = true;
}

/* Return: the length of what precedes @suffix in @text, in any case; 0 if @text has another end. */
static size_t length_before(const char *text, const char *suffix)
{
    const size_t len = strlen(text) - SW_MIN(strlen(text), strlen(suffix));

    return strcasecmp(text + len, suffix) == 0 ? len : 0;
}

/* @key: the name of the service after that of its stack. @suffix: likewise for its volume, or NULL for any VOLUME of
 * its image. Return: the stack in which @l was that volume, for sw_free(); "" if it has no prefix; or NULL. */
static char *former_stack_of(const struct leftover *l, const char *key, const char *suffix)
{
    const char *stack = l->user != NULL ? l->user : l->stack;
    size_t len;

    if (stack == NULL) {
        len = length_before(l->volume, suffix);
        return len > 0 || strcmp(l->volume, suffix + 1) == 0 ? sw_strndup(l->volume, len) : NULL;
    }
    len = l->user != NULL ? length_before(l->user, key) : strlen(stack);
    if (len == 0 || strncasecmp(stack, l->volume, len) != 0 ||
        (suffix != NULL && strcmp(l->volume + len, suffix) != 0))
        return NULL;
    return sw_strndup(l->volume, len);
}

/* Refuses @s if @l is what it would have at @target under another stack's name. @to: the mount there, or NULL. */
static void compare_leftover(const struct check_cluster *k, const struct check_service *s,
                             const struct leftover *l, const char *former,
                             const Swarm__V1__Mount *to, const char *target)
{
    const char *stack = view_label(s->spec->annotations, SW_LABEL_STACK);
    SW_CLEANUP(sw_free_ptr)
    char *user = sw_asprintf("%s%s", former, suffix_in(stack, s->spec->annotations->name));
    SW_CLEANUP(replacement_fini)
    struct replacement r = { k,     s,    target, NULL,
                             to,    NULL, former, l->user == NULL && l->stack == NULL,
                             .n = 0 };

    /* What was imported under the name of this stack is meant for another of its volumes. */
    if (r.is_imported ? to->read_only || suffix_in(stack, l->volume) != NULL
                      : s->stored != NULL || strcmp(former, stack) == 0 ||
                            is_second_stack(k, s, former, l->used_ns))
        return;
    for (uint64_t slot = check_first_slot(s->spec); slot <= check_last_slot(s->spec); slot++) {
        SW_CLEANUP(sw_free_ptr) char *name = check_name_at(s, to, target, slot);
        const char *suffix = name != NULL ? suffix_in(stack, name) : NULL;
        SW_CLEANUP(sw_free_ptr)
        char *from =
            suffix != NULL ? sw_asprintf("%s%s", former, suffix + (*former == '\0')) : NULL;

        add_slot(&r, user, slot, from);
    }
    for (size_t i = 0; r.n > 0 && i < k->n; i++) {
        if (mounts(&k->services[i], r.slots[0].from, r.slots[0].slot))
            return;
    }
    if (r.n > 0)
        refuse(&r);
}

static void compare_leftovers(const struct check_cluster *k, const struct check_service *s,
                              struct leftovers *all)
{
    const char *stack = view_label(s->spec->annotations, SW_LABEL_STACK);
    const char *key = stack != NULL ? suffix_in(stack, s->spec->annotations->name) : NULL;
    const Swarm__V1__ContainerSpec *c = s->spec->task->container;
    const struct check_service was = { .spec = s->stored != NULL ? s->stored->s->spec : NULL,
                                       .stored = s->stored };

    if (key == NULL)
        return;
    if (!all->is_read)
        read_leftovers(all, k->view);
    for (size_t i = 0; i < c->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = c->mounts[i];
        SW_CLEANUP(sw_free_ptr)
        char *name = check_name_at(s, m, m->target, check_first_slot(s->spec));
        const char *suffix = name != NULL ? suffix_in(stack, name) : NULL;

        if (suffix == NULL || (was.spec != NULL && mounts(&was, name, check_first_slot(s->spec))))
            continue;
        for (size_t n = 0; n < all->n; n++) {
            SW_CLEANUP(sw_free_ptr) char *former = former_stack_of(&all->v[n], key, suffix);

            if (former != NULL)
                compare_leftover(k, s, &all->v[n], former, m, m->target);
        }
    }
    for (size_t n = 0; n < all->n; n++) {
        const struct leftover *l = &all->v[n];
        SW_CLEANUP(sw_free_ptr)
        char *former = l->user != NULL && l->target != NULL && *l->target != '\0'
                           ? former_stack_of(l, key, NULL)
                           : NULL;

        if (former != NULL && check_mount_at(s->spec, l->target) == NULL)
            compare_leftover(k, s, l, former, NULL, l->target);
    }
}

void refuse_empty_starts(const struct check_cluster *k)
{
    struct leftovers all = { 0 };
    const struct view_service *old;

    for (const struct check_service *s = k->services; s < k->services + k->deploy->n_specs; s++) {
        if (!s->is_examined || !volume_policy_follows(s->spec))
            continue;
        if (s->stored != NULL)
            compare(k, s, s->stored);
        for (const char *rest = k->deploy->dropped;
             s->stored == NULL && (old = rename_next_dropped(k->view, &rest));) {
            if (rename_runs_same_program(old->s->spec, s->spec))
                compare(k, s, old);
        }
        compare_leftovers(k, s, &all);
    }
    sw_free(all.v);
}

/* ---- a volume that no service mounts any more ------------------------------------------------ */

static bool is_mounted_by_other(const struct data_change *c, const char *name, uint64_t slot)
{
    view_each_service(s, c->view)
    {
        if (s != c->service &&
            mounts(&(struct check_service){ .spec = s->s->spec, .stored = s }, name, slot))
            return true;
    }
    return false;
}

void warn_of_former_volumes(const struct data_change *c, struct data_answer *a)
{
    const struct check_service next = { .spec = c->next, .stored = c->service };
    const struct check_service was = { .spec = c->service != NULL ? c->service->s->spec : NULL,
                                       .stored = c->service };
    const Swarm__V1__ContainerSpec *old = was.spec != NULL ? was.spec->task->container : NULL;
    const struct sw_labels labels = service_labels(c->next);

    for (size_t i = 0; old != NULL && i < old->n_mounts && i < CHECK_MOUNTS_MAX; i++) {
        const Swarm__V1__Mount *m = old->mounts[i];
        const uint64_t slot = check_first_slot(was.spec);
        SW_CLEANUP(sw_free_ptr) char *name = check_name_at(&was, m, m->target, slot);
        const Swarm__V1__Mount *now = check_mount_at(c->next, m->target);
        uint64_t node;

        if (name == NULL || sw_mount_use(&labels, m->target) == SW_MOUNT_DISPOSABLE ||
            (now != NULL && m->source[0] != '\0' && strcmp(now->source, m->source) == 0) ||
            mounts(&next, name, slot))
            continue;
        node = node_with_data(c->view, name, &(struct volume_slot){ c->service->o->name, slot });
        if (node != 0 && !is_mounted_by_other(c, name, slot))
            check_warn(a, sw_asprintf("service %s no longer mounts %s %s, whose data stays on %s "
                                      "until you remove it",
                                      c->next->annotations->name, folder_noun(name), name,
                                      check_node_word(c->view, node)));
    }
}
