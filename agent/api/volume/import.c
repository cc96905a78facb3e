/* SPDX-License-Identifier: Apache-2.0
 * import.c - POST /volumes/{name}/import.
 *
 *   extract into a staging directory -> sync its files -> commit -> sync the rename -> reply
 *
 * The volume is not locked, and its users keep running until the commit. It is checked at the start,
 * to spare the client a useless upload, and again in the same turn of the loop as the commit. A
 * failure or a client that disconnects before the commit leaves the volume unchanged. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/volume/archive.h"
#include "agent/api/volume/users.h"
#include "agent/cluster/member/member.h"
#include "agent/container/copy.h"
#include "agent/volume/local.h"
#include "agent/volume/project/project.h"
#include "agent/volume/staging.h"
#include "common/base/alloc.h"
#include "common/io/syncer.h"
#include "common/io/work.h"
#include "common/rules/service/project_files.h"
#include "proto/pb.h"

#define INPUT_HIGH_BYTES ((size_t)512 << 10) /* reading from the client pauses above this */
#define WRITEBACK_BYTES  (64u << 20)         /* received between two early syncs */
#define SYNC_DEADLINE_MS (30u * 60u * 1000u)

/* What the request asks for once the files are extracted. */
struct adjustments {
    int64_t strip;          /* the number of leading directories to remove */
    int64_t owner;          /* for project_mark_owner(); -1: none */
    struct sw_strs targets; /* for project_find_leading_target() */
};

struct import_job {
    struct http_request *req;
    const struct agent_api *a;
    bool force, replace;
    bool is_ambiguous; /* see project_is_ambiguous() */
    bool lacks_root;   /* the archive has no entry "./" */
    bool changes_owner;
    struct adjustments adjust;
    const char *name; /* borrowed from @req */
    const char *
        supersede; /* the stack whose unused import is to be replaced, or NULL; likewise borrowed */
    struct volume_stage_events events; /* all NULL for an import */
    struct volume_staging *staging;
    int dir; /* opened before the first write, so that syncfs(2) reports all write errors */
    struct copy *copy;         /* while extracting */
    struct sw_work *sync;      /* while syncing the files */
    struct sw_work *writeback; /* while an early sync runs */
    size_t dirty_bytes;        /* received since the last one began */
};

static void import_free(struct import_job *x)
{
    if (x->copy != NULL)
        copy_cancel(x->copy);
    sw_work_abandon(x->sync);
    sw_work_abandon(x->writeback);
    volume_staging_free(x->staging);
    sw_close_ptr(&x->dir);
    sw_strs_fini(&x->adjust.targets);
    sw_free(x);
}

static void import_fail(struct import_job *x, const struct sw_err *err)
{
    http_reply_err(x->req, err);
    import_free(x);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    import_free(arg);
    http_abort(req);
}

/* ---- the users ------------------------------------------------------------------------------- */

/* A container that was created but not started has its mounts too. One that has exited gets new ones
 * when it is started again. */
static bool has_mounts(const struct ctr_info *info)
{
    return info->stage == CTR_RUNNING || info->stage == CTR_PREPARED;
}

static bool is_getting_mounts(const struct ctr_info *info)
{
    return info->stage == CTR_ADOPTING || info->stage == CTR_CREATING ||
           info->stage == CTR_ATTACHING || info->stage == CTR_STARTING;
}

struct user_check {
    const struct import_job *x;
    struct sw_err *err;
    int result;
};

static void check_user(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    struct user_check *c = arg;

    (void)ctr;
    if (!c->x->force && (has_mounts(info) || is_getting_mounts(info)))
        c->result =
            sw_err_set(c->err, SW_E_CONFLICT,
                       "volume %s is in use by container %.200s; stop its users, or use "
                       "--force --replace to kill them and discard its files",
                       c->x->name, info->spec->name[0] != '\0' ? info->spec->name : info->id);
}

