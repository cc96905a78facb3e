/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/snapshot.h"

#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/common.h"
#include "cli/cmd/key_file.h"
#include "cli/cmd/snapshot/call.h"
#include "cli/cmd/swarm/node_programs.h"
#include "common/backup/advice.h"
#include "common/backup/key.h"
#include "common/base/base64.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/rules/problem_kinds.h"
#include "common/rules/shown_text.h"

#define FILE_MAX_BYTES (BACKUP_KEY_VALUE_MAX / 2)
#define OPTION_KEY_OUTPUT                                                                          \
    {                                                                                              \
        "output", 'o', OPT_STRING, "file", "Write the recovery key to a file, instead of STDOUT",  \
            NULL, NULL, false                                                                      \
    }

const struct option snapshot_schedule_options[] = {
    { "cacert", 0, OPT_STRING, "file", "CA certificate of the S3 or REST server", NULL, NULL,
      false },
    { "cron", 0, OPT_STRING, NULL, "When to make a backup, in crontab syntax and UTC", "@daily",
      NULL, false },
    { "env-file", 0, OPT_STRING, "file",
      "Read credentials or a recovery key from a file (\"-\" for STDIN)", NULL, NULL, false },
    { "keep", 0, OPT_INT, NULL, "Number of newest backups to keep", "14", NULL, false },
    { "keep-daily", 0, OPT_INT, NULL, "Number of past days for which a backup is kept", "14", NULL,
      false },
    OPTION_INT("keep-hourly", 0, "Number of past hours for which a backup is kept"),
    { "keep-monthly", 0, OPT_INT, NULL, "Number of past months for which a backup is kept", "6",
      NULL, false },
    { "keep-weekly", 0, OPT_INT, NULL, "Number of past weeks for which a backup is kept", "8", NULL,
      false },
    OPTION_BOOL("now", 0, "Also make a backup now, and wait for it"),
    OPTION_BOOL("off", 0, "Suspend scheduled backups"),
    OPTION_BOOL("on", 0, "Resume scheduled backups"),
    OPTION_KEY_OUTPUT,
    OPTION_BOOL("rm", 0, "Remove the schedule and the credentials, but not the backups"),
    { "ssh-key", 0, OPT_STRING, "file", "Private key for SFTP, without a passphrase", NULL, NULL,
      false },
    { "ssh-known-hosts", 0, OPT_STRING, "file",
      "Host key of the SFTP server, in the format of known_hosts", NULL, NULL, false },
    { "timeout", 0, OPT_DURATION, NULL, "Fail if the repository makes no progress for this long",
      "5m", NULL, false },
    OPTION_END,
};
const struct option snapshot_key_options[] = {
    OPTION_KEY_OUTPUT,
    OPTION_BOOL("rotate", 0, "Replace the key, and remove all other passwords of the repository"),
    OPTION_END,
};

static const struct {
    const char *option;
    const char *member;
    const char *word;
} tiers[] = {
    { "keep-hourly", "KeepHourly", "hourly" },
    { "keep-daily", "KeepDaily", "daily" },
    { "keep-weekly", "KeepWeekly", "weekly" },
    { "keep-monthly", "KeepMonthly", "monthly" },
};

static void print_field(FILE *to, const char *label, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *shown = sw_shown_copy(value);

    if (*value != '\0')
        fprintf(to, "%-14s%s\n", label, shown);
}

static void print_keep(FILE *to, const json_t *s)
{
    fprintf(to, "Keep:         %lld", (long long)js_int(s, "Keep"));
    for (size_t i = 0; i < SW_ARRAY_LEN(tiers); i++) {
        if (js_int(s, tiers[i].member) > 0)
            fprintf(to, ", %lld %s", (long long)js_int(s, tiers[i].member), tiers[i].word);
    }
    fprintf(to, "%s\n",
            js_bool(s, "AppendOnly") ? "; nothing is removed, because the server is append-only"
                                     : "");
}

static void print_pause(FILE *to, const json_t *last)
{
    SW_CLEANUP(sw_free_ptr)
    char *text = cli_printf("%.3f s, for %s", (double)js_int(last, "PauseMs") / 1000,
                            js_str(last, "PauseVolume"));

    if (js_int(last, "PauseMs") > 0)
        print_field(to, "Last pause:", text);
    print_field(to, "Warning:", js_str(last, "PauseWarning"));
    if (js_get(last, "PauseWarning") != NULL)
        print_field(to, "", sw_problem_kind_by_code("backup-pause")->remedy);
}

