/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/resource/volume_tasks.h"

#include <signal.h>
#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/common.h"
#include "cli/cmd/service/service.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "cli/render/progress.h"
#include "common/base/time.h"

static bool is_wanted(const json_t *task)
{
    return !js_is(task, "DesiredState", "shutdown");
}

static bool is_running(const json_t *task)
{
    return is_wanted(task) && js_is(task, "Status.State", "running");
}

/* A task that failed is shut down in the transaction that creates its replacement, if it gets one. */
static bool has_failed_permanently(const json_t *task)
{
    return !is_wanted(task) &&
           (js_is(task, "Status.State", "failed") || js_is(task, "Status.State", "rejected"));
}

/* @out: returned; the newest task of each slot, with the keys of volume_tasks.slots. */
static int list_slots(const struct volume_tasks *t, struct cli *cli, json_t **out,
                      struct sw_err *err)
{
    json_auto_t *tasks = NULL;
    json_t *task;
    size_t i;

    if (cli_get(cli, sw_buf_str(&t->url), &tasks, err) < 0)
        return err->code;
    *out = json_object();
    json_array_foreach(tasks, i, task)
    {
        SW_CLEANUP(sw_free_ptr) char *key = task_slot_name(js_str(task, "ServiceID"), task);
        const json_t *other = json_object_get(*out, key);

        if (js_get(task, "JobIteration") != NULL || js_is(task, "DesiredState", "remove"))
            continue;
        if (other == NULL || (is_wanted(task) != is_wanted(other)
                                  ? is_wanted(task)
                                  : cmd_time(task, "CreatedAt") > cmd_time(other, "CreatedAt")))
            (void)json_object_set_new(*out, key, escape_json(task));
    }
    return 0;
}

void volume_tasks_expect(struct volume_tasks *t, char *const *volumes, size_t n, bool quiet)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *filters = json_object();

    for (size_t i = 0; i < n; i++) {
        const char *slash = strrchr(volumes[i], '/');

        js_append_str(js_arr(filters, "volume"), slash != NULL ? slash + 1 : volumes[i]);
    }
    gojson_compact(&text, filters, false);
    sw_buf_puts(&t->url, "/tasks");
    url_query(&t->url, "filters", sw_buf_str(&text));
    t->quiet = quiet;
    t->slots = json_object();
    t->wants_all = true;
}

void volume_tasks_record(struct volume_tasks *t, struct cli *cli, const struct args *args, size_t n)
{
    json_auto_t *slots = NULL;
    struct sw_err ignored;
    const char *key;
    json_t *task;

    if (args_bool(args, "detach"))
        return;
    volume_tasks_expect(t, args->pos.v, n, args_bool(args, "quiet"));
    t->wants_all = false;
    (void)list_slots(t, cli, &slots, &ignored);
    json_object_foreach(slots, key, task)
    {
        if (is_running(task))
            js_put(t->slots, key, "");
    }
}

/* Return: borrowed from @t. */
static const char *service_name(struct volume_tasks *t, struct cli *cli, const char *key,
                                const json_t *task)
{
    const char *id = js_str(task, "ServiceID");
    json_auto_t *service = NULL;
    struct sw_err ignored;

    if (*js_text(json_object_get(t->slots, key)) == '\0')
        js_put(t->slots, key,
               cmd_get(cli, "/services/", id, &service, &ignored) == 0
                   ? js_str(service, "Spec.Name")
                   : id);
    return js_text(json_object_get(t->slots, key));
}

struct waiting {
    struct volume_tasks *tasks;
    struct cli *cli;
    const char *node_id;
    struct progress *progress;
};

static bool is_awaited(const struct waiting *w, const json_t *task, bool is_known)
{
    if (w->tasks->wants_all)
        return !js_is(task, "Status.State", "complete") &&
               (is_wanted(task) || has_failed_permanently(task));
    return is_known ||
           (*w->node_id != '\0' && js_is(task, "NodeID", w->node_id) && is_wanted(task));
}

/* Return: as for poll_until(); SW_E_PRECONDITION if a task will not run. */
static int check(void *arg, struct sw_err *err)
{
    const struct waiting *w = arg;
    struct volume_tasks *t = w->tasks;
    struct cli *cli = w->cli;
    json_auto_t *slots = NULL;
    const char *key;
    json_t *task;
    int r = 0;

    if (list_slots(t, cli, &slots, err) < 0) {
        (void)sw_err_wrap(err, "the tasks cannot be listed");
        return poll_request_failed(err);
    }
    json_object_foreach(slots, key, task)
    {
        const json_t *known = json_object_get(t->slots, key);
        const char *error = js_str(task, "Status.Err");
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *service;

        if (!is_awaited(w, task, known != NULL))
            continue;
        if (is_running(task) && *js_text(known) == '\0') /* it has no progress line to update */
            continue;
        service = service_name(t, cli, key, task);
        name = task_slot_name(service, task);
        progress_put(w->progress, name,
                     is_running(task) ? "running" : "waiting for the task to run", 0, 0);
        if (!is_running(task) && r != SW_E_PRECONDITION)
            r = sw_err_set(
                err, has_failed_permanently(task) ? SW_E_PRECONDITION : SW_E_UNAVAILABLE,
                "task %s is not running (see \"%s service why %s\"): its state is %s%s%s", name,
                cli->program, service, js_str(task, "Status.State"), *error != '\0' ? ": " : "",
                error);
    }
    return r == SW_E_UNAVAILABLE ? POLL_PENDING : r;
}

int volume_tasks_wait(struct volume_tasks *t, struct cli *cli, const char *node_id,
                      int64_t timeout_ns, const char *operation, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check,
                                       .arg = &(struct waiting){ t, cli, node_id, &p },
                                       .deadline_ns = sw_mono_ns() + timeout_ns };
    struct sw_err why;

    if (t->url.len == 0 || (!t->wants_all && json_object_size(t->slots) == 0 && *node_id == '\0'))
        return 0;
    (void)fflush(stdout);
    (void)signal(SIGINT, SIG_DFL); /* the callers' handlers say that the operation continues */
    progress_init(&p, stdout, t->quiet || timeout_ns == 0);
    p.once = true;
    if (poll_until(&poll, &why) < 0)
        return sw_err_set(err, SW_E_PRECONDITION, "the %s succeeded, but %s", operation, why.msg);
    return 0;
}

void volume_tasks_fini(struct volume_tasks *t)
{
    sw_buf_fini(&t->url);
    json_decref(t->slots);
}
