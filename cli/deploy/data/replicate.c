/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/data/replicate.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/system/all_nodes.h"
#include "cli/deploy/watch/survival.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define POLL_MS    500
#define STATUS_MS  2000 /* that request examines the whole cluster */
#define ROUNDS_MAX 3
#define BLOCKED_NS                                                                                 \
    (30 * SW_NS_PER_S) /* nodes report again after an election, and list new volumes */
#define IMAGES_NS (120 * SW_NS_PER_S) /* for a built image to reach a second node */

static bool is_typed(const struct deploy_command *c)
{
    return args_set(c->args, "replicate");
}

static bool turns_on(const struct deploy_command *c)
{
    return is_typed(c) && args_bool(c->args, "replicate");
}

/* Only its node knows the size of a local volume. */
static int measure(const struct deploy_command *c, const char *stack, json_t *sizes,
                   struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(STACK_LABEL "=%s", stack);
    json_auto_t *filters = json_pack("{s:[s],s:[s]}", "label", label, "driver", "local");
    json_auto_t *nodes = NULL;
    const json_t *node, *volume;
    size_t i, k;

    if (all_nodes_volumes(c->cli, filters, true, &nodes, err) < 0)
        return err->code;
    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(js_get(node, "Volumes"), k, volume)
            json_object_set(sizes, js_str(volume, "Name"), js_get(volume, "Size"));
    }
    return 0;
}

int replicate_measure(const struct deploy_command *c, json_t **out, struct sw_err *err)
{
    if (!turns_on(c))
        return 0;
    *out = json_object();
    if (measure(c, c->stack, *out, err) < 0 ||
        (args_set(c->args, "data-from") &&
         measure(c, args_str(c->args, "data-from"), *out, err) < 0))
        return err->code;
    return 0;
}

void replicate_add_members(const struct deploy_request *r, json_t *body)
{
    const struct deploy_command *c = r->plan->command;

    if (is_typed(c))
        js_set_bool(body, "Replicate", turns_on(c));
    if (!turns_on(c) && !js_bool(r->plan->cluster->record, "Replicate"))
        return;
    if (r->volume_sizes != NULL)
        js_set(body, "VolumeSizes", json_deep_copy(r->volume_sizes));
    for (size_t i = 0; i < r->imports->n; i++)
        json_object_set_new(js_obj(body, "VolumeSizes"), r->imports->v[i].name,
                            json_integer(r->imports->v[i].bytes));
}

/* ---- waiting --------------------------------------------------------------------------------- */

struct waiting {
    const struct deploy_command *c;
    const struct stack_watch *o;
    bool is_early; /* before the result of the deploy, only for the files of imports */
    struct poll_options poll;
    struct progress progress;
    json_t *last;
    int64_t blocked_ns; /* since when; 0: it is not */
    bool has_converted;
};

static const json_t *find_line(const json_t *answer, const char *state)
{
    const json_t *line;
    size_t i;

    json_array_foreach(js_get(answer, "Volumes"), i, line)
    {
        if (js_is(line, "State", state))
            return line;
    }
    return NULL;
}

/* A deploy without the option does not depend on a standby that is down, nor on one that is catching up. */
static const json_t *awaited_line(const struct waiting *w)
{
    static const char *const states[] = { "copying", "waiting", "syncing", "comparing",
                                          "degraded" };
    const size_t n = w->is_early ? 1 : turns_on(w->c) ? SW_ARRAY_LEN(states) : 2;
    const json_t *line = NULL;

    for (size_t i = 0; line == NULL && i < n; i++)
        line = find_line(w->last, states[i]);
    return line;
}

static void show(struct waiting *w)
{
    const json_t *line;
    size_t i;

    json_array_foreach(js_get(w->last, "Volumes"), i, line)
    {
        if (!js_is(line, "State", "blocked") && (w->has_converted || is_typed(w->c)))
            progress_put(&w->progress, js_str(line, "Name"), js_str(line, "Text"), 0, 0);
    }
}

static int judge(struct waiting *w, struct sw_err *err)
{
    const json_t *awaited = awaited_line(w), *blocked = find_line(w->last, "blocked");

    if (*js_str(w->last, "Error") != '\0')
        return 0;
    w->has_converted |= awaited != NULL;
    if (w->is_early && !w->has_converted)
        return js_is(w->last, "State", "applying") ? POLL_PENDING : 0;
    show(w);
    if (w->is_early)
        return awaited != NULL ? POLL_PENDING : 0;
    w->blocked_ns = blocked == NULL ? 0 : w->blocked_ns != 0 ? w->blocked_ns : sw_mono_ns();
    if (blocked != NULL && find_line(w->last, "copying") == NULL && is_typed(w->c) &&
        sw_mono_ns() - w->blocked_ns > BLOCKED_NS)
        return sw_err_set(err, SW_E_PRECONDITION, "blocked");
    if (blocked != NULL && find_line(w->last, "copying") == NULL && !is_typed(w->c))
        return 0;
    if (awaited != NULL && !js_is(w->last, "State", "done"))
        return sw_err_set(err, SW_E_PRECONDITION, "the conversions wait while the stack is %s",
                          js_str(w->last, "State"));
    if (awaited == NULL && blocked == NULL && !(w->has_converted && js_get(w->last, "Starting")))
        return 0;
    if (awaited != NULL)
        (void)sw_err_set(err, SW_E_DEADLINE, "volume %s: %s", js_str(awaited, "Name"),
                         js_str(awaited, "Text"));
    else
        (void)sw_err_set(err, SW_E_DEADLINE, "service %s has not started again",
                         js_str(w->last, "Starting"));
    return POLL_PENDING;
}

