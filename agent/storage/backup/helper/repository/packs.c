/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/repository/packs.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <curl/curl.h>

#include "agent/storage/backup/helper/child.h"
#include "agent/storage/backup/helper/jail.h"
#include "agent/storage/backup/helper/restic.h"
#include "common/backup/key.h"
#include "common/base/fd.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/file.h"
#include "common/json/member.h"

#define EMPTY_SHA256 "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define HTTP_RETRIES 3

struct deletion {
    const char *id;
    pid_t parent;
};

/* Return: the repository without the name of its backend. */
static const char *address_of(const json_t *key)
{
    return strchr(sw_json_text(key, BACKUP_KEY_REPOSITORY), ':') + 1;
}

static const char *separator_after(const char *path)
{
    return *path == '\0' || path[strlen(path) - 1] == '/' ? "" : "/";
}

/* ---- HTTP; the process ends afterwards, so nothing is released ---- */

static void add_header(struct curl_slist **headers, const char *name, const char *value)
{
    SW_CLEANUP(sw_free_ptr) char *line = sw_asprintf("%s: %s", name, value);

    if (*value != '\0')
        *headers = sw_allocated(curl_slist_append(*headers, line));
}

/* Source: restic's manual, "REST Backend". */
static char *prepare_rest(CURL *curl, const json_t *key, const char *id)
{
    const char *base = address_of(key);

    if (*sw_json_text(key, BACKUP_KEY_REST_USER) != '\0') {
        (void)curl_easy_setopt(curl, CURLOPT_USERNAME, sw_json_text(key, BACKUP_KEY_REST_USER));
        (void)curl_easy_setopt(curl, CURLOPT_PASSWORD, sw_json_text(key, BACKUP_KEY_REST_PASSWORD));
    }
    return sw_asprintf("%s%sdata/%s", base, separator_after(base), id);
}

/* Source: the API reference of Amazon S3, "DeleteObject". */
static char *prepare_s3(CURL *curl, const json_t *key, const char *id)
{
    const char *address = address_of(key), *region = sw_json_text(key, "AWS_DEFAULT_REGION");
    const char *scheme = strncmp(address, "http://", strlen("http://")) == 0 ? "http" : "https";
    const char *host = strstr(address, "://") != NULL ? strstr(address, "://") + 3 : address;
    const int host_len = (int)strcspn(host, "/");
    const char *bucket = host + host_len + (host[host_len] != '\0');
    const int bucket_len = (int)strcspn(bucket, "/");
    SW_CLEANUP(sw_free_ptr)
    char *signature = sw_asprintf("aws:amz:%s:s3", *region != '\0' ? region : "us-east-1");
    SW_CLEANUP(sw_free_ptr)
    char *path =
        sw_asprintf("%s%sdata/%.2s/%s", bucket + bucket_len, separator_after(bucket), id, id);
    struct curl_slist *headers = NULL;

    add_header(&headers, "x-amz-content-sha256", EMPTY_SHA256);
    add_header(&headers, "x-amz-security-token", sw_json_text(key, "AWS_SESSION_TOKEN"));
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
    (void)curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, signature);
    (void)curl_easy_setopt(curl, CURLOPT_USERNAME, sw_json_text(key, "AWS_ACCESS_KEY_ID"));
    (void)curl_easy_setopt(curl, CURLOPT_PASSWORD, sw_json_text(key, "AWS_SECRET_ACCESS_KEY"));
    if (strcmp(sw_json_text(key, BACKUP_KEY_BUCKET_LOOKUP), "dns") == 0)
        return sw_asprintf("%s://%.*s.%.*s%s", scheme, bucket_len, bucket, host_len, host, path);
    return sw_asprintf("%s://%.*s/%.*s%s", scheme, host_len, host, bucket_len, bucket, path);
}

static size_t discard(char *data, size_t size, size_t n, void *arg)
{
    (void)data;
    (void)arg;
    return size * n;
}

static int delete_by_http(const struct operation *op, const char *id, struct sw_err *err)
{
    CURL *curl = sw_allocated(curl_easy_init());
    SW_CLEANUP(sw_free_ptr)
    char *url = backup_key_backend(op->key) == BACKUP_S3 ? prepare_s3(curl, op->key, id)
                                                         : prepare_rest(curl, op->key, id);
    const bool tls = strncmp(url, "https:", strlen("https:")) == 0;
    long status = 500;

    if (*sw_json_text(op->key, BACKUP_KEY_CA_CERT) != '\0')
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, "/etc/cacert.pem");
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, "DELETE");
    (void)curl_easy_setopt(curl, CURLOPT_PROXY,
                           sw_json_text(op->key, tls ? "HTTPS_PROXY" : "HTTP_PROXY"));
    (void)curl_easy_setopt(curl, CURLOPT_NOPROXY, sw_json_text(op->key, "NO_PROXY"));
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(op->timeout_ns / SW_NS_PER_MS));
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
    for (int i = 0; i <= HTTP_RETRIES && status >= 500; i++) {
        const CURLcode code = curl_easy_perform(curl);

        if (code != CURLE_OK)
            return sw_err_set(err, -EIO, "%s", curl_easy_strerror(code));
        (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
    }
    return status < 300 ? 0
                        : sw_err_set(err, status == 403 ? SW_E_FORBIDDEN : -EIO,
                                     "the server responded with status %ld", status);
}

/* ---- SFTP ---- */

/* The address is [USER@]HOST:PATH or //[USER@]HOST[:PORT]/PATH. @destination: for sftp(1); returned. */
static const char *split_sftp_address(const char *address, char **destination)
{
    const bool is_url = strncmp(address, "//", 2) == 0;
    const size_t len = is_url ? 2 + strcspn(address + 2, "/") : strcspn(address, ":");

    *destination = sw_asprintf("%s%.*s", is_url ? "sftp:" : "", (int)len, address);
    return address + len + (address[len] != '\0');
}

