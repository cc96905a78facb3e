/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/resource/volume_cluster.h"

#include "cli/client/poll.h"
#include "cli/cmd/common.h"
#include "cli/cmd/names.h"
#include "cli/cmd/resource/volume_tasks.h"
#include "cli/render/escape.h"
#include "cli/render/progress.h"
#include "common/base/macro.h"
#include "common/base/time.h"

#define RESTORES_PATH "/nodes/volumes/restores"
#define POLL_MS       100

static bool has_ended(const json_t *restore)
{
    return js_is(restore, "Stage", "complete") || js_is(restore, "Stage", "failed");
}

static const char *activity_of(const json_t *restore)
{
    if (js_get(restore, "Progress") != NULL)
        return js_str(restore, "Progress.status");
    if (js_is(restore, "Stage", "waiting"))
        return "waiting for an earlier restore";
    return js_is(restore, "Stage", "planning") ? "reading the backup" : js_str(restore, "Stage");
}

/* ---- following a restore --------------------------------------------------------------------- */

static int report(const json_t *restore, struct sw_err *err)
{
    const char *node = js_str(restore, "Node");
    const char *path = js_str(restore, "Path");
    json_t *each;
    size_t i;

    if (js_is(restore, "Stage", "failed"))
        return sw_err_set(err, SW_E_PRECONDITION, "the restore failed: %s",
                          js_str(restore, "Error"));
    json_array_foreach(js_get(restore, "Warnings"), i, each)
    {
        fprintf(stderr, "WARNING: %s\n", js_text(each));
    }
    json_array_foreach(js_get(restore, "Volumes"), i, each)
    {
        char saved[SW_RFC3339_MAX];

        sw_rfc3339(cmd_time(each, "SavedAt") / SW_NS_PER_S * SW_NS_PER_S, saved);
        if (js_get(each, "SavedAt") != NULL)
            printf("Restored %s%s%s on %s as of %s (backup %s)\n", path,
                   *path != '\0' ? " in " : "", js_str(each, "Name"), node, saved,
                   js_str(restore, "Backup"));
        if (js_str(each, "Kept")[0] != '\0')
            printf("Its former files are kept until you run: swarm volume rm %s/%s\n", node,
                   js_str(each, "Kept"));
    }
    json_array_foreach(js_get(restore, "Notes"), i, each)
    {
        printf("Note: %s\n", js_text(each));
    }
    return 0;
}

struct following {
    struct cli *cli;
    const char *id;
    struct progress *progress;
    json_t **ended;
};

static int check_restore(void *arg, struct sw_err *err)
{
    const struct following *f = arg;
    json_auto_t *answer = NULL;
    json_auto_t *restore = NULL;

    if (cmd_get(f->cli, RESTORES_PATH "/", f->id, &answer, err) < 0)
        return poll_request_failed(err);
    restore = escape_json(answer);
    progress_put(f->progress, js_text(json_array_get(js_get(restore, "Requested"), 0)),
                 activity_of(restore), js_int(restore, "Progress.progressDetail.current"),
                 js_int(restore, "Progress.progressDetail.total"));
    if (!has_ended(restore))
        return POLL_PENDING;
    *f->ended = sw_steal(restore);
    return 0;
}

/* @out: returned; the restore, which has ended. */
static int follow(struct cli *cli, const char *id, const struct args *args, json_t **out,
                  struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress p = { 0 };
    struct following f = { cli, id, &p, out };
    const struct poll_options poll = {
        .client = cli->client, .check = check_restore, .arg = &f, .interval_ms = POLL_MS
    };

    progress_init(&p, stdout, args_bool(args, "quiet"));
    p.once = true;
    cmd_exit_on_interrupt(
        "\nThe restore continues in the background. \"volume restores\" shows it, "
        "and \"volume restore --cancel\" aborts it.\n");
    if (poll_until(&poll, err) < 0)
        return sw_err_wrap(err, "cannot follow the restore %s, which may still be in progress", id);
    return 0;
}

static int64_t wait_timeout_ns(const struct args *args)
{
    return args_set(args, "wait-timeout") ? args_ns(args, "wait-timeout") : VOLUME_TASKS_TIMEOUT_NS;
}

/* ---- a lost node ----------------------------------------------------------------------------- */

/* Adds the volumes of @restore, which has ended, to @restored, or a sentence about them to @left. */
static void take_result(const json_t *restore, struct strv *restored, int64_t *oldest_ns,
                        json_t *left)
{
    SW_CLEANUP(sw_free_ptr) char *requested = cmd_join(js_get(restore, "Requested"), ", ");
    struct sw_err failed;
    json_t *each;
    size_t i;

    if (report(restore, &failed) == 0) {
        json_array_foreach(js_get(restore, "Volumes"), i, each)
        {
            strv_add(restored, js_str(each, "Name"));
            if (js_get(each, "SavedAt") != NULL)
                *oldest_ns = SW_MIN(*oldest_ns, cmd_time(each, "SavedAt"));
        }
        return;
    }
    json_array_append_new(left, json_sprintf("%s: %s", requested, js_str(restore, "Error")));
}

