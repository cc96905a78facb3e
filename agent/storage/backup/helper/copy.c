/* SPDX-License-Identifier: Apache-2.0
 * copy.c - the captures of a backup, whose archives go straight to the staging directories of a restore.
 *
 *   check the targets --> capture and stage each group --> check again --> commit on all nodes at once
 *   --> remove the former files
 *
 * From the commit on, the operation cannot be canceled. */
#include "agent/storage/backup/helper/copy.h"

#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/groups.h"
#include "agent/storage/backup/helper/restore_volumes.h"
#include "common/backup/line.h"
#include "common/base/id.h"
#include "common/base/map.h"
#include "common/json/member.h"
#include "common/rules/service/project_files.h"

#define KEEP_ALIVE_S 60 /* a node drops staged files after ten minutes without a request */

struct copier {
    struct operation *op;
    char id[SW_ID_CHARS + 1];        /* of the restore */
    struct sw_strs sources, targets; /* the IDs of nodes */
    struct sw_map volumes;           /* of the request, by the name of their source */
    struct sw_err failure;           /* of a group; its code is 0 if there is none */
    json_t *warnings;
};

static void copier_fini(struct copier *c)
{
    sw_strs_fini(&c->sources);
    sw_strs_fini(&c->targets);
    sw_map_fini(&c->volumes);
    json_decref(c->warnings);
}

static int call_volume(const struct copier *c, const char *method, const char *node,
                       const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(name);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/volumes/%s", node, escaped);

    return engine_call(c->op, method, path, NULL, out, err);
}

static int call_restore(const struct copier *c, const char *method, const char *node, json_t **out,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/restores/%s", node, c->id);

    return engine_call(c->op, method, path, NULL, out, err);
}

/* ---- what the leader has planned must still hold --------------------------------------------- */

/* The node drops the label before a container mounts the volume. */
static bool is_left_by_copy(const Swarm__V1__BackupRequestVolume *v, const json_t *found)
{
    const char *mark = sw_json_text(json_object_get(found, "Labels"), SW_LABEL_PROJECT_IMPORTED);

    for (size_t i = 0; i < v->item->n_labels; i++) {
        if (strcmp(v->item->labels[i]->key, SW_LABEL_PROJECT_IMPORTED) == 0 &&
            strcmp(v->item->labels[i]->value, mark) == 0)
            return true;
    }
    return false;
}

static int check_volume(const struct copier *c, const Swarm__V1__BackupRequestVolume *v,
                        struct sw_err *err)
{
    json_auto_t *found = NULL;
    const int r = call_volume(c, "GET", v->target, v->name, &found, err);

    if (r < 0)
        return r == SW_E_NOT_FOUND && v->is_new ? 0 : sw_err_wrap(err, "volume %s", v->name);
    /* A new volume gets the label again, unlike one whose files are replaced. */
    if (is_left_by_copy(v, found) && v->is_new)
        return call_volume(c, "DELETE", v->target, v->name, NULL, err);
    return !v->is_new ? 0
                      : sw_err_set(err, SW_E_CONFLICT,
                                   "volume %s has data that is not from a copy of stack %s",
                                   v->name, c->op->request->source);
}

