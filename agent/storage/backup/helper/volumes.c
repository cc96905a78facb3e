/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/volumes.h"

#include <string.h>

#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/groups.h"
#include "agent/storage/backup/helper/inside.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/json/member.h"
#include "common/rules/service/backup_mount.h"

#define NODE_VOLUMES_MAX  1000
#define PLAN_MAX_BYTES    ((size_t)512 << 10)
#define NODE_WARNINGS_MAX 20
#define QUERY_MAX_BYTES   ((size_t)48 << 10) /* the head of a request can have 64 KiB */

struct node {
    struct backup *b;
    const char *id;
    const char *hostname;
    json_t *known;          /* what the leader knows of its volumes, by name; may be NULL */
    struct sw_map previous; /* its entries in the previous manifest, by name; borrowed */
    json_t *listed;         /* the names of its entries that the new manifest already has */
    size_t n_warnings;
    bool is_survey; /* nothing is saved, so nothing fails */
};

static void list_entries(const struct node *n, size_t count,
                         Swarm__V1__ManifestEntry *const *entries)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(entries[i]->node_id, n->id) == 0)
            (void)json_object_set(n->listed, entries[i]->name, json_true());
    }
}

static struct node node_for(struct backup *b, const json_t *object)
{
    struct node n = { .b = b,
                      .id = sw_json_text(object, "ID"),
                      .hostname = sw_json_text(json_object_get(object, "Description"), "Hostname"),
                      .listed = json_object() };

    for (size_t i = 0; b->previous != NULL && i < b->previous->n_volumes; i++) {
        if (strcmp(b->previous->volumes[i]->node_id, n.id) == 0)
            sw_strmap_set(&n.previous, b->previous->volumes[i]->name, b->previous->volumes[i]);
    }
    list_entries(&n, b->manifest->n_volumes, b->manifest->volumes);
    list_entries(&n, b->manifest->n_excluded, b->manifest->excluded);
    return n;
}

static void node_fini(struct node *n)
{
    sw_map_fini(&n->previous);
    json_decref(n->known);
    json_decref(n->listed);
}

/* @state: a CopyState. */
static bool is_known_as(const struct node *n, const char *name, const char *state)
{
    return strcmp(sw_json_text(json_object_get(n->known, name), "CopyState"), state) == 0;
}

/* True if a service has data in it, which no decision has replaced. */
static bool is_needed(const struct node *n, const char *name)
{
    return is_known_as(n, name, "current") || is_known_as(n, name, "diverged");
}

/* @entry is owned. */
static void add_volume(const struct backup *b, Swarm__V1__ManifestEntry *entry)
{
    pb_add(&b->manifest->n_volumes, &b->manifest->volumes, entry);
    if (manifest_has_files(entry))
        b->manifest->version = SW_MAX(b->manifest->version, MANIFEST_VERSION_FILES);
}

static void warn(void *node, const char *text)
{
    struct node *n = node;
    SW_CLEANUP(sw_free_ptr)
    char *line = sw_asprintf("node %s: %.512s", n->hostname, text);

    if (n->n_warnings++ < NODE_WARNINGS_MAX)
        operation_warn(n->b->manifest, line);
}

/* @base: the entry to start from; may be NULL. */
static Swarm__V1__ManifestEntry *new_entry(const struct node *n, const char *name,
                                           const Swarm__V1__ManifestEntry *base)
{
    Swarm__V1__ManifestEntry *entry =
        base != NULL ? pb_clone(base) : pb_new(&swarm__v1__manifest_entry__descriptor);

    pb_set_string(&entry->name, name);
    pb_set_string(&entry->hostname, n->hostname);
    pb_set_string(&entry->node_id, n->id);
    return entry;
}

/* Return: the volume's previous entry if its snapshot still exists; otherwise NULL. */
static const Swarm__V1__ManifestEntry *reusable(const struct node *n, const char *name)
{
    const Swarm__V1__ManifestEntry *entry = sw_strmap_get(&n->previous, name);

    return catalog_has(&n->b->catalog, entry) ? entry : NULL;
}

