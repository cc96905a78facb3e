/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/watch/watch.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/stream.h"
#include "cli/cmd/verdict/task_report.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/deploy/command.h"
#include "cli/deploy/watch/survival.h"
#include "cli/render/escape.h"
#include "common/base/array.h"
#include "common/base/macro.h"

#define SEND_MS           30000 /* and then the request is repeated */
#define SEND_BYTES_PER_MS 32    /* of a slow link */
#define CONNECTION_MS     30000 /* a watch is then opened again, so one that has gone silent ends */
#define FIRST_LINE_MS     1000  /* so that the last connection before the deadline gets the state */
#define PATIENCE_MIN_NS   (600 * SW_NS_PER_S)
#define PATIENCE_MAX_NS   (INT64_C(3650) * 86400 * SW_NS_PER_S)

/* Longer than a normal start and the default time for which a new task is monitored. */
static constexpr int64_t SLOW_NS = 10 * SW_NS_PER_S;

struct sending {
    struct client *client;
    const char *method, *path;
    const json_t *body;
    json_t **plan;
};

unsigned stack_send_ms(size_t len_bytes)
{
    return SEND_MS + (unsigned)(len_bytes / SEND_BYTES_PER_MS);
}

static int try_send(void *arg, struct sw_err *err)
{
    const struct sending *s = arg;

    client_set_timeout(s->client, stack_send_ms(json_dumpb(s->body, NULL, 0, JSON_COMPACT)));
    return client_call(s->client, s->method, s->path, s->body, s->plan, err) < 0
               ? poll_request_failed(err)
               : 0;
}

int stack_send(struct cli *cli, const char *method, const char *path, const json_t *body,
               json_t **plan, struct sw_err *err)
{
    struct sending s = { cli->client, method, path, body, plan };

    return poll_until(
        &(struct poll_options){
            .client = s.client, .check = try_send, .arg = &s, .interval_ms = 500 },
        err);
}

int64_t stack_patience_ns(const struct args *args)
{
    const int64_t timeout_ns = verdict_timeout_ns(args);

    return timeout_ns == 0 ? PATIENCE_MAX_NS
                           : SW_MAX(PATIENCE_MIN_NS, SW_MIN(timeout_ns, PATIENCE_MAX_NS));
}

/* ---- following ------------------------------------------------------------------------------- */

struct service_line {
    struct verdict_line line;
    int64_t
        silent_ns;   /* since when the service has been pending without a new line; 0: it is not */
    bool is_visible; /* it has had a line */
    bool is_hidden;  /* its last finding has had none */
};

struct watching {
    struct cli *cli;
    const struct stack_watch *o;
    int64_t deadline_ns;
    struct progress progress;
    json_t *findings; /* service -> its last line, with "Index" into @shown */
    struct service_line *shown;
    json_t *last;       /* the last line about the stack; NULL before the first */
    bool has_answer;    /* on this connection */
    bool has_explained; /* the failure of the requested revision */
    bool has_named_removals;
};

static bool is_in(const struct watching *w, const char *state)
{
    return js_is(w->last, "State", state);
}

static bool is_over(const struct watching *w)
{
    if (w->last == NULL || is_in(w, "applying"))
        return false;
    return !w->o->waits ||
           !(is_in(w, "verifying") || is_in(w, "removing") || is_in(w, "withdrawing"));
}

/* A service gets a line once it has been pending for SLOW_NS. A terminal keeps that line current. Elsewhere
 * there is at most one in each SLOW_NS, and one when the service is ready. */
static bool is_due(const struct watching *w, struct service_line *l, bool is_ready)
{
    const int64_t now_ns = sw_mono_ns();

    if (is_ready) {
        l->silent_ns = 0;
        return l->is_visible;
    }
    if (l->silent_ns == 0)
        l->silent_ns = now_ns;
    if (now_ns - l->silent_ns < SLOW_NS)
        return l->is_visible && w->progress.terminal;
    l->silent_ns = now_ns;
    return true;
}