static int check_targets(const struct copier *c, struct sw_err *err)
{
    const Swarm__V1__BackupRequest *request = c->op->request;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/stacks/%s", request->stack);
    json_auto_t *stack = NULL;

    if (engine_call(c->op, "GET", path, NULL, &stack, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    if (sw_json_int(stack, "Revision") != 0 &&
        strcmp(sw_json_text(stack, "DataFrom"), request->source) != 0)
        return sw_err_set(err, SW_E_CONFLICT, "stack %s has been deployed meanwhile",
                          request->stack);
    /* Only its primary accepts the files of a replicated volume. */
    for (size_t i = 0; i < request->n_volumes; i++) {
        if (!request->volumes[i]->is_replicated && check_volume(c, request->volumes[i], err) < 0)
            return err->code;
    }
    return 0;
}

static int check_staged(const struct copier *c, struct sw_err *err)
{
    for (size_t i = 0; i < c->targets.n; i++) {
        json_auto_t *state = NULL;

        if (call_restore(c, "GET", c->targets.v[i], &state, err) < 0)
            return err->code;
        if (!json_is_true(json_object_get(state, "Staged")))
            return sw_err_set(err, SW_E_UNAVAILABLE, "a node no longer has the files that it got");
    }
    return 0;
}

/* ---- the transfer ---------------------------------------------------------------------------- */

static const Swarm__V1__ManifestEntry *on_previous(void *arg, const char *name)
{
    (void)arg;
    (void)name;
    return NULL;
}

static int on_archive(void *arg, const struct engine_request *export,
                      const Swarm__V1__CapturedVolume *captured, struct sw_err *err)
{
    const struct copier *c = arg;
    const Swarm__V1__BackupRequestVolume *v = sw_strmap_get(&c->volumes, captured->name);
    SW_CLEANUP(sw_free_ptr) char *shown = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (v == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "the node has not captured it");
    shown = manifest_entry_name(v->item);
    path = sw_asprintf("/nodes/%s/volumes/%s/stage?restore=%s&copy=1", v->target, v->name, c->id);
    if (deliver_relay(c->op,
                      &(struct deliver_relay){ export, path, shown, "sending", captured->bytes },
                      NULL, err) < 0)
        return err->code;
    operation_status(c->op, shown, "sent");
    return 0;
}

static void on_saved(void *arg, const struct saved_group *g)
{
    for (size_t i = 0; i < g->capture->n_warnings; i++)
        (void)json_array_append_new(((struct copier *)arg)->warnings,
                                    operation_text(g->capture->warnings[i]));
}

static void on_failed(void *arg, const Swarm__V1__CaptureGroup *group, const char *error)
{
    (void)sw_err_set(&((struct copier *)arg)->failure, SW_E_CONFLICT, "volume %s: %s",
                     group->names[0], error);
}

/* Copies the volumes of @group that are in @due, and removes them from there. */
static int copy_group(struct copier *c, Swarm__V1__CaptureGroup *group, struct sw_map *due,
                      struct sw_err *err)
{
    struct groups_options o = { .op = c->op,
                                .previous = on_previous,
                                .take_archive = on_archive,
                                .saved = on_saved,
                                .failed = on_failed,
                                .arg = c };

    for (size_t i = group->n_names; i-- > 0;) {
        const Swarm__V1__ManifestEntry *item = sw_strmap_del(due, group->names[i]);

        if (item == NULL) {
            capture_group_remove(group, i);
            continue;
        }
        o.node_id = item->node_id;
        o.hostname = item->hostname;
    }
    if (groups_save(&o, &(Swarm__V1__CapturePlan){ .n_groups = 1, .groups = &group }, err) < 0)
        return err->code;
    return c->failure.code != 0 ? sw_err_set(err, c->failure.code, "%s", c->failure.msg) : 0;
}

static int copy_from(struct copier *c, const char *node, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures/plan", node);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    SW_CLEANUP(sw_map_fini) struct sw_map due = { 0 };
    Swarm__V1__CaptureGroup *rest;
    json_auto_t *reply = NULL;

    if (engine_call(c->op, "GET", path, NULL, &reply, err) < 0 ||
        codec_decode(&capture_plan_codec, reply, &plan, err) < 0)
        return err->code;
    /* A last group has the volumes that backups leave out. */
    rest = pb_new(&swarm__v1__capture_group__descriptor);
    pb_add(&plan->n_groups, &plan->groups, rest);
    for (size_t i = 0; i < c->op->request->n_volumes; i++) {
        Swarm__V1__ManifestEntry *item = c->op->request->volumes[i]->item;

        if (strcmp(item->node_id, node) != 0)
            continue;
        sw_strmap_set(&due, item->name, item);
        pb_add(&rest->n_names, &rest->names, sw_strdup(item->name));
    }
    for (size_t i = 0; i < plan->n_groups; i++) {
        if (copy_group(c, plan->groups[i], &due, err) < 0)
            return err->code;
    }
    return 0;
}

/* It runs until the parent kills it or exits. */
static int keep_alive(struct operation *op, void *data, struct sw_err *err)
{
    const struct copier *c = data;

    (void)op;
    while (sleep(KEEP_ALIVE_S) == 0) {
        for (size_t i = 0; i < c->targets.n; i++)
            (void)call_restore(c, "GET", c->targets.v[i], NULL, err);
    }
    return 0;
}

static int stage_all(struct copier *c, struct sw_err *err)
{
    const struct child_options o = { keep_alive, c, 0, "keep the staged files", true };
    SW_CLEANUP(child_free_ptr) struct child *keeper = NULL;

    if (check_targets(c, err) < 0 || child_start(&keeper, c->op, &o, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->sources.n; i++) {
        if (copy_from(c, c->sources.v[i], err) < 0)
            return err->code;
    }
    return check_targets(c, err) < 0 ? err->code : check_staged(c, err);
}

/* ---- the commit ------------------------------------------------------------------------------ */

struct commit {
    const struct copier *c;
    const char *node;
    struct child *child;
};

static int commit_on_node(struct operation *op, void *data, struct sw_err *err)
{
    const struct commit *m = data;
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/restores/%s/commit", m->node, m->c->id);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RestoreCommit *commit = pb_new(&swarm__v1__restore_commit__descriptor);
    json_auto_t *body = NULL;

    for (size_t i = 0; i < op->request->n_volumes; i++) {
        const Swarm__V1__BackupRequestVolume *v = op->request->volumes[i];

        if (strcmp(v->target, m->node) == 0)
            (void)restore_commit_add(commit, v->name, v->item);
    }
    body = codec_write(&restore_commit_codec, commit);
    return engine_send(
        op,
        &(struct engine_request){
            .method = "POST", .path = path, .body = body, .idle_s = RESTORE_COMMIT_S },
        NULL, err);
}

static int commit_all(const struct copier *c, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) struct commit *all = sw_calloc(c->targets.n + 1, sizeof(*all));
    struct sw_err later;
    int r = 0;

    for (size_t i = 0; r == 0 && i < c->targets.n; i++) {
        all[i] = (struct commit){ .c = c, .node = c->targets.v[i] };
        r = child_start(
            &all[i].child, c->op,
            &(struct child_options){ commit_on_node, &all[i], 0, "replace the files", true }, err);
    }
    for (size_t i = 0; all[i].child != NULL; i++) {
        const int result = child_wait(all[i].child, r == 0 ? err : &later);

        r = r == 0 ? result : r;
        child_free(all[i].child);
    }
    return r;
}

static int remove_former_files(const struct copier *c, const char *node, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *state = NULL;
    json_auto_t *reply = NULL;

    if (call_restore(c, "GET", node, &reply, err) < 0 ||
        codec_decode(&restore_reply_codec, reply, &state, err) < 0)
        return err->code;
    for (size_t i = 0; i < state->n_committed; i++) {
        const char *kept = state->committed[i]->kept;

        /* A replicated volume without files has kept none. */
        if (*kept != '\0' && call_volume(c, "DELETE", node, kept, NULL, err) < 0 &&
            err->code != SW_E_NOT_FOUND)
            return sw_err_wrap(err, "volume %s", kept);
    }
    return 0;
}

int copy_volumes(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(copier_fini) struct copier c = { .op = op, .warnings = json_array() };
    struct sw_err why;
    struct sw_id id;
    int r;

    sw_id_random(&id);
    sw_id_format(&id, c.id);
    for (size_t i = 0; i < op->request->n_volumes; i++) {
        Swarm__V1__BackupRequestVolume *v = op->request->volumes[i];

        if (v->item == NULL)
            return sw_err_set(err, SW_E_INVALID, "the request has no item for volume %s", v->name);
        sw_strmap_set(&c.volumes, v->item->name, v);
        sw_strs_insert(&c.sources, v->item->node_id);
        sw_strs_insert(&c.targets, v->target);
    }
    r = stage_all(&c, err);
    if (r == 0) {
        op->must_finish = true;
        operation_emit(op, BACKUP_LINE(.status = "replacing the files", .commit = true));
        r = commit_all(&c, err);
    }
    for (size_t i = 0; i < c.targets.n; i++) {
        if (r < 0) {
            (void)call_restore(&c, "DELETE", c.targets.v[i], NULL, &why);
        } else if (remove_former_files(&c, c.targets.v[i], &why) < 0) {
            (void)sw_err_wrap(&why, "the former files were not removed");
            (void)json_array_append_new(c.warnings, operation_text(why.msg));
        }
    }
    if (r == 0)
        *result = json_pack("{s:O}", "Warnings", c.warnings);
    return r;
}