static void print_checks(FILE *to, const json_t *s)
{
    SW_CLEANUP(sw_free_ptr) char *verified = cmd_ago(cmd_time(s, "LastVerification.EndedAt"));
    SW_CLEANUP(sw_free_ptr) char *checked = cmd_ago(cmd_time(s, "LastCheckAt"));

    if (js_get(s, "LastVerification") != NULL)
        fprintf(to, "Last verify:  %s, %s, %s\n", js_str(s, "LastVerification.ID"),
                js_str(s, "LastVerification.Result"), verified);
    if (js_get(s, "LastCheckAt") != NULL)
        fprintf(to, "Daily check:  %s%s\n", js_get(s, "CheckError") != NULL ? "failed, " : "",
                checked);
    if (!js_is(s, "Damage", js_str(s, "Problem")))
        print_field(to, "Damage:", js_str(s, "Damage"));
}

static void print_last_copies(FILE *to, const json_t *s)
{
    const json_t *copy;
    size_t i;

    json_array_foreach(js_get(s, "LastCopies"), i, copy)
    {
        const char *expiry = js_str(copy, "ExpiresAt");
        SW_CLEANUP(sw_free_ptr)
        char *text =
            cli_printf("%s in backup %s, kept until %s", js_str(copy, "Volume"),
                       js_str(copy, "BackupID"), *expiry != '\0' ? expiry : "you remove it");

        print_field(to, "Last copy:", text);
    }
    if (js_int(s, "MoreLastCopies") > 0)
        fprintf(to, "Last copy:    %lld newer ones; see \"swarm snapshot ls\"\n",
                (long long)js_int(s, "MoreLastCopies"));
}

static void print_status(FILE *to, const json_t *s, bool backup_follows)
{
    SW_CLEANUP(sw_free_ptr) char *ago = cmd_ago(cmd_time(s, "LastBackup.CreatedAt"));
    const json_t *each;
    size_t i;

    print_field(to, "Repository:", js_str(s, "Repository"));
    print_field(to, "On node:", js_str(s, "Hostname"));
    fprintf(to, "Schedule:     %s (UTC)\n", js_str(s, "Cron"));
    print_keep(to, s);
    print_field(to, "State:", js_str(s, "State"));
    print_field(to, "Next backup:", js_str(s, "NextRunAt"));
    if (js_get(s, "LastBackup") != NULL)
        fprintf(to, "Last backup:  %s, %s, %s\n", js_str(s, "LastBackup.ID"),
                js_str(s, "LastBackup.State"), ago);
    else if (js_is(s, "State", "held"))
        print_field(to, "Last backup:", "none; backups are held since the restore");
    else if (!backup_follows)
        print_field(to, "Last backup:", "none; \"swarm snapshot create\" makes one now");
    print_pause(to, js_get(s, "LastBackup"));
    print_checks(to, s);
    print_field(to, "Problem:", js_str(s, "Problem"));
    print_last_copies(to, s);
    json_array_foreach(js_get(s, "Volumes"), i, each)
    {
        SW_CLEANUP(sw_free_ptr)
        char *text = cli_printf("%s/%s: %s%s", js_str(each, "Hostname"), js_str(each, "Name"),
                                js_str(each, "Excluded"), js_str(each, "Error"));

        if (*js_str(each, "Excluded") != '\0')
            print_field(to, "Excluded:", text);
        else if (*js_str(each, "Error") != '\0')
            print_field(to, "Failed:", text);
    }
    snapshot_print_unsaved(to, s);
}

int snapshot_run_status(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *status = NULL;

    if (args_set(args, "format"))
        return cmd_inspect(cli, args, (struct inspection){ .path = "/snapshots/schedule" }, err);
    if (cli_get(cli, "/snapshots/schedule", &status, err) < 0)
        return err->code;
    print_status(stdout, status, false);
    snapshot_print_ways(cli, stdout);
    return 0;
}

static const char *key_path(const struct args *args)
{
    return args_set(args, "output") ? args_str(args, "output") : "-";
}

/* @former: the key before a change, or NULL. With "> recovery.key", the shell has truncated what may be the
 * only copy of its password, and the cluster has forgotten it. */
static int write_key(struct cli *cli, struct output_file *out, const json_t *former,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *key = NULL;

    if (cli_get(cli, "/snapshots/key", &key, err) < 0 || backup_key_check(key, err) < 0)
        return err->code;
    if (former != NULL && !js_is(former, BACKUP_KEY_PASSWORD, js_str(key, BACKUP_KEY_PASSWORD))) {
        SW_CLEANUP(sw_free_ptr) char *location = backup_key_location(former);

        fprintf(stderr,
                "The new repository has a new password, so your former key does not open it.\n");
        sw_buf_printf(&text, "# The earlier backups in %s have the password %s\n", location,
                      js_str(former, BACKUP_KEY_PASSWORD));
    }
    backup_key_format(key, &text);
    return key_file_commit(out, sw_buf_str(&text), err);
}

