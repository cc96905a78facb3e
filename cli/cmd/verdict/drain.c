/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/verdict/drain.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/verdict/replicas.h"
#include "cli/cmd/verdict/requests.h"
#include "cli/cmd/verdict/verdict.h"
#include "cli/render/progress.h"
#include "common/base/macro.h"

#define POLL_MS 500
/* A volume that cannot move may only be waiting for a node that is about to report. */
#define BLOCKED_NS (10 * SW_NS_PER_S)

struct moved_service {
    char *id;
    struct replicas replicas;
};

struct drain {
    struct cli *cli;
    const char *id, *name;
    char *since;   /* the last write of the node before the first poll */
    json_t *slots; /* borrowed; service ID -> slot -> true, for the tasks that have had to leave */
    struct moved_service *services;
    size_t n_services;
    struct progress progress;
    struct verdict_line line;
    struct finding finding;
    const json_t *suspect; /* borrowed from @services */
    int64_t blocked_ns, ready_ns;
};

static bool has(const json_t *object, const char *path, const char *value)
{
    return strcmp(js_str(object, path), value) == 0;
}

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
            (!task_has_ended(task) || (stopped_too && has(task, "Status.State", "shutdown"))))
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
    note_slots(*out, tasks, has(node, "Spec.Availability", "drain"));
    return 0;
}

/* Keeps the first failure, or else the first thing that is pending. Return: true if it has kept @f. */
static bool note(struct drain *d, const struct finding *f)
{
    if (f->state == FINDING_READY || d->finding.state == FINDING_FAILED ||
        d->finding.state == f->state)
        return false;
    d->finding = *f;
    d->suspect = NULL;
    return true;
}

/* ---- volumes --------------------------------------------------------------------------------- */

static void note_volume(struct drain *d, const char *name, const char *activity)
{
    struct finding f;

    (void)finding_set(&f, FINDING_PENDING, "volume %s has not moved: %s", name, activity);
    (void)note(d, &f);
}

static int examine_volumes(struct drain *d, const json_t *node, struct sw_err *err)
{
    const char *blocked = js_str(node, "Status.DrainError");
    json_auto_t *replicated = NULL;
    json_auto_t *moves = NULL;
    const json_t *each;
    struct finding f;
    size_t i;

    if (verdict_get_extension(d->cli, "/nodes/volumes/moves", NULL, &moves, err) < 0 ||
        verdict_get_extension(d->cli, "/replicated-volumes", NULL, &replicated, err) < 0)
        return err->code;
    json_array_foreach(moves, i, each)
    {
        if (!has(each, "Source.NodeID", d->id) || has(each, "Stage", "complete") ||
            has(each, "Stage", "aborted"))
            continue;
        note_volume(d, js_text(json_array_get(js_get(each, "Volumes"), 0)), js_str(each, "Stage"));
        blocked = ""; /* the error of an earlier attempt stays until this one has succeeded */
    }
    json_array_foreach(replicated, i, each)
    {
        if (has(each, "Primary.NodeID", d->id) && !has(each, "State", "orphaned"))
            note_volume(d, js_str(each, "Name"),
                        js_str(each, js_get(each, "MoveError") != NULL ? "MoveError" : "State"));
    }
    (void)finding_set(&f,
                      finding_lasts(&d->blocked_ns, *blocked != '\0', sw_mono_ns(), BLOCKED_NS)
                          ? FINDING_FAILED
                          : FINDING_PENDING,
                      "the drain is blocked: %s", blocked);
    if (*blocked != '\0')
        (void)note(d, &f);
    return 0;
}

/* ---- tasks ----------------------------------------------------------------------------------- */

/* Return: borrowed until the next call. */
static struct replicas *replicas_of(struct drain *d, const char *id)
{
    for (size_t i = 0; i < d->n_services; i++) {
        if (strcmp(d->services[i].id, id) == 0)
            return &d->services[i].replicas;
    }
    d->services = sw_realloc(d->services, (d->n_services + 1) * sizeof(*d->services));
    d->services[d->n_services] = (struct moved_service){ .id = cli_strdup(id) };
    return &d->services[d->n_services++].replicas;
}