static void kill_user(void *arg, const struct ctr *ctr, const struct ctr_info *info)
{
    struct sw_err ignored; /* it fails only for a container that is dead */

    (void)arg;
    if (info->container != NULL && (has_mounts(info) || is_getting_mounts(info)) &&
        container_stop(info->container, SIGKILL, 0, &ignored) == 0)
        ctr_emit_kill(ctr, SIGKILL);
}

/* The label is dropped as soon as anybody mounts the volume or replaces its files. */
static bool is_unused_import(const struct volume *v, const char *stack)
{
    const struct volume_info info = v->driver->describe(v);

    for (size_t i = 0; i < info.n_labels; i++) {
        if (strcmp(info.labels[i]->key, SW_LABEL_PROJECT_IMPORTED) == 0)
            return strcmp(info.labels[i]->value, stack) == 0;
    }
    return false;
}

static int check_volume(const struct import_job *x, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;
    struct user_check c = { x, err, 0 };
    const int r = volume_find_files(x->a, x->name, &path, err);
    const struct volume *v;

    if (r < 0)
        return r == SW_E_NOT_FOUND ||
                       volume_is_incomplete(volume_replaced_by_copy(x->a->volumes, x->name))
                   ? 0
                   : r;
    v = volume_find(x->a->volumes, x->name, VOLUME_FOR_FILES);
    if (v == NULL)
        return sw_err_set(err, SW_E_PRECONDITION,
                          "volume %s is an anonymous volume of a container; import into a named "
                          "volume",
                          x->name);
    if (x->supersede != NULL && !is_unused_import(v, x->supersede))
        return sw_err_set(err, SW_E_CONFLICT, "another command has replaced or mounted volume %s",
                          x->name);
    return volume_each_user(x->a, x->name, check_user, &c, err) < 0 ? err->code : c.result;
}

int volume_check_importable(const struct agent_api *a, const char *name, struct sw_err *err)
{
    return check_volume(&(struct import_job){ .a = a, .name = name, .force = true }, err);
}

/* ---- the commit ------------------------------------------------------------------------------ */

struct committed {
    struct http_request *req;
    struct sw_syncer *syncer;
    json_t *body; /* or NULL */
};

static void on_rename_synced(void *arg, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) struct committed *c = arg;
    json_auto_t *body = c->body;

    if (failed != NULL)
        http_reply_error(c->req, 500, "the files were imported, but may not be on the disk: %s",
                         failed->msg);
    else if (body != NULL)
        http_reply_json(c->req, 200, json_incref(body));
    else
        http_reply_empty(c->req, 204);
}

static void on_identity_saved(void *arg)
{
    struct committed *c = arg;
    struct sw_err err;
    const int r = c->syncer != NULL
                      ? sw_syncer_wait(c->syncer, http_begun_ns(c->req), on_rename_synced, c, &err)
                      : SW_SYNCER_CLEAN;

    if (r != 0)
        on_rename_synced(c, r < 0 ? &err : NULL);
}

void volume_reply_when_synced(struct http_request *req, const struct agent_api *a, json_t *body)
{
    struct committed *c = sw_malloc(sizeof(*c));

    *c = (struct committed){ req, a->syncer, body };
    http_on_close(req, NULL, NULL);
    volumes_wait_saved(a->volumes, on_identity_saved, c);
}

/* Return: the body of the response; NULL for none. */
static json_t *response_of(const struct import_job *x)
{
    if (x->changes_owner)
        return json_pack("{s:b}", "ChangesOwner", true);
    if (!x->is_ambiguous)
        return NULL;
    return json_pack("{s:[s]}", "Warnings",
                     "WARNING: the archive has only the directory \"files\", like a backup of a "
                     "relative mount. Such a "
                     "mount shows the content of that directory. If it must show \"files\" itself, "
                     "import an archive with \"files/files\".");
}

static void on_files_replaced(void *arg, const struct sw_err *failed)
{
    struct import_job *x = arg;

    if (failed != NULL)
        http_reply_err(x->req, failed);
    else if (x->is_ambiguous || x->changes_owner)
        http_reply_json(x->req, 200, response_of(x));
    else
        http_reply_empty(x->req, 204);
    import_free(x);
}