static void add_failed(const struct node *n, const char *name, const char *error)
{
    Swarm__V1__ManifestEntry *entry = new_entry(n, name, reusable(n, name));
    SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *known = NULL;
    struct sw_err absent;

    /* An entry without an error counts as saved, and a node may give any text. */
    operation_set_text(&entry->error, *error != '\0' ? error : "unknown error");
    /* The files of the entry are from an earlier backup, so they may have data that is gone now. */
    if (codec_decode(&known_volume_codec, json_object_get(n->known, name), &known, &absent) == 0 &&
        strcmp(known->copy_state, "unwritten") != 0)
        pb_set_string(&entry->copy_state, known->copy_state);
    operation_status(n->b->op, shown, entry->error);
    add_volume(n->b, entry);
}

/* ---- the plan ---- */

static bool is_volume_name(const char *s)
{
    return *s != '\0' && strlen(s) <= 255 &&
           s[strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-")] ==
               '\0';
}

static int check_plan(const Swarm__V1__CapturePlan *plan, size_t bytes, struct sw_err *err)
{
    size_t count = plan->n_excluded;
    bool valid = plan->has_groups;

    for (size_t i = 0; i < plan->n_groups; i++) {
        valid = valid && plan->groups[i]->n_names > 0;
        count += plan->groups[i]->n_names;
        for (size_t k = 0; k < plan->groups[i]->n_names; k++)
            valid = valid && is_volume_name(plan->groups[i]->names[k]);
    }
    if (!valid)
        return sw_err_set(err, SW_E_PROTOCOL, "the node's list of volumes is malformed");
    if (count > NODE_VOLUMES_MAX || bytes > PLAN_MAX_BYTES)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "the node has too many named volumes (the limit is %d)",
                          NODE_VOLUMES_MAX);
    return 0;
}

/* True if the exclusion leaves out data of a task, and neither a label nor other storage accounts for that. */
static bool is_omission(const struct node *n, const char *name, const char *cause)
{
    static const char *const accepted[] = { "label", "options", "plugin", "remote" };

    for (size_t i = 0; i < SW_ARRAY_LEN(accepted); i++) {
        if (strcmp(cause, accepted[i]) == 0)
            return false;
    }
    if (strcmp(cause, "missing") == 0 && reusable(n, name) != NULL)
        return !is_known_as(n, name, "dangling");
    return sw_backup_is_bind(name) || is_needed(n, name);
}

static void add_excluded(const struct node *n, const char *name, const char *cause,
                         const char *reason)
{
    Swarm__V1__ManifestEntry *entry;

    if (*name == '\0' || json_object_get(n->listed, name) != NULL)
        return;
    (void)json_object_set(n->listed, name, json_true());
    if (!n->is_survey && is_volume_name(name) && is_omission(n, name, cause)) {
        add_failed(n, name, reason);
        return;
    }
    entry = new_entry(n, name, NULL);
    pb_set_string(&entry->cause, cause);
    pb_set_string(&entry->reason, reason);
    pb_add(&n->b->manifest->n_excluded, &n->b->manifest->excluded, entry);
}

/* Removes the volumes that are already listed from @group, and marks the others as listed. */
static void take_unlisted(const struct node *n, Swarm__V1__CaptureGroup *group)
{
    for (size_t i = group->n_names; i-- > 0;) {
        const char *name = group->names[i];

        if (json_object_get(n->listed, name) != NULL)
            capture_group_remove(group, i);
        else
            (void)json_object_set(n->listed, name, json_true());
    }
}

static bool has_unlisted(const struct node *n)
{
    const json_t *volume;
    const char *name;

    json_object_foreach(n->known, name, volume)
    {
        if (json_object_get(n->listed, name) == NULL && !is_known_as(n, name, "unwritten") &&
            !is_known_as(n, name, "dangling"))
            return true;
    }
    return false;
}