/* Return: as command.run. */
static int follow_lost_node(struct cli *cli, const struct args *args, json_t *answer,
                            struct sw_err *err)
{
    SW_CLEANUP(volume_tasks_fini) struct volume_tasks tasks = { 0 };
    SW_CLEANUP(strv_fini) struct strv restored = { 0 };
    json_t *left = js_arr(answer, "NotRestored"), *each;
    int64_t oldest_ns = INT64_MAX;
    size_t i;

    if (js_len(answer, "IDs") + json_array_size(left) == 0)
        escape_print_line(stdout, "No data is at home on %s.", args_str(args, "lost-node"));
    json_array_foreach(js_get(answer, "IDs"), i, each)
    {
        json_auto_t *restore = NULL;

        if (args_bool(args, "detach"))
            escape_print_line(stdout, "%s", js_text(each));
        else if (follow(cli, js_text(each), args, &restore, err) < 0)
            return err->code;
        else
            take_result(restore, &restored, &oldest_ns, left);
    }
    if (oldest_ns != INT64_MAX) {
        SW_CLEANUP(sw_free_ptr) char *ago = cmd_ago(oldest_ns);

        printf("Oldest restored backup: %s. What was written later is only on the lost node.\n",
               ago);
        volume_tasks_expect(&tasks, restored.v, restored.n, args_bool(args, "quiet"));
    }
    (void)fflush(stdout);
    json_array_foreach(left, i, each) escape_print_line(stderr, "Not restored: %s", js_text(each));
    if (json_array_size(left) > 0)
        fputs(
            "To start a volume empty that the backup lacks, run \"swarm volume restore NAME\" for "
            "another volume\nof its task, or if there is none, \"swarm volume use --empty "
            "NODE/NAME\".\n",
            stderr);
    if (volume_tasks_wait(&tasks, cli, "", wait_timeout_ns(args), "restore", err) < 0)
        return err->code;
    return json_array_size(left) > 0;
}

/* ---- the commands ---------------------------------------------------------------------------- */

/* @what is the ID of a restore, or a volume as it was given to one. */
static int cancel(struct cli *cli, const char *what, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *restores = NULL;
    json_t *restore;
    size_t i;

    if (cli_get(cli, RESTORES_PATH, &restores, err) < 0)
        return err->code;
    json_array_foreach(restores, i, restore)
    {
        if (has_ended(restore) ||
            (!js_is(restore, "ID", what) && !js_array_has(js_get(restore, "Requested"), what)))
            continue;
        if (url.len > 0)
            return sw_err_set(err, SW_E_INVALID, "several restores match %s: specify the ID", what);
        url_path(&url, RESTORES_PATH "/", js_str(restore, "ID"), "/cancel");
    }
    if (url.len == 0)
        return sw_err_set(err, SW_E_NOT_FOUND, "no restore of %s is in progress", what);
    if (cmd_post(cli, sw_buf_str(&url), NULL, err) < 0)
        return err->code;
    escape_printf(stdout, "%s\n", what);
    return 0;
}

/* An unset shell variable must not turn "--name $NEW" into a restore over the volume itself. */
static int check_options(const struct args *args, struct sw_err *err)
{
    static const char *const with_value[] = { "at", "lost-node", "name", "node", "path" };
    bool any = args->pos.n > 1 || args_bool(args, "only") || args_bool(args, "discard");

    for (size_t i = 0; i < SW_ARRAY_LEN(with_value); i++) {
        any |= args_set(args, with_value[i]);
        if (args_set(args, with_value[i]) && args_str(args, with_value[i])[0] == '\0')
            return sw_err_set(err, SW_E_INVALID, "--%s must not be empty", with_value[i]);
    }
    if (args_set(args, "lost-node") == (args->pos.n > 0))
        return sw_err_set(err, SW_E_INVALID, "name either volumes, or a node with --lost-node");
    if (args_set(args, "wait-timeout") && args_ns(args, "wait-timeout") <= 0)
        return sw_err_set(err, SW_E_INVALID, "--wait-timeout must be positive");
    if (any && args_bool(args, "cancel"))
        return sw_err_set(err, SW_E_INVALID, "--cancel takes only a volume or the ID of a restore");
    return 0;
}

