/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/resource/volume_cluster.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/cmd/common.h"
#include "cli/cmd/names.h"
#include "cli/cmd/resource/volume_replicated.h"
#include "cli/cmd/resource/volume_tasks.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "cli/render/progress.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define MOVES_PATH       "/nodes/volumes/moves"
#define POLL_MS          100
#define TASKS_TIMEOUT_NS (30 * SW_NS_PER_S) /* as the leader waits in a move of a local volume */
#define BAR_CELLS        20

/* ---- text ------------------------------------------------------------------------------------ */

/* Appends @s, which a node may have chosen, with its control characters escaped. */
static void put_text(struct sw_buf *out, const char *s)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf quoted = SW_BUF_INIT;

    human_quote(&quoted, s);
    for (size_t i = 1; i + 1 < quoted.len; i++) {
        if (quoted.data[i] == '\\' && strchr("\"\\", quoted.data[i + 1]) != NULL)
            i++;
        sw_buf_putc(out, (char)quoted.data[i]);
    }
}

static char *text_of(const json_t *move, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    put_text(&out, js_str(move, path));
    return cli_take(&out);
}

static char *names_of(const json_t *move, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_t *name;
    size_t i;

    json_array_foreach(js_get(move, path), i, name)
    {
        sw_buf_puts(&out, i > 0 ? "," : "");
        put_text(&out, js_text(name));
    }
    return cli_take(&out);
}

static bool has_failed(const json_t *move)
{
    return js_is(move, "Stage", "aborting") || js_is(move, "Stage", "discarding") ||
           js_is(move, "Stage", "aborted");
}

static bool is_copying(const json_t *move)
{
    return (js_is(move, "Stage", "copying") || js_is(move, "Stage", "finishing")) &&
           js_int(move, "Progress.Total") > 0;
}

/* Return: from 0 to @cells. */
static int done_of(const json_t *move, int cells)
{
    double done = js_num(move, "Progress.Current") / js_num(move, "Progress.Total");

    return (int)(SW_MAX(0.0, SW_MIN(done, 1.0)) * cells);
}

static void put_amounts(struct sw_buf *out, const json_t *move)
{
    human_size(out, js_num(move, "Progress.Current"), 4);
    sw_buf_putc(out, '/');
    human_size(out, js_num(move, "Progress.Total"), 4);
}

static void put_result(struct sw_buf *out, const json_t *move)
{
    int64_t pause_ns = cmd_time(move, "ResumedAt") - cmd_time(move, "PausedAt");

    human_size(out, js_num(move, "Size"), 4);
    sw_buf_puts(out, " on disk"); /* "volume ls" adds up the files' sizes instead */
    if (js_len(move, "Services") > 0 && js_get(move, "ResumedAt") != NULL)
        sw_buf_printf(out, ", tasks paused for %.1fs", (double)pause_ns / 1e9);
}

/* ---- following a move ------------------------------------------------------------------------ */

static const struct {
    const char *stage;
    const char *text;
} actions[] = {
    { "copying", "copying" },
    { "stopping", "stopping the tasks" },
    { "finishing", "copying the rest and verifying" },
    { "committed", "putting the copy in place" },
    { "cleaning", "starting the tasks and removing the old copy" },
    { "complete", "complete" },
    { "aborting", "aborting" },
    { "discarding", "aborting" },
    { "aborted", "aborted" },
};

/* Without a terminal there is a line for each stage, and for each tenth of the first pass. */
static void show(struct progress *p, const json_t *move)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf line = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *volumes = names_of(move, "Volumes");
    int64_t pass = js_int(move, "Progress.Pass");
    size_t room = p->width > strlen(volumes) + 24 ? p->width - strlen(volumes) - 4 : 20;

    for (size_t i = 0; i < SW_ARRAY_LEN(actions); i++) {
        if (js_is(move, "Stage", actions[i].stage))
            sw_buf_puts(&line, actions[i].text);
    }
    if (js_is(move, "Stage", "copying") && pass > 1)
        sw_buf_printf(&line, " changes (pass %lld)", (long long)pass);
    if (js_str(move, "Progress.Waiting")[0] != '\0') {
        sw_buf_puts(&line, ": ");
        put_text(&line, js_str(move, "Progress.Waiting"));
    } else if (is_copying(move) && p->terminal) {
        int done = done_of(move, BAR_CELLS);

        sw_buf_puts(&line, " [");
        for (int i = 0; i < BAR_CELLS; i++)
            sw_buf_putc(&line, i < done ? '=' : i == done ? '>' : ' ');
        sw_buf_puts(&line, "] ");
        put_amounts(&line, move);
    } else if (is_copying(move) && js_is(move, "Stage", "copying") && pass == 1) {
        sw_buf_printf(&line, " %d%%", 10 * done_of(move, 10));
    }
    if (p->terminal && line.len > room) /* a line that wraps cannot be rewritten */
        line.data[room] = '\0';
    progress_put(p, volumes, sw_buf_str(&line), 0, 0);
}

