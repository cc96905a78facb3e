/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include <string.h>

#include "cli/cmd/common.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/cmd/snapshot/restore_data.h"
#include "common/base/macro.h"
#include "common/rules/shown_text.h"

static const struct table_column columns[] = {
    { "ID", "ID" },
    { "CreatedSince", "CREATED" },
    { "CreatedAt", "CREATED AT" },
    { "State", "STATE" },
    { "Volumes", "VOLUMES" },
    { "Images", "IMAGES" },
    { "Size", "SIZE" },
    { "Note", "NOTE" },
};
static const struct table table = {
    columns,
    SW_ARRAY_LEN(columns),
    "{{.ID}}\t{{.CreatedSince}}\t{{.State}}\t{{.Volumes}}\t{{.Images}}\t{{.Size}}\t{{.Note}}",
    "ID",
};

static const struct table_column history_columns[] = {
    { "ID", "ID" },
    { "CreatedAt", "CREATED AT" },
    { "SavedSince", "SAVED" },
    { "SavedAt", "SAVED AT" },
    { "Node", "NODE" },
    { "State", "STATE" },
    { "Size", "SIZE" },
    { "Note", "NOTE" },
};
static const struct table history_table = {
    history_columns,
    SW_ARRAY_LEN(history_columns),
    "{{.ID}}\t{{.SavedSince}}\t{{.Node}}\t{{.State}}\t{{.Size}}\t{{.Note}}",
    "ID",
};

/* @id: of a backup, or NULL. */
static int call(struct cli *cli, const struct args *args, const char *operation, const char *id,
                json_t **result, struct sw_err *err)
{
    SW_CLEANUP(progress_fini) struct progress progress = { 0 };
    json_auto_t *body = json_object();
    struct client *c = NULL;
    json_t *key = NULL;

    if (cli_client(cli, &c, err) < 0 ||
        (args_set(args, "key-file") &&
         snapshot_key_read(args_str(args, "key-file"), &key, err) < 0))
        return err->code;
    if (key != NULL)
        js_set(body, "Key", key);
    if (id != NULL)
        js_set_str(body, "ID", id);
    if (args_set(args, "volume"))
        js_set_str(body, "Volume", args_str(args, "volume"));
    if (args_set(args, "file"))
        js_set_bool(body, "WithFiles", true);
    if (args_bool(args, "force"))
        js_set_bool(body, "Force", true);
    progress_init(&progress, stderr, args_bool(args, "quiet"));
    progress.once = true;
    return snapshot_call(c, operation, body, &progress, result, err);
}

static const char *optional_id(const struct args *args)
{
    return args->pos.n > 0 ? args->pos.v[0] : NULL;
}

int snapshot_create_backup(struct cli *cli, const struct args *args, char **id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *problem = NULL;
    json_auto_t *result = NULL;

    if (call(cli, args, "create", NULL, &result, err) < 0)
        return err->code;
    snapshot_warn_unsaved(cli);
    *id = cli_strdup(js_str(result, "ID"));
    problem = sw_shown_copy(js_str(result, "Problem"));
    return *problem != '\0' ? sw_err_set(err, SW_E_INTERNAL, "%s", problem) : 0;
}

static int snapshot_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;
    int r = snapshot_create_backup(cli, args, &id, err);

    if (id != NULL)
        printf("%s\n", id);
    return r;
}

static json_t *row_of(const json_t *backup)
{
    json_t *row = json_deep_copy(backup);

    row_take(row, "CreatedSince", cmd_ago(cmd_time(backup, "CreatedAt")));
    row_take(row, "Size", cmd_size((double)js_int(backup, "Size"), 4));
    row_take(row, "Note", sw_shown_copy(js_str(backup, "Note")));
    return row;
}

