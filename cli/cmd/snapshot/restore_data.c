/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/restore_data.h"

#include <string.h>

#include "cli/cmd/common.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/project/path.h"
#include "common/backup/messages.h"
#include "common/backup/request.h"
#include "common/rules/image_ref.h"
#include "common/rules/shown_text.h"

void restore_say(FILE *to, const char *fmt, ...)
{
    char line[1024];
    va_list ap;

    va_start(ap, fmt);
    (void)vsnprintf(line, sizeof(line), fmt, ap);
    va_end(ap);
    sw_shown_text(line, sizeof(line));
    fprintf(to, "%s\n", line);
    (void)fflush(to);
}

/* @name is that of a volume, or what the messages show after "volume " or "image ". */
static bool is_named(const Swarm__V1__ManifestEntry *entry, const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *shown = manifest_entry_name(entry);
    const char *rest = shown + strcspn(shown, " ") + 1;

    return *name != '\0' &&
           (strcmp(name, entry->name) == 0 ||
            strcmp(sw_image_name_familiar(name), sw_image_name_familiar(rest)) == 0);
}

static bool is_skipped(const struct restore_source *s, const Swarm__V1__ManifestEntry *entry)
{
    for (size_t i = 0; i < s->skipped->n; i++) {
        if (is_named(entry, s->skipped->v[i]))
            return true;
    }
    return false;
}

/* A transfer has no time limit here: the daemon ends one that makes no progress. */
static int call(const struct restore_source *s, const char *operation,
                const Swarm__V1__BackupRequest *request, json_t **result, struct sw_err *err)
{
    json_auto_t *body = backup_request_json(request, s->key);
    SW_CLEANUP(progress_fini) struct progress progress = { 0 };
    struct client *c = NULL;

    if (cli_client(s->cli, &c, err) < 0)
        return err->code;
    client_set_timeout(c, 0);
    progress_init(&progress, stdout, false);
    return snapshot_call(c, operation, body, progress.terminal ? &progress : NULL, result, err);
}

/* A restored cluster continues the repository of its predecessor. If the backups of two clusters
 * alternate, both were running, and the newest may be that of a drill. */
static int check_newest_is_unambiguous(const struct restore_source *s, struct sw_err *err)
{
    const char *cluster = s->manifest->cluster_id;
    const Swarm__V1__BackupRequest request = SWARM__V1__BACKUP_REQUEST__INIT;
    json_auto_t *backups = NULL;
    const json_t *other = NULL;
    const json_t *backup;
    size_t i;

    if (call(s, "list", &request, &backups, err) < 0)
        return err->code;
    json_array_foreach(backups, i, backup)
    {
        const bool same = js_is(backup, "ClusterID", cluster);

        if (same && other != NULL)
            return sw_err_set(err, SW_E_PRECONDITION,
                              "several clusters write to this repository: choose a backup with "
                              "--at, such as %s or %s",
                              s->manifest->id, js_str(other, "ID"));
        if (!same && other == NULL && *js_str(backup, "ClusterID") != '\0')
            other = backup;
    }
    if (other != NULL)
        restore_say(stderr,
                    "WARNING: the repository also has older backups of another cluster; --at %s "
                    "selects its last one",
                    js_str(other, "ID"));
    return 0;
}

static int check_doubts(const Swarm__V1__Manifest *m, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *last = NULL;

    if (m->n_doubts == 0)
        return 0;
    for (size_t i = 0; i + 1 < m->n_doubts; i++)
        restore_say(stderr, "%s", m->doubts[i]);
    last = sw_shown_copy(m->doubts[m->n_doubts - 1]);
    return sw_err_set(err, SW_E_PRECONDITION, "%s", last);
}

