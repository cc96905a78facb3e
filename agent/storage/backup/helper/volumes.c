/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/volumes.h"

#include <string.h>

#include "agent/storage/backup/helper/item.h"
#include "common/base/time.h"
#include "common/json/member.h"

#define NODE_VOLUMES_MAX   1000
#define PLAN_MAX_BYTES     ((size_t)256 << 10)
#define CAPTURES_MAX_BYTES ((size_t)1 << 20) /* the descriptions of all captures of one node */
#define NODE_WARNINGS_MAX  20

struct node {
    struct backup *b;
    const char *id;
    const char *hostname;
    json_t *known;    /* what the leader knows of its volumes, by name; may be NULL */
    json_t *previous; /* its entries in the previous manifest, by name */
    json_t *listed;   /* its entries that the new manifest already has, by name */
    size_t capture_bytes;
    size_t n_warnings;
};

static void index_entries(json_t *by_name, const json_t *entries, const char *node_id)
{
    json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        if (strcmp(sw_json_text(entry, "NodeID"), node_id) == 0)
            (void)json_object_set(by_name, sw_json_text(entry, "Name"), entry);
    }
}

static struct node node_for(struct backup *b, const json_t *object)
{
    struct node n = { .b = b,
                      .id = sw_json_text(object, "ID"),
                      .hostname = sw_json_text(json_object_get(object, "Description"), "Hostname"),
                      .previous = json_object(),
                      .listed = json_object() };

    index_entries(n.previous, json_object_get(b->previous, "Volumes"), n.id);
    index_entries(n.listed, json_object_get(b->manifest, "Volumes"), n.id);
    index_entries(n.listed, json_object_get(b->manifest, "Excluded"), n.id);
    return n;
}

static void node_fini(struct node *n)
{
    json_decref(n->previous);
    json_decref(n->known);
    json_decref(n->listed);
}

/* @value is owned. */
static void append(const struct node *n, const char *list, json_t *value)
{
    (void)json_array_append_new(json_object_get(n->b->manifest, list), value);
}

static void warn(struct node *n, const char *text)
{
    SW_CLEANUP(sw_free_ptr)
    char *line = sw_asprintf("node %s: %.512s", n->hostname, text != NULL ? text : "");

    if (n->n_warnings++ < NODE_WARNINGS_MAX)
        append(n, "Warnings", operation_text(line));
}

static json_t *new_entry(const struct node *n, const char *name)
{
    return sw_allocated(
        json_pack("{s:s,s:s,s:s}", "Name", name, "Hostname", n->hostname, "NodeID", n->id));
}

static void copy_members(json_t *to, const json_t *from, const char *const *members)
{
    for (; *members != NULL; members++)
        (void)json_object_set(to, *members, json_object_get(from, *members));
}

/* Return: the volume's previous entry if its snapshot still exists; otherwise NULL. */
static json_t *reusable(const struct node *n, const char *name)
{
    json_t *entry = json_object_get(n->previous, name);

    return catalog_has(&n->b->catalog, entry) ? entry : NULL;
}

static void add_failed(const struct node *n, const char *name, const char *error)
{
    json_t *entry = new_entry(n, name);
    SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);

    (void)json_object_set_new(entry, "Error", operation_text(error));
    (void)json_object_set(entry, "CopyState",
                          json_object_get(json_object_get(n->known, name), "CopyState"));
    (void)json_object_update_missing(entry, reusable(n, name));
    operation_status(n->b->op, shown, error);
    append(n, "Volumes", entry);
}

/* ---- the plan ---- */

