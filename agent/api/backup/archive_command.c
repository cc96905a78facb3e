/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/archive_command.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/stat.h>

#include "agent/api/backup/archive_check.h"
#include "agent/api/backup/hooks.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/timer.h"
#include "common/project/mount.h"
#include "common/rules/service/container_path.h"
#include "common/rules/service/volume_name.h"
#include "common/rules/settings/settings.h"

struct archive_command {
    char *container_id, *container_name;
    char *command;
    char *target; /* of the mount */
    char *prefix; /* the directory of the archive, relative to @target */
    int64_t timeout_ns;
    bool of_task;
    bool of_project; /* @target shows only SW_PROJECT_ROOT */
};

void archive_command_free(struct archive_command *c)
{
    if (c == NULL)
        return;
    sw_free(c->container_id);
    sw_free(c->container_name);
    sw_free(c->command);
    sw_free(c->target);
    sw_free(c->prefix);
    sw_free(c);
}

/* ---- the volume that the label means --------------------------------------------------------- */

struct match {
    const char *dir; /* the label, or NULL */
    const char *name, *target;
    const Swarm__V1__Mount *mount; /* NULL unless it is a named volume */
    size_t n_candidates;
};

static void consider(struct match *m, const char *name, const char *target,
                     const Swarm__V1__Mount *mount)
{
    if (m->dir != NULL && (!sw_container_path_contains(target, m->dir) ||
                           (m->name != NULL && !sw_container_path_contains(m->target, target))))
        return;
    *m = (struct match){ m->dir, name, target, mount, m->n_candidates + 1 };
}

enum rank { DECLARED, OF_PROJECT, OTHER };

/* The container has a named mount for a written slot volume, but the task's specification has none, or one that the
 * leader has added for a replicated volume. */
static enum rank rank_of(const struct writer *w, const Swarm__V1__Mount *mount)
{
    SW_CLEANUP(sw_free_ptr)
    char *slot_volume =
        w->task != NULL ? sw_slot_volume_name(w->task->service_name, mount->target, w->task->slot)
                        : NULL;
    const Swarm__V1__ContainerSpec *c =
        w->task != NULL && w->task->spec != NULL ? w->task->spec->container : NULL;

    if (sw_project_mount_is_named(mount))
        return OF_PROJECT;
    if (c == NULL || strcmp(mount->source, slot_volume) != 0)
        return DECLARED;
    for (size_t i = 0; i < c->n_mounts; i++) {
        if (c->mounts[i]->source[0] != '\0' && !c->mounts[i]->generated_source &&
            strcmp(c->mounts[i]->target, mount->target) == 0)
            return DECLARED;
    }
    return OTHER;
}

static void consider_volumes(struct match *m, const struct writer *w, enum rank rank)
{
    for (size_t i = 0; i < w->spec->n_mounts; i++) {
        const Swarm__V1__Mount *mount = w->spec->mounts[i];

        if (writer_volume(mount) != NULL && rank_of(w, mount) == rank)
            consider(m, mount->source, mount->target, mount);
    }
}

static bool is_whole_project_volume(const Swarm__V1__Mount *m)
{
    return m != NULL && sw_project_mount_is_named(m) &&
           strcmp(m->volume_subpath, SW_PROJECT_ROOT) == 0;
}

/* Without a directory, the label means the container's only declared volume, or else its only project
 * volume, or else its only other mount. */
static struct match match_mount(const struct writer *w)
{
    struct match m = { .dir = writer_label(w, SW_LABEL_BACKUP_ARCHIVE_DIR) };

    consider_volumes(&m, w, DECLARED);
    if (m.dir != NULL || m.name == NULL)
        consider_volumes(&m, w, OF_PROJECT);
    if (m.dir == NULL && m.name != NULL)
        return m;
    consider_volumes(&m, w, OTHER);
    for (size_t i = 0; i < w->mounts.n; i++)
        consider(&m, w->mounts.v[i].name, w->mounts.v[i].target, NULL);
    return m;
}

