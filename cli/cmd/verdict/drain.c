/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/drain.h"

#include <string.h>

#include "cli/cmd/service/service.h"
#include "cli/cmd/verdict/replicas.h"
#include "cli/cmd/verdict/requests.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/cmd/watch.h"
#include "cli/render/progress.h"
#include "common/base/array.h"
#include "common/base/macro.h"

struct moved_service {
    char *id;
    struct replicas replicas;
};

struct drain {
    struct cli *cli;
    const char *id, *name;
    char *since;   /* the last write of the node before the first poll */
    json_t *slots; /* borrowed; service ID -> slot -> true, for the tasks that have had to leave */
    struct replicas verdict;        /* the leader's */
    struct moved_service *services; /* without that */
    size_t n_services;
    struct progress progress;
    struct verdict_line line;
    struct finding finding;
    const json_t *suspect; /* borrowed from @verdict or @services */
    int64_t blocked_ns, ready_ns;
};

/* On a node that is already drained, the tasks that it has stopped count too, so that a second wait
 * gives the same result. */
static void note_slots(json_t *slots, const json_t *tasks, bool stopped_too)
{
    const json_t *task;
    size_t i;

    json_array_foreach(tasks, i, task)
    {
        SW_CLEANUP(sw_free_ptr)
        char *path =
            cli_printf("%s.%lld", js_str(task, "ServiceID"), (long long)js_int(task, "Slot"));

        if (js_int(task, "Slot") != 0 && js_get(task, "JobIteration") == NULL &&
            (!task_has_ended(task) || (stopped_too && js_is(task, "Status.State", "shutdown"))))
            js_set_bool(slots, path, true);
    }
}

int drain_record(struct cli *cli, const char *name, json_t **out, struct sw_err *err)
{
    json_auto_t *node = NULL;
    json_auto_t *tasks = NULL;

    if (cmd_get(cli, "/nodes/", name, &node, err) < 0 ||
        verdict_get_tasks(cli, "node", js_str(node, "ID"), NULL, &tasks, err) < 0)
        return err->code;
    *out = json_object();
    note_slots(*out, tasks, js_is(node, "Spec.Availability", "drain"));
    return 0;
}

/* ---- for dockerd, and for more replicas than fit into a URL ---------------------------------- */

/* Return: borrowed until the next call. */
static struct replicas *replicas_of(struct drain *d, const char *id)
{
    for (size_t i = 0; i < d->n_services; i++) {
        if (strcmp(d->services[i].id, id) == 0)
            return &d->services[i].replicas;
    }
    sw_array_grow(d->services, d->n_services, 1);
    d->services[d->n_services] = (struct moved_service){ .id = cli_strdup(id) };
    return &d->services[d->n_services++].replicas;
}

/* Sets d->finding to the first failure, or else to the first that is pending. */
static int examine_replacements(struct drain *d, const json_t *nodes, struct sw_err *err)
{
    struct replicas_input in = { .since = d->since, .nodes = nodes };
    const char *id;

    d->finding.state = FINDING_READY;
    json_object_foreach(d->slots, id, in.slots)
    {
        struct replicas *replicas = replicas_of(d, id);
        struct finding f;

        if (verdict_get_slots(d->cli, replicas, id, in, &f, err) < 0)
            return err->code;
        if (f.state != FINDING_READY && f.state != d->finding.state &&
            d->finding.state != FINDING_FAILED) {
            d->finding = f;
            d->suspect = replicas->suspect;
        }
    }
    return 0;
}

static void describe_volumes(struct sw_drain *in, const char *node, const json_t *moves,
                             const json_t *replicated)
{
    const json_t *each;
    size_t i;

    json_array_foreach(replicated, i, each)
    {
        if (!js_is(each, "Primary.NodeID", node) || js_is(each, "State", "orphaned"))
            continue;
        in->volume = js_str(each, "Name");
        in->volume_state = js_str(each, js_get(each, "MoveError") != NULL ? "MoveError" : "State");
        break;
    }
    json_array_foreach(moves, i, each)
    {
        if (!js_is(each, "Source.NodeID", node) || js_is(each, "Stage", "complete") ||
            js_is(each, "Stage", "aborted"))
            continue;
        in->is_moving = true;
        in->volume = js_text(json_array_get(js_get(each, "Volumes"), 0));
        in->volume_state = js_str(each, "Stage");
    }
}

