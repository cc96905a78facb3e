/* SPDX-License-Identifier: Apache-2.0
 * copy.c - the captures of a backup, whose archives go straight to the staging directories of a restore.
 *
 *   check the targets --> capture and stage each group --> check again --> stop the stack
 *   --> commit on all nodes at once --> remove the files that the previous copy has kept
 *
 * From the stop on, the operation cannot be canceled. */
#include "agent/storage/backup/helper/copy.h"

#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/files/deliver.h"
#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/groups.h"
#include "agent/storage/backup/helper/restore_volumes.h"
#include "common/backup/line.h"
#include "common/base/id.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/json/member.h"
#include "common/rules/label.h"
#include "common/rules/service/backup.h"
#include "common/rules/service/project_files.h"

#define KEEP_ALIVE_S 60     /* a node drops staged files after ten minutes without a request */
#define ID_PREFIX    "Copy" /* the ID of a restore from a backup has no capital letter */
#define STOP_POLL_MS 100
#define STOP_WAIT_MS 120000

struct copier {
    struct operation *op;
    char id[sizeof(ID_PREFIX) + 21 +
            SW_ID_CHARS];            /* of the restore: prefix, serial, "S", random part */
    struct sw_strs sources, targets; /* the IDs of nodes */
    struct sw_map volumes;           /* of the request, by the name of their source */
    struct sw_err failure;           /* of a group; its code is 0 if there is none */
    struct sw_map measured;          /* those for which their node had room, likewise */
    json_t *warnings;
    json_t *earlier,
        *kept; /* name of a target -> the volume with its files from before the previous copy, or this one */
};

static void copier_fini(struct copier *c)
{
    sw_strs_fini(&c->sources);
    sw_strs_fini(&c->targets);
    sw_map_fini(&c->volumes);
    sw_map_fini(&c->measured);
    json_decref(c->warnings);
    json_decref(c->earlier);
    json_decref(c->kept);
}

static int call_volume(const struct copier *c, const char *method, const char *node,
                       const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(name);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/volumes/%s", node, escaped);

    return engine_call(c->op, method, path, NULL, out, err);
}

static int call_restore(const struct copier *c, const char *method, const char *node,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/restores/%s", node, c->id);

    return engine_call(c->op, method, path, NULL, NULL, err);
}

/* @id: a pattern for the ID of the last restore of @v. @out gets the volume that this has kept, if any. */
static int find_kept(const struct copier *c, const Swarm__V1__BackupRequestVolume *v,
                     const char *id, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/restores/%s", v->target, id);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *state = NULL;
    const Swarm__V1__CommittedVolume *found;
    json_auto_t *reply = NULL;

    if (v->is_new)
        return 0;
    if (engine_call(c->op, "GET", path, NULL, &reply, err) < 0 ||
        codec_decode(&restore_reply_codec, reply, &state, err) < 0)
        return err->code;
    found = restore_reply_find(state, v->name);
    if (found != NULL && *found->kept != '\0')
        (void)json_object_set_new(out, v->name, json_string(found->kept));
    return 0;
}

/* Finds the volume that this copy makes obsolete. If no deploy has followed the previous copy, the command is being
 * repeated, and what that copy has kept may be the only instance of the stack's own files. */