/* The key is written even after a failure, because it may have changed all the same. */
static int rotate_key(struct cli *cli, struct output_file *out, struct sw_err *err)
{
    json_auto_t *body = json_object();
    struct client *c = NULL;
    struct sw_err failure;

    if (cli_client(cli, &c, err) < 0)
        return err->code;
    if (snapshot_call(c, "key", body, NULL, NULL, err) < 0) {
        if (write_key(cli, out, NULL, &failure) == 0)
            fprintf(stderr, "The output has the recovery key that is now in use.\n");
        return err->code;
    }
    fprintf(
        stderr,
        "The new recovery key opens all backups, and no other password does. Store it outside\n"
        "the cluster.\n\n"
        "The old key still has the server's credentials: replace them too. restic's master key\n"
        "is unchanged, so whoever has already used the old key can decrypt any backup here that\n"
        "they obtain, also a later one. Only a new repository prevents that.\n");
    if (write_key(cli, out, NULL, err) < 0)
        return sw_err_wrap(err, "the new key was not saved (run \"swarm snapshot key\")");
    return 0;
}

int snapshot_run_key(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file out = { 0 };

    if (key_file_open(&out, key_path(args), err) < 0)
        return err->code;
    return args_bool(args, "rotate") ? rotate_key(cli, &out, err) : write_key(cli, &out, NULL, err);
}

/* OpenSSH refuses a key with CR LF line endings or without a final newline. */
static int add_file(json_t *variables, const char *name, const struct args *args,
                    const char *option, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *encoded = NULL;

    if (!args_set(args, option))
        return 0;
    if (cmd_read(args_str(args, option), FILE_MAX_BYTES, &text, err) < 0 ||
        sw_text_clean(&text, err) < 0)
        return sw_err_wrap(err, "--%s", option);
    if (text.len == 0)
        return sw_err_set(err, SW_E_INVALID, "--%s: the file is empty", option);
    if (text.data[text.len - 1] != '\n')
        sw_buf_putc(&text, '\n');
    encoded = sw_base64_encode(text.data, text.len);
    js_put(variables, name, encoded);
    return 0;
}

static int build_request(const struct args *args, json_t *body, bool *must_exist,
                         struct sw_err *err)
{
    json_auto_t *variables = json_object();
    int r = 0;

    if (args_bool(args, "on") && args_bool(args, "off"))
        return sw_err_set(err, SW_E_INVALID, "--on and --off cannot be combined");
    if (args_set(args, "env-file") &&
        (r = snapshot_env_read(args_str(args, "env-file"), variables, err)) < 0)
        return r;
    /* An existing repository may really have such a password. */
    *must_exist = r == SNAPSHOT_PASSWORD_UNEXPANDED;
    if (args_set(args, "env-file") && json_object_size(variables) == 0)
        return sw_err_set(err, SW_E_INVALID, "%s has no variables", args_str(args, "env-file"));
    if (add_file(variables, BACKUP_KEY_CA_CERT, args, "cacert", err) < 0 ||
        add_file(variables, BACKUP_KEY_SSH_KEY, args, "ssh-key", err) < 0 ||
        add_file(variables, BACKUP_KEY_KNOWN_HOSTS, args, "ssh-known-hosts", err) < 0)
        return err->code;
    if (args->pos.n > 0)
        js_put(variables, BACKUP_KEY_REPOSITORY, args->pos.v[0]);
    if (json_object_size(variables) > 0)
        js_set(body, "Variables", json_incref(variables));
    if (args_set(args, "cron"))
        js_set_str(body, "Cron", args_str(args, "cron"));
    if (args_set(args, "timeout"))
        js_set_int(body, "Timeout", args_ns(args, "timeout"));
    if (args_set(args, "keep"))
        js_set_int(body, "Keep", args_int(args, "keep"));
    for (size_t i = 0; i < SW_ARRAY_LEN(tiers); i++) {
        if (args_set(args, tiers[i].option))
            js_set_int(body, tiers[i].member, args_int(args, tiers[i].option));
    }
    if (args_bool(args, "on") || args_bool(args, "off"))
        js_set_bool(body, "Suspended", args_bool(args, "off"));
    return 0;
}