int restore_read_manifest(struct restore_source *s, const char *id, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);
    json_auto_t *manifest = NULL;

    pb_set_string(&request->id, id);
    request->for_cluster = true;
    request->with_files = true;
    if (call(s, "manifest", request, &manifest, err) < 0 ||
        codec_decode(&manifest_codec, manifest, &s->manifest, err) < 0 ||
        check_doubts(s->manifest, err) < 0 ||
        (*id == '\0' && check_newest_is_unambiguous(s, err) < 0))
        return err->code;
    for (size_t i = 0; i < s->manifest->n_notes; i++)
        restore_say(stderr, "WARNING: %s", s->manifest->notes[i]);
    for (size_t i = 0; i < s->skipped->n; i++) {
        const Swarm__V1__ManifestEntry *entry;
        size_t k = 1; /* after the state */

        while ((entry = manifest_entry_at(s->manifest, k)) != NULL &&
               !is_named(entry, s->skipped->v[i]))
            k++;
        if (entry == NULL)
            return sw_err_set(err, SW_E_INVALID, "--skip: the backup has no volume or image %s",
                              s->skipped->v[i]);
    }
    return 0;
}

int restore_send_item(const struct restore_source *s, const Swarm__V1__ManifestEntry *item,
                      const char *path, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);

    request->item = pb_clone(item);
    pb_set_string(&request->path, path);
    return call(s, "restore", request, NULL, err);
}

static json_t *describe(const Swarm__V1__ManifestEntry *entry, const char *state,
                        const char *reason)
{
    return json_pack("{s:s,s:s,s:s,s:I,s:b,s:s,s:s}", "Name", entry->name, "NodeID", entry->node_id,
                     "Hostname", entry->hostname, "Size", (json_int_t)entry->size, "Current",
                     manifest_is_home(entry), "State", state, "Reason", reason);
}

static const char *state_of_excluded(const char *cause)
{
    if (strcmp(cause, "label") == 0 || strcmp(cause, "remote") == 0)
        return "disposable";
    return strcmp(cause, "options") == 0 || strcmp(cause, "plugin") == 0 ? "external" : "missing";
}

/* After a failover, a backup may still have the last copy that the former primary supplied. */
static bool is_superseded(const Swarm__V1__Manifest *m, const Swarm__V1__ManifestEntry *entry)
{
    if (strcmp(entry->driver, "replicated") != 0)
        return false;
    for (size_t i = 0; i < m->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *other = m->volumes[i];

        if (strcmp(other->name, entry->name) == 0 && strcmp(other->driver, "replicated") == 0 &&
            manifest_has_item(other) &&
            manifest_time_ns(other->captured_at) > manifest_time_ns(entry->captured_at))
            return true;
    }
    return false;
}

json_t *restore_list_volumes(const struct restore_source *s)
{
    json_t *list = json_array();

    for (size_t i = 0; i < s->manifest->n_excluded; i++) {
        const Swarm__V1__ManifestEntry *entry = s->manifest->excluded[i];

        json_array_append_new(list,
                              describe(entry, state_of_excluded(entry->cause), entry->reason));
    }
    for (size_t i = 0; i < s->manifest->n_volumes; i++) {
        const Swarm__V1__ManifestEntry *entry = s->manifest->volumes[i];

        if (is_superseded(s->manifest, entry))
            continue;
        if (is_skipped(s, entry))
            json_array_append_new(list, describe(entry, "missing", "left out with --skip"));
        else
            json_array_append_new(
                list,
                describe(entry, manifest_has_item(entry) ? "saved" : "missing", entry->error));
    }
    return list;
}

struct transfer {
    const struct restore_source *source;
    const json_t *volumes; /* of the plan */
    size_t number;
    size_t total;
};

static void say_item(struct transfer *t, const Swarm__V1__ManifestEntry *entry, const char *what)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(sw_free_ptr) char *size = cmd_size((double)entry->size, 4);

    restore_say(stdout, "[%zu/%zu] %s (%s): %s", ++t->number, t->total, name, size, what);
    if (*entry->error != '\0' && manifest_has_item(entry))
        restore_say(stderr, "WARNING: %s is from an earlier backup (%s): %s", name,
                    entry->captured_at, entry->error);
}