static void put_line(struct watching *w, const json_t *line)
{
    struct service_line *l = &w->shown[js_int(line, "Index")];
    struct finding f;

    l->is_visible = true;
    l->is_hidden = false;
    (void)finding_set(&f, js_is(line, "State", "ready") ? FINDING_READY : FINDING_PENDING, "%s",
                      js_str(line, "Text"));
    verdict_show(&w->progress, &l->line, js_str(line, "Service"), &f, sw_mono_ns());
}

static void show(struct watching *w, const json_t *line)
{
    struct service_line *l = &w->shown[js_int(line, "Index")];

    if (!w->o->waits || js_is(line, "State", "failed") || js_is(line, "State", "removed"))
        return;
    if (!w->o->shows_only_slow || is_due(w, l, js_is(line, "State", "ready")))
        put_line(w, line);
    else
        l->is_hidden = true;
}

/* For a result other than the usual one, which the services in @state may explain. */
static void show_hidden(struct watching *w, const char *state)
{
    const json_t *line;
    const char *name;

    json_object_foreach(w->findings, name, line)
    {
        if (js_is(line, "State", state) && w->shown[js_int(line, "Index")].is_hidden)
            put_line(w, line);
    }
}

static void take_finding(struct watching *w, json_t *line)
{
    const json_t *before = json_object_get(w->findings, js_str(line, "Service"));
    const size_t n = json_object_size(w->findings);

    if (before == NULL && (n & (n - 1)) == 0)
        sw_array_grow(w->shown, n, n + 1);
    if (before == NULL)
        w->shown[n] = (struct service_line){ 0 };
    js_set_int(line, "Index", before != NULL ? js_int(before, "Index") : (int64_t)n);
    json_object_set_new(w->findings, js_str(line, "Service"), line);
    show(w, line);
}

/* What is printed next must not be overwritten by the lines of the progress. */
static void end_progress(struct watching *w)
{
    strv_fini(&w->progress.ids);
    (void)fflush(stdout);
}

static void explain(struct watching *w, const json_t *failure)
{
    const char *service = js_str(failure, "Service");

    end_progress(w);
    escape_print_line(stderr, "%s: %s", *service != '\0' ? service : w->o->stack,
                      js_str(failure, "Text"));
    task_report_id(w->cli, js_str(failure, "TaskID"), js_str(failure, "Output"));
}

static void explain_failure(struct watching *w)
{
    const json_t *failure = js_get(w->last, "Failure");
    const json_t *line;
    const char *name;

    if (w->has_explained)
        return;
    w->has_explained = true;
    show_hidden(w, "pending");
    explain(w, failure);
    json_object_foreach(w->findings, name, line)
    {
        if (js_is(line, "State", "failed") && !js_is(failure, "Service", name))
            escape_print_line(stderr, "%s: %s", name, js_str(line, "Text"));
    }
}

static void name_removals(struct watching *w)
{
    const bool has_begun = is_in(w, "removing") || is_in(w, "done");
    const json_t *object;
    size_t i;

    if (w->has_named_removals || w->o->request == STACK_REMOVAL)
        return;
    w->has_named_removals = true;
    if (has_begun && w->o->shows_only_slow) /* the list of changes has them */
        return;
    end_progress(w);
    json_array_foreach(js_get(w->o->plan, "Objects"), i, object)
    {
        if (js_is(object, "Kind", "service") && js_is(object, "Action", "remove"))
            escape_print_line(stdout, "Removing service %s%s", js_str(object, "Name"),
                              has_begun ? "" : " once the other services work");
    }
    (void)fflush(stdout);
}