int volume_restore_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_pack("{s:[],s:b}", "Volumes", "Only", args_bool(args, "only"));
    SW_CLEANUP(sw_free_ptr) char *node = NULL;
    SW_CLEANUP(volume_tasks_fini) struct volume_tasks tasks = { 0 };
    json_auto_t *restore = NULL;
    json_auto_t *answer = NULL;

    if (check_options(args, err) < 0)
        return err->code;
    if (args_bool(args, "cancel"))
        return cancel(cli, args->pos.v[0], err);
    if (names_self(cli, args_str(args, "node"), &node, err) < 0)
        return err->code;
    for (size_t i = 0; i < args->pos.n; i++) {
        if (json_array_append_new(js_get(body, "Volumes"), json_string(args->pos.v[i])) < 0)
            return sw_err_set(err, SW_E_INVALID, "the name of a volume is not valid UTF-8");
    }
    js_set_str(body, "Backup", args_str(args, "at"));
    js_set_str(body, "Name", args_str(args, "name"));
    js_set_str(body, "Node", node);
    if (args_set(args, "lost-node"))
        js_set_str(body, "LostNode", args_str(args, "lost-node"));
    if (args_set(args, "path") &&
        json_object_set_new(body, "Path", json_string(args_str(args, "path"))) < 0)
        return sw_err_set(err, SW_E_INVALID, "--path is not valid UTF-8: restore its directory");
    if (args_bool(args, "discard"))
        js_set_bool(body, "Discard", true);
    if (!args_set(args, "name") && args->pos.n > 0)
        volume_tasks_record(&tasks, cli, args, args->pos.n);
    if (cli_call(cli, "POST", RESTORES_PATH, body, &answer, err) < 0)
        return err->code;
    if (args_set(args, "lost-node"))
        return follow_lost_node(cli, args, answer, err);
    if (args_bool(args, "detach")) {
        printf("%s\n", js_str(answer, "ID"));
        return 0;
    }
    if (follow(cli, js_str(answer, "ID"), args, &restore, err) < 0 || report(restore, err) < 0)
        return err->code;
    return volume_tasks_wait(&tasks, cli, js_str(restore, "NodeID"), wait_timeout_ns(args),
                             "restore", err);
}

static json_t *row_of(const json_t *restore)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf volumes = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf details = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *started = cmd_ago(cmd_time(restore, "StartedAt"));
    const double total = js_num(restore, "Progress.progressDetail.total");
    json_t *each;
    size_t i;

    json_array_foreach(js_get(restore, "Requested"), i, each)
    {
        sw_buf_printf(&volumes, "%s%s", i > 0 ? "," : "", js_text(each));
    }
    if (js_get(restore, "Path") != NULL)
        sw_buf_printf(&volumes, ":%s", js_str(restore, "Path"));
    sw_buf_puts(&details, has_ended(restore) ? js_str(restore, "Error") : activity_of(restore));
    if (total > 0)
        sw_buf_printf(&details, " %.0f%%",
                      100 * js_num(restore, "Progress.progressDetail.current") / total);
    json_array_foreach(js_get(restore, "Volumes"), i, each)
    {
        if (js_str(each, "Kept")[0] != '\0')
            sw_buf_printf(&details, "%skept %s", details.len > 0 ? "; " : "", js_str(each, "Kept"));
    }
    return json_pack("{s:s,s:s,s:s,s:s,s:s,s:s,s:s}", "ID", js_str(restore, "ID"), "Volumes",
                     sw_buf_str(&volumes), "Backup", js_str(restore, "Backup"), "Node",
                     js_str(restore, "Node"), "Stage", js_str(restore, "Stage"), "Started", started,
                     "Details", sw_buf_str(&details));
}

int volume_restores_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct table_column columns[] = {
        { "ID", "ID" },           { "Volumes", "VOLUMES" }, { "Backup", "BACKUP" },
        { "Node", "NODE" },       { "Stage", "STAGE" },     { "Started", "STARTED" },
        { "Details", "DETAILS" },
    };
    static const struct table table = {
        columns,
        SW_ARRAY_LEN(columns),
        "{{.ID}}\t{{.Volumes}}\t{{.Backup}}\t{{.Node}}\t{{.Stage}}\t{{.Started}}\t{{.Details}}",
        "ID",
    };
    json_auto_t *rows = json_array();
    json_auto_t *answer = NULL;
    json_auto_t *restores = NULL;

    if (cli_get(cli, RESTORES_PATH, &answer, err) < 0)
        return err->code;
    restores = escape_json(answer);
    for (size_t i = json_array_size(restores); i-- > 0;)
        (void)json_array_append_new(rows, row_of(json_array_get(restores, i)));
    return cmd_table(&table, rows, args, err);
}

const struct option volume_restore_options[] = {
    OPTION_STRING("at", 0, "ID of the backup (default the newest that has the volume)"),
    OPTION_BOOL("cancel", 0, "Abort a restore that has not replaced any files yet"),
    OPTION_BOOL("detach", 'd', "Print the ID of the restore instead of waiting for it"),
    OPTION_BOOL("discard", 0, "Delete the present files first if there is no room for both"),
    { "lost-node", 0, OPT_STRING, "node",
      "Restore all volumes of this node, which is down or removed", NULL, NULL, false },
    OPTION_STRING("name", 0, "Create a volume with this name, and leave the original alone"),
    OPTION_STRING("node", 0, "Node to restore to (default the one with the current copy)"),
    OPTION_BOOL("only", 0, "Allow other volumes of the same containers to keep newer data"),
    OPTION_STRING("path", 0, "Restore only this file or directory, relative to the volume"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    { "wait-timeout", 0, OPT_DURATION, NULL, "How long to wait for the tasks to run again", "2m",
      NULL, false },
    OPTION_END,
};