/* The files are copied into the volume's own file system, which the loop must not touch. */
static void commit_by_copy(struct import_job *x, const struct volume *v)
{
    const struct volume_replacement r = { .from = volume_staging_path(x->staging),
                                          .discard = http_query_bool(x->req, "replace", false),
                                          .done = on_files_replaced,
                                          .arg = x };
    struct sw_err err;

    x->force = x->force && r.discard; /* otherwise the users might be killed for nothing */
    if (check_volume(x, &err) < 0 || v->driver->replace_files(v, &r, &err) < 0) {
        import_fail(x, &err);
        return;
    }
    http_on_close(x->req, NULL, NULL);
    if (x->force)
        (void)volume_each_user(x->a, x->name, kill_user, NULL, &err);
}

/* The new volume is created in the same turn of the loop, and gets the labels of the request. */
static int remove_superseded(const struct import_job *x, struct sw_err *err)
{
    return x->supersede != NULL ? local_volume_remove(x->a->volumes, x->name, true, err) : 0;
}

struct extracted {
    int dir;
    int (*prepare)(int dir); /* or NULL */
    bool warns;
    struct adjustments adjust;

    /* The result. */
    bool is_ambiguous, changes_owner;
    char *leading; /* of project_find_leading_target() */
};

static void on_files_synced(void *arg, void *data, const struct sw_err *failed)
{
    struct import_job *x = arg;
    const struct extracted *e = data;
    const struct volume *by_copy = volume_replaced_by_copy(x->a->volumes, x->name);
    struct sw_err err;

    x->sync = NULL;
    if (failed == NULL && e->leading != NULL) {
        http_reply_json(x->req, 200, json_pack("{s:s}", "LeadingDirectory", e->leading));
        import_free(x);
        return;
    }
    x->is_ambiguous = failed == NULL && e->is_ambiguous;
    x->changes_owner = failed == NULL && e->changes_owner;
    if (failed == NULL && x->events.staged == NULL && by_copy != NULL) {
        commit_by_copy(x, by_copy);
        return;
    }
    if (failed == NULL && x->events.staged != NULL) {
        x->events.staged(x->req, x->events.arg, sw_steal(x->staging));
        http_reply_empty(x->req, 204);
        import_free(x);
        return;
    }
    if (failed != NULL || check_volume(x, &err) < 0 || remove_superseded(x, &err) < 0 ||
        volume_staging_commit(x->staging, &err) < 0) {
        import_fail(x, failed != NULL ? failed : &err);
        return;
    }
    if (x->force)
        (void)volume_each_user(x->a, x->name, kill_user, NULL, &err);
    volume_reply_when_synced(x->req, x->a, response_of(x));
    import_free(x);
}

/* One syncfs(2) is far cheaper than an fsync(2) of every file. */
static int sync_files(void *data, struct sw_err *err)
{
    const struct extracted *e = data;

    return syncfs(e->dir) < 0 ? sw_err_errno(err, errno, "write the files to the disk") : 0;
}

static int finish_files(void *data, struct sw_err *err)
{
    struct extracted *e = data;
    int r;

    if (project_strip_components(e->dir, (unsigned)e->adjust.strip, err) < 0)
        return err->code;
    if (e->adjust.targets.n > 0)
        e->leading = project_find_leading_target(e->dir, &e->adjust.targets);
    if (e->leading != NULL)
        return 0;
    r = e->prepare != NULL ? e->prepare(e->dir) : 0;
    if (r == 0 && e->adjust.owner >= 0)
        r = project_mark_owner(e->dir, (uint32_t)e->adjust.owner);
    if (r < 0)
        return sw_err_errno(err, -r, "prepare the files");
    e->changes_owner = r == PROJECT_MARKED;
    e->is_ambiguous = e->warns && project_is_ambiguous(e->dir);
    return sync_files(e, err);
}

