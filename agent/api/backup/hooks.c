/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/hooks.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/backup/writers.h"
#include "agent/container/policy.h"
#include "common/base/alloc.h"
#include "common/base/array.h"
#include "common/base/fd.h"
#include "common/base/text.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/io/timer.h"
#include "common/log/log.h"
#include "common/rules/settings/settings.h"

#define NOTE_FILE       "backup-after"
#define NOTE_MAX_BYTES  ((size_t)1 << 20)
#define OUTPUT_BYTES    200  /* the end of the output, for the message */
#define KILL_WAIT_MS    5000 /* for the exit after SIGKILL */
#define UNPAUSE_POLL_MS 20
#define UNPAUSE_WAIT_MS 5000

struct hook {
    char *id, *name;      /* of the container */
    char *before, *after; /* "": none */
    char *note;           /* the path of NOTE_FILE */
    int64_t timeout_ns;
    bool of_task;
    bool skipped; /* the container was not running when it was the turn of @before */
};

struct hooks {
    struct node_backup *b;
    struct hook *v;
    size_t n;
    size_t n_begun; /* these are owed their "after" command, in reverse order */
    bool undoing;   /* hooks_run_after() was called */
    struct sw_timer next;
    unsigned waited_ms;
    struct sw_err failure;
    hooks_done *done;
    void *arg;

    /* The running command, which is of v[n_begun - 1]. */
    struct container_exec *exec;
    bool is_after, killed;
    struct sw_timer timeout;
    struct sw_buf output;
};

static void hooks_free(struct hooks *h)
{
    for (size_t i = 0; i < h->n; i++) {
        sw_free(h->v[i].id);
        sw_free(h->v[i].name);
        sw_free(h->v[i].before);
        sw_free(h->v[i].after);
        sw_free(h->v[i].note);
    }
    if (h->exec != NULL)
        container_exec_free(h->exec);
    sw_timer_fini(&h->next);
    sw_timer_fini(&h->timeout);
    sw_buf_fini(&h->output);
    h->b->hooks = NULL;
    sw_free(h->v);
    sw_free(h);
}

struct container *hooks_find_sandbox(const struct agent_api *a, const char *id)
{
    const struct ctr *ctr = ctr_table_find(a->ctr_table, id);
    struct ctr_info info = { 0 };

    if (ctr != NULL)
        ctr_get_info(ctr, &info);
    return info.stage == CTR_RUNNING && container_pid(info.container) != 0 ? info.container : NULL;
}

/* ---- one command ----------------------------------------------------------------------------- */

/* @cause: NULL on success. */
static void end_command(struct hooks *h, const char *cause)
{
    const struct hook *hook = &h->v[h->n_begun - 1];
    const char *output = h->output.len > 0 ? sw_text_trim((char *)h->output.data) : "";

    if (cause != NULL && h->failure.code == 0 && h->is_after == h->undoing)
        (void)sw_err_set(&h->failure, SW_E_PRECONDITION,
                         "the command of %s failed in %.100s: %s%s%s",
                         h->is_after ? SW_LABEL_BACKUP_AFTER : SW_LABEL_BACKUP_BEFORE, hook->name,
                         cause, output[0] != '\0' ? ": " : "", output);
    if (h->exec != NULL)
        container_exec_free(sw_steal(h->exec));
    if (h->is_after) {
        (void)unlink(hook->note);
        h->n_begun--;
    }
    h->killed = false;
    sw_buf_clear(&h->output);
    sw_timer_stop(&h->timeout);
    sw_timer_start(&h->next, 0);
}

void hooks_keep_output(struct sw_buf *tail, const uint8_t *p, size_t len)
{
    for (size_t i = len - SW_MIN(len, (size_t)OUTPUT_BYTES); i < len; i++)
        sw_buf_putc(tail, (char)SW_MAX(p[i], (uint8_t)' '));
    if (tail->len > OUTPUT_BYTES)
        sw_buf_consume(tail, tail->len - OUTPUT_BYTES);
}

static void on_output(struct container_exec *x, enum container_stdio which, const uint8_t *p,
                      size_t len, void *data)
{
    struct hooks *h = data;

    (void)x;
    (void)which;
    hooks_keep_output(&h->output, p, len);
}

static void on_started(struct container_exec *x, pid_t pid, void *data)
{
    const struct hooks *h = data;
    struct sw_err ignored;

    (void)pid;
    if (h->killed)
        (void)container_exec_signal(x, SIGKILL, &ignored);
}