/* An abort may have to wait for a node, but its outcome is certain. */
static bool is_decided(const json_t *move)
{
    return js_is(move, "Stage", "complete") || js_is(move, "Stage", "aborted") ||
           (has_failed(move) && js_str(move, "Progress.Waiting")[0] != '\0');
}

static int report(struct progress *p, const json_t *move, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf result = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *volumes = names_of(move, "Volumes");
    SW_CLEANUP(sw_free_ptr) char *source = text_of(move, "Source.Hostname");
    SW_CLEANUP(sw_free_ptr) char *target = text_of(move, "Target.Hostname");
    SW_CLEANUP(sw_free_ptr) char *error = text_of(move, "Error");

    if (has_failed(move))
        return sw_err_set(err, SW_E_PRECONDITION, "the move was aborted, and %s stays on %s: %s",
                          volumes, source, error);
    sw_buf_printf(&result, "Moved %s from %s to %s (", volumes, source, target);
    put_result(&result, move);
    sw_buf_putc(&result, ')');
    progress_message(p, "", sw_buf_str(&result));
    return 0;
}

struct following {
    struct cli *cli;
    const char *id;
    struct progress *progress;
    json_t *move; /* the last answer */
};

static int check_move(void *arg, struct sw_err *err)
{
    struct following *f = arg;

    json_decref(sw_steal(f->move));
    if (cmd_get(f->cli, MOVES_PATH "/", f->id, &f->move, err) < 0)
        return poll_request_failed(err);
    show(f->progress, f->move);
    return is_decided(f->move) ? 0 : POLL_PENDING;
}

static int follow(struct cli *cli, const char *id, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    struct following f = { cli, id, &p, NULL };
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_move,
                                       .arg = &f,
                                       .interval_ms = POLL_MS,
                                       .deadline_ns =
                                           poll_deadline(args_ns(args, "wait-timeout")) };
    json_auto_t *move = NULL;
    int r;

    progress_init(&p, stdout, args_bool(args, "quiet"));
    p.once = true;
    cmd_exit_on_interrupt("\nThe move continues in the background. \"volume moves\" shows it, "
                          "and \"volume move --cancel\" aborts it.\n");
    r = poll_until(&poll, err);
    move = f.move;
    if (r == SW_E_DEADLINE)
        return sw_err_wrap(err, "the move %s continues in the background", id);
    if (r < 0)
        return sw_err_wrap(err, "cannot follow the move %s, which may still be in progress", id);
    return report(&p, move, err);
}

/* ---- the commands ---------------------------------------------------------------------------- */

/* @what is the ID of a move, or NAME or NODE/NAME of a volume of one that has not ended. */
static bool is_meant(const json_t *move, const char *what)
{
    const char *slash = strchr(what, '/');
    SW_CLEANUP(sw_free_ptr)
    char *node = slash != NULL ? cli_strndup(what, (size_t)(slash - what)) : NULL;

    if (js_is(move, "ID", what))
        return true;
    if (node != NULL && strcmp(node, js_str(move, "Source.Hostname")) != 0 &&
        strcmp(node, js_str(move, "Source.NodeID")) != 0)
        return false;
    return !js_is(move, "Stage", "complete") && !js_is(move, "Stage", "aborted") &&
           js_array_has(js_get(move, "Volumes"), slash != NULL ? slash + 1 : what);
}

static int cancel(struct cli *cli, const char *what, struct sw_err *err)
{
    json_auto_t *moves = NULL;
    const char *id = NULL;
    json_t *move;
    size_t i;

    if (cli_get(cli, MOVES_PATH, &moves, err) < 0)
        return err->code;
    json_array_foreach(moves, i, move)
    {
        if (!is_meant(move, what))
            continue;
        if (id != NULL)
            return sw_err_set(err, SW_E_INVALID,
                              "several moves match %s: specify NODE/NAME or the ID", what);
        id = js_str(move, "ID");
    }
    if (id == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND, "no move of %s is in progress", what);
    if (cmd_call(cli, "POST " MOVES_PATH "/{}/cancel", id, NULL, NULL, err) < 0)
        return err->code;
    escape_printf(stdout, "%s\n", what);
    return 0;
}

/* The exit status says only whether the volume was moved. */
static int wait_for_tasks(struct volume_tasks *tasks, struct cli *cli, int64_t timeout_ns)
{
    struct sw_err err;

    if (volume_tasks_wait(tasks, cli, "", timeout_ns, "move", &err) < 0)
        escape_printf(stderr, "WARNING: %s\n", err.msg);
    return 0;
}