static void extracted_free(void *data)
{
    struct extracted *e = data;

    sw_close_ptr(&e->dir);
    sw_strs_fini(&e->adjust.targets);
    sw_free(e->leading);
    sw_free(e);
}

static int start_sync(struct import_job *x, struct sw_err *err)
{
    struct extracted *e = sw_malloc(sizeof(*e));
    const struct sw_work_ops job = { .work = finish_files,
                                     .done = on_files_synced,
                                     .free = extracted_free,
                                     .data = e,
                                     .arg = x,
                                     .deadline_ms = SYNC_DEADLINE_MS,
                                     .what = "write the files to the disk" };

    /* An archive with "./", such as an export, says itself which directory is the volume. */
    if (!x->lacks_root)
        sw_strs_fini(&x->adjust.targets);
    *e = (struct extracted){ .dir = sw_steal_fd(&x->dir),
                             .prepare = x->events.prepare,
                             .warns = http_query_bool(x->req, "warnings", false),
                             .adjust = x->adjust };
    x->adjust.targets = (struct sw_strs){ 0 };
    if (sw_work_start(&x->sync, x->a->loop, &job, err) == 0)
        return 0;
    extracted_free(e);
    return err->code;
}

static void on_written_back(void *arg, void *, const struct sw_err *)
{
    ((struct import_job *)arg)->writeback = NULL;
}

/* Lets the disk work during the transfer; the kernel would wait for 30 s or a tenth of the memory. syncfs(2)
 * reports an error once to each open file, so this opens its own and leaves the report to the final sync. */
static void start_writeback(struct import_job *x)
{
    struct extracted *e = sw_malloc(sizeof(*e));
    const struct sw_work_ops job = { .work = sync_files,
                                     .done = on_written_back,
                                     .free = extracted_free,
                                     .data = e,
                                     .arg = x,
                                     .what = "write the files to the disk" };
    struct sw_err ignored;

    *e = (struct extracted){ .dir = openat(x->dir, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC) };
    x->dirty_bytes = 0;
    if (sw_work_start(&x->writeback, x->a->loop, &job, &ignored) < 0)
        extracted_free(e);
}

/* ---- extraction ------------------------------------------------------------------------------ */

static void on_extracted(void *arg, const struct sw_err *failed)
{
    struct import_job *x = arg;
    struct sw_err err;

    x->copy = NULL;
    http_on_body(x->req, NULL, NULL); /* the request outlives @x, and its body may not have ended */
    if (failed != NULL || start_sync(x, &err) < 0)
        import_fail(x, failed != NULL ? failed : &err);
}

static void on_lacks_root(void *arg)
{
    ((struct import_job *)arg)->lacks_root = true;
}

static void on_drained(void *arg)
{
    http_body_resume(((struct import_job *)arg)->req);
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct import_job *x = arg;
    struct sw_err err;

    x->dirty_bytes += len;
    if (x->dirty_bytes >= WRITEBACK_BYTES && x->writeback == NULL)
        start_writeback(x);
    if (len == 0)
        copy_write_end(x->copy);
    else if (x->events.check != NULL && x->events.check(req, x->events.arg, &err) < 0)
        import_fail(x, &err);
    else if (copy_write(x->copy, data, len) > INPUT_HIGH_BYTES)
        http_body_pause(req);
}

static int new_staging(struct import_job *x, struct sw_err *err)
{
    const char *text = http_query(x->req, "labels");
    json_auto_t *given = json_loads(text != NULL ? text : "{}", 0, NULL);
    SW_CLEANUP(pb_free_ptr) Swarm__V1__Annotations *a = pb_new(&swarm__v1__annotations__descriptor);
    const char *key;
    json_t *value;

    json_object_foreach(given, key, value)
    {
        Swarm__V1__Label *l;

        if (!json_is_string(value))
            break;
        l = pb_new(&swarm__v1__label__descriptor);
        pb_set_string(&l->key, key);
        pb_set_string(&l->value, json_string_value(value));
        pb_add(&a->n_labels, &a->labels, l);
    }
    if (!json_is_object(given) || a->n_labels != json_object_size(given))
        return sw_err_set(err, SW_E_INVALID, "labels must be a JSON object of strings");
    return volume_staging_new_for(
        &x->staging, x->a->volumes,
        &(struct volume_wish){ .name = x->name, .labels = a->labels, .n_labels = a->n_labels },
        x->replace || x->supersede != NULL, err);
}

