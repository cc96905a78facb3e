/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/verdict.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/client/poll.h"
#include "cli/cmd/verdict/change.h"
#include "cli/cmd/verdict/replicas.h"
#include "cli/cmd/verdict/requests.h"
#include "cli/cmd/verdict/task_report.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/escape.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/rules/route.h"
#include "common/rules/service/wait.h"

#define DEFAULT_TIMEOUT_NS (600 * SW_NS_PER_S)
#define FULL_TEXT_NS       (10 * SW_NS_PER_S) /* longer than most steps of a normal start */
/* The interval grows with the number of services, because each takes its own requests. */
#define POLL_MS         200
#define POLL_SERVICE_MS 20
#define POLL_MAX_MS     900

struct awaited {
    char *id, *name;
    bool until_complete;
    struct change change;
    json_t *last_change; /* the end of the history; NULL if the leader has none */
    int64_t index;       /* the version of the service for which that was read */
    struct replicas replicas;
    struct finding finding;
    struct verdict_line line;
};

struct waiting {
    struct verdict *verdict;
    struct cli *cli;
    struct progress progress;
    int64_t ready_ns;
};

/* ---- options --------------------------------------------------------------------------------- */

bool verdict_is_requested(const struct args *args)
{
    return args_set(args, "wait") ? args_bool(args, "wait") : args_set(args, "wait-timeout");
}

int verdict_check_options(const struct args *args, struct sw_err *err)
{
    if (verdict_is_requested(args) && args_set(args, "detach") && args_bool(args, "detach"))
        return sw_err_set(err, SW_E_INVALID, "--wait and --wait-timeout conflict with --detach");
    return 0;
}

int64_t verdict_timeout_ns(const struct args *args)
{
    return args_set(args, "wait-timeout") ? args_ns(args, "wait-timeout") : DEFAULT_TIMEOUT_NS;
}

/* ---- output ---------------------------------------------------------------------------------- */

void verdict_show(struct progress *p, struct verdict_line *l, const char *name,
                  const struct finding *f, int64_t now_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    size_t used = strlen(name) + 4;
    size_t room = p->width > used + 20 ? p->width - used : 20;

    if (strcmp(l->shown.text, f->text) != 0)
        *l = (struct verdict_line){ .shown = *f, .since_ns = now_ns };
    escape_value(&line, f->text);
    if (p->terminal && line.len > room) {
        if (f->state == FINDING_PENDING && !l->is_printed && now_ns - l->since_ns >= FULL_TEXT_NS) {
            progress_message(p, name, sw_buf_str(&line));
            l->is_printed = true;
        }
        line.data[room] = '\0'; /* a line that wraps cannot be rewritten */
    }
    progress_put(p, name, sw_buf_str(&line), 0, 0);
}

void verdict_explain(struct cli *cli, const struct args *args, const char *name,
                     const struct finding *f, const json_t *task)
{
    char duration[SW_DURATION_MAX];

    sw_duration_format(verdict_timeout_ns(args), duration);
    if (f->state == FINDING_FAILED)
        escape_print_line(stderr, "%s: %s", name, f->text);
    else
        escape_print_line(stderr, "%s: timed out after %s: %s", name, duration, f->text);
    task_report(cli, task);
}

/* ---- one service ----------------------------------------------------------------------------- */

static int read_history(struct cli *cli, struct awaited *a, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *history = NULL;

    url_path(&url, "/services/", a->id, "/history");
    if (verdict_get_extension(cli, sw_buf_str(&url), NULL, &history, err) < 0)
        return err->code;
    json_decref(a->last_change);
    a->last_change = json_incref(json_array_get(history, json_array_size(history) - 1));
    return 0;
}

/* Sets a->finding by change_judge(). @out: returned. */
static int examine_change(struct cli *cli, struct awaited *a, json_t **out, struct sw_err *err)
{
    const bool first = a->change.after == NULL;
    json_auto_t *service = NULL;

    if ((first && read_history(cli, a, err) < 0) ||
        cmd_get(cli, "/services/", a->id, &service, err) < 0)
        return err->code;
    if (!first && js_int(service, "Version.Index") != a->index) {
        if (read_history(cli, a, err) < 0)
            return err->code;
        a->index = js_int(service, "Version.Index");
    }
    (void)change_judge(&a->change, service, a->last_change, &a->finding);
    *out = sw_steal(service);
    return 0;
}