static void split_path(const char *path, struct sw_strs *components)
{
    for (size_t n; *(path += strspn(path, "/")) != '\0'; path += n) {
        n = strcspn(path, "/");
        sw_strs_add_n(components, path, n);
    }
}

/* Return: the part of @dir below @target; NULL if it has "." or "..". */
static char *relative_path(const char *target, const char *dir)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs outer = { 0 };
    SW_CLEANUP(sw_strs_fini) struct sw_strs inner = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;

    split_path(target, &outer);
    split_path(dir, &inner);
    if (sw_strs_has(&inner, ".") || sw_strs_has(&inner, ".."))
        return NULL;
    for (size_t i = outer.n; i < inner.n; i++)
        sw_buf_printf(&path, "%s%s", i > outer.n ? "/" : "", inner.v[i]);
    return sw_strdup(sw_buf_str(&path));
}

/* Return: NULL if the label can be used. */
static const char *check_match(const struct match *m, const char *prefix)
{
    if (m->dir == NULL && m->n_candidates > 1)
        return "it writes to several volumes; name the directory with " SW_LABEL_BACKUP_ARCHIVE_DIR;
    if (m->name == NULL || prefix == NULL)
        return SW_LABEL_BACKUP_ARCHIVE_DIR " is not a plain path in a volume that it writes to";
    return m->mount != NULL && m->mount->subpath_enabled && !is_whole_project_volume(m->mount)
               ? "it mounts only a subpath of the volume"
               : NULL;
}

static struct archive_command *command_of(const struct writer *w, const char *name, char **problem)
{
    const char *command = writer_label(w, SW_LABEL_BACKUP_ARCHIVE);
    const struct match m = match_mount(w);
    SW_CLEANUP(sw_free_ptr) char *prefix = NULL;
    struct archive_command *c;
    const char *why;

    if (command == NULL || command[0] == '\0')
        return NULL;
    if (m.name != NULL)
        prefix = m.dir != NULL ? relative_path(m.target, m.dir) : sw_strdup("");
    why = check_match(&m, prefix);
    if (why != NULL && *problem == NULL)
        *problem = sw_asprintf("the label " SW_LABEL_BACKUP_ARCHIVE " of %.100s has no effect: %s",
                               w->name, why);
    /* NOLINTNEXTLINE(clang-analyzer-core.NonNullParamChecker): check_match() refuses NULL */
    if (why != NULL || strcmp(m.name, name) != 0)
        return NULL;
    c = sw_malloc(sizeof(*c));
    *c = (struct archive_command){
        .container_id = sw_strdup(w->id),
        .container_name = sw_strdup(w->name),
        .command = sw_strdup(command),
        .target = sw_strdup(m.target),
        .prefix = sw_steal(prefix),
        .timeout_ns =
            sw_setting_value(SW_LABEL_BACKUP_TIMEOUT, writer_label(w, SW_LABEL_BACKUP_TIMEOUT)),
        .of_task = w->task != NULL,
        .of_project = is_whole_project_volume(m.mount),
    };
    return c;
}

struct archive_command *archive_command_find(const struct writers *all, const char *name,
                                             char **problem)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs names = { 0 };
    struct archive_command *c = NULL;

    sw_strs_add(&names, name);
    for (size_t i = 0; c == NULL && i < all->n; i++) {
        if (all->v[i].running && writer_has_any(&all->v[i], &names))
            c = command_of(&all->v[i], name, problem);
    }
    return c;
}

/* ---- running it ------------------------------------------------------------------------------ */

struct archive_export {
    struct archive_export_options o;
    struct http_request *req;
    struct container_exec *exec;
    struct tar_filter *filter;
    struct sw_work *check; /* or NULL */
    struct sw_buf out, errors;
    struct sw_err invalid; /* what is wrong with the output; its code is 0 otherwise */
    struct sw_timer silence;
    bool responding;
};