static int on_line(void *arg, const json_t *line, struct sw_err *err)
{
    struct watching *w = arg;
    const json_t *each;
    const char *name;

    w->has_answer = true;
    if (js_get(line, "Service") != NULL) {
        take_finding(w, json_deep_copy(line));
    } else if (js_get(line, "State") != NULL) {
        json_decref(w->last);
        w->last = json_deep_copy(line);
        if (is_in(w, "removing") || is_in(w, "done"))
            name_removals(w);
    } else if (w->progress.terminal || w->o->shows_only_slow) { /* for the reasons that last */
        json_object_foreach(w->findings, name, each) show(w, each);
    }
    /* The explanation of a withdrawal needs the client, which is busy until this request ends. */
    return is_over(w) || (is_in(w, "withdrawing") && !w->has_explained)
               ? sw_err_set(err, SW_E_CANCELED, "enough")
               : 0;
}

static int follow(void *arg, struct sw_err *err)
{
    struct watching *w = arg;
    const int64_t left_ms =
        w->deadline_ns != 0 ? (w->deadline_ns - sw_mono_ns()) / SW_NS_PER_MS + 1 : CONNECTION_MS;
    SW_CLEANUP(sw_free_ptr)
    char *query = cli_printf("/watch?serial=%lld%s", (long long)js_int(w->o->plan, "Serial"),
                             w->o->awaits_tasks     ? "&tasks=1"
                             : w->o->shows_survival ? "&survival=1"
                                                    : "");
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(json_lines_fini) struct json_lines lines;
    struct client_stream s = { .method = "POST",
                               .path = "/services/watch",
                               .upload_fd = -1,
                               .json = w->o->services,
                               .on_data = json_lines_push,
                               .arg = &lines };
    int r;

    json_lines_init(&lines, stdout, true);
    lines.on_object = on_line;
    lines.arg = w;
    if (w->o->services == NULL) {
        url_path(&url, "/stacks/", w->o->stack, query);
        s.method = "GET";
        s.path = sw_buf_str(&url);
    }
    w->has_answer = false;
    client_set_timeout(w->cli->client,
                       (unsigned)SW_MAX(FIRST_LINE_MS, SW_MIN(left_ms, CONNECTION_MS)));
    r = client_stream(w->cli->client, &s, err);
    if (is_in(w, "withdrawing") && !w->has_explained) {
        explain_failure(w);
        fprintf(stderr, "Withdrawing revision %lld\n", (long long)js_int(w->o->plan, "Revision"));
    }
    if (is_over(w))
        return 0;
    if (w->has_answer)
        return POLL_PENDING;
    if (r == 0)
        (void)sw_err_set(err, SW_E_UNAVAILABLE, "the manager has closed the connection");
    return poll_request_failed(err);
}

/* ---- results --------------------------------------------------------------------------------- */

static const char *noun(const struct watching *w)
{
    static const char *const nouns[] = { "deploy", "rollback", "removal" };

    return is_in(w, "withdrawing") ? "withdrawal" : nouns[w->o->request];
}

static void print_completed_steps(FILE *out, const json_t *steps)
{
    for (size_t i = 0; i < json_array_size(steps); i++)
        escape_print_line(out, "Service %s had completed, and its changes to data were not undone.",
                          js_text(json_array_get(steps, i)));
}

/* What a withdrawal has not taken back. */
static void print_remains(const struct watching *w)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(w->cli);
    SW_CLEANUP(sw_buf_fini) struct sw_buf options = SW_BUF_INIT;
    const json_t *failure = js_get(w->last, "Failure"), *each;
    size_t i;

    print_completed_steps(stderr, js_get(failure, "CompletedSteps"));
    json_array_foreach(js_get(failure, "Writers"), i, each) escape_print_line(
        stderr,
        "What service %s has written to its data under the withdrawn revision was not undone.",
        js_text(each));
    json_array_foreach(js_get(failure, "LeftData"), i, each) escape_print_line(
        stderr, "Only the withdrawn revision has used %s %s, which is kept with its data.",
        *js_text(each) == '/' ? "folder" : "volume", js_text(each));
    json_array_foreach(js_get(failure, "Held"), i, each)
    {
        const char *image = js_str(each, "Image");

        escape_print_line(stderr,
                          "Service %s was not taken back: it has written data under the newer "
                          "image %.*s, which may have converted it.",
                          js_str(each, "Service"), (int)strcspn(image, "@"), image);
        sw_buf_printf(&options, " --downgrade %s", js_str(each, "Service"));
    }
    if (options.len > 0)
        escape_print_line(
            stderr, "  If the older image can read that data, run: %s rollback --to %lld%s %s",
            program, (long long)js_int(failure, "Restores"), sw_buf_str(&options), w->o->stack);
}