static int fail_item(const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);

    return sw_err_wrap(err, "%s", name);
}

static bool refers_to(struct cli *cli, const char *reference, const char *image_id)
{
    json_auto_t *image = NULL;
    struct sw_err absent;

    return cmd_call(cli, "GET /images/{}/json", reference, NULL, &image, &absent) == 0 &&
           js_is(image, "Id", image_id);
}

/* The machine may have the same image under other names. */
static bool has_image(struct cli *cli, const Swarm__V1__ManifestEntry *entry)
{
    for (size_t i = 0; i < entry->n_names; i++) {
        if (!refers_to(cli, entry->names[i], entry->image_id))
            return false;
    }
    return refers_to(cli, entry->reference, entry->image_id);
}

static int send_image(struct transfer *t, const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    if (!manifest_has_item(entry) || is_skipped(t->source, entry)) {
        say_item(t, entry, manifest_has_item(entry) ? "skipped" : "not in the backup");
        return 0;
    }
    if (has_image(t->source->cli, entry)) {
        say_item(t, entry, "already restored");
        return 0;
    }
    say_item(t, entry, "loading");
    return restore_send_item(t->source, entry, "/images/load", err);
}

static const Swarm__V1__ManifestEntry *find_volume(const Swarm__V1__Manifest *m, const char *name,
                                                   const char *node_id)
{
    for (size_t i = 0; i < m->n_volumes; i++) {
        if (strcmp(m->volumes[i]->name, name) == 0 && strcmp(m->volumes[i]->node_id, node_id) == 0)
            return m->volumes[i];
    }
    return NULL;
}

static int get_restore(struct cli *cli, const char *path, Swarm__V1__RestoreReply **out,
                       struct sw_err *err)
{
    json_auto_t *reply = NULL;

    return cli_get(cli, path, &reply, err) < 0
               ? err->code
               : codec_decode(&restore_reply_codec, reply, out, err);
}

static int check_room(struct cli *cli, const Swarm__V1__ManifestEntry *entry, const json_t *planned,
                      const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("/nodes/%s/restores/%s/room", js_str(planned, "Target.NodeID"), id);
    Swarm__V1__ManifestEntry *size =
        &(Swarm__V1__ManifestEntry){ .name = CODEC_TEXT(js_str(planned, "TargetName")),
                                     .bytes = manifest_restore_bytes(entry) };
    json_auto_t *body =
        CODEC_WRITE(room_request_codec, Swarm__V1__RoomRequest, .n_volumes = 1, .volumes = &size);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RoomReply *room = NULL;
    json_auto_t *answer = NULL;

    if (client_call(cli->client, "POST", path, body, &answer, err) < 0 ||
        codec_decode(&room_reply_codec, answer, &room, err) < 0)
        return err->code;
    if (!room->enough)
        return sw_err_set(err, SW_E_CONFLICT, "%s; free some space, or choose another node",
                          room->reason);
    return 0;
}