static int find_earlier(const struct copier *c, const Swarm__V1__BackupRequestVolume *v,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *same_serial = sw_asprintf("%.*s*", (int)(strlen(c->id) - SW_ID_CHARS), c->id);
    json_auto_t *found = json_object();

    if (find_kept(c, v, same_serial, found, err) < 0)
        return err->code;
    if (json_object_size(found) == 0)
        return find_kept(c, v, ID_PREFIX "*", c->earlier, err);
    (void)json_array_append_new(
        c->warnings,
        json_sprintf("an interrupted refresh had already replaced the files of volume %s; those "
                     "from before it stay in volume %s until you remove that",
                     v->name, sw_json_text(found, v->name)));
    return 0;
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

/* With @removes, what an earlier command has left is deleted. */
static int check_volume(const struct copier *c, const Swarm__V1__BackupRequestVolume *v,
                        bool removes, struct sw_err *err)
{
    json_auto_t *found = NULL;
    const int r = call_volume(c, "GET", v->target, v->name, &found, err);

    if (r < 0)
        return r == SW_E_NOT_FOUND && v->is_new ? 0 : sw_err_wrap(err, "volume %s", v->name);
    /* A new volume gets the label again, unlike one whose files are replaced. */
    if (is_left_by_copy(v, found) && v->is_new)
        return removes ? call_volume(c, "DELETE", v->target, v->name, NULL, err) : 0;
    return !v->is_new ? 0
                      : sw_err_set(err, SW_E_CONFLICT,
                                   "volume %s has data that is not from a copy of stack %s",
                                   v->name, c->op->request->source);
}

static bool has_result(const json_t *stack)
{
    const char *state = sw_json_text(stack, "State");

    return strcmp(state, "done") == 0 || strcmp(state, "withdrawn") == 0 ||
           strcmp(state, "failed") == 0;
}

static int check_targets(const struct copier *c, bool removes, struct sw_err *err)
{
    const Swarm__V1__BackupRequest *request = c->op->request;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/stacks/%s", request->stack);
    json_auto_t *stack = NULL;

    if (engine_call(c->op, "GET", path, NULL, &stack, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    const bool is_deployed = sw_json_int(stack, "Revision") != 0;

    /* A stack that is created again counts from 1, and the removal of the source changes only DataFrom. */
    if ((uint64_t)sw_json_int(stack, "Serial") != sw_uint_or(request->id, 0) ||
        (is_deployed && strcmp(sw_json_text(stack, "DataFrom"), request->source) != 0))
        return sw_err_set(err, SW_E_CONFLICT, "stack %s has been deployed or removed meanwhile",
                          request->stack);
    /* The leader would refuse to stop it after the transfer. */
    if (is_deployed && !has_result(stack))
        return sw_err_set(err, SW_E_CONFLICT, "stack %s is %s: wait for the result of its deploy",
                          request->stack, sw_json_text(stack, "State"));
    /* Only its primary accepts the files of a replicated volume. */
    for (size_t i = 0; i < request->n_volumes; i++) {
        if (!request->volumes[i]->is_replicated &&
            check_volume(c, request->volumes[i], removes, err) < 0)
            return err->code;
    }
    return 0;
}

/* The node also checks that it can replace the files, and keep the present ones of a replicated volume. */
static int check_room(const struct copier *c, const char *node, Swarm__V1__RoomRequest *sizes,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("/nodes/%s/restores/%s/room?copy=1", node, c->id);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomReply *answer = NULL;

    if (restore_room_ask(c->op, path, sizes, &answer, err) < 0)
        return err->code;
    return answer->enough ? 0
                          : sw_err_set(err, SW_E_CONFLICT, "%s; free some space", answer->reason);
}

/* Whatever would fail the commit of @node must be found before another node replaces files. */
static int check_staged(const struct copier *c, const char *node, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RoomRequest *all = pb_new(&swarm__v1__room_request__descriptor);

    for (size_t i = 0; i < c->op->request->n_volumes; i++) {
        const Swarm__V1__BackupRequestVolume *v = c->op->request->volumes[i];
        SW_CLEANUP(sw_free_ptr)
        char *path = sw_asprintf("/nodes/%s/restores/%s?volume=%s", node, c->id, v->name);
        json_auto_t *state = NULL;

        if (strcmp(v->target, node) != 0)
            continue;
        if (find_earlier(c, v, err) < 0 || engine_call(c->op, "GET", path, NULL, &state, err) < 0)
            return err->code;
        if (!json_is_true(json_object_get(state, "Staged")))
            return sw_err_set(err, SW_E_UNAVAILABLE,
                              "the node of volume %s no longer has the files that it got", v->name);
        (void)backup_add_entry(&all->n_volumes, &all->volumes, v->name);
    }
    return check_room(c, node, all, err);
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
    struct copier *c = arg;
    const Swarm__V1__BackupRequestVolume *v = sw_strmap_get(&c->volumes, captured->name);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RoomRequest *size = pb_new(&swarm__v1__room_request__descriptor);
    SW_CLEANUP(sw_free_ptr) char *shown = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%.*s/send", (int)(strrchr(export->path, '/') - export->path), export->path);
    struct engine_request send = { .method = "POST",
                                   .path = path,
                                   .idle_s = SW_MAX(export->idle_s, DELIVER_SYNC_S) };
    json_auto_t *body = NULL;

    if (v == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "the node has not captured it");
    /* In its pause, a backup sends only the changes. A copy would send the whole volume again. */
    if (strcmp(captured->way, "two-passes") == 0)
        return sw_err_set(
            err, SW_E_CONFLICT,
            "%.120s; free some space on %s, or set the label " SW_LABEL_BACKUP_ARCHIVE,
            captured->reason, v->item->hostname);
    /* A volume that is read again takes the place of its staged files. */
    backup_add_entry(&size->n_volumes, &size->volumes, v->name)->bytes = captured->bytes;
    if (sw_strmap_get(&c->measured, v->item->name) == NULL &&
        check_room(c, v->target, size, err) < 0)
        return err->code;
    sw_strmap_set(&c->measured, v->item->name, c);
    shown = manifest_entry_name(v->item);
    body = json_pack("{s:s,s:s,s:s,s:s,s:I}", "To", v->target, "Volume", v->name, "Restore", c->id,
                     "Shown", shown, "Bytes", (json_int_t)captured->bytes);
    send.body = body;
    if (direct_send(c->op, send, NULL, err) < 0)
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
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s/captures/plan?copy=1", node);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__CapturePlan *plan = NULL;
    SW_CLEANUP(sw_map_fini) struct sw_map due = { 0 };
    Swarm__V1__CaptureGroup *rest;
    json_auto_t *reply = NULL;

    if (engine_call(c->op, "GET", path, NULL, &reply, err) < 0 ||
        codec_decode(&capture_plan_codec, reply, &plan, err) < 0)
        return err->code;
    /* A last group has the volumes that the node has excluded, so that their capture gives the reason. */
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
            (void)call_restore(c, "GET", c->targets.v[i], err);
    }
    return 0;
}

static int stage_all(struct copier *c, struct sw_err *err)
{
    const struct child_options o = { keep_alive, c, 0, "keep the staged files", true };
    SW_CLEANUP(child_free_ptr) struct child *keeper = NULL;

    if (check_targets(c, false, err) < 0 || child_start(&keeper, c->op, &o, err) < 0)
        return err->code;
    for (size_t i = 0; i < c->sources.n; i++) {
        if (copy_from(c, c->sources.v[i], err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < c->targets.n; i++) {
        if (check_staged(c, c->targets.v[i], err) < 0)
            return err->code;
    }
    return check_targets(c, true, err);
}

/* ---- the commit ------------------------------------------------------------------------------ */

static bool has_running_task(const json_t *tasks)
{
    for (size_t i = 0; i < json_array_size(tasks); i++) {
        const char *state =
            sw_json_text(json_object_get(json_array_get(tasks, i), "Status"), "State");

        if (strcmp(state, "running") == 0 || strcmp(state, "starting") == 0)
            return true;
    }
    return false;
}

/* Otherwise services would run with the new data of one node and the old data of another, and before a migration.
 * The deploy starts them in their order. A task on a node that is down never ends, so the wait is limited. Each node
 * stops the users of its volumes in any case. */
static int stop_stack(struct operation *op, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *stop = sw_asprintf("/stacks/%s/stop", op->request->stack);
    SW_CLEANUP(sw_free_ptr)
    char *filters = sw_asprintf("{\"label\":[\"" SW_LABEL_STACK "=%s\"]}", op->request->stack);
    SW_CLEANUP(sw_free_ptr) char *escaped = engine_escape(filters);
    SW_CLEANUP(sw_free_ptr) char *list = sw_asprintf("/tasks?filters=%s", escaped);

    if (engine_call(op, "POST", stop, NULL, NULL, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : sw_err_wrap(err, "stop the stack");
    for (const int64_t began_ns = sw_mono_ns();
         sw_mono_ns() - began_ns < STOP_WAIT_MS * SW_NS_PER_MS;) {
        json_auto_t *tasks = NULL;

        if (engine_call(op, "GET", list, NULL, &tasks, err) == 0 && !has_running_task(tasks))
            break;
        if (operation_tick(op, err) < 0)
            return err->code;
        (void)poll(NULL, 0, STOP_POLL_MS);
    }
    return 0;
}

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

/* The files that this copy has replaced are kept, because the stack may have become production. */
static int rotate_kept(const struct copier *c, const Swarm__V1__BackupRequestVolume *v,
                       struct sw_err *err)
{
    const char *earlier = sw_json_text(c->earlier, v->name);

    if (find_kept(c, v, c->id, c->kept, err) < 0)
        return sw_err_wrap(err, "find the former files of volume %s", v->name);
    if (*earlier != '\0' && strcmp(earlier, sw_json_text(c->kept, v->name)) != 0 &&
        call_volume(c, "DELETE", v->target, earlier, NULL, err) < 0 && err->code != SW_E_NOT_FOUND)
        return sw_err_wrap(err, "remove volume %s", earlier);
    return 0;
}

int copy_volumes(struct operation *op, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(copier_fini)
    struct copier c = {
        .op = op, .warnings = json_array(), .earlier = json_object(), .kept = json_object()
    };
    struct sw_err why;
    struct sw_id id;
    int r;

    sw_id_random(&id);
    (void)snprintf(c.id, sizeof(c.id), ID_PREFIX "%.20sS", op->request->id);
    sw_id_format(&id, c.id + strlen(c.id));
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
        operation_emit(op, BACKUP_LINE(.id = op->request->stack, .status = "replacing the files",
                                       .commit = true));
        r = stop_stack(op, err) < 0 ? err->code : commit_all(&c, err);
    }
    for (size_t i = 0; r < 0 && i < c.targets.n; i++)
        (void)call_restore(&c, "DELETE", c.targets.v[i], &why);
    for (size_t i = 0; r == 0 && i < op->request->n_volumes; i++) {
        if (rotate_kept(&c, op->request->volumes[i], &why) < 0)
            (void)json_array_append_new(c.warnings, operation_text(why.msg));
    }
    if (r == 0)
        *result = json_pack("{s:O,s:O}", "Warnings", c.warnings, "Kept", c.kept);
    return r;
}