static void print_withdrawn(const struct watching *w)
{
    const long long failed = js_int(w->o->plan, "Revision"), now = js_int(w->last, "Revision");
    const long long restored = js_int(w->last, "Failure.Restores");

    if (restored != 0)
        escape_print_line(stderr,
                          "Revision %lld was withdrawn. Stack %s runs revision %lld, which is "
                          "revision %lld with the exceptions below.",
                          failed, w->o->stack, now, restored);
    else
        escape_print_line(stderr, "Revision %lld was withdrawn. Stack %s runs revision %lld again.",
                          failed, w->o->stack, now);
    print_remains(w);
}

/* Prints the services that have failed, and at a @timeout those that are pending. Return: their number. */
static unsigned explain_services(struct watching *w, bool timeout)
{
    char duration[SW_DURATION_MAX];
    const json_t *line;
    const char *name;
    unsigned n = 0;

    sw_duration_format(w->o->timeout_ns, duration);
    json_object_foreach(w->findings, name, line)
    {
        if (js_is(line, "State", "failed"))
            escape_print_line(stderr, "%s: %s", name, js_str(line, "Text"));
        else if (timeout && js_is(line, "State", "pending"))
            escape_print_line(stderr, "%s: timed out after %s: %s", name, duration,
                              js_str(line, "Text"));
        else
            continue;
        if (n++ < 3) /* each takes its own requests */
            task_report_id(w->cli, js_str(line, "TaskID"), "");
    }
    return n;
}

static void print_timeout(struct watching *w)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(w->cli);
    char duration[SW_DURATION_MAX];

    sw_duration_format(w->o->timeout_ns, duration);
    (void)explain_services(w, true);
    print_completed_steps(stderr, js_get(w->last, "Failure.CompletedSteps"));
    print_completed_steps(stderr, js_get(w->last, "CompletedSteps"));
    escape_print_line(stderr,
                      "Stopped waiting after %s. The %s goes on, and \"%s stack history %s\" shows "
                      "its result.",
                      duration, noun(w), program, w->o->stack);
}

static void print_hold(const struct watching *w)
{
    static const char *const holds[][3] = {
        { "nothing-worked", "no other revision has worked", "" },
        { "data", "a task of ", " may be converting its data" },
        { "stated", "the failure_action of ", " says so" },
        { "not-caused", "it is not the cause", "" },
        { "restored", "the cluster was restored meanwhile", "" },
        { "refused", "the return of ", " fails the checks of data" },
    };
    const json_t *failure = js_get(w->last, "Failure");
    const long long revision = js_int(w->o->plan, "Revision");

    if (js_bool(failure, "ChangesWork")) {
        escape_print_line(
            stderr,
            "Stack %s runs revision %lld. What that has changed works, but service %s does not.",
            w->o->stack, revision, js_str(failure, "Service"));
        return;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(holds); i++) {
        if (js_is(failure, "Hold", holds[i][0])) {
            escape_print_line(
                stderr, "Revision %lld has failed. It was not withdrawn, because %s%s%s.", revision,
                holds[i][1], *holds[i][2] != '\0' ? js_str(failure, "HeldBy") : "", holds[i][2]);
            return;
        }
    }
    fprintf(stderr, "Revision %lld has failed, and stays.\n", revision);
}