int volume_move_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *node = NULL;
    SW_CLEANUP(volume_tasks_fini) struct volume_tasks tasks = { 0 };
    json_auto_t *body = json_object();
    json_auto_t *answer = NULL;

    if (args_bool(args, "cancel")) {
        if (args->pos.n != 1 || args_set(args, "max-pause"))
            return sw_err_set(err, SW_E_INVALID,
                              "--cancel takes only a volume or the ID of a move");
        if (volume_is_replicated(cli, args->pos.v[0]))
            return volume_replicated_move(cli, args, NULL, err);
        return cancel(cli, args->pos.v[0], err);
    }
    if (args->pos.n != 2)
        return sw_err_set(err, SW_E_INVALID, "specify the volume and the node to move it to");
    if (args_set(args, "max-pause") && args_ns(args, "max-pause") <= 0)
        return sw_err_set(err, SW_E_INVALID, "--max-pause must be positive");
    if (names_self(cli, args->pos.v[1], &node, err) < 0)
        return err->code;
    volume_tasks_record(&tasks, cli, args, 1);
    if (volume_is_replicated(cli, args->pos.v[0]))
        return volume_replicated_move(cli, args, node, err) < 0
                   ? err->code
                   : wait_for_tasks(&tasks, cli, TASKS_TIMEOUT_NS);
    js_set_str(body, "Volume", args->pos.v[0]);
    js_set_str(body, "Node", node);
    js_set_int(body, "MaxPause", args_ns(args, "max-pause"));
    if (cli_call(cli, "POST", MOVES_PATH, body, &answer, err) < 0)
        return err->code;
    if (!args_bool(args, "detach"))
        return follow(cli, js_str(answer, "ID"), args, err) < 0 ? err->code
                                                                : wait_for_tasks(&tasks, cli, 0);
    printf("%s\n", js_str(answer, "ID"));
    return 0;
}

static char *details_of(const json_t *move)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    put_text(&out, js_str(move, "Error"));
    if (js_str(move, "Progress.Waiting")[0] != '\0') {
        sw_buf_puts(&out, out.len > 0 ? "; " : "");
        put_text(&out, js_str(move, "Progress.Waiting"));
    } else if (is_copying(move)) {
        sw_buf_printf(&out, "pass %lld, ", (long long)js_int(move, "Progress.Pass"));
        put_amounts(&out, move);
    } else if (js_is(move, "Stage", "complete")) {
        put_result(&out, move);
    }
    return cli_take(&out);
}

int volume_moves_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "ID", "ID" },           { "Volumes", "VOLUMES" },   { "Source", "FROM" },
        { "Target", "TO" },       { "Stage", "STAGE" },       { "Started", "STARTED" },
        { "Details", "DETAILS" }, { "Services", "SERVICES" },
    };
    static const struct table table = {
        columns,
        SW_ARRAY_LEN(columns),
        "{{.ID}}\t{{.Volumes}}\t{{.Source}}\t{{.Target}}\t{{.Stage}}\t{{.Started}}\t{{.Details}}",
        "ID",
    };
    json_auto_t *rows = json_array();
    json_auto_t *moves = NULL;
    json_t *move;
    size_t i;

    if (cli_get(cli, MOVES_PATH, &moves, err) < 0)
        return err->code;
    json_array_foreach(moves, i, move)
    {
        json_t *row = json_object();

        row_take(row, "ID", text_of(move, "ID"));
        row_take(row, "Volumes", names_of(move, "Volumes"));
        row_take(row, "Services", names_of(move, "Services"));
        row_take(row, "Source", text_of(move, "Source.Hostname"));
        row_take(row, "Target", text_of(move, "Target.Hostname"));
        row_take(row, "Stage", text_of(move, "Stage"));
        row_take(row, "Started", cmd_ago(cmd_time(move, "StartedAt")));
        row_take(row, "Details", details_of(move));
        json_array_insert_new(rows, 0, row);
    }
    return cmd_table(&table, rows, args, err);
}

void volume_move_warn_drain(struct cli *cli, const char *node)
{
    SW_CLEANUP(sw_free_ptr) char *warning = NULL;
    json_auto_t *object = NULL;
    struct sw_err ignored;

    if (cmd_get(cli, "/nodes/", node, &object, &ignored) < 0)
        return;
    warning = text_of(object, "Status.DrainWarning");
    if (warning[0] != '\0')
        escape_printf(stderr, "WARNING: %s. See \"%s volume move --help\".\n", warning,
                      cli->program);
}

const struct option volume_move_options[] = {
    OPTION_BOOL("cancel", 0, "Abort the move of a volume"),
    OPTION_BOOL("detach", 'd', "Print the ID of the move instead of waiting for it"),
    { "max-pause", 0, OPT_DURATION, NULL,
      "Abort if the tasks would be stopped for longer (default 5m plus their stop grace period)",
      NULL, NULL, false },
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    VOLUME_OPTION_WAIT_TIMEOUT,
    OPTION_END,
};