static int examine_tasks(struct cli *cli, struct awaited *a, const json_t *service, json_t **nodes,
                         struct finding *out, struct sw_err *err)
{
    const struct replicas_input in = { .service = service,
                                       .since = js_str(a->change.after, "UpdatedAt"),
                                       .until_complete = a->until_complete };

    return verdict_get_replicas(cli, &a->replicas, in, nodes, out, err);
}

static bool has_route(const json_t *service)
{
    const char *key;
    json_t *value;

    json_object_foreach(js_get(service, "Spec.Labels"), key, value)
    {
        if (strcmp(key, SW_LABEL_ROUTE) == 0 || text_prefix(key, SW_LABEL_ROUTE "."))
            return true;
    }
    return false;
}

/* Sets a->finding. Return: 0; the error of a request. */
static int examine(struct cli *cli, struct awaited *a, json_t **nodes, struct sw_err *err)
{
    json_auto_t *service = NULL;
    struct finding tasks;

    if (examine_change(cli, a, &service, err) < 0)
        return err->code;
    if (a->finding.state == FINDING_FAILED) {
        (void)examine_tasks(cli, a, service, nodes, &tasks, err); /* to find the task that failed */
        return 0;
    }
    if (js_get(service, "StoppedAt") != NULL) {
        (void)finding_set(&a->finding, FINDING_FAILED, SW_WAIT_STOPPED_TEXT);
        return 0;
    }
    if (js_get(service, "CronStatus") != NULL) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        sw_wait_describe_schedule(js_str(service, "CronStatus.NextRunAt"), &text);
        (void)finding_set(&a->finding, FINDING_READY, "%s", sw_buf_str(&text));
        return 0;
    }
    a->finding.state = FINDING_PENDING;
    if (examine_tasks(cli, a, service, nodes, &a->finding, err) < 0)
        return err->code;
    if (a->finding.state == FINDING_READY && has_route(service))
        (void)finding_set(&a->finding, FINDING_FAILED,
                          "it has a route, but the daemon does not support HTTPS or has refused "
                          "POST /services/watch");
    /* It may have been rolled back or stopped between the requests. The next poll shows that. */
    if (a->finding.state == FINDING_READY && !replicas_match(&a->replicas, service))
        a->finding.state = FINDING_PENDING;
    return 0;
}

void verdict_expect(struct verdict *v, struct cli *cli, const struct args *args,
                    const struct verdict_request *request)
{
    json_auto_t *service = NULL;
    struct sw_err ignored; /* verdict_wait() reads it again */
    struct awaited *a;

    if (!verdict_is_requested(args))
        return;
    sw_array_grow(v->services, v->n, 1);
    a = &v->services[v->n++];
    *a = (struct awaited){
        .id = cli_strdup(request->id),
        .name = cli_strdup(request->name),
        .until_complete = request->until_complete,
        .change = { .before = json_deep_copy(request->before),
                    .is_rollback = request->is_rollback },
    };
    (void)examine_change(cli, a, &service, &ignored);
    if (a->finding.state != FINDING_FAILED)
        (void)finding_set(&a->finding, FINDING_PENDING, "not examined");
}

/* ---- all services ---------------------------------------------------------------------------- */

/* Repeats the first read of the services for which it has failed. */
static int read_missing_changes(void *arg, struct sw_err *err)
{
    const struct waiting *w = arg;

    for (size_t i = 0; i < w->verdict->n; i++) {
        struct awaited *a = &w->verdict->services[i];
        json_auto_t *service = NULL;

        if (a->change.after != NULL || a->finding.state == FINDING_FAILED ||
            examine_change(w->cli, a, &service, err) == 0)
            continue;
        if (err->code != SW_E_NOT_FOUND)
            return poll_request_failed(err);
        (void)finding_set(&a->finding, FINDING_FAILED, SW_WAIT_REMOVED_TEXT);
    }
    return 0;
}