static int check_node(const struct import_job *x, struct sw_err *err)
{
    const char *wanted = http_query(x->req, "node");
    struct member_facts f;

    member_facts(x->a->member, &f);
    if (wanted == NULL || strcmp(wanted, f.id) == 0)
        return 0;
    return sw_err_set(err, SW_E_CONFLICT, "the request for node %.64s has reached %s: repeat it",
                      wanted, x->a->hostname);
}

static int read_adjustments(struct import_job *x, struct sw_err *err)
{
    const char *text = http_query(x->req, "targets");
    json_auto_t *targets = json_loads(text != NULL ? text : "[]", 0, NULL);
    struct adjustments *a = &x->adjust;

    if (http_query_int(x->req, "strip", 0, &a->strip, err) < 0 ||
        http_query_int(x->req, "owner", -1, &a->owner, err) < 0)
        return err->code;
    if (a->strip < 0 || a->strip > PROJECT_STRIP_MAX)
        return sw_err_set(err, SW_E_INVALID, "at most %u leading directories can be stripped",
                          PROJECT_STRIP_MAX);
    if (a->owner < -1 || a->owner >= UINT32_MAX)
        return sw_err_set(err, SW_E_INVALID, "owner must be a UID");
    for (size_t i = 0; json_is_string(json_array_get(targets, i)); i++)
        sw_strs_add(&a->targets, json_string_value(json_array_get(targets, i)));
    return json_is_array(targets) && a->targets.n == json_array_size(targets)
               ? 0
               : sw_err_set(err, SW_E_INVALID, "targets must be a JSON array of strings");
}

static int start(struct import_job *x, struct sw_err *err)
{
    const struct copy_events events = {
        .drained = on_drained, .done = on_extracted, .arg = x, .lacks_root = on_lacks_root
    };
    struct copy_options o = { .loop = x->a->loop,
                              .unpackers = image_unpackers(x->a->images),
                              .in = true,
                              .dir = -1,
                              .root = -1 };

    if (http_body_length(x->req) == 0)
        return sw_err_set(err, SW_E_INVALID, "the request has no archive");
    if (read_adjustments(x, err) < 0 || check_node(x, err) < 0 || check_volume(x, err) < 0 ||
        new_staging(x, err) < 0)
        return err->code;
    o.volume = volume_staging_path(x->staging);
    o.name = x->events.staged != NULL ? http_query(x->req, "path") : NULL;
    x->dir = open(o.volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (x->dir < 0 ||
        (http_query_bool(x->req, "content", false) && project_mark_as_content(x->dir) < 0))
        return sw_err_errno(err, errno, "open '%s'", o.volume);
    return copy_start(&x->copy, &o, &events, err);
}

void volume_stage(struct http_request *req, const struct agent_api *a,
                  const struct volume_stage_events *events)
{
    struct import_job *x = sw_calloc(1, sizeof(*x));
    struct sw_err err;

    *x = (struct import_job){ .req = req,
                              .a = a,
                              .name = http_arg(req, "name"),
                              .supersede = http_query(req, "supersede"),
                              .force =
                                  events->staged != NULL || http_query_bool(req, "force", false),
                              .replace =
                                  events->staged != NULL || http_query_bool(req, "replace", false),
                              .events = *events,
                              .dir = -1 };
    if (start(x, &err) < 0) {
        import_fail(x, &err);
        return;
    }
    http_on_close(req, on_client_gone, x);
    http_on_body(req, on_body, x);
}

void volume_on_import(struct http_request *req, void *arg)
{
    volume_stage(req, arg, &(struct volume_stage_events){ 0 });
}