static void on_failed(struct container_exec *x, int exit_code, const struct sw_err *err, void *data)
{
    (void)x;
    (void)exit_code;
    end_command(data, err->msg);
}

static void on_exited(struct container_exec *x, int exit_code, void *data)
{
    SW_CLEANUP(sw_free_ptr) char *status = sw_asprintf("exit status %d", exit_code);
    struct hooks *h = data;

    (void)x;
    if (h->killed)
        end_command(h, "it took longer than " SW_LABEL_BACKUP_TIMEOUT " allows");
    else
        end_command(h, exit_code != 0 ? status : NULL);
}

static void kill_command(void *arg)
{
    struct hooks *h = arg;
    struct sw_err ignored;

    if (h->killed) {
        end_command(h, "it has timed out, and does not exit");
        return;
    }
    h->killed = true;
    (void)container_exec_signal(h->exec, SIGKILL, &ignored);
    sw_timer_start(&h->timeout, KILL_WAIT_MS);
}

void hooks_parse_command(const char *command, struct sw_strs *argv)
{
    json_auto_t *array = json_loads(command, 0, NULL);

    for (size_t i = 0; json_is_string(json_array_get(array, i)); i++)
        sw_strs_add(argv, json_string_value(json_array_get(array, i)));
    if (argv->n > 0 && argv->n == json_array_size(array))
        return;
    sw_strs_fini(argv);
    sw_strs_add(argv, "/bin/sh");
    sw_strs_add(argv, "-c");
    sw_strs_add(argv, command);
}

/* The note need not survive a reboot, which ends the container too. */
static int write_note(const struct hook *hook, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = open(hook->note, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    const int r = fd < 0 ? -errno : sw_write_all(fd, hook->after, strlen(hook->after) + 1);

    return r < 0 ? sw_err_errno(err, -r, "write '%s'", hook->note) : 0;
}

/* Leaves @h->exec NULL if there is nothing to run. */
static int start_command(struct hooks *h, const struct hook *hook, struct sw_err *err)
{
    const struct container_exec_events events = { .started = on_started,
                                                  .failed = on_failed,
                                                  .output = on_output,
                                                  .exited = on_exited,
                                                  .data = h };
    SW_CLEANUP(sw_strs_fini) struct sw_strs argv = { 0 };
    const char *command = h->is_after ? hook->after : hook->before;
    struct container *sandbox = hooks_find_sandbox(h->b->a, hook->id);
    struct container_exec_options options = { 0 };

    if (sandbox == NULL || (h->is_after && hook->skipped))
        return 0;
    if ((hook->of_task && policy_check_exec(h->b->a->policy, false, err) < 0) ||
        (!h->is_after && hook->after[0] != '\0' && write_note(hook, err) < 0))
        return err->code;
    if (command[0] == '\0')
        return 0;
    if (container_is_paused(sandbox))
        return sw_err_set(err, SW_E_CONFLICT, "the container is paused");
    hooks_parse_command(command, &argv);
    options.argv = (const char *const *)argv.v;
    sw_timer_start(&h->timeout, (uint64_t)(hook->timeout_ns / SW_NS_PER_MS));
    return container_exec(&h->exec, sandbox, &options, &events, err);
}

/* ---- the sequence ---------------------------------------------------------------------------- */

static void report(struct hooks *h)
{
    const struct sw_err failure = h->failure;
    hooks_done *done = h->done;
    void *arg = h->arg;

    if (h->undoing)
        hooks_free(h);
    if (done != NULL)
        done(arg, failure.code != 0 ? &failure : NULL);
    else if (failure.code != 0)
        log_warn("backup command failed error=\"%s\"", failure.msg);
}

static void on_next(void *arg)
{
    struct hooks *h = arg;
    const struct container *sandbox;
    struct hook *hook;
    struct sw_err err;

    if (h->undoing ? h->n_begun == 0 : h->n_begun == h->n || h->failure.code != 0) {
        report(h);
        return;
    }
    hook = &h->v[h->undoing ? h->n_begun - 1 : h->n_begun];
    sandbox = hooks_find_sandbox(h->b->a, hook->id);
    if (sandbox != NULL && container_is_paused(sandbox) && h->waited_ms < UNPAUSE_WAIT_MS) {
        h->waited_ms += UNPAUSE_POLL_MS;
        sw_timer_start(&h->next, UNPAUSE_POLL_MS);
        return;
    }
    h->is_after = h->undoing;
    h->n_begun += !h->undoing;
    hook->skipped |= !h->undoing && sandbox == NULL;
    if (start_command(h, hook, &err) < 0)
        end_command(h, err.msg);
    else if (h->exec == NULL)
        end_command(h, NULL);
}

static struct hooks *hooks_new(struct node_backup *b)
{
    struct hooks *h = sw_calloc(1, sizeof(*h));

    assert(b->hooks == NULL);
    b->hooks = h;
    h->b = b;
    sw_timer_init(&h->next, b->a->loop, on_next, h);
    sw_timer_init(&h->timeout, b->a->loop, kill_command, h);
    sw_timer_start(&h->next, 0);
    return h;
}

static char *note_path(const struct node_backup *b, const struct writer *w)
{
    SW_CLEANUP(sw_free_ptr) char *bundle = ctr_bundle(ctr_table_find(b->a->ctr_table, w->id));

    return sw_asprintf("%s/" NOTE_FILE, bundle);
}

static void add_hook(struct hooks *h, const struct writer *w, const char *before, const char *after)
{
    if ((!w->running && !w->should_run) || w->id[0] == '\0' || (before == NULL && after == NULL))
        return;
    sw_array_grow(h->v, h->n, 1);
    h->v[h->n++] = (struct hook){
        .id = sw_strdup(w->id),
        .name = sw_strdup(w->name),
        .before = sw_strdup(before != NULL ? before : ""),
        .after = sw_strdup(after != NULL ? after : ""),
        .note = note_path(h->b, w),
        .timeout_ns =
            sw_setting_value(SW_LABEL_BACKUP_TIMEOUT, writer_label(w, SW_LABEL_BACKUP_TIMEOUT)),
        .of_task = w->task != NULL,
    };
}

void hooks_run_before(struct node_backup *b, const struct sw_strs *names, hooks_done *done,
                      void *arg)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };
    struct hooks *h = hooks_new(b);

    h->done = done;
    h->arg = arg;
    writers_find_for(b->a, names, &all);
    for (size_t i = 0; i < all.n; i++) {
        const struct writer *w = &all.v[i];

        if (writer_has_any(w, names))
            add_hook(h, w, writer_label(w, SW_LABEL_BACKUP_BEFORE),
                     writer_label(w, SW_LABEL_BACKUP_AFTER));
    }
}