static bool is_volume_name(const char *s)
{
    return s != NULL && *s != '\0' && strlen(s) <= 255 &&
           s[strspn(s, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-")] ==
               '\0';
}

static int check_plan(const json_t *plan, struct sw_err *err)
{
    const json_t *groups = json_object_get(plan, "Groups");
    size_t i, k, count = json_array_size(json_object_get(plan, "Excluded"));
    bool valid = json_is_array(groups);
    const json_t *group, *name;

    json_array_foreach(groups, i, group)
    {
        valid = valid && json_array_size(group) > 0;
        count += json_array_size(group);
        json_array_foreach(group, k, name)
        {
            valid = valid && is_volume_name(json_string_value(name));
        }
    }
    if (!valid)
        return sw_err_set(err, SW_E_PROTOCOL, "the node's list of volumes is malformed");
    if (count > NODE_VOLUMES_MAX || json_dumpb(plan, NULL, 0, JSON_COMPACT) > PLAN_MAX_BYTES)
        return sw_err_set(err, SW_E_EXHAUSTED,
                          "the node has too many named volumes (the limit is %d)",
                          NODE_VOLUMES_MAX);
    return 0;
}

/* A volume whose directory has vanished is lost data, not a user's choice. */
static void add_excluded(const struct node *n, const json_t *excluded)
{
    const char *name = sw_json_text(excluded, "Name");
    const char *cause = sw_json_text(excluded, "Cause");
    json_t *entry;

    if (*name == '\0' || json_object_get(n->listed, name) != NULL)
        return;
    if (strcmp(cause, "missing") == 0 && reusable(n, name) != NULL) {
        add_failed(n, name, sw_json_text(excluded, "Reason"));
        return;
    }
    entry = new_entry(n, name);
    (void)json_object_update_new(
        entry, json_pack("{s:s,s:s}", "Cause", cause, "Reason", sw_json_text(excluded, "Reason")));
    append(n, "Excluded", entry);
}

/* Removes the volumes that are already listed from @group, and marks the others as listed. */
static void take_unlisted(const struct node *n, json_t *group)
{
    for (size_t i = json_array_size(group); i-- > 0;) {
        const char *name = json_string_value(json_array_get(group, i));

        if (json_object_get(n->listed, name) != NULL)
            (void)json_array_remove(group, i);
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
        if (json_object_get(n->listed, name) == NULL)
            return true;
    }
    return false;
}

/* Adds the excluded volumes to the manifest. @groups: returned. */
static int get_plan(struct node *n, json_t **groups, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures/plan", n->id);
    json_auto_t *plan = NULL;
    const json_t *excluded;
    size_t i;

    if (engine_call(n->b->op, "GET", path, NULL, &plan, err) < 0 || check_plan(plan, err) < 0)
        return err->code;
    json_array_foreach(json_object_get(plan, "Excluded"), i, excluded)
    {
        add_excluded(n, excluded);
    }
    *groups = json_incref(json_object_get(plan, "Groups"));
    return 0;
}

/* Without a plan, every volume that the node is known to have has failed, unless it was excluded. */
static void fail_node(struct node *n, const char *error)
{
    json_auto_t *names = json_copy(n->previous);
    const char *name;
    json_t *entry;
    size_t i;

    (void)json_object_update(names, n->known);
    json_array_foreach(json_object_get(n->b->previous, "Excluded"), i, entry)
    {
        if (strcmp(sw_json_text(entry, "NodeID"), n->id) == 0) {
            (void)json_object_del(names, sw_json_text(entry, "Name"));
            add_excluded(n, entry);
        }
    }
    json_object_foreach(names, name, entry)
    {
        if (is_volume_name(name) && json_object_get(n->listed, name) == NULL)
            add_failed(n, name, error);
    }
    if (json_object_size(names) == 0)
        warn(n, error);
}

/* ---- one group ---- */

static int capture_group(struct node *n, const json_t *group, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures", n->id);
    json_auto_t *body = json_pack("{s:[]}", "Volumes");
    json_auto_t *capture = NULL;
    json_t *each;
    size_t i;

    json_array_foreach(group, i, each)
    {
        SW_CLEANUP(sw_free_ptr)
        char *shown = sw_asprintf("volume %s/%s", n->hostname, json_string_value(each));

        operation_status(n->b->op, shown, "copying on its node");
        (void)json_array_append_new(
            json_object_get(body, "Volumes"),
            json_pack("{s:O,s:s}", "Name", each, "Fingerprint",
                      sw_json_text(reusable(n, json_string_value(each)), "Fingerprint")));
    }
    if (engine_call(n->b->op, "POST", path, body, &capture, err) < 0)
        return err->code;
    if (*sw_json_text(capture, "Error") != '\0')
        return sw_err_set(err, SW_E_INTERNAL, "%s", sw_json_text(capture, "Error"));
    n->capture_bytes += json_dumpb(capture, NULL, 0, JSON_INDENT(1));
    if (!is_volume_name(sw_json_text(capture, "ID")) || n->capture_bytes > CAPTURES_MAX_BYTES)
        return sw_err_set(err, SW_E_PROTOCOL,
                          "the node's description of its volumes is malformed or too large");
    json_array_foreach(json_object_get(capture, "Warnings"), i, each)
    {
        const json_t *all = json_object_get(n->b->manifest, "Warnings");

        warn(n, json_string_value(each));
        if (n->b->volume_warning == NULL)
            n->b->volume_warning = json_array_get(all, json_array_size(all) - 1);
    }
    *out = json_incref(capture);
    return 0;
}

static const json_t *find_captured(const json_t *capture, const char *name)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(json_object_get(capture, "Volumes"), i, volume)
    {
        if (strcmp(sw_json_text(volume, "Name"), name) == 0)
            return volume;
    }
    return NULL;
}

/* Return: as item_save(). */
static int save_volume(const struct node *n, const json_t *capture, json_t *entry,
                       struct sw_err *err)
{
    static const char *const description[] = { "Labels", "Options", "Fingerprint",
                                               "Live",   "Bytes",   NULL };
    static const char *const item[] = { "Snapshot", "File", "Size", "SHA256", NULL };
    const char *name = sw_json_text(entry, "Name");
    const json_t *volume = find_captured(capture, name);
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/captures/%s/volumes/%s/export", n->id,
                             sw_json_text(capture, "ID"), name);
    SW_CLEANUP(sw_free_ptr) char *file = sw_asprintf("%s.tar", name);
    SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);

    (void)json_object_update(entry, json_object_get(n->known, name));
    copy_members(entry, volume, description);
    if (!json_is_true(json_object_get(volume, "Unchanged")) || reusable(n, name) == NULL)
        return item_save(n->b->op, &(struct engine_request){ .method = "POST", .path = path }, file,
                         entry, err);
    copy_members(entry, reusable(n, name), item);
    operation_status(n->b->op, shown, "unchanged");
    return 0;
}