static int check(void *arg, struct sw_err *err)
{
    struct waiting *w = arg;
    json_t *answer = NULL;

    if (cmd_call(w->c->cli, "GET /stacks/{}/replication", w->c->stack, NULL, &answer, err) < 0)
        return poll_request_failed(err);
    /* The timeout is for a lack of progress, which each line shows in its Text or its Progress. */
    if (!json_equal(js_get(answer, "Volumes"), js_get(w->last, "Volumes")))
        w->poll.deadline_ns = poll_deadline(w->o->timeout_ns);
    json_decref(w->last);
    w->last = answer;
    return judge(w, err);
}

/* Return: the exit status. */
static int await_volumes(const struct deploy_command *c, const struct stack_watch *o, bool is_early)
{
    struct waiting w = { .c = c, .o = o, .is_early = is_early };
    const json_t *blocked;
    struct sw_err err;
    int r;

    w.poll = (struct poll_options){ .client = c->cli->client,
                                    .check = check,
                                    .arg = &w,
                                    .interval_ms = POLL_MS,
                                    .deadline_ns = poll_deadline(o->timeout_ns) };
    progress_init(&w.progress, stdout, o->is_quiet);
    w.progress.once = true;
    r = poll_until(&w.poll, &err);
    progress_fini(&w.progress);
    blocked = is_early ? NULL : find_line(w.last, "blocked");
    if (!is_early && *js_str(w.last, "Error") != '\0') {
        escape_print_line(stderr, "%s", js_str(w.last, "Error"));
        fprintf(
            stderr,
            "  Its data is unchanged. Correct the cause, and deploy again with --replicate%s.\n",
            is_typed(c) && !turns_on(c) ? "=false" : "");
        r = -1;
    } else if (blocked != NULL) {
        escape_printf(stderr, "%s%s\n", r == 0 ? "WARNING: " : "", js_str(blocked, "Text"));
    } else if (r < 0) {
        cli_report(c->cli, &err);
    }
    json_decref(w.last);
    return r < 0;
}

/* ---- the result ------------------------------------------------------------------------------ */

struct verdict_of_stack {
    const struct deploy_command *c;
    json_t *result; /* as the last line of a watch */
};

static int check_survival(void *arg, struct sw_err *err)
{
    struct verdict_of_stack *s = arg;
    json_auto_t *status = NULL;
    json_t *each;
    size_t i;

    if (cli_get(s->c->cli, "/status", &status, err) < 0)
        return poll_request_failed(err);
    json_array_foreach(js_get(status, "Stacks.Survival"), i, each)
    {
        if (js_is(each, "Name", s->c->stack))
            json_object_update_new(s->result, json_pack("{s:O,s:O*}", "Survival", each, "Time",
                                                        js_get(status, "Time")));
    }
    each = json_array_get(js_get(s->result, "Survival.Causes"), 0);
    return turns_on(s->c) && (js_is(each, "Kind", "image") || js_is(each, "Kind", "replication"))
               ? POLL_PENDING
               : 0;
}

/* Return: the exit status. @result gets the verdict, unless there is no answer. */
static int await_survival(const struct deploy_command *c, json_t *result)
{
    struct sw_err err;
    const int r = poll_until(&(struct poll_options){ .client = c->cli->client,
                                                     .check = check_survival,
                                                     .arg = &(struct verdict_of_stack){ c, result },
                                                     .interval_ms = STATUS_MS,
                                                     .deadline_ns = poll_deadline(IMAGES_NS) },
                             &err);

    if (r < 0 && js_get(result, "Survival") == NULL)
        cli_report(c->cli, &err);
    return turns_on(c) && !js_bool(result, "Survival.Survives");
}

int replicate_watch(const struct deploy_cluster *cluster, const struct stack_watch *o)
{
    const struct deploy_command *c = cluster->command;
    /* After a failure, only the option begins a conversion. */
    const bool follows =
        o->waits && (is_typed(c) || (js_bool(cluster->record, "Replicate") &&
                                     js_get(cluster->record, "ReplicationError") == NULL));
    const bool is_filled = args_set(c->args, "import") || args_set(c->args, "data-from");
    json_auto_t *result = json_object();
    struct stack_watch first = *o;
    int r;

    if (o->waits && is_filled && await_volumes(c, o, true) != 0)
        return 1;
    first.shows_survival &= !follows;
    r = stack_watch(c->cli, &first);
    if (r != 0 || !follows)
        return r;
    /* A task may write to a further volume just before the verdict. */
    for (unsigned round = 0; round < ROUNDS_MAX; round++) {
        if (await_volumes(c, o, false) != 0)
            return 1;
        r = await_survival(c, result);
        if (r == 0 || !js_is(json_array_get(js_get(result, "Survival.Causes"), 0), "Kind", "data"))
            break;
    }
    if (js_get(result, "Survival") != NULL &&
        (r != 0 ||
         (o->shows_survival && survival_is_news(o->former_survival, js_get(result, "Survival")))))
        survival_print(o->former_survival, result);
    return r;
}