static int examine_replacements(struct drain *d, const char *id, json_t *nodes, struct sw_err *err)
{
    struct replicas_input in = { .since = d->since, .slots = json_object_get(d->slots, id) };
    struct replicas *replicas = replicas_of(d, id);
    json_auto_t *service = NULL;
    struct finding found, named;

    if (cmd_get(d->cli, "/services/", id, &service, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    if (js_get(service, "StoppedAt") != NULL)
        return 0;
    in.service = service;
    if (verdict_get_replicas(d->cli, replicas, in, &nodes, &found, err) < 0)
        return err->code == SW_E_NOT_FOUND ? 0 : err->code;
    (void)finding_set(&named, found.state, "service %s: %s", js_str(service, "Spec.Name"),
                      found.text);
    if (note(d, &named))
        d->suspect = replicas->suspect;
    return 0;
}

/* Return: the number of tasks on the node that have not ended; < 0. */
static int count_tasks(struct drain *d, struct sw_err *err)
{
    json_auto_t *tasks = NULL;
    int n = 0;

    if (verdict_get_tasks(d->cli, "node", d->id, NULL, &tasks, err) < 0)
        return err->code;
    note_slots(d->slots, tasks, false);
    for (size_t i = 0; i < json_array_size(tasks); i++)
        n += !task_has_ended(json_array_get(tasks, i));
    return n;
}

/* Sets d->finding. Return: 0; the error of a request. */
static int examine(struct drain *d, json_t *nodes, struct sw_err *err)
{
    const json_t *node = json_object_get(nodes, d->id);
    const bool down = has(node, "Status.State", "down");
    struct finding f;
    const char *id;
    json_t *slots;
    int left;

    d->suspect = NULL;
    if (!has(node, "Spec.Availability", "drain")) {
        (void)finding_set(&d->finding, FINDING_FAILED, "%s",
                          node == NULL ? "the node has been removed"
                                       : "overtaken by a later change: it is no longer drained");
        return 0;
    }
    if (d->since == NULL)
        d->since = cli_strdup(js_str(node, "UpdatedAt"));
    (void)finding_set(&d->finding, FINDING_READY, "drained");
    left = count_tasks(d, err);
    if (left < 0 || examine_volumes(d, node, err) < 0)
        return err->code;
    (void)finding_set(&f, FINDING_PENDING, "%d task%s left", left, left == 1 ? "" : "s");
    if (left > 0 && !down)
        (void)note(d, &f);
    json_object_foreach(d->slots, id, slots)
    {
        if (examine_replacements(d, id, nodes, err) < 0)
            return err->code;
    }
    if (left > 0 && d->finding.state == FINDING_READY)
        (void)finding_set(&d->finding, FINDING_FAILED,
                          "the replacements run, but the node is down, so it is not known whether "
                          "its tasks have stopped");
    return 0;
}

static int check(void *arg, struct sw_err *err)
{
    struct drain *d = arg;
    json_auto_t *nodes = NULL;

    if (verdict_get_nodes(d->cli, &nodes, err) < 0 || examine(d, nodes, err) < 0) {
        d->ready_ns = 0;
        return poll_request_failed(err);
    }
    if (d->finding.state == FINDING_FAILED)
        return 0;
    if (finding_lasts(&d->ready_ns, d->finding.state == FINDING_READY, sw_mono_ns(),
                      FINDING_SETTLE_NS))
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
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = poll_deadline(verdict_timeout_ns(args)) };
    struct sw_err err;
    int r;

    progress_init(&d.progress, stdout, false);
    d.progress.once = true;
    r = poll_until(&poll, &err);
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
    sw_free(d.services);
    sw_free(d.since);
    return r < 0 || d.finding.state != FINDING_READY;
}