/* These come before the request, because they may explain its failure. */
static void print_advice(const struct args *args, const json_t *variables)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs advice = { 0 };

    backup_advice(variables, &advice);
    if (strncmp(key_path(args), "s3.", strlen("s3.")) == 0 && strchr(key_path(args), '=') != NULL)
        sw_strs_add(&advice, "-o names the file for the recovery key, not an option of restic; for "
                             "s3.bucket-lookup, set " BACKUP_KEY_BUCKET_LOOKUP " in --env-file");
    for (size_t i = 0; i < advice.n; i++)
        print_field(stderr, "Warning:", advice.v[i]);
}

/* Only the key goes to standard output, so that it can be redirected to a file. */
static int update(struct cli *cli, struct client *c, const struct args *args, json_t *body,
                  bool must_exist, struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file out = { 0 };
    json_auto_t *info = NULL;
    json_auto_t *status = NULL;
    json_auto_t *former = NULL;
    const json_t *warning;
    size_t i;

    print_advice(args, js_get(body, "Variables"));
    if (key_file_open(&out, key_path(args), err) < 0 || cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    if (js_get(body, "Variables") != NULL &&
        js_get(body, "Variables." BACKUP_KEY_PASSWORD) == NULL &&
        cli_get(cli, "/snapshots/key", &former, err) < 0 && err->code != SW_E_NOT_FOUND)
        return err->code;
    /* Only this manager runs restic for a repository that is a directory. */
    if (args->pos.n > 0 && args->pos.v[0][0] != '/')
        node_programs_warn(cli, SOFTWARE_RESTIC);
    js_set_str(body, "NodeID", js_str(info, "Swarm.NodeID"));
    if (snapshot_call(c, must_exist ? "schedule?must-exist=1" : "schedule", body, NULL, &status,
                      err) < 0)
        return err->code;
    print_status(stderr, status, args_bool(args, "now"));
    snapshot_print_ways(cli, stderr);
    json_array_foreach(js_get(status, "Warnings"), i, warning)
    {
        print_field(stderr, "Warning:", js_text(warning));
    }
    if (js_get(body, "Variables") == NULL && !args_set(args, "output")) {
        fprintf(
            stderr,
            "\nThe recovery key is unchanged and was not printed: see \"swarm snapshot key\".\n");
        return 0;
    }
    fprintf(
        stderr,
        "\nStore the recovery key outside the cluster. The backups cannot be read without it.\n");
    if (write_key(cli, &out, former, err) < 0)
        return sw_err_wrap(
            err, "the schedule is set, but its key was not saved (run \"swarm snapshot key\")");
    return 0;
}

static int change_schedule(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *body = json_object();
    struct client *c = NULL;
    bool must_exist = false;

    if (build_request(args, body, &must_exist, err) < 0 || cli_client(cli, &c, err) < 0)
        return err->code;
    if (!args_bool(args, "rm")) {
        if (json_object_size(body) > 0)
            return update(cli, c, args, body, must_exist, err);
        if (args_set(args, "output"))
            return snapshot_run_key(cli, args, err);
        return args_bool(args, "now") ? 0 : snapshot_run_status(cli, args, err);
    }
    if (json_object_size(body) > 0 || args_set(args, "output") || args_bool(args, "now"))
        return sw_err_set(err, SW_E_INVALID, "--rm cannot be combined with other arguments");
    if (client_call(c, "DELETE", "/snapshots/schedule", NULL, NULL, err) < 0)
        return err->code;
    printf(
        "The schedule was removed. The backups remain, and can be read with the recovery key.\n");
    return 0;
}

static bool stdout_is_empty_file(void)
{
    struct stat st;

    return fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0;
}

/* Standard output may have the recovery key, so nothing else is written to it. */
static int back_up_now(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *id = NULL;

    (void)fflush(stdout);
    if (snapshot_create_backup(cli, args, &id, err) < 0)
        return sw_err_wrap(err, "the backup %s", id != NULL ? "is not complete" : "failed");
    fprintf(stderr, "Backup %s is complete.\n", id);
    return 0;
}

int snapshot_run_schedule(struct cli *cli, const struct args *args, struct sw_err *err)
{
    bool prints_key = args->pos.n > 0 || args_set(args, "env-file") || args_set(args, "cacert") ||
                      args_set(args, "ssh-key") || args_set(args, "ssh-known-hosts");
    struct sw_err no_key;
    int r = change_schedule(cli, args, err);

    /* With "> recovery.key", the shell has already truncated what may be the user's only copy. */
    if (r < 0 && prints_key && !args_set(args, "output") && stdout_is_empty_file() &&
        snapshot_run_key(cli, args, &no_key) == 0)
        fprintf(stderr, "The output file has the recovery key that is still in use.\n");
    return r == 0 && args_bool(args, "now") ? back_up_now(cli, args, err) : r;
}