static void print_failed(struct watching *w)
{
    SW_CLEANUP(sw_free_ptr) char *program = deploy_program(w->cli);
    const json_t *failure = js_get(w->last, "Failure");

    explain_failure(w);
    if (w->o->request == STACK_REMOVAL)
        return;
    if (js_get(failure, "Withdrawal") != NULL) {
        fprintf(stderr, "The return to revision %lld has failed too.\n",
                (long long)js_int(w->last, "Revision"));
        explain(w, js_get(failure, "Withdrawal"));
    } else {
        print_hold(w);
    }
    print_remains(w);
    fputs("  To go on, wait until it works, or correct the cause and deploy again.\n", stderr);
    if (js_bool(failure, "RollbackHelps"))
        escape_print_line(stderr, "  To go back: %s rollback %s", program, w->o->stack);
}

static void print_success(struct watching *w)
{
    const long long revision = js_int(w->last, "Revision");

    if (!w->o->shows_only_slow || !w->o->waits || w->o->is_quiet)
        return;
    if (is_in(w, "paused")) {
        show_hidden(w, "ready");
        escape_print_line(stdout, "Revision %lld of stack %s works, and awaits promotion.",
                          revision, w->o->stack);
    } else {
        escape_print_line(stdout, "Stack %s runs revision %lld.", w->o->stack, revision);
    }
}

/* Return: the exit status. */
static int conclude(struct watching *w)
{
    const struct stack_watch *o = w->o;

    if (is_in(w, "withdrawn")) {
        explain_failure(w);
        print_withdrawn(w);
        return 1;
    }
    /* Without waiting, the result must not depend on how soon a task fails. */
    if (is_in(w, "failed") && (o->waits || js_bool(w->last, "Failure.Unwritten"))) {
        print_failed(w);
        return 1;
    }
    if (is_in(w, "superseded")) {
        escape_print_line(stderr, "The %s was superseded by a later request of %s.", noun(w),
                          js_str(w->last, "Author"));
        return 1;
    }
    if (is_in(w, "removed") && o->request != STACK_REMOVAL) {
        escape_print_line(stderr, "Stack %s has been removed.", o->stack);
        return 1;
    }
    if (is_in(w, "withdrawing"))
        return 1;
    if (o->waits && !is_in(w, "done") && !is_in(w, "paused") && !is_in(w, "removed")) {
        escape_print_line(stderr, "The state of stack %s is %s.", o->stack,
                          js_str(w->last, "State"));
        return 1;
    }
    name_removals(w);
    print_completed_steps(stdout, js_get(w->last, "CompletedSteps"));
    print_success(w);
    if (js_get(w->last, "Survival") != NULL &&
        survival_is_news(o->former_survival, js_get(w->last, "Survival")))
        survival_print(o->former_survival, w->last);
    return 0;
}

/* @result is that of poll_until(). Return: as stack_watch(). */
static int conclude_services(struct watching *w, int result, const struct sw_err *err)
{
    if (result == 0 && is_in(w, "done"))
        return 0;
    if (result < 0 && result != SW_E_DEADLINE && result != SW_E_UNAVAILABLE)
        return -1;
    if (result == 0)
        (void)explain_services(w, false);
    else if (result != SW_E_DEADLINE || explain_services(w, true) == 0)
        cli_report(w->cli, err);
    return 1;
}

int stack_watch(struct cli *cli, const struct stack_watch *o)
{
    struct watching w = {
        .cli = cli, .o = o, .deadline_ns = poll_deadline(o->timeout_ns), .findings = json_object()
    };
    const struct poll_options poll = {
        .client = cli->client, .check = follow, .arg = &w, .deadline_ns = w.deadline_ns
    };
    struct sw_err err;
    int status = 1;
    int r;

    progress_init(&w.progress, stdout, o->is_quiet);
    w.progress.once = true;
    r = poll_until(&poll, &err);
    if (r < 0 && r != SW_E_DEADLINE)
        show_hidden(&w, "pending");
    end_progress(&w);
    if (o->services != NULL)
        status = conclude_services(&w, r, &err);
    else if (r == 0)
        status = conclude(&w);
    else if (r == SW_E_DEADLINE)
        print_timeout(&w);
    else
        cli_report(cli, &err);
    progress_fini(&w.progress);
    json_decref(w.findings);
    json_decref(w.last);
    sw_free(w.shown);
    return status;
}
