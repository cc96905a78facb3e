/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/resource/volume_replicated.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/resource/volume_tasks.h"
#include "cli/cmd/system/all_nodes.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"
#include "common/base/time.h"
#include "common/rules/task_status.h"

#define VOLUMES_PATH       "/replicated-volumes"
#define REQUEST_TIMEOUT_MS 30000
#define ERROR_NS           (3 * SW_NS_PER_S) /* an error must last this long, because steps are retried */

/* ---- requests -------------------------------------------------------------------------------- */

/* @out: returned. */
static int get(struct cli *cli, const char *name, json_t **out, struct sw_err *err)
{
    json_auto_t *raw = NULL;

    if (cmd_get(cli, VOLUMES_PATH "/", name, &raw, err) < 0)
        return err->code;
    *out = escape_json(raw);
    return 0;
}

static int post(struct cli *cli, const char *name, const char *action, const json_t *body,
                struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;
    struct client *c = NULL;

    if (name[0] == '\0' || name[0] == '.' || strchr(name, '/') != NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid volume \"%s\": expected its name alone",
                          name);
    url_path(&url, VOLUMES_PATH "/", name, action);
    if (cli_client(cli, &c, err) < 0)
        return err->code;
    client_set_timeout(c, REQUEST_TIMEOUT_MS);
    if (client_call(c, "POST", sw_buf_str(&url), body, &answer, err) < 0)
        return err->code;
    cmd_warnings(answer);
    return 0;
}

bool volume_is_replicated(struct cli *cli, const char *name)
{
    json_auto_t *volume = NULL;
    struct sw_err ignored;

    return strchr(name, '/') == NULL && get(cli, name, &volume, &ignored) == 0 &&
           js_get(volume, "State") != NULL;
}