static int examine_lists(struct drain *d, const json_t *node, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf reason = SW_BUF_INIT;
    struct sw_drain in = { .is_drained = js_is(node, "Spec.Availability", "drain"),
                           .is_down = js_is(node, "Status.State", "down"),
                           .error = json_string_value(js_get(node, "Status.DrainError")) };
    json_auto_t *replicated = NULL;
    json_auto_t *moves = NULL;
    json_auto_t *nodes = NULL;
    json_auto_t *tasks = NULL;
    enum sw_verdict_state state;

    if (verdict_get_nodes(d->cli, &nodes, err) < 0 ||
        verdict_get_tasks(d->cli, "node", d->id, NULL, &tasks, err) < 0 ||
        verdict_get_extension(d->cli, "/nodes/volumes/moves", NULL, &moves, err) < 0 ||
        verdict_get_extension(d->cli, "/replicated-volumes", NULL, &replicated, err) < 0)
        return err->code;
    note_slots(d->slots, tasks, false);
    if (examine_replacements(d, nodes, err) < 0)
        return err->code;
    in.replacement_is_pending = d->finding.state == FINDING_PENDING;
    in.replacement_has_failed = d->finding.state == FINDING_FAILED;
    for (size_t i = 0; i < json_array_size(tasks); i++)
        in.tasks += !task_has_ended(json_array_get(tasks, i));
    describe_volumes(&in, d->id, moves, replicated);
    if (finding_lasts(&d->blocked_ns, in.error != NULL && !in.is_moving, sw_mono_ns(), 0))
        in.error_ns = sw_mono_ns() - d->blocked_ns;
    d->verdict.settle_ns = SW_SETTLE_NS;
    if (sw_drain_verdict(&in, &state, &reason)) {
        (void)finding_set(&d->finding,
                          state == SW_VERDICT_READY     ? FINDING_READY
                          : state == SW_VERDICT_PENDING ? FINDING_PENDING
                                                        : FINDING_FAILED,
                          "%s", sw_buf_str(&reason));
        d->suspect = NULL;
    }
    return 0;
}

/* ---- waiting --------------------------------------------------------------------------------- */

/* Sets d->finding. Return: 0; the error of a request. */
static int examine(struct drain *d, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *verdict = NULL;
    json_auto_t *node = NULL;

    d->suspect = NULL;
    if (d->since == NULL && cmd_get(d->cli, "/nodes/", d->id, &node, err) < 0)
        return err->code;
    if (d->since == NULL)
        d->since = cli_strdup(js_str(node, "UpdatedAt"));
    url_path(&url, "/nodes/", d->id, "/verdict");
    if (verdict_get(d->cli, &url, d->since, d->slots, &verdict, err) < 0)
        return err->code;
    if (verdict == NULL && node == NULL && cmd_get(d->cli, "/nodes/", d->id, &node, err) < 0)
        return err->code;
    if (verdict == NULL)
        return examine_lists(d, node, err);
    (void)replicas_accept(&d->verdict, verdict, sw_mono_ns(), &d->finding);
    d->suspect = d->verdict.suspect;
    return 0;
}

static int check(void *arg, struct sw_err *err)
{
    struct drain *d = arg;
    int r = examine(d, err);

    if (r == SW_E_NOT_FOUND) {
        (void)finding_set(&d->finding, FINDING_FAILED, "the node has been removed");
    } else if (r < 0) {
        d->ready_ns = 0;
        return poll_request_failed(err);
    }
    if (d->finding.state == FINDING_FAILED)
        return 0;
    if (finding_lasts(&d->ready_ns, d->finding.state == FINDING_READY, sw_mono_ns(),
                      d->verdict.settle_ns))
        return 0;
    if (d->finding.state == FINDING_PENDING)
        verdict_show(&d->progress, &d->line, d->name, &d->finding, sw_mono_ns());
    return POLL_PENDING;
}

int drain_wait(struct cli *cli, const struct args *args, const char *id, json_t *recorded)
{
    struct drain d = { .cli = cli, .id = id, .name = args->pos.v[0], .slots = recorded };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check,
                                       .arg = &d,
                                       .deadline_ns = poll_deadline(verdict_timeout_ns(args)) };
    struct sw_err err;
    int r;

    progress_init(&d.progress, stdout, false);
    d.progress.once = true;
    r = watch_until(&poll, &err);
    if (r == 0 && d.finding.state == FINDING_READY)
        verdict_show(&d.progress, &d.line, d.name, &d.finding, sw_mono_ns());
    progress_fini(&d.progress);
    (void)fflush(stdout);
    if ((r == 0 || r == SW_E_DEADLINE) && d.finding.state != FINDING_READY)
        verdict_explain(cli, args, d.name, &d.finding, d.suspect);
    else if (r < 0)
        cli_report(cli, &err);
    for (size_t i = 0; i < d.n_services; i++) {
        sw_free(d.services[i].id);
        replicas_fini(&d.services[i].replicas);
    }
    replicas_fini(&d.verdict);
    sw_free(d.services);
    sw_free(d.since);
    return r < 0 || d.finding.state != FINDING_READY;
}