/* A node saves only the folders that its tasks mount. */
static void fail_unlisted_folders(const struct node *n)
{
    const json_t *volume;
    const char *name;

    json_object_foreach(n->known, name, volume)
    {
        if (!sw_backup_is_bind(name) || json_object_get(n->listed, name) != NULL)
            continue;
        if (is_known_as(n, name, "current"))
            add_failed(n, name,
                       "its service has no task on the node, or the node has not been upgraded; "
                       "start the service, or give it the label swarm.backup=off");
        else if (is_known_as(n, name, "diverged"))
            add_failed(n, name,
                       "it has diverged, and no task on the node mounts it; choose a copy with "
                       "\"swarm volume use\"");
    }
}

static void add_folder_parameter(struct sw_buf *path, const char *parameter, const char *name)
{
    if (sw_backup_is_bind(name) && is_volume_name(name) && path->len < QUERY_MAX_BYTES)
        sw_buf_printf(path, "%c%s=%s", strchr(sw_buf_str(path), '?') != NULL ? '&' : '?', parameter,
                      name);
}

/* The node is told which folders it has saved before, and which have data although it has seen no write. */
static void plan_path(const struct node *n, struct sw_buf *path)
{
    const Swarm__V1__ManifestEntry *entry;
    const json_t *volume;
    const char *name;

    sw_buf_printf(path, "/nodes/%s/captures/plan%s", n->id, inside_plan_query(n->b->op, n->id));
    for (size_t it = 0; (entry = sw_map_next(&n->previous, &it)) != NULL;) {
        if (entry->captured_at[0] != '\0')
            add_folder_parameter(path, "saved", entry->name);
    }
    json_object_foreach(n->known, name, volume)
    {
        if (is_needed(n, name))
            add_folder_parameter(path, "written", name);
    }
}

/* Adds the excluded volumes to the manifest. @out: returned. */
static int get_plan(struct node *n, Swarm__V1__CapturePlan **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    json_auto_t *reply = NULL;

    plan_path(n, &path);
    if (engine_call(n->b->op, "GET", sw_buf_str(&path), NULL, &reply, err) < 0 ||
        codec_decode(&capture_plan_codec, reply, &plan, err) < 0 ||
        check_plan(plan, json_dumpb(reply, NULL, 0, JSON_COMPACT), err) < 0)
        return err->code;
    inside_exclude_repository(n->b->op, n->id, plan);
    for (size_t i = 0; i < plan->n_excluded; i++)
        add_excluded(n, plan->excluded[i]->name, plan->excluded[i]->cause,
                     plan->excluded[i]->reason);
    *out = sw_steal(plan);
    return 0;
}

/* Return: true if the previous backup has all that a removed service wrote to the volume @name. It is then repeated. */
static bool repeat_dangling(const struct node *n, const char *name)
{
    const Swarm__V1__ManifestEntry *entry = reusable(n, name);
    const json_t *known = json_object_get(n->known, name);

    if (entry == NULL || entry->error[0] != '\0' || strcmp(entry->copy_state, "dangling") != 0 ||
        !is_known_as(n, name, "dangling") ||
        strcmp(entry->copy_id, sw_json_text(known, "CopyID")) != 0 ||
        manifest_time_ns(entry->captured_at) < json_integer_value(json_object_get(known, "UsedNs")))
        return false;
    add_volume(n->b, pb_clone(entry));
    return true;
}