static void export_free(struct archive_export *x)
{
    struct sw_err ignored; /* it has exited; or it has not started, and will get SIGPIPE */

    if (x->exec != NULL) {
        (void)container_exec_signal(x->exec, SIGKILL, &ignored);
        container_exec_free(x->exec);
    }
    sw_work_abandon(x->check);
    tar_filter_free(x->filter);
    sw_buf_fini(&x->out);
    sw_buf_fini(&x->errors);
    sw_timer_fini(&x->silence);
    sw_free(x);
}

void archive_export_cancel(struct archive_export *x)
{
    if (x == NULL)
        return;
    http_abort(x->req);
    export_free(x);
}

static void export_end(struct archive_export *x, const struct sw_err *failed)
{
    const struct archive_export_options o = x->o;

    export_free(x);
    o.ended(o.arg, failed);
}

static void fail(struct archive_export *x, const char *cause)
{
    const char *errors = x->errors.len > 0 ? sw_text_trim((char *)x->errors.data) : "";
    struct sw_err err;

    (void)sw_err_set(&err, SW_E_CONFLICT,
                     "the command of " SW_LABEL_BACKUP_ARCHIVE " failed in %.100s: %s%s%s",
                     x->o.command->container_name, cause, errors[0] != '\0' ? ": " : "", errors);
    if (x->responding)
        http_abort(x->req);
    else
        http_reply_err(x->req, &err);
    export_end(x, &err);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    http_abort(req);
    export_end(arg, NULL);
}

static void on_silence(void *arg)
{
    struct archive_export *x = arg;

    fail(x, x->invalid.code != 0 ? x->invalid.msg
                                 : "it has written nothing for as long as " SW_LABEL_BACKUP_TIMEOUT
                                   " allows");
}

static void expect_output(struct archive_export *x)
{
    sw_timer_start(&x->silence, (uint64_t)(x->o.command->timeout_ns / SW_NS_PER_MS));
}

/* Return: true if the client's queue is full. */
static bool send_output(struct archive_export *x)
{
    size_t queued;

    if (x->out.len == 0)
        return false;
    if (!x->responding)
        http_stream_start(x->req, 200, "application/x-tar");
    x->responding = true;
    queued = http_stream_write(x->req, x->out.data, x->out.len);
    sw_buf_clear(&x->out);
    return queued > HTTP_STREAM_HIGH;
}

static void on_drain(struct http_request *req, void *arg)
{
    struct archive_export *x = arg;

    (void)req;
    container_exec_pause(x->exec, false);
    if (x->invalid.code == 0 && x->check == NULL)
        expect_output(x);
}

static void on_output(struct container_exec *exec, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct archive_export *x = data;

    if (which == CONTAINER_STDERR) {
        hooks_keep_output(&x->errors, p, len);
    } else if (x->invalid.code != 0) {
        return;
    } else if (tar_filter_feed(x->filter, p, len, &x->out, &x->invalid) < 0) {
        sw_timer_start(&x->silence, 0); /* this callback must not free the exec */
    } else if (send_output(x)) {
        container_exec_pause(exec, true);
        sw_timer_stop(&x->silence);
    } else {
        expect_output(x);
    }
}

static void on_checked(void *arg, void *data, const struct sw_err *failed)
{
    SW_CLEANUP(sw_free_ptr) char *cause = NULL;
    struct archive_export *x = arg;

    (void)data;
    x->check = NULL;
    if (failed != NULL) {
        cause =
            sw_asprintf("%s%s", failed->msg,
                        failed->code != SW_E_CONFLICT
                            ? ""
                            : "; name the program's directory with " SW_LABEL_BACKUP_ARCHIVE_DIR);
        sw_buf_clear(&x->errors); /* the command has succeeded */
        fail(x, cause);
        return;
    }
    (void)send_output(x);
    http_stream_end(x->req);
    export_end(x, NULL);
}

