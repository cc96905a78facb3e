/* SPDX-License-Identifier: Apache-2.0
 * swarm_backup.c - "swarm backup" and "swarm restore". */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/cmd/key_file.h"
#include "cli/cmd/output_file.h"
#include "cli/cmd/swarm/key_input.h"
#include "cli/cmd/swarm/swarm.h"
#include "common/base/macro.h"
#include "common/crypto/backup.h"
#include "common/crypto/secret.h"
#include "common/io/file.h"

struct backup {
    char key[SW_UNLOCK_KEY_CHARS + 1];
    enum { KEY_GIVEN, KEY_OF_SWARM, KEY_NEW } origin;
    struct output_file key_output; /* opened only for --save-key */
    struct sw_buf file;
    size_t sent;
    struct sw_buf answer;
};

static void backup_fini(struct backup *b)
{
    sw_wipe(b->key, sizeof(b->key));
    output_file_fini(&b->key_output);
    sw_buf_fini(&b->file);
    sw_buf_fini(&b->answer);
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct backup *b = arg;

    sw_buf_add(&b->answer, data, n);
    if (b->answer.len > SW_BACKUP_MAX_BYTES)
        return sw_err_set(err, -EFBIG, "the backup is too large (the limit is 1 GiB)");
    return sw_buf_failed(&b->answer) ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct backup *b = arg;
    size_t n = SW_MIN(room, b->file.len - b->sent);

    memcpy(out, b->file.data + b->sent, n);
    b->sent += n;
    return (ssize_t)n;
}

/* Sends a POST with b->file as the body, or a GET if b->file is empty. */
static int request(struct cli *cli, const char *path, struct backup *b, struct sw_err *err)
{
    struct client_stream s = { .method = b->file.len > 0 ? "POST" : "GET",
                               .path = path,
                               .upload_fd = -1,
                               .on_upload = b->file.len > 0 ? on_upload : NULL,
                               .content_type = "application/octet-stream",
                               .header = SW_BACKUP_KEY_HEADER,
                               .value = b->key,
                               .on_data = on_data,
                               .arg = b };
    int r = cli_stream(cli, &s, err);

    if (r == SW_E_NOT_FOUND)
        return sw_err_set(err, r, "this daemon does not support backups: it is not swarmd");
    return r;
}

static int read_and_check(int fd, const char *path, struct backup *b, struct sw_err *err)
{
    struct stat st;
    int r;

    if (fstat(fd, &st) < 0)
        return sw_err_errno(err, errno, "read %s", path);
    r = st.st_size > (off_t)SW_BACKUP_MAX_BYTES ? -EFBIG
                                                : sw_fd_read(fd, SW_BACKUP_MAX_BYTES, &b->file);
    if (r == -EFBIG)
        return sw_err_set(err, r, "%s: too large to be a backup (the limit is 1 GiB)", path);
    if (r < 0)
        return sw_err_errno(err, -r, "read %s", path);
    return sw_backup_check(b->file.data, b->file.len, err) < 0 ? sw_err_wrap(err, "%s", path) : 0;
}

/* @path: "-" for standard input. */
static int read_file(const char *path, struct backup *b, struct sw_err *err)
{
    SW_CLEANUP(sw_close_ptr)
    int fd = strcmp(path, "-") == 0 ? dup(STDIN_FILENO) : open(path, O_RDONLY | O_CLOEXEC);

    return fd < 0 ? sw_err_errno(err, errno, "open %s", path) : read_and_check(fd, path, b, err);
}

/* ---- backup ---- */

static int choose_key(struct cli *cli, const char *file, struct backup *b, struct sw_err *err)
{
    uint8_t key[SW_UNLOCK_KEY_BYTES];
    json_auto_t *answer = NULL;

    if (file[0] != '\0')
        return key_input(file, "backup key", b->key, err);
    /* Ask for the key that is already in force. A normal fetch would activate a newly rotated key,
     * and the user would never see it, because it is not printed here. */
    if (cli_get(cli, "/swarm/unlockkey?inForce=true", &answer, err) < 0)
        return err->code;
    (void)snprintf(b->key, sizeof(b->key), "%s", js_str(answer, "UnlockKey"));
    b->origin = b->key[0] != '\0' ? KEY_OF_SWARM : KEY_NEW;
    if (b->origin == KEY_NEW) {
        sw_unlock_key_make(key);
        sw_unlock_key_format(key, b->key);
        sw_wipe(key, sizeof(key));
    }
    return 0;
}