/* Return: as stack_watch(). */
static int follow_leader(const struct verdict *v, struct cli *cli, const struct args *args)
{
    json_auto_t *body = json_pack("{s:[]}", "Services");

    for (const struct awaited *a = v->services; a < v->services + v->n; a++) {
        if (a->change.version == 0)
            return -1; /* dockerd has no history */
        (void)json_array_append_new(
            js_get(body, "Services"),
            json_pack("{s:s,s:s,s:I,s:s,s:b,s:b}", "ID", js_str(a->change.after, "ID"), "Name",
                      js_str(a->change.after, "Spec.Name"), "Version",
                      (json_int_t)a->change.version, "Since", js_str(a->change.after, "UpdatedAt"),
                      "Changed", !change_is_empty(&a->change), "IsStep", a->until_complete));
    }
    return stack_watch(cli, &(struct stack_watch){ .services = body,
                                                   .waits = true,
                                                   .is_quiet = args_bool(args, "quiet"),
                                                   .timeout_ns = verdict_timeout_ns(args) });
}

static int check(void *arg, struct sw_err *err)
{
    struct waiting *w = arg;
    json_auto_t *nodes = NULL;
    bool failed = false;
    bool ready = true;
    int64_t settle_ns = 0;
    int r = 0;

    for (size_t i = 0; r == 0 && i < w->verdict->n; i++) {
        struct awaited *a = &w->verdict->services[i];

        if (a->finding.state != FINDING_FAILED)
            r = examine(w->cli, a, &nodes, err);
        if (r == SW_E_NOT_FOUND) {
            (void)finding_set(&a->finding, FINDING_FAILED, SW_WAIT_REMOVED_TEXT);
            json_decref(sw_steal(a->replicas.suspect));
            r = 0;
        }
        if (r == 0 && a->finding.state != FINDING_FAILED)
            verdict_show(&w->progress, &a->line, a->name, &a->finding, sw_mono_ns());
        settle_ns = SW_MAX(settle_ns, a->replicas.settle_ns);
        failed |= a->finding.state == FINDING_FAILED;
        ready &= a->finding.state == FINDING_READY;
    }
    if (failed || finding_lasts(&w->ready_ns, r == 0 && ready, sw_mono_ns(), settle_ns))
        return 0;
    return r < 0 ? poll_request_failed(err) : POLL_PENDING;
}

/* Return: the number of services in @state. */
static size_t explain_all(const struct verdict *v, struct cli *cli, const struct args *args,
                          enum finding_state state)
{
    size_t n = 0;

    for (const struct awaited *a = v->services; a < v->services + v->n; a++) {
        if (a->finding.state != state)
            continue;
        verdict_explain(cli, args, a->name, &a->finding, a->replicas.suspect);
        n++;
    }
    return n;
}

int verdict_wait(struct verdict *v, struct cli *cli, const struct args *args)
{
    struct waiting w = { .verdict = v, .cli = cli };
    struct poll_options poll = { .client = cli->client,
                                 .check = read_missing_changes,
                                 .arg = &w,
                                 .interval_ms = (unsigned)SW_MIN(POLL_MS + POLL_SERVICE_MS * v->n,
                                                                 POLL_MAX_MS),
                                 .deadline_ns = poll_deadline(verdict_timeout_ns(args)) };
    struct sw_err err;
    int r;

    if (v->n == 0)
        return 0;
    if (poll_until(&poll, &err) < 0) {
        cli_report(cli, &err);
        return 1;
    }
    if (explain_all(v, cli, args, FINDING_FAILED) > 0)
        return 1;
    r = follow_leader(v, cli, args);
    if (r >= 0)
        return r;
    progress_init(&w.progress, stdout, args_bool(args, "quiet"));
    w.progress.once = true;
    poll.check = check;
    r = poll_until(&poll, &err);
    progress_fini(&w.progress);
    (void)fflush(stdout);
    if (r == 0)
        return explain_all(v, cli, args, FINDING_FAILED) > 0;
    if (r != SW_E_DEADLINE || explain_all(v, cli, args, FINDING_PENDING) == 0)
        cli_report(cli, &err);
    return 1;
}

void verdict_fini(struct verdict *v)
{
    for (size_t i = 0; i < v->n; i++) {
        struct awaited *a = &v->services[i];

        sw_free(a->id);
        sw_free(a->name);
        change_fini(&a->change);
        json_decref(a->last_change);
        replicas_fini(&a->replicas);
    }
    sw_free(v->services);
}