/* Without a plan, every volume that the node is known to have has failed, unless it was excluded. */
static void fail_node(struct node *n, const char *error)
{
    const Swarm__V1__Manifest *previous = n->b->previous;
    json_auto_t *names = json_object();
    const Swarm__V1__ManifestEntry *entry;
    const json_t *value;
    const char *name;

    for (size_t it = 0; (entry = sw_map_next(&n->previous, &it)) != NULL;)
        (void)json_object_set(names, entry->name, json_true());
    json_object_foreach(n->known, name, value)
    {
        if (is_known_as(n, name, "unwritten") ||
            (sw_backup_is_bind(name) && is_known_as(n, name, "dangling")))
            (void)json_object_del(names, name);
        else if (!sw_backup_is_bind(name) ||
                 !(is_known_as(n, name, "outdated") || is_known_as(n, name, "unused")))
            (void)json_object_set(names, name, json_true());
    }
    for (size_t i = 0; previous != NULL && i < previous->n_excluded; i++) {
        entry = previous->excluded[i];
        if (strcmp(entry->node_id, n->id) == 0) {
            (void)json_object_del(names, entry->name);
            add_excluded(n, entry->name, entry->cause, entry->reason);
        }
    }
    json_object_foreach(names, name, value)
    {
        if (is_volume_name(name) && json_object_get(n->listed, name) == NULL &&
            !repeat_dangling(n, name))
            add_failed(n, name, error);
    }
    if (json_object_size(names) == 0)
        warn(n, error);
}

/* ---- the groups ---- */

/* Takes from the node only what describes the files. Return: 0; the errors of codec_decode(). */
static int describe(Swarm__V1__ManifestEntry *entry, const Swarm__V1__CapturedVolume *captured,
                    const json_t *known, struct sw_err *err)
{
    pb_set_string(&entry->driver, "local");
    pb_set_string(&entry->fingerprint, captured->fingerprint);
    pb_set_string(&entry->way, captured->way);
    entry->live = captured->live;
    entry->archive_checked = captured->archive_checked;
    entry->bytes = captured->bytes;
    for (size_t i = 0; i < captured->n_labels; i++)
        pb_add(&entry->n_labels, &entry->labels, pb_clone(captured->labels[i]));
    return known != NULL ? codec_read(&known_volume_codec, entry, known, err) : 0;
}

static const Swarm__V1__ManifestEntry *on_previous(void *node, const char *name)
{
    return reusable(node, name);
}

static void on_failed(void *node, const Swarm__V1__CaptureGroup *group, const char *error)
{
    for (size_t i = 0; i < group->n_names; i++)
        add_failed(node, group->names[i], error);
}

static void on_saved(void *node, const struct saved_group *g)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Manifest *saved = pb_new(&swarm__v1__manifest__descriptor);
    struct node *n = node;
    struct sw_err malformed;
    size_t i;

    for (i = 0; i < g->capture->n_warnings; i++) {
        warn(n, g->capture->warnings[i]);
        if (n->b->volume_warning == NULL)
            n->b->volume_warning = n->b->manifest->warnings[n->b->manifest->n_warnings - 1];
    }
    for (i = 0; i < g->planned->n_names; i++) {
        Swarm__V1__ManifestEntry *entry = new_entry(n, g->items[i]->name, NULL);

        pb_add(&saved->n_volumes, &saved->volumes, entry);
        if (describe(entry, capture_volume(g->capture, entry->name),
                     json_object_get(n->known, entry->name), &malformed) < 0) {
            on_failed(n, g->planned, malformed.msg);
            return;
        }
        pb_set_string(&entry->group, g->capture->id);
        pb_set_string(&entry->captured_at, g->captured_at);
        entry->pause_ms = g->capture->pause_ms;
        entry->pause_limit_ms = g->capture->pause_limit_ms;
        manifest_copy_item(entry, g->items[i]);
        if (strcmp(entry->way, "archive") == 0)
            entry->bytes = SW_MAX(entry->bytes, entry->size);
    }
    for (i = 0; i < saved->n_volumes; i++)
        add_volume(n->b, pb_clone(saved->volumes[i]));
}

/* Return: an object with the names of the node's project volumes that have no data now. Empty after an error. */
static json_t *get_unwritten(const struct node *n)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures/plan", n->id);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    json_auto_t *reply = NULL;
    json_t *names = json_object();
    struct sw_err ignored;

    if (engine_call(n->b->op, "GET", path, NULL, &reply, &ignored) < 0 ||
        codec_decode(&capture_plan_codec, reply, &plan, &ignored) < 0)
        return names;
    for (size_t i = 0; i < plan->n_unwritten; i++)
        (void)json_object_set(names, plan->unwritten[i], json_true());
    return names;
}