static int print_key(FILE *to, const struct backup *b, struct sw_err *err)
{
    if (b->origin == KEY_OF_SWARM)
        fprintf(to, "The backup is encrypted with the current unlock key. Keep that key as long as "
                    "you keep the backup.\n");
    if (b->origin == KEY_NEW)
        fprintf(to,
                "The backup is encrypted with this key:\n\n    %s\n\nStore it separately from the "
                "backup, which cannot be restored without it.\n",
                b->key);
    return fflush(to) != 0 ? sw_err_errno(err, errno, "print the key") : 0;
}

static int save_key(const char *backup_path, struct backup *b, struct sw_err *err)
{
    const bool existed = access(backup_path, F_OK) == 0;
    char line[sizeof(b->key) + 1];
    int r;

    (void)snprintf(line, sizeof(line), "%s\n", b->key);
    r = key_file_commit(&b->key_output, line, err);
    sw_wipe(line, sizeof(line));
    if (r < 0)
        return r;
    /* check_target() cannot compare files that do not exist yet. */
    if (!existed && access(backup_path, F_OK) == 0)
        return sw_err_set(err, SW_E_INVALID, "%s: the backup would replace a key", backup_path);
    printf("The key is in %s. Store it separately from the backup, which cannot be restored "
           "without it.\n",
           b->key_output.path);
    return 0;
}

/* An existing file at @path is replaced only after the new backup has been read back and verified,
 * and its key has been printed or saved. */
static int write_file(const char *path, struct backup *b, struct sw_err *err)
{
    SW_CLEANUP(output_file_fini) struct output_file f = { 0 };

    if (output_file_open(&f, path, OUTPUT_PRIVATE, err) < 0 ||
        output_file_write(&f, b->answer.data, b->answer.len, err) < 0 ||
        output_file_sync(&f, err) < 0)
        return err->code;
        /* verify what is on disk, not the page cache */
#ifdef POSIX_FADV_DONTNEED
    (void)posix_fadvise(f.fd, 0, 0, POSIX_FADV_DONTNEED);
#endif
    if (lseek(f.fd, 0, SEEK_SET) < 0)
        return sw_err_errno(err, errno, "read %s", path);
    if (read_and_check(f.fd, path, b, err) < 0 ||
        (b->key_output.path != NULL ? save_key(path, b, err) : print_key(stdout, b, err)) < 0)
        return err->code;
    return output_file_commit(&f, err);
}

static int write_output(struct backup *b, struct sw_err *err)
{
    if (sw_backup_check(b->answer.data, b->answer.len, err) < 0 ||
        output_file_save("", OUTPUT_PRIVATE, b->answer.data, b->answer.len, err) < 0)
        return err->code;
    return print_key(stderr, b, err);
}

static int check_target(const char *path, const char *key_file, struct sw_err *err)
{
    struct stat st;
    struct stat key;

    if (strcmp(path, "-") == 0)
        return isatty(STDOUT_FILENO)
                   ? sw_err_set(
                         err, SW_E_INVALID,
                         "refusing to write a backup to a terminal: specify a file or redirect")
                   : 0;
    if (*path == '\0')
        return sw_err_set(err, SW_E_INVALID, "the file path is empty");
    if (lstat(path, &st) < 0)
        return 0;
    if (!S_ISREG(st.st_mode))
        return sw_err_set(err, SW_E_INVALID,
                          "%s is not a regular file; use \"-\" for standard output", path);
    if (stat(key_file, &key) == 0 && key.st_dev == st.st_dev && key.st_ino == st.st_ino)
        return sw_err_set(err, SW_E_INVALID, "%s: the backup would replace its own key", path);
    return 0;
}

