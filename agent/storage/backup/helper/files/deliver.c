/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/files/deliver.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/engine.h"
#include "agent/storage/backup/helper/files/direct.h"
#include "agent/storage/backup/helper/files/files.h"
#include "agent/storage/backup/helper/files/transfer.h"
#include "common/backup/key.h"
#include "common/backup/messages.h"
#include "common/base/fd.h"
#include "common/base/macro.h"
#include "common/json/member.h"

#define PREFETCH_MIN_BYTES (INT64_C(8) << 20) /* less is only a few chunks */
#define PIPE_BYTES         (1 << 20)

/* A route that receives an item. */
struct destination {
    struct operation *op;
    char *route;       /* without the query */
    const char *query; /* with its question mark; may be "" */
    char *node;        /* NULL unless the route stages a volume */
};

static struct destination destination_for(struct operation *op, const char *path)
{
    const size_t len = strcspn(path, "?");
    struct destination d = { .op = op, .route = sw_strndup(path, len), .query = path + len };

    if (fnmatch("/nodes/*/volumes/*/stage", d.route, FNM_PATHNAME) == 0) {
        const char *id = d.route + strlen("/nodes/");

        d.node = sw_strndup(id, strcspn(id, "/"));
    }
    return d;
}

static void destination_fini(struct destination *d)
{
    sw_free(d->route);
    sw_free(d->node);
}

/* @name ends with "=". */
static void query_values(const struct destination *d, const char *name, struct sw_strs *out)
{
    for (const char *s = d->query; *s != '\0'; s += strcspn(s, "&")) {
        const size_t len = strcspn(++s, "&");
        SW_CLEANUP(sw_free_ptr) char *value = NULL;
        char *decoded;

        if (strncmp(s, name, strlen(name)) != 0)
            continue;
        value = sw_strndup(s + strlen(name), len - strlen(name));
        for (char *plus = value; (plus = strchr(plus, '+')) != NULL;)
            *plus = ' ';
        decoded = sw_allocated(curl_easy_unescape(NULL, value, 0, NULL));
        sw_strs_add(out, decoded);
        curl_free(decoded);
    }
}

/* A node deletes the staged files of the other volumes after ten minutes without a request.
 * Return: false if it is of a version that does not count this one. */
static bool extend_restore(const struct destination *d)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs ids = { 0 };
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__RestoreReply *state = NULL;
    json_auto_t *reply = NULL;
    struct sw_err ignored;

    query_values(d, "restore=", &ids);
    if (d->node == NULL || ids.n == 0)
        return true;
    id = engine_escape(ids.v[0]);
    path = sw_asprintf("/nodes/%s/restores/%s", d->node, id);
    return engine_call(d->op, "GET", path, NULL, &reply, &ignored) == 0 &&
           codec_decode(&restore_reply_codec, reply, &state, &ignored) == 0 && state->has_staged;
}

static void keep_alive(const void *destination)
{
    (void)extend_restore(destination);
}

/* ---- archives ---- */