static void fail_group(const struct node *n, const json_t *group, const char *error)
{
    for (size_t i = 0; i < json_array_size(group); i++)
        add_failed(n, json_string_value(json_array_get(group, i)), error);
}

/* If this request is lost, the node removes its copy after a timeout.
 * Return: SW_E_CONFLICT with the reason if the node has dropped the copy by itself. */
static int release_capture(const struct node *n, const json_t *capture, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/captures/%s", n->id, sw_json_text(capture, "ID"));

    return engine_call(n->b->op, "DELETE", path, NULL, NULL, err);
}

/* The time is that of this machine, so that a node's clock cannot make its backup seem recent. */
static int save_capture(const struct node *n, const json_t *group, const json_t *capture,
                        struct sw_err *err)
{
    json_auto_t *entries = json_array();
    char now[SW_RFC3339_MAX];

    sw_rfc3339(sw_now_ns(), now);
    for (size_t i = 0; i < json_array_size(group); i++) {
        json_t *entry = new_entry(n, json_string_value(json_array_get(group, i)));
        struct sw_err why;
        int r;

        (void)json_array_append_new(entries, entry);
        (void)json_object_update_new(entry, json_pack("{s:s,s:s,s:s,s:I}", "Driver", "local",
                                                      "Group", sw_json_text(capture, "ID"),
                                                      "CapturedAt", now, "PauseMs",
                                                      (json_int_t)sw_json_int(capture, "PauseMs")));
        r = save_volume(n, capture, entry, err);
        if (r == ITEM_SOURCE_FAILED)
            fail_group(n, group,
                       release_capture(n, capture, &why) == SW_E_CONFLICT
                           ? why.msg
                           : sw_json_text(entry, "Error"));
        if (r != 0)
            return r < 0 ? r : 0;
    }
    (void)json_array_extend(json_object_get(n->b->manifest, "Volumes"), entries);
    return 0;
}

static int save_group(struct node *n, const json_t *group, struct sw_err *err)
{
    json_auto_t *capture = NULL;
    struct sw_err failure;
    int r;

    if (capture_group(n, group, &capture, &failure) < 0) {
        fail_group(n, group, failure.msg);
        return operation_tick(n->b->op, err);
    }
    r = save_capture(n, group, capture, err);
    (void)release_capture(n, capture, &failure);
    return r;
}