static int delete_by_sftp(const struct operation *op, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *destination = NULL;
    const char *path = split_sftp_address(address_of(op->key), &destination);
    SW_CLEANUP(sw_buf_fini) struct sw_buf batch = SW_BUF_INIT;
    int input[2], status = -1;
    pid_t pid;

    sw_buf_puts(&batch, *path == '/' ? "rm \"" : "rm \"./");
    for (const char *s = path; *s != '\0'; s++)
        sw_buf_printf(&batch, "%s%c", *s == '"' ? "\\" : "", *s);
    sw_buf_printf(&batch, "%sdata/%.2s/%s\"\n", separator_after(path), id, id);
    if (pipe2(input, O_CLOEXEC) < 0 || sw_write_all(input[1], batch.data, batch.len) < 0 ||
        close(input[1]) < 0 || (pid = fork()) < 0)
        return sw_err_errno(err, errno, "start sftp");
    if (pid == 0) {
        static const char *const environment[] = { "PATH=/usr/bin:/bin", "HOME=/", NULL };

        (void)dup2(input[0], STDIN_FILENO);
        (void)alarm((unsigned)(op->timeout_ns / SW_NS_PER_S) + 1);
        (void)execle("/usr/bin/sftp", "sftp", "-q", "-b", "-", "--", destination, NULL,
                     environment);
        _exit(1);
    }
    (void)waitpid(pid, &status, 0);
    return status == 0 ? 0 : sw_err_set(err, -EIO, "sftp has failed");
}

static int delete_confined(struct operation *op, void *data, struct sw_err *err)
{
    const struct deletion *d = data;
    const enum backup_backend backend = backup_key_backend(op->key);
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("/repository/data/%.2s/%s", d->id, d->id);

    if (jail_enter(op, NULL, d->parent, err) < 0)
        return err->code;
    if (backend == BACKUP_DIRECTORY)
        return unlink(path) < 0 ? sw_err_errno(err, errno, "unlink") : 0;
    return backend == BACKUP_SFTP ? delete_by_sftp(op, d->id, err) : delete_by_http(op, d->id, err);
}

/* Deletes the file of the pack @id (64 hexadecimal digits), which restic before 0.17 cannot do. The
 * request is made by a child process that is confined like restic.
 * Return: 0; SW_E_FORBIDDEN if the server refuses; SW_E_CANCELED; -errno. */
static int delete_pack(struct operation *op, const char *id, struct sw_err *err)
{
    struct deletion d = { id, getpid() };
    const struct child_options o = { .run = delete_confined, .data = &d, .what = "delete a pack" };

    if (child_run(op, &o, err) < 0)
        return sw_err_wrap(err, "delete data/%.2s/%s (you can do that yourself)", id, id);
    return 0;
}

/* ---- restic ---- */

static int has_repair_commands(struct operation *op, bool *out, struct sw_err *err)
{
    static const char prefix[] = "restic 0.";
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    if (restic_run(op, RESTIC_ARGS("version"), &text, err) < 0)
        return err->code;
    *out = strncmp(sw_buf_str(&text), prefix, strlen(prefix)) != 0 ||
           sw_int_or(sw_buf_str(&text) + strlen(prefix), 0) >= 17;
    return 0;
}

static int keep_copy(struct operation *op, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/damaged/%s", op->work_dir, id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf pack = SW_BUF_INIT;

    if (restic_run(op, RESTIC_ARGS("cat", "--no-lock", "pack", id), &pack, err) < 0 ||
        sw_dir_make_for(path, 0700, err) < 0 ||
        sw_file_write(path, sw_buf_str(&pack), pack.len, 0600, err) < 0)
        return sw_err_wrap(err, "keep a copy of pack %.8s", id);
    return 0;
}

/* restic writes a copy of its own into its working directory, and refuses to overwrite one. */
static int rescue(struct operation *op, const char *id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = sw_asprintf("%s/tmp/pack-%s", op->work_dir, id);
    int r;

    (void)unlink(copy);
    r = restic_run_unlocking(op, RESTIC_ARGS("repair", "packs", "--quiet", id), NULL, err);
    (void)unlink(copy);
    return r;
}

/* An S3 server also confirms the deletion of a file that it does not have. */
static int rebuild_index(struct operation *op, const struct sw_strs *deleted, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf messages = SW_BUF_INIT;
    int r;

    op->messages = &messages;
    r = restic_run_unlocking(op, RESTIC_ARGS("rebuild-index", "--quiet"), NULL, err);
    op->messages = NULL;
    for (size_t i = 0; r == 0 && i < deleted->n; i++) {
        SW_CLEANUP(sw_free_ptr)
        char *line = sw_asprintf("removing not found pack file %s", deleted->v[i]);

        if (strstr(sw_buf_str(&messages), line) == NULL)
            return sw_err_set(err, -EIO, "the server still has pack %s", deleted->v[i]);
    }
    return r;
}

int packs_remove(struct operation *op, const struct sw_strs *ids, struct sw_err *err)
{
    bool can_repair = false;

    if (has_repair_commands(op, &can_repair, err) < 0)
        return err->code;
    for (size_t i = 0; i < ids->n; i++) {
        if (keep_copy(op, ids->v[i], err) < 0 ||
            (can_repair ? rescue(op, ids->v[i], err) : delete_pack(op, ids->v[i], err)) < 0)
            return err->code;
    }
    return can_repair
               ? restic_run_unlocking(op, RESTIC_ARGS("repair", "index", "--quiet"), NULL, err)
               : rebuild_index(op, ids, err);
}