/* The destination may be on the same disk, and has priority. */
int deliver_prefetch(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                     struct scratch *scratch, int *fd, struct sw_err *err)
{
    SW_CLEANUP(destination_fini)
    struct destination d = destination_for(op, path != NULL ? path : "");
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    SW_CLEANUP(sw_free_ptr) char *file = NULL;
    struct jail_mount mount = { .target = "/download" };
    const struct transfer_options o = { .mounts = &mount,
                                        .n_mounts = 1,
                                        .to_scratch = true,
                                        .name = name,
                                        .status = "downloading",
                                        .bytes = entry->size,
                                        .keep_alive = keep_alive,
                                        .arg = &d };
    int r;

    if (backup_key_backend(op->key) == BACKUP_DIRECTORY || entry->size < PREFETCH_MIN_BYTES ||
        strchr(entry->file + 1, '/') != NULL || scratch_room(op) / 3 < entry->size ||
        !extend_restore(&d))
        return DELIVER_SKIPPED;
    sw_strs_add(&paths, entry->file);
    if (scratch_init(scratch, op, err) < 0)
        return err->code;
    mount.source = scratch->path;
    r = transfer_restore(op, &o, entry->snapshot, &paths, mount.target, err);
    if (r == SW_E_CONFLICT) { /* others have used the room */
        scratch_fini(scratch);
        return DELIVER_SKIPPED;
    }
    if (r < 0)
        return r;
    file = sw_asprintf("%s%s", scratch->path, entry->file);
    r = open(file, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (r < 0 && errno == ENOENT)
        return sw_err_set(err, SW_E_CORRUPT, "the snapshot of %s differs from the manifest", name);
    if (r < 0)
        return sw_err_errno(err, errno, "open %s", file);
    *fd = r;
    return 0;
}

/* ---- files, through this node ---- */

struct relay {
    struct operation *op;
    const char *from; /* the route that exports the archive */
    const char *name; /* for progress messages */
    int64_t total;    /* likewise; bytes */
    struct child *exporter;
    int pipe[2];
    int64_t bytes;
};

static void relay_fini(struct relay *r)
{
    child_free(r->exporter);
    sw_close_ptr(&r->pipe[0]);
    sw_close_ptr(&r->pipe[1]);
}

static int write_to_pipe(void *arg, const void *data, size_t len, struct sw_err *err)
{
    const int r = sw_write_all(((const struct relay *)arg)->pipe[1], data, len);

    return r < 0 ? sw_err_errno(err, -r, "write to a pipe") : 0;
}

static int export_in_child(struct operation *op, void *data, struct sw_err *err)
{
    const struct relay *r = data;
    const struct engine_request req = {
        .method = "POST", .path = r->from, .write = write_to_pipe, .arg = data
    };

    return engine_send(op, &req, NULL, err);
}

/* The exporter has a timeout. After its failure the archive has no end marker, so the node refuses it. */
static ssize_t read_from_pipe(void *arg, void *data, size_t room, struct sw_err *err)
{
    struct relay *r = arg;
    ssize_t n;

    while (poll(&(struct pollfd){ .fd = r->pipe[0], .events = POLLIN }, 1, OPERATION_TICK_MS) <=
           0) {
        if (operation_tick(r->op, err) < 0)
            return err->code;
    }
    n = read(r->pipe[0], data, room);
    if (n <= 0)
        return n < 0 ? sw_err_errno(err, errno, "read from a pipe") : child_wait(r->exporter, err);
    r->bytes += n;
    operation_progress(r->op, r->name, "restoring", SW_MIN(r->bytes, r->total), r->total);
    return n;
}

/* swarmd makes the archive, in the same way as for any volume. */
static int send_as_archive(const struct scratch *scratch, const Swarm__V1__ManifestEntry *entry,
                           const char *path, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    SW_CLEANUP(sw_free_ptr)
    char *from = sw_asprintf("/snapshots/local/scratch/%s/export", scratch->name);
    SW_CLEANUP(relay_fini)
    struct relay r = { scratch->op, from, name, entry->size, .pipe = { -1, -1 } };
    const struct child_options exporter = { export_in_child, &r, 0, "make an archive of the files",
                                            false };
    const struct engine_request req = {
        .method = "POST", .path = path, .idle_s = DELIVER_SYNC_S, .read = read_from_pipe, .arg = &r
    };

    if (pipe2(r.pipe, O_CLOEXEC) < 0)
        return sw_err_errno(err, errno, "create a pipe");
    (void)fcntl(r.pipe[0], F_SETPIPE_SZ, PIPE_BYTES);
    if (child_start(&r.exporter, r.op, &exporter, err) < 0)
        return err->code;
    sw_close_ptr(&r.pipe[1]);
    return engine_send(r.op, &req, out, err);
}

static const char *why_not_direct(const struct operation *op)
{
    return backup_key_backend(op->key) == BACKUP_DIRECTORY
               ? "the repository is a directory of that manager"
               : "the node lacks the label swarm.backup.direct=true";
}

/* @why: what keeps the destination from running restic. */
static int check_room(const struct operation *op, const Swarm__V1__ManifestEntry *entry,
                      const char *why, struct sw_err *err)
{
    if (scratch_room(op) >= entry->size)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT,
                      "the manager that runs restic needs %lld MiB of free space to pass the files "
                      "on, because %s",
                      (long long)(entry->size >> 20) + 1, why);
}

static int restore_here(const struct destination *d, const Swarm__V1__ManifestEntry *entry,
                        const char *why, struct scratch *scratch, struct sw_err *err)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs paths = { 0 };
    struct files_target target = { .paths = &paths,
                                   .status = "downloading",
                                   .is_scratch = true,
                                   .keep_alive = keep_alive,
                                   .arg = d };

    query_values(d, "path=", &paths);
    if (scratch_init(scratch, d->op, err) < 0 ||
        (paths.n == 0 && check_room(d->op, entry, why, err) < 0))
        return err->code;
    target.directory = scratch->path;
    return files_restore(d->op, entry, &target, err);
}