static int save_node(struct backup *b, const json_t *object, bool second_pass, struct sw_err *err)
{
    SW_CLEANUP(node_fini) struct node n = node_for(b, object);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/snapshots/nodes/%s", n.id);
    json_auto_t *groups = NULL;
    struct sw_err failure;

    if (engine_call(b->op, "GET", path, NULL, &n.known, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    if (second_pass && !has_unlisted(&n))
        return 0;
    if (get_plan(&n, &groups, &failure) < 0)
        fail_node(&n, failure.msg);
    for (size_t i = 0; i < json_array_size(groups); i++) {
        json_t *group = json_array_get(groups, i);

        take_unlisted(&n, group);
        if (json_array_size(group) > 0 && save_group(&n, group, err) < 0)
            return err->code;
    }
    return 0;
}

static bool is_saved_elsewhere(const json_t *volumes, const json_t *failed)
{
    const json_t *other;
    size_t i;

    json_array_foreach(volumes, i, other)
    {
        if (json_object_get(other, "Error") == NULL &&
            json_equal(json_object_get(other, "CopyID"), json_object_get(failed, "CopyID")))
            return true;
    }
    return false;
}

/* An equal CopyID alone is no proof: a cloned machine has the IDs of its original. */
static bool may_have_moved(const json_t *entry)
{
    return strcmp(sw_json_text(entry, "Driver"), "replicated") == 0 ||
           strcmp(sw_json_text(entry, "CopyState"), "outdated") == 0;
}

/* A volume that has moved or failed over is not missing just because its former node is down. */
static void drop_moved(json_t *volumes)
{
    for (size_t i = json_array_size(volumes); i-- > 0;) {
        const json_t *entry = json_array_get(volumes, i);

        if (json_object_get(entry, "Error") != NULL && may_have_moved(entry) &&
            is_saved_elsewhere(volumes, entry))
            (void)json_array_remove(volumes, i);
    }
}

static json_t *find_copy(const json_t *entries, const json_t *volume)
{
    json_t *entry;
    size_t i;

    json_array_foreach(entries, i, entry)
    {
        if (json_equal(json_object_get(entry, "CopyID"), json_object_get(volume, "CopyID")))
            return entry;
    }
    return NULL;
}

/* No node lists a replicated volume whose primary was removed, until its standby is promoted. */
static int add_lost(struct backup *b, struct sw_err *err)
{
    static const char error[] = "its primary was removed from the cluster; run \"swarm volume "
                                "promote\", or restore or remove the volume";
    json_t *volumes = json_object_get(b->manifest, "Volumes");
    json_auto_t *lost = NULL;
    json_t *entry;
    size_t i;

    if (engine_call(b->op, "GET", "/snapshots/lost-volumes", NULL, &lost, err) < 0)
        return sw_err_wrap(err, "list the replicated volumes");
    json_array_foreach(lost, i, entry)
    {
        SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);
        json_t *previous = find_copy(json_object_get(b->previous, "Volumes"), entry);

        if (find_copy(volumes, entry) != NULL) /* the node was removed during this run */
            continue;
        (void)json_object_set_new(entry, "Error", json_string(error));
        if (catalog_has(&b->catalog, previous))
            (void)json_object_update_missing(entry, previous);
        else /* a restore needs a NodeID, and the cluster no longer knows it */
            (void)json_object_set_new(entry, "NodeID", json_string("removed"));
        operation_status(b->op, shown, error);
        (void)json_array_append(volumes, entry);
    }
    return 0;
}

/* The second pass finds volumes that have moved to a node whose turn was over. */
int volumes_save(struct backup *b, struct sw_err *err)
{
    const json_t *nodes = json_object_get(b->manifest, "Nodes");

    for (int pass = 1; pass <= 2; pass++) {
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            if (save_node(b, json_array_get(nodes, i), pass == 2, err) < 0)
                return err->code;
        }
    }
    drop_moved(json_object_get(b->manifest, "Volumes"));
    return add_lost(b, err);
}

int volumes_survey(struct operation *op, json_t *report, struct sw_err *err)
{
    struct backup b = { .op = op, .manifest = report };
    json_auto_t *nodes = NULL;

    if (engine_call(op, "GET", "/nodes", NULL, &nodes, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        SW_CLEANUP(node_fini) struct node n = node_for(&b, json_array_get(nodes, i));
        json_auto_t *groups = NULL;
        struct sw_err failure;

        if (get_plan(&n, &groups, &failure) < 0)
            warn(&n, failure.msg);
    }
    return 0;
}