/* The leader's state is from before the volumes were read, so the entries from @first on may have a first write. */
static void confirm_unwritten(const struct node *n, size_t first)
{
    json_auto_t *unwritten = NULL;

    for (size_t i = first; i < n->b->manifest->n_volumes; i++) {
        Swarm__V1__ManifestEntry *entry = n->b->manifest->volumes[i];

        if (entry->error[0] != '\0' || strcmp(entry->copy_state, "unwritten") != 0)
            continue;
        if (unwritten == NULL)
            unwritten = get_unwritten(n);
        if (json_object_get(unwritten, entry->name) == NULL)
            pb_set_string(&entry->copy_state,
                          sw_json_text(json_object_get(n->known, entry->name), "StateIfWritten"));
    }
}

static int save_node(struct backup *b, const json_t *object, bool second_pass, struct sw_err *err)
{
    SW_CLEANUP(node_fini) struct node n = node_for(b, object);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/snapshots/nodes/%s", n.id);
    const struct groups_options o = { .op = b->op,
                                      .node_id = n.id,
                                      .hostname = n.hostname,
                                      .direct = direct_is_possible(b->op, object,
                                                                   b->op->request->node_id),
                                      .previous = on_previous,
                                      .saved = on_saved,
                                      .failed = on_failed,
                                      .warn = warn,
                                      .arg = &n };
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    const size_t first = b->manifest->n_volumes;
    struct sw_err failure;

    if (engine_call(b->op, "GET", path, NULL, &n.known, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    if (second_pass && !has_unlisted(&n))
        return 0;
    if (get_plan(&n, &plan, &failure) < 0) {
        fail_node(&n, failure.msg);
        return operation_tick(b->op, err);
    }
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): err->code is negative on failure */
    for (size_t i = 0; i < plan->n_groups; i++)
        take_unlisted(&n, plan->groups[i]);
    if (groups_save(&o, plan, err) < 0)
        return err->code;
    confirm_unwritten(&n, first);
    if (second_pass)
        fail_unlisted_folders(&n);
    return 0;
}

static bool is_same_copy(const Swarm__V1__ManifestEntry *entry, const char *copy_id)
{
    return *copy_id != '\0' && strcmp(entry->copy_id, copy_id) == 0;
}

static bool is_saved_elsewhere(const Swarm__V1__Manifest *m, const Swarm__V1__ManifestEntry *failed)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        if (m->volumes[i]->error[0] == '\0' && is_same_copy(m->volumes[i], failed->copy_id))
            return true;
    }
    return false;
}

static bool is_replicated(const Swarm__V1__ManifestEntry *entry)
{
    return strcmp(entry->driver, "replicated") == 0;
}

/* An equal CopyID alone is no proof: a cloned machine has the IDs of its original. */
static bool may_have_moved(const Swarm__V1__ManifestEntry *entry)
{
    return is_replicated(entry) || strcmp(entry->copy_state, "outdated") == 0;
}

/* A volume that has moved or failed over is not missing just because its former node is down. */
static void drop_moved(Swarm__V1__Manifest *m)
{
    for (size_t i = m->n_volumes; i-- > 0;) {
        Swarm__V1__ManifestEntry *entry = m->volumes[i];

        if (entry->error[0] != '\0' && may_have_moved(entry) && is_saved_elsewhere(m, entry)) {
            pb_free(entry);
            memmove(m->volumes + i, m->volumes + i + 1, (--m->n_volumes - i) * sizeof(*m->volumes));
        }
    }
}