static bool has_run_elsewhere(const struct hooks *h, const struct hook *hook)
{
    for (size_t i = 0; i < h->n; i++) {
        if (!h->v[i].skipped && strcmp(h->v[i].before, hook->before) == 0)
            return true;
    }
    return false;
}

int hooks_check_none_skipped(const struct node_backup *b, struct sw_err *err)
{
    const struct hooks *h = b->hooks;

    for (size_t i = 0; i < h->n; i++) {
        if (h->v[i].before[0] != '\0' && !has_run_elsewhere(h, &h->v[i]))
            return sw_err_set(err, SW_E_PRECONDITION,
                              "the command of " SW_LABEL_BACKUP_BEFORE " did not run, because "
                              "%.100s is not running; what it writes may be old in this backup",
                              h->v[i].name);
    }
    return 0;
}

void hooks_run_after(struct node_backup *b, hooks_done *done, void *arg)
{
    struct hooks *h = b->hooks;

    h->done = done;
    h->arg = arg;
    if (h->undoing)
        return;
    h->undoing = true;
    h->failure.code = 0;
    h->waited_ms = 0;
    if (h->exec != NULL)
        kill_command(h);
    else
        sw_timer_start(&h->next, 0);
}

void hooks_recover(struct node_backup *b)
{
    SW_CLEANUP(writers_fini) struct writers all = { 0 };
    struct hooks *h = hooks_new(b);

    writers_find(b->a, &all);
    for (size_t i = 0; i < all.n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;
        SW_CLEANUP(sw_free_ptr)
        char *path = all.v[i].id[0] != '\0' ? note_path(b, &all.v[i]) : NULL;
        struct sw_err ignored;

        if (path == NULL || sw_file_read(path, NOTE_MAX_BYTES, &command, &ignored) != 0)
            continue;
        /* A complete note ends with a NUL. Part of a command must never run. */
        if (all.v[i].running && strlen(sw_buf_str(&command)) < command.len)
            add_hook(h, &all.v[i], NULL, sw_buf_str(&command));
        else
            (void)unlink(path);
    }
    h->n_begun = h->n;
    h->undoing = true;
}

void hooks_stop(struct node_backup *b)
{
    if (b->hooks != NULL)
        hooks_free(b->hooks);
}