int volume_replicated_list(struct cli *cli, json_t **out, struct sw_err *err)
{
    json_auto_t *raw = NULL;

    if (cli_get(cli, VOLUMES_PATH, &raw, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    *out = raw != NULL ? escape_json(raw) : NULL;
    return 0;
}

/* ---- following an operation ------------------------------------------------------------------ */

struct operation {
    const char *name;
    /* @volume is NULL if it does not exist. */
    bool (*is_done)(const json_t *volume);
    /* Return: why it is failing, or "". */
    const char *(*failure)(const json_t *volume);
    bool has_failed; /* as opposed to a swarm that can't be reached */
};

static bool is_in(const json_t *volume, const char *state)
{
    return js_is(volume, "State", state);
}

/* Return: for sw_free(). Steps of 10 % keep the output short where it is not a terminal. */
static char *activity_of(const json_t *volume)
{
    if (js_get(volume, "SyncedPercent") != NULL)
        return cli_printf("synchronizing %s: %d%%", js_str(volume, "Standby.Hostname"),
                          (int)js_int(volume, "SyncedPercent") / 10 * 10);
    if (js_get(volume, "VerifiedPercent") != NULL)
        return cli_printf("comparing the copies: %d%%",
                          (int)js_int(volume, "VerifiedPercent") / 10 * 10);
    if (js_get(volume, "Unavailable") != NULL)
        return cli_strdup(js_str(volume, "Unavailable"));
    return cli_strdup(js_str(volume, js_get(volume, "Degraded") != NULL ? "Degraded" : "State"));
}

struct following {
    struct cli *cli;
    struct operation *op;
    struct progress *progress;
    int64_t failing_ns; /* monotonic; 0: it is not failing */
};

static int check_operation(void *arg, struct sw_err *err)
{
    struct following *f = arg;
    struct operation *op = f->op;
    json_auto_t *volume = NULL;
    int r = get(f->cli, op->name, &volume, err);
    SW_CLEANUP(sw_free_ptr) char *activity = activity_of(volume);

    if ((r == 0 || r == SW_E_NOT_FOUND) && op->is_done(volume))
        return 0;
    if (r < 0 || op->failure(volume)[0] == '\0')
        f->failing_ns = 0;
    else if (f->failing_ns == 0)
        f->failing_ns = sw_mono_ns();
    if (r < 0)
        return poll_request_failed(err);
    progress_put(f->progress, op->name, activity, 0, 0);
    op->has_failed = f->failing_ns != 0 && sw_mono_ns() - f->failing_ns > ERROR_NS;
    return op->has_failed ? sw_err_set(err, SW_E_PRECONDITION, "%s", op->failure(volume))
                          : POLL_PENDING;
}

static int follow(struct cli *cli, const struct args *args, struct operation *op,
                  struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_operation,
                                       .arg = &(struct following){ cli, op, &p, 0 },
                                       .deadline_ns =
                                           poll_deadline(args_ns(args, "wait-timeout")) };
    int r;

    progress_init(&p, stdout, args_bool(args, "quiet"));
    p.once = true;
    cmd_exit_on_interrupt(
        "\nThe operation continues in the background. \"volume inspect\" shows it.\n");
    r = args_bool(args, "detach") ? 0 : poll_until(&poll, err);
    if (r == SW_E_DEADLINE)
        return sw_err_wrap(err, "the operation on volume %s continues in the background", op->name);
    if (r < 0)
        return op->has_failed ? r : sw_err_wrap(err, "cannot follow volume %s", op->name);
    escape_printf(stdout, "%s\n", op->name);
    return 0;
}

static bool is_mounted(const json_t *volume)
{
    return js_get(volume, "Capacity") != NULL && js_get(volume, "Unavailable") == NULL &&
           js_get(volume, "ConvertingTo") == NULL;
}

static const char *primary_failure(const json_t *volume)
{
    return js_str(volume, "Primary.Error");
}

/* ---- move, promote, resize ------------------------------------------------------------------- */

static bool has_moved(const json_t *volume)
{
    return is_mounted(volume) && js_get(volume, "MovingTo") == NULL &&
           js_get(volume, "MoveError") == NULL;
}

static const char *move_failure(const json_t *volume)
{
    return js_get(volume, "MoveError") != NULL ? js_str(volume, "MoveError")
                                               : primary_failure(volume);
}

int volume_replicated_move(struct cli *cli, const struct args *args, const char *node,
                           struct sw_err *err)
{
    struct operation op = { .name = args->pos.v[0], .is_done = has_moved, .failure = move_failure };
    json_auto_t *body = json_pack("{s:s*}", "Node", node);

    if (args_set(args, "max-pause"))
        return sw_err_set(err, SW_E_INVALID, "--max-pause does not apply to a replicated volume");
    if (post(cli, op.name, node != NULL ? "/move" : "/cancel-move", body, err) < 0)
        return err->code;
    if (node != NULL)
        return follow(cli, args, &op, err);
    escape_printf(stdout, "%s\n", op.name);
    return 0;
}

static const char *unavailability(const json_t *volume)
{
    return js_str(volume, "Unavailable");
}

int volume_promote_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = cli_strdup(args->pos.v[0]);
    char *slash = strchr(node, '/');
    struct operation op = { .is_done = is_mounted, .failure = unavailability };
    json_auto_t *body = json_pack("{s:b}", "AcceptDataLoss", args_bool(args, "accept-data-loss"));

    if (slash == NULL)
        return sw_err_set(err, SW_E_INVALID, "invalid volume \"%s\": expected NODE/NAME", node);
    *slash = '\0';
    op.name = slash + 1;
    js_set_str(body, "Node", node);
    return post(cli, op.name, "/promote", body, err) < 0 ? err->code : follow(cli, args, &op, err);
}

static bool has_grown(const json_t *volume)
{
    return volume != NULL && !js_bool(volume, "Resizing");
}

static const char *resize_failure(const json_t *volume)
{
    /* A single copy grows without the standby. */
    return js_get(volume, "Standby.Error") != NULL && !is_in(volume, "single")
               ? js_str(volume, "Standby.Error")
               : primary_failure(volume);
}

int volume_resize_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct operation op = { .name = args->pos.v[0],
                            .is_done = has_grown,
                            .failure = resize_failure };
    json_auto_t *body = json_object();

    js_set_str(body, "Size", args->pos.v[1]);
    return post(cli, op.name, "/resize", body, err) < 0 ? err->code : follow(cli, args, &op, err);
}

/* ---- verify, repair -------------------------------------------------------------------------- */

static bool is_verified(const json_t *volume)
{
    return volume != NULL && !js_bool(volume, "Verifying");
}

static const char *verify_failure(const json_t *volume)
{
    if (is_in(volume, "differing"))
        return js_str(volume, "NextStep");
    if (js_get(volume, "Unavailable") != NULL)
        return js_str(volume, "Unavailable");
    if (js_get(volume, "Degraded") != NULL)
        return js_str(volume, "Degraded");
    /* The volume stays protected while its primary fails to start the comparison. */
    return js_int(volume, "VerifiedPercent") == 0 ? primary_failure(volume) : "";
}