/* ---- files, on the destination ---- */

struct target_node {
    bool is_self;
    bool is_direct;
};

static int inspect_node(struct operation *op, const char *id, struct target_node *out,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/nodes/%s", id);
    const char *self = op->request->node_id;
    json_auto_t *node = NULL;
    json_auto_t *info = NULL;

    if (engine_call(op, "GET", path, NULL, &node, err) < 0 ||
        (*self == '\0' && engine_call(op, "GET", "/info", NULL, &info, err) < 0))
        return err->code;
    if (*self == '\0')
        self = sw_json_text(json_object_get(info, "Swarm"), "NodeID");
    out->is_self = strcmp(sw_json_text(node, "ID"), self) == 0;
    out->is_direct = direct_is_possible(op, node, self);
    return 0;
}

static int call_with_item(struct operation *op, const char *path,
                          const Swarm__V1__ManifestEntry *entry, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupRequest *request = pb_new(&swarm__v1__backup_request__descriptor);

    request->item = pb_clone(entry);
    return direct_call(op, path, request, NULL, err);
}

static int restore_there(const struct destination *d, const Swarm__V1__ManifestEntry *entry,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = sw_asprintf("%.*sdownload%s", (int)(strlen(d->route) - strlen("stage")), d->route,
                             d->query);

    return call_with_item(d->op, path, entry, err);
}

/* Whether this node might succeed where the destination has failed with @code. */
static bool is_worth_another_way(int code, bool is_self)
{
    if (code == SW_E_NOT_FOUND || code == SW_E_UNSUPPORTED || code == SW_E_FORBIDDEN)
        return true;
    return !is_self && (code == -EIO || code == SW_E_DEADLINE || code == SW_E_PERMISSION ||
                        code == SW_E_PRECONDITION);
}

int deliver_files(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *path,
                  json_t **out, struct sw_err *err)
{
    SW_CLEANUP(destination_fini) struct destination d = destination_for(op, path);
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    SW_CLEANUP(sw_free_ptr) char *name = manifest_entry_name(entry);
    struct target_node node = { 0 };
    struct sw_err why;

    if (d.node != NULL && inspect_node(op, d.node, &node, err) < 0)
        return err->code;
    if (node.is_direct) {
        const int r = restore_there(&d, entry, err);

        if (r == 0 || !is_worth_another_way(r, node.is_self))
            return r;
        why = *err;
        (void)sw_err_wrap(&why, "the node could not download them");
        operation_status(op, name, why.msg);
    }
    if (restore_here(&d, entry, node.is_direct ? why.msg : why_not_direct(op), &scratch, err) < 0)
        return err->code;
    return send_as_archive(&scratch, entry, path, out, err);
}

int deliver_check(struct operation *op, const Swarm__V1__ManifestEntry *entry, const char *route,
                  struct sw_err *err)
{
    const char *begin = route + strlen("/nodes/");
    SW_CLEANUP(sw_free_ptr) char *id = sw_strndup(begin, strcspn(begin, "/"));
    SW_CLEANUP(sw_free_ptr) char *probe = sw_asprintf("/nodes/%s/repository/probe", id);
    struct target_node node = { 0 };
    struct sw_err why;

    if (!manifest_has_files(entry))
        return 0;
    if (inspect_node(op, id, &node, err) < 0)
        return err->code;
    if (!node.is_direct)
        return check_room(op, entry, why_not_direct(op), err);
    if (call_with_item(op, probe, entry, &why) == 0)
        return 0;
    (void)sw_err_wrap(&why, "the node cannot download the files");
    if (is_worth_another_way(why.code, node.is_self))
        return check_room(op, entry, why.msg, err);
    *err = why;
    return err->code;
}

/* A check must not take most of the room that is left. */
int deliver_verify_files(struct operation *op, const Swarm__V1__ManifestEntry *entry,
                         struct sw_err *err)
{
    SW_CLEANUP(scratch_fini) struct scratch scratch = { 0 };
    struct files_target target = { .status = "reading", .is_scratch = true };
    int r = SW_E_CONFLICT;

    if (scratch_init(&scratch, op, err) < 0)
        return err->code;
    target.directory = scratch.path;
    if (scratch_room(op) / 2 >= entry->size)
        r = files_restore(op, entry, &target, err);
    scratch_fini(&scratch);
    return r == SW_E_CONFLICT ? files_read_through(op, entry, err) : r;
}