static int list_volume(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *entries = NULL;
    json_auto_t *rows = json_array();

    if (args_str(args, "volume")[0] == '\0')
        return sw_err_set(err, SW_E_INVALID, "--volume must not be empty");
    if (call(cli, args, "history", NULL, &entries, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(entries); i++) {
        json_t *row = row_of(json_array_get(entries, i));
        const int64_t saved_ns = cmd_time(row, "SavedAt");

        row_take(row, "SavedSince", saved_ns != 0 ? cmd_ago(saved_ns) : cli_strdup("never"));
        json_array_append_new(rows, row);
    }
    return cmd_table(&history_table, rows, args, err);
}

static int snapshot_ls(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *backups = NULL;
    json_auto_t *rows = json_array();

    if (args_set(args, "volume"))
        return list_volume(cli, args, err);
    if (call(cli, args, "list", NULL, &backups, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(backups); i++)
        json_array_append_new(rows, row_of(json_array_get(backups, i)));
    return cmd_table(&table, rows, args, err);
}

static int snapshot_inspect(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *manifest = NULL;

    if (call(cli, args, "manifest", optional_id(args), &manifest, err) < 0)
        return err->code;
    if (args_set(args, "file"))
        return snapshot_print_node_file(manifest, args_str(args, "file"), err);
    (void)json_dumpf(manifest, stdout, JSON_INDENT(4) | JSON_ENSURE_ASCII);
    putchar('\n');
    return 0;
}

static int snapshot_verify(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *size = NULL;
    json_auto_t *result = NULL;

    if (call(cli, args, "verify", optional_id(args), &result, err) < 0)
        return err->code;
    size = cmd_size((double)js_int(result, "Size"), 4);
    printf("Backup %s %s intact (%s read).\n", js_str(result, "ID"),
           js_bool(result, "Reduced") ? "has expired; the volumes that it still has are"
                                      : "is complete and",
           size);
    return 0;
}

static int remove_one(struct cli *cli, const struct args *args, const char *id, struct sw_err *err)
{
    if (call(cli, args, "remove", id, NULL, err) < 0)
        return err->code;
    printf("%s\n", id);
    return 0;
}

#define OPTION_KEY_FILE                                                                            \
    {                                                                                              \
        "key-file", 0, OPT_STRING, "file",                                                         \
            "Use the repository of this recovery key (\"-\" for STDIN)", NULL, NULL, false         \
    }
#define OPTION_NO_PROGRESS OPTION_BOOL("quiet", 'q', "Suppress progress output")

static const struct option create_options[] = { OPTION_NO_PROGRESS, OPTION_END };
static const struct option ls_options[] = {
    OPTION_FORMAT,
    OPTION_KEY_FILE,
    OPTION_QUIET_IDS,
    OPTION_STRING("volume", 0, "List the backups of one volume (\"[node/]name\")"),
    OPTION_END,
};
static const struct option inspect_options[] = {
    { "file", 0, OPT_STRING, "node/name",
      "Print a node's \"swarmd.conf\" or \"hooks/NAME\" instead", NULL, NULL, false },
    OPTION_KEY_FILE,
    OPTION_END,
};
static const struct option rm_options[] = {
    OPTION_BOOL("force", 'f', "Remove a backup even if it has the last copy of a volume"),
    OPTION_END,
};
static const struct option verify_options[] = { OPTION_KEY_FILE, OPTION_NO_PROGRESS, OPTION_END };

const struct command cmd_snapshot[] = {
    { .name = "create",
      .usage = "[OPTIONS]",
      .summary = "Make a backup now",
      .options = create_options,
      .run = snapshot_create },
    { .name = "files",
      .usage = "[OPTIONS] [NODE/]VOLUME [PATH]",
      .summary = "List the files in the backup of a volume",
      .options = snapshot_files_options,
      .run = snapshot_run_files,
      .more = "PATH is relative to the volume. \"volume restore --path\" restores one." },
    { .name = "inspect",
      .usage = "[OPTIONS] [BACKUP]",
      .summary = "Display the manifest of a backup, by default the newest",
      .options = inspect_options,
      .run = snapshot_inspect },
    { .name = "key",
      .usage = "[OPTIONS]",
      .summary = "Print or replace the recovery key",
      .options = snapshot_key_options,
      .run = snapshot_run_key },
    { .name = "ls",
      .aliases = "list",
      .usage = "[OPTIONS]",
      .summary = "List backups",
      .options = ls_options,
      .run = snapshot_ls },
    { .name = "release",
      .usage = "[HOLD...]",
      .summary = "Let a restored cluster take over from the former one",
      .run = snapshot_run_release,
      .more = snapshot_release_more },
    { .name = "restore",
      .usage = "[OPTIONS] [[USER@]HOST...]",
      .summary = "Restore a cluster on empty machines",
      .options = snapshot_restore_options,
      .run = snapshot_run_restore,
      .more = snapshot_restore_more },
    { .name = "rm",
      .aliases = "remove",
      .usage = "[OPTIONS] BACKUP [BACKUP...]",
      .summary = "Remove one or more backups",
      .options = rm_options,
      .run_each = remove_one },
    { .name = "schedule",
      .usage = "[OPTIONS] [REPOSITORY]",
      .summary = "Set up or change scheduled backups",
      .options = snapshot_schedule_options,
      .run = snapshot_run_schedule,
      .more = "REPOSITORY is s3:https://HOST/BUCKET, sftp:USER@HOST:PATH, rest:https://HOST/PATH,\n"
              "or the absolute path of a directory on this manager. If a repository or\n"
              "credentials are given, the recovery key is printed, or saved with --output.\n"
              "Settings that are not given keep their values. In a new schedule with --keep,\n"
              "the other --keep options are 0 unless they are given." },
    { .name = "status",
      .usage = "[OPTIONS]",
      .summary = "Show the schedule and the outcome of the last backup",
      .options = cmd_inspect_options,
      .run = snapshot_run_status },
    { .name = "verify",
      .usage = "[OPTIONS] [BACKUP]",
      .summary = "Read and check a backup, by default the newest",
      .options = verify_options,
      .run = snapshot_verify },
    { .name = NULL },
};