int volume_verify_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct operation op = { .name = args->pos.v[0],
                            .is_done = is_verified,
                            .failure = verify_failure };
    const bool discard = args_bool(args, "discard");
    json_auto_t *before = NULL;
    json_auto_t *volume = NULL;

    (void)get(cli, op.name, &before, err); /* the request below reports the same errors */
    if (post(cli, op.name, discard ? "/discard-blocks" : "/verify", NULL, err) < 0)
        return err->code;
    if (discard) {
        escape_printf(stdout, "%s\n", op.name);
        return 0;
    }
    if (follow(cli, args, &op, err) < 0)
        return op.has_failed ? sw_err_wrap(err, "the comparison continues when it can") : err->code;
    if (args_bool(args, "detach"))
        return 0;
    if (get(cli, op.name, &volume, err) < 0)
        return err->code;
    /* A comparison that was interrupted is repeated after the repair, and then finds nothing. */
    if (js_bool(volume, "VerifiedEqual") &&
        js_int(volume, "DifferingBlocks") <= js_int(before, "DifferingBlocks"))
        return 0;
    return sw_err_set(
        err, SW_E_CORRUPT,
        "the copies differed in %lld blocks; those of %s are kept and replaced by the "
        "primary's: check the data, then run \"%s volume verify --discard %s\"",
        (long long)js_int(volume, "DifferingBlocks"), js_str(volume, "Standby.Hostname"),
        cli->program, op.name);
}

static const char *repair_failure(const json_t *volume)
{
    if (js_bool(volume, "Repairing"))
        return "";
    return primary_failure(volume)[0] == '\0' && is_in(volume, "unavailable")
               ? unavailability(volume)
               : primary_failure(volume);
}

int volume_repair_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    struct operation op = { .name = args->pos.v[0],
                            .is_done = is_mounted,
                            .failure = repair_failure };

    return post(cli, op.name, "/repair", NULL, err) < 0 ? err->code : follow(cli, args, &op, err);
}

/* ---- convert --------------------------------------------------------------------------------- */

static void describe_copy(struct cli *cli, const json_t *node, const json_t *volume, json_t *body)
{
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(node, "ID"), js_str(volume, "Name"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
    json_auto_t *details = NULL;
    struct sw_err ignored;

    js_set_int(body, "DataSize", js_int(volume, "Size"));
    if (volume_copy_inspect(cli, ref, &raw, &ignored) == 0)
        details = json_loads(sw_buf_str(&raw), 0, NULL);
    if (json_is_object(js_get(details, "Labels")))
        (void)json_object_set(body, "Labels", js_get(details, "Labels"));
}

/* Only its node knows the size and the labels of a local volume. */
static int describe_local(struct cli *cli, const char *name, json_t *body, struct sw_err *err)
{
    json_auto_t *filters = json_pack("{s:[s]}", "name", name);
    json_auto_t *nodes = NULL;
    const json_t *node, *volume;
    size_t i, k;

    if (all_nodes_volumes(cli, filters, true, &nodes, err) < 0)
        return err->code;
    json_array_foreach(nodes, i, node)
    {
        json_array_foreach(js_get(node, "Volumes"), k, volume)
        {
            if (js_is(volume, "Name", name))
                describe_copy(cli, node, volume, body);
        }
    }
    return 0;
}

static bool is_gone(const json_t *volume)
{
    return volume == NULL;
}

static const char *conversion_failure(const json_t *volume)
{
    const enum sw_task_reason reason = sw_reason_parse(js_str(volume, "UnavailableReason"));

    if (js_get(volume, "ConversionError") != NULL)
        return js_str(volume, "ConversionError");
    if (is_in(volume, "pending") && reason != SW_REASON_NONE && reason != SW_REASON_REPLICA_PLANNED)
        return unavailability(volume);
    return js_get(volume, "ConvertingTo") != NULL ? primary_failure(volume) : "";
}

int volume_convert_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool to_local = strcmp(args->pos.v[1], "local") == 0;
    struct operation op = { .name = args->pos.v[0],
                            .is_done = to_local ? is_gone : is_mounted,
                            .failure = conversion_failure };
    const char *former = to_local ? "replicated" : "local";
    SW_CLEANUP(volume_tasks_fini) struct volume_tasks tasks = { 0 };
    json_auto_t *undo = json_pack("{s:s}", "Driver", former);
    json_auto_t *body = json_object();
    struct sw_err ignored;

    js_set_str(body, "Driver", args->pos.v[1]);
    if (args_set(args, "size"))
        js_set_str(body, "Size", args_str(args, "size"));
    volume_tasks_record(&tasks, cli, args, 1);
    if ((!to_local && describe_local(cli, op.name, body, err) < 0) ||
        post(cli, op.name, "/convert", body, err) < 0)
        return err->code;
    if (follow(cli, args, &op, err) == 0)
        return volume_tasks_wait(&tasks, cli, "", VOLUME_TASKS_TIMEOUT_NS, "conversion", err);
    if (!op.has_failed)
        return err->code;
    if (post(cli, op.name, "/convert", undo, &ignored) == 0)
        return sw_err_wrap(err, "volume %s stays %s", op.name, former);
    return sw_err_wrap(err, "to cancel the conversion now, run \"%s volume convert %s %s\"",
                       cli->program, op.name, former);
}