/* The end-of-archive marker stays in @x->out until the check has passed. */
static void start_check(struct archive_export *x)
{
    struct sw_work_ops job = archive_check_job(
        &(struct archive_check){ .root = sw_strdup(x->o.path),
                                 .dir = sw_strdup(x->o.command->prefix),
                                 .target = sw_strdup(x->o.command->target),
                                 .subpath = x->o.command->of_project ? SW_PROJECT_ROOT : NULL,
                                 .began_s = x->o.began_s,
                                 .sample = *tar_filter_sample(x->filter) });
    struct sw_err err;

    job.done = on_checked;
    job.arg = x;
    sw_timer_stop(&x->silence);
    if (sw_work_start(&x->check, x->o.a->loop, &job, &err) < 0) {
        job.free(job.data);
        fail(x, err.msg);
    }
}

static void on_exited(struct container_exec *exec, int exit_code, void *data)
{
    SW_CLEANUP(sw_free_ptr) char *status = sw_asprintf("exit status %d", exit_code);
    struct archive_export *x = data;

    (void)exec;
    if (exit_code != 0) {
        fail(x, status);
    } else if (x->invalid.code != 0 || tar_filter_finish(x->filter, &x->out, &x->invalid) < 0) {
        fail(x, x->invalid.msg);
    } else {
        start_check(x);
    }
}

static void on_failed(struct container_exec *exec, int exit_code, const struct sw_err *err,
                      void *data)
{
    (void)exec;
    (void)exit_code;
    fail(data, err->msg);
}

static int start_command(struct archive_export *x, struct sw_err *err)
{
    const struct container_exec_events events = {
        .failed = on_failed, .output = on_output, .exited = on_exited, .data = x
    };
    const struct archive_command *c = x->o.command;
    struct container *sandbox = hooks_find_sandbox(x->o.a, c->container_id);
    SW_CLEANUP(sw_strs_fini) struct sw_strs argv = { 0 };
    SW_CLEANUP(sw_free_ptr)
    char *prefix = c->of_project ? sw_asprintf(SW_PROJECT_ROOT "%s%s",
                                               c->prefix[0] != '\0' ? "/" : "", c->prefix)
                                 : sw_strdup(c->prefix);
    struct stat st;

    if (sandbox == NULL || container_is_paused(sandbox))
        return sw_err_set(err, SW_E_CONFLICT, "the container is paused or has stopped");
    if (c->of_task && policy_check_exec(x->o.a->policy, false, err) < 0)
        return err->code;
    /* This needs no I/O, even on a suspended replicated volume: the container's mount keeps the directory
     * in the kernel's cache. Network file systems are not backed up. */
    if (stat(x->o.path, &st) < 0)
        return sw_err_errno(err, errno, "stat '%s'", x->o.path);
    x->filter =
        tar_filter_new(prefix, (struct tar_root){ st.st_uid, st.st_gid, st.st_mode, st.st_mtime });
    hooks_parse_command(c->command, &argv);
    return container_exec(&x->exec, sandbox,
                          &(struct container_exec_options){ .argv = (const char *const *)argv.v },
                          &events, err);
}

int archive_export_start(struct archive_export **out, struct http_request *req,
                         const struct archive_export_options *o, struct sw_err *err)
{
    struct archive_export *x = sw_calloc(1, sizeof(*x));

    x->o = *o;
    x->req = req;
    sw_timer_init(&x->silence, o->a->loop, on_silence, x);
    if (start_command(x, err) < 0) {
        export_free(x);
        return sw_err_wrap(err, "run the command of " SW_LABEL_BACKUP_ARCHIVE " in %.100s",
                           o->command->container_name);
    }
    http_set_stall_timeout(req, BACKUP_IDLE_S);
    http_on_close(req, on_client_gone, x);
    http_on_drain(req, on_drain, x);
    expect_output(x);
    *out = x;
    return 0;
}