static int open_key_output(const char *key_path, const char *backup_path, struct backup *b,
                           struct sw_err *err)
{
    if (b->origin == KEY_GIVEN)
        return sw_err_set(err, SW_E_INVALID, "--save-key and --key-file cannot be combined");
    /* An unlock key on a manager's disk would defeat autolock. */
    if (b->origin == KEY_OF_SWARM)
        return sw_err_set(
            err, SW_E_INVALID,
            "with autolock, the backup is encrypted with the unlock key: omit --save-key");
    if (strcmp(key_path, "-") == 0 || strcmp(backup_path, "-") == 0 ||
        strcmp(key_path, backup_path) == 0)
        return sw_err_set(err, SW_E_INVALID,
                          "--save-key needs one file for the key and another for the backup");
    if (check_target(backup_path, key_path, err) < 0)
        return err->code;
    return key_file_open(&b->key_output, key_path, err);
}

/* "backup ls" reads like a command for scheduled backups, but the word is a file name. */
static int refuse_command_word(const struct cli *cli, const char *path, struct sw_err *err)
{
    static const char *const words[][2] = {
        { "create", "create" }, { "now", "create" },      { "run", "create" },
        { "ls", "ls" },         { "list", "ls" },         { "inspect", "inspect" },
        { "key", "key" },       { "restore", "restore" }, { "rm", "rm" },
        { "remove", "rm" },     { "status", "status" },   { "schedule", "schedule" },
        { "verify", "verify" }, { "help", "--help" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(words); i++) {
        if (strcmp(path, words[i][0]) == 0)
            return sw_err_set(
                err, SW_E_INVALID,
                "\"%s\" would be the name of a file with only the cluster's state: for backups "
                "with "
                "volumes and images, use \"%s snapshot %s\"; for that file, write ./%s",
                path, cli->program, words[i][1], path);
    }
    return 0;
}

int swarm_run_backup(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(backup_fini) struct backup b = { 0 };
    const char *key_file = args_str(args, "key-file");
    const char *path = args->pos.v[0];

    if (refuse_command_word(cli, path, err) < 0 || sw_crypto_init(err) < 0 ||
        check_target(path, key_file, err) < 0 || choose_key(cli, key_file, &b, err) < 0 ||
        (args_set(args, "save-key") &&
         open_key_output(args_str(args, "save-key"), path, &b, err) < 0) ||
        request(cli, "/swarm/backup", &b, err) < 0)
        return err->code;
    if (strcmp(path, "-") == 0)
        return write_output(&b, err);
    if (write_file(path, &b, err) < 0)
        return err->code;
    printf("Backup written to %s and checked (%zu bytes).\n", path, b.file.len);
    return 0;
}

/* ---- restore ---- */

static int print_restored(struct cli *cli, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *join = command_say(cli, "swarm join");
    json_auto_t *info = NULL;

    if (cli_get(cli, "/info", &info, err) < 0)
        return err->code;
    printf("Swarm restored: current node (%s) is now its only manager.\n\n"
           "Workers reconnect automatically. If one does not, run this on it:\n\n    %s %s\n\n"
           "The other managers are no longer members: they must leave and join again.\n",
           js_str(info, "Swarm.NodeID"), join,
           js_str(json_array_get(js_get(info, "Swarm.RemoteManagers"), 0), "Addr"));
    if (js_bool(info, "Swarm.Cluster.Spec.EncryptionConfig.AutoLockManagers"))
        return swarm_say_unlock_key(cli, err);
    return 0;
}

int swarm_run_restore(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(backup_fini) struct backup b = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (strcmp(args->pos.v[0], "-") == 0 && !args_set(args, "key-file"))
        return sw_err_set(err, SW_E_INVALID, "a backup from standard input needs --key-file");
    sw_buf_puts(&url, "/swarm/restore");
    url_query(&url, "advertiseAddr", args_str(args, "advertise-addr"));
    url_query(&url, "dataPathAddr", args_str(args, "data-path-addr"));
    url_query(&url, "listenAddr", args_str(args, "listen-addr"));
    if (sw_crypto_init(err) < 0 || read_file(args->pos.v[0], &b, err) < 0 ||
        key_input(args_str(args, "key-file"), "backup key", b.key, err) < 0)
        return err->code;
    if (request(cli, sw_buf_str(&url), &b, err) < 0)
        return swarm_hint_address(err);
    return print_restored(cli, err);
}