/* ---- waiting for two copies ------------------------------------------------------------------ */

/* The copies of an unverified volume can be compared only once both of its nodes are upgraded. */
static const json_t *first_unprotected(const json_t *volumes)
{
    const json_t *volume;
    size_t i;

    json_array_foreach(volumes, i, volume)
    {
        if (js_get(volume, "Standby") != NULL && !is_in(volume, "protected") &&
            !is_in(volume, "pinned") && !is_in(volume, "unverified") && !is_in(volume, "orphaned"))
            return volume;
    }
    return NULL;
}

struct protecting {
    struct cli *cli;
    struct poll_options poll;
    struct progress *progress;
    json_t *furthest; /* name -> the highest SyncedPercent so far */
    int64_t timeout_ns;
};

static int check_protected(void *arg, struct sw_err *err)
{
    struct protecting *w = arg;
    json_auto_t *volumes = NULL;
    int r = volume_replicated_list(w->cli, &volumes, err);
    const json_t *volume = first_unprotected(volumes);
    const char *name = js_str(volume, "Name");
    SW_CLEANUP(sw_free_ptr) char *activity = activity_of(volume);

    if (r < 0)
        return poll_request_failed(err);
    if (volume == NULL)
        return 0;
    if (js_int(volume, "SyncedPercent") > json_integer_value(json_object_get(w->furthest, name))) {
        (void)json_object_set(w->furthest, name, js_get(volume, "SyncedPercent"));
        w->poll.deadline_ns = sw_mono_ns() + w->timeout_ns;
    }
    progress_put(w->progress, name, activity, 0, 0);
    (void)sw_err_set(err, SW_E_DEADLINE, "volume %s does not have two current copies: %s", name,
                     activity);
    return POLL_PENDING;
}

int volume_replicated_wait(struct cli *cli, int64_t timeout_ns, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    json_auto_t *furthest = json_object();
    struct protecting w = {
        .cli = cli, .progress = &p, .furthest = furthest, .timeout_ns = timeout_ns
    };

    w.poll = (struct poll_options){ .client = cli->client,
                                    .check = check_protected,
                                    .arg = &w,
                                    .deadline_ns = sw_mono_ns() + timeout_ns };
    progress_init(&p, stdout, false);
    p.once = true;
    return poll_until(&w.poll, err);
}

#define OPTION_DETACH_VOLUME OPTION_BOOL("detach", 'd', "Do not wait for the result")
#define OPTION_QUIET_VOLUME  OPTION_BOOL("quiet", 'q', "Suppress progress output")

const struct option volume_convert_options[] = {
    OPTION_DETACH_VOLUME,
    OPTION_QUIET_VOLUME,
    OPTION_STRING("size", 0, "Fixed size of the replicated volume (by default it grows as needed)"),
    OPTION_END,
};

const struct option volume_promote_options[] = {
    OPTION_BOOL("accept-data-loss", 0, "Give up the writes that this copy lacks"),
    OPTION_DETACH_VOLUME,
    OPTION_QUIET_VOLUME,
    OPTION_END,
};

const struct option volume_verify_options[] = {
    OPTION_DETACH_VOLUME,
    OPTION_BOOL("discard", 0, "Instead, delete the blocks that repairs have overwritten"),
    OPTION_QUIET_VOLUME,
    VOLUME_OPTION_WAIT_TIMEOUT,
    OPTION_END,
};

const struct option volume_repair_options[] = { OPTION_DETACH_VOLUME, OPTION_QUIET_VOLUME,
                                                OPTION_END };

const struct option volume_resize_options[] = { OPTION_DETACH_VOLUME, OPTION_QUIET_VOLUME,
                                                OPTION_END };