static int stage_and_commit(const struct restore_source *s, const Swarm__V1__ManifestEntry *entry,
                            const json_t *planned, const char *id, struct sw_err *err)
{
    const char *node = js_str(planned, "Target.NodeID");
    const char *name = js_str(planned, "TargetName");
    SW_CLEANUP(sw_free_ptr) char *commit = cli_printf("/nodes/%s/restores/%s/commit", node, id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf stage = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__RestoreCommit *request = pb_new(&swarm__v1__restore_commit__descriptor);
    json_auto_t *body = NULL;

    (void)restore_commit_add(request, name, entry);
    body = codec_write(&restore_commit_codec, request);
    sw_buf_printf(&stage, "/nodes/%s", node);
    url_path(&stage, "/volumes/", name, "/stage");
    url_query(&stage, "restore", id);
    if (check_room(s->cli, entry, planned, id, err) < 0 ||
        restore_send_item(s, entry, sw_buf_str(&stage), err) < 0)
        return err->code;
    return cmd_post(s->cli, commit, body, err);
}

/* The backup of a bind mount includes those below it, but their writers were paused only for their own backups. */
static void exclude_nested(Swarm__V1__BindInstall *install, const json_t *volumes,
                           const char *node_id)
{
    SW_CLEANUP(sw_free_ptr) char *outer = project_join("/", install->path);
    const json_t *other;
    size_t i;

    json_array_foreach(volumes, i, other)
    {
        SW_CLEANUP(sw_free_ptr) char *path = project_join("/", js_str(other, "TargetPath"));
        const char *rest = project_below(outer, path);

        if (rest != NULL && *rest != '\0' && js_is(other, "NodeID", node_id))
            pb_add(&install->n_exclude, &install->exclude, cli_strdup(rest + 1));
    }
}

/* If the node refuses, the files stay in the volume, and the leader holds the tasks. */
static int install_bind_mount(const struct transfer *t, const json_t *planned, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BindInstall *install = pb_new(&swarm__v1__bind_install__descriptor);
    struct cli *cli = t->source->cli;
    json_auto_t *body = NULL;
    json_auto_t *done = json_pack("{s:s,s:s}", "NodeID", js_str(planned, "NodeID"), "Name",
                                  js_str(planned, "Name"));

    pb_set_string(&install->path, js_str(planned, "TargetPath"));
    exclude_nested(install, t->volumes, js_str(planned, "NodeID"));
    body = codec_write(&bind_install_codec, install);
    sw_buf_printf(&url, "/nodes/%s", js_str(planned, "Target.NodeID"));
    url_path(&url, "/volumes/", js_str(planned, "TargetName"), "/install");
    if (cmd_post(cli, sw_buf_str(&url), body, err) == 0)
        return cmd_post(cli, "/restore/installed", done, err);
    if (err->code != SW_E_CONFLICT)
        return err->code;
    restore_say(stderr, "WARNING: %s was not restored on %s: %s", js_str(planned, "TargetPath"),
                js_str(planned, "Target.Hostname"), err->msg);
    return 0;
}

/* A node remembers which restore has written a volume. The ID differs for another cluster on the same
 * machine, and for a plan that puts other data under the name. */
static int send_volume(struct transfer *t, const Swarm__V1__ManifestEntry *entry,
                       const json_t *planned, struct sw_err *err)
{
    const char *node = js_str(planned, "Target.NodeID");
    SW_CLEANUP(sw_free_ptr)
    char *id = cli_printf("%s%lld", node, (long long)js_int(planned, "Generation"));
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/nodes/%s/restores/%s", node, id);
    const bool bind = *js_str(planned, "TargetPath") != '\0' && !js_bool(planned, "Installed");
    SW_CLEANUP(sw_free_ptr)
    char *what = cli_printf("restoring to %s%s%s", js_str(planned, "Target.Hostname"),
                            bind ? ":" : "/", js_str(planned, bind ? "TargetPath" : "TargetName"));
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *status = NULL;
    bool done;

    if (get_restore(t->source->cli, path, &status, err) < 0)
        return err->code;
    done = js_bool(planned, "Installed") ||
           restore_reply_find(status, js_str(planned, "TargetName")) != NULL;
    say_item(t, entry, done && !bind ? "already restored" : what);
    if (!done && stage_and_commit(t->source, entry, planned, id, err) < 0)
        return err->code;
    return bind ? install_bind_mount(t, planned, err) : 0;
}

static bool is_planned(const json_t *plan, const char *node, const char *name)
{
    const json_t *planned;
    size_t i;

    json_array_foreach(js_get(plan, "Volumes"), i, planned)
    {
        if (js_is(planned, "TargetName", name) && js_is(planned, "Target.NodeID", node))
            return true;
    }
    return false;
}

static int remove_unplanned(struct cli *cli, const json_t *plan, const char *node,
                            int64_t generation, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("/nodes/%s/restores/%s%lld", node, node, (long long)generation);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *status = NULL;

    if (get_restore(cli, path, &status, err) <
        0) /* nothing was restored on a node whose policy refuses it */
        return err->code == SW_E_PERMISSION || err->code == SW_E_FORBIDDEN ? 0 : err->code;
    /* NOLINTNEXTLINE(clang-analyzer-core.NullDereference): err->code is negative on failure */
    for (size_t i = 0; i < status->n_committed; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

        sw_buf_printf(&url, "/nodes/%s", node);
        url_path(&url, "/volumes/", status->committed[i]->name, "");
        if (!is_planned(plan, node, status->committed[i]->name) &&
            client_call(cli->client, "DELETE", sw_buf_str(&url), NULL, NULL, err) < 0 &&
            err->code != SW_E_NOT_FOUND)
            return err->code;
    }
    return 0;
}

/* An earlier attempt may have put a volume on another machine, where a task could later find it. */
static int undo_earlier_plans(struct cli *cli, const json_t *plan, struct sw_err *err)
{
    json_auto_t *nodes = NULL;

    if (cli_get(cli, "/nodes", &nodes, err) < 0)
        return err->code;
    for (int64_t generation = 1; generation < js_int(plan, "Generation"); generation++) {
        for (size_t i = 0; i < json_array_size(nodes); i++) {
            if (remove_unplanned(cli, plan, js_str(json_array_get(nodes, i), "ID"), generation,
                                 err) < 0)
                return sw_err_wrap(err, "remove the volumes of an earlier attempt");
        }
    }
    return 0;
}

static size_t target_length(const json_t *planned)
{
    SW_CLEANUP(sw_free_ptr) char *path = project_join("/", js_str(planned, "TargetPath"));

    return strlen(path);
}

/* A bind mount needs an empty directory, so it comes before those below it. Return: a new reference. */
static json_t *order_volumes(const json_t *plan)
{
    json_t *ordered = json_array();
    json_t *planned;
    size_t i;

    json_array_foreach(json_object_get(plan, "Volumes"), i, planned)
    {
        const size_t length = target_length(planned);
        size_t at = i;

        while (at > 0 && target_length(json_array_get(ordered, at - 1)) > length)
            at--;
        json_array_insert(ordered, at, planned);
    }
    return ordered;
}

int restore_send_data(const struct restore_source *s, const json_t *plan, struct sw_err *err)
{
    json_auto_t *volumes = order_volumes(plan);
    struct transfer t = { .source = s,
                          .volumes = volumes,
                          .total = s->manifest->n_images + js_len(plan, "Volumes") };
    const json_t *planned;
    size_t k;

    if (undo_earlier_plans(s->cli, plan, err) < 0)
        return err->code;
    for (size_t i = 0; i < s->manifest->n_excluded; i++) {
        const Swarm__V1__ManifestEntry *entry = s->manifest->excluded[i];

        restore_say(stdout, "Volume %s/%s is not in the backup: %s", entry->hostname, entry->name,
                    entry->reason);
    }
    for (size_t i = 0; i < s->manifest->n_images; i++) {
        const Swarm__V1__ManifestEntry *entry = s->manifest->images[i];

        if (send_image(&t, entry, err) < 0)
            return fail_item(entry, err);
    }
    json_array_foreach(volumes, k, planned)
    {
        const Swarm__V1__ManifestEntry *entry =
            find_volume(s->manifest, js_str(planned, "Name"), js_str(planned, "NodeID"));

        if (entry == NULL)
            return sw_err_set(err, SW_E_PROTOCOL, "the plan has a volume that the backup lacks");
        if (send_volume(&t, entry, planned, err) < 0)
            return fail_item(entry, err);
    }
    restore_node_files(s->cli, s->manifest, plan);
    return 0;
}