/* The source of a move has the same ID as its target, and the leader knows none of a folder. */
static bool is_lost_copy(const Swarm__V1__ManifestEntry *entry,
                         const Swarm__V1__ManifestEntry *lost)
{
    if (is_replicated(lost))
        return is_same_copy(entry, lost->copy_id);
    return strcmp(entry->name, lost->name) == 0 && strcmp(entry->hostname, lost->hostname) == 0 &&
           manifest_is_home(entry) &&
           (lost->copy_id[0] == '\0' || is_same_copy(entry, lost->copy_id));
}

/* @m may be NULL. */
static const Swarm__V1__ManifestEntry *find_copy(const Swarm__V1__Manifest *m,
                                                 const Swarm__V1__ManifestEntry *lost)
{
    for (size_t i = 0; m != NULL && i < m->n_volumes; i++) {
        if (is_lost_copy(m->volumes[i], lost))
            return m->volumes[i];
    }
    return NULL;
}

/* True if the node of @entry has supplied another volume of that name. A restore could not tell the two apart. */
static bool has_namesake(const Swarm__V1__Manifest *m, const Swarm__V1__ManifestEntry *entry)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        if (strcmp(m->volumes[i]->name, entry->name) == 0 &&
            strcmp(m->volumes[i]->node_id, entry->node_id) == 0)
            return true;
    }
    return false;
}

/* No node lists a lost home, or a replicated volume whose primary was removed. */
static int add_lost(struct backup *b, struct sw_err *err)
{
    json_auto_t *lost = NULL;
    const json_t *volume;
    size_t i;

    if (engine_call(b->op, "GET", "/snapshots/lost-volumes", NULL, &lost, err) < 0)
        return sw_err_wrap(err, "list the lost volumes");
    json_array_foreach(lost, i, volume)
    {
        SW_CLEANUP(pb_free_ptr) Swarm__V1__ManifestEntry *entry = NULL;
        SW_CLEANUP(sw_free_ptr) char *shown = NULL;
        const Swarm__V1__ManifestEntry *previous;

        if (codec_decode(&known_volume_codec, volume, &entry, err) < 0)
            return sw_err_wrap(err, "list the lost volumes");
        if (find_copy(b->manifest, entry) != NULL) /* it was lost during this run */
            continue;
        previous = find_copy(b->previous, entry);
        if (catalog_has(&b->catalog, previous) && !has_namesake(b->manifest, previous)) {
            pb_free(entry);
            entry = pb_clone(previous);
            (void)codec_read(&known_volume_codec, entry, volume, err);
        }
        pb_set_string(&entry->error,
                      is_replicated(entry)
                          ? "its primary was removed from the cluster; run \"swarm volume "
                            "promote\", or restore or remove the volume"
                          : "its node was removed or no longer has it; restore it, or see \"swarm "
                            "service ps\" for how to start without it");
        if (entry->node_id[0] == '\0') /* a restore needs one, and the cluster no longer knows it */
            pb_set_string(&entry->node_id, "removed");
        shown = manifest_entry_name(entry);
        operation_status(b->op, shown, entry->error);
        add_volume(b, sw_steal(entry));
    }
    return 0;
}

/* The second pass finds volumes that have moved to a node whose turn was over. */
int volumes_save(struct backup *b, struct sw_err *err)
{
    json_auto_t *nodes = json_loads(b->manifest->nodes, 0, NULL);

    for (int pass = 1; pass <= 2; pass++) {
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            if (save_node(b, json_array_get(nodes, i), pass == 2, err) < 0)
                return err->code;
        }
    }
    drop_moved(b->manifest);
    return add_lost(b, err);
}

int volumes_survey(struct operation *op, Swarm__V1__Manifest *report, struct sw_err *err)
{
    struct backup b = { .op = op, .manifest = report };
    json_auto_t *nodes = NULL;

    if (engine_call(op, "GET", "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        SW_CLEANUP(node_fini) struct node n = node_for(&b, json_array_get(nodes, i));
        SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
        struct sw_err failure;

        n.is_survey = true;
        if (get_plan(&n, &plan, &failure) < 0)
            warn(&n, failure.msg);
    }
    return 0;
}
