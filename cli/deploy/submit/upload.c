/* SPDX-License-Identifier: Apache-2.0
 * upload.c - upload_files(), usually in two round trips: one request stores the indexes and returns the chunks
 * that the cluster lacks, and these are sent in concurrent requests. After a lost connection or leader it begins
 * again, so what has been stored is not sent twice. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>

#include "cli/client/concurrent/streams.h"
#include "cli/client/os.h"
#include "cli/client/poll.h"
#include "cli/deploy/submit/submit.h"
#include "cli/deploy/watch/watch.h"
#include "cli/render/human.h"
#include "cli/render/progress.h"
#include "common/base/array.h"
#include "common/base/macro.h"
#include "common/base/time.h"
#include "common/project/chunks.h"

/* Requests at a time. More than 9 sessions of OpenSSH would log in again, and the leader has the body of each
 * in memory. */
#define CONCURRENT_MAX     8
#define BATCH_BYTES        (SW_CHUNKS_UPLOAD_BYTES_MAX - 2 * SW_CHUNK_BYTES_MAX) /* then it is full */
#define ATTEMPTS_MAX       3 /* consecutive ones that store nothing */
#define SILENCE_NS         (60 * SW_NS_PER_S)
#define PROGRESS_BYTES_MIN 1000000           /* a smaller upload shows no progress */
#define PLAIN_LINE_NS      (5 * SW_NS_PER_S) /* between two lines outside a terminal */

struct batch { /* one request */
    struct upload *u;
    struct sw_buf streams;
    size_t sent_bytes;
    struct sw_err outcome;
};

struct upload {
    struct batch *batches;
    size_t n;
    struct progress progress;
    size_t sent_bytes, total_bytes;
    int64_t next_line_ns, sent_ns; /* monotonic */
};

static void upload_fini(struct upload *u)
{
    for (size_t i = 0; i < u->n; i++)
        sw_buf_fini(&u->batches[i].streams);
    sw_free(u->batches);
    progress_fini(&u->progress);
}

static void show_upload(struct upload *u)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    u->sent_ns = sw_mono_ns();
    if (!u->progress.terminal && u->sent_bytes < u->total_bytes && u->sent_ns < u->next_line_ns)
        return;
    u->next_line_ns = u->sent_ns + PLAIN_LINE_NS;
    human_size(&text, (double)u->sent_bytes, 3);
    sw_buf_puts(&text, " of ");
    human_size(&text, (double)u->total_bytes, 3);
    progress_put(&u->progress, "Sending files", sw_buf_str(&text), 0, 0);
}

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    struct batch *b = arg;
    const size_t n = SW_MIN(room, b->streams.len - b->sent_bytes);

    memcpy(out, b->streams.data + b->sent_bytes, n);
    b->sent_bytes += n;
    b->u->sent_bytes += n;
    if (n > 0)
        show_upload(b->u);
    return (ssize_t)n;
}

static struct client_stream request_of(struct batch *b, const char *url)
{
    return (struct client_stream){ .method = "POST",
                                   .path = url,
                                   .upload_fd = -1,
                                   .on_upload = on_upload,
                                   .content_type = "application/octet-stream",
                                   .arg = b };
}

static void compress_missing(json_t *chunks, const json_t *missing, struct upload *u)
{
    json_auto_t *left = json_copy(chunks);
    const json_t *name;
    size_t i;

    json_array_foreach(missing, i, name)
    {
        const json_t *chunk = json_object_get(left, js_text(name));

        if (chunk == NULL) /* it was named before */
            continue;
        if (u->n == 0 || u->batches[u->n - 1].streams.len >= BATCH_BYTES) {
            sw_array_grow(u->batches, u->n, 1);
            u->batches[u->n++] = (struct batch){ .u = u };
        }
        sw_chunk_compress(json_string_value(chunk), json_string_length(chunk),
                          &u->batches[u->n - 1].streams);
        if (sw_buf_failed(&u->batches[u->n - 1].streams))
            sw_out_of_memory();
        json_object_del(left, js_text(name));
    }
    for (i = 0; i < u->n; i++)
        u->total_bytes += u->batches[i].streams.len;
}

/* Return: 0; SW_E_UNAVAILABLE for any failure, because a server may refuse only the further connections. */
static int send_together(const struct deploy_cluster *cluster, struct upload *u, const char *url,
                         struct sw_err *err)
{
    struct streams *streams = streams_new();
    size_t started = 0, done = 0;
    bool has_failed = false;

    while (done < u->n && !has_failed) {
        for (; started < u->n && started - done < CONCURRENT_MAX; started++) {
            struct batch *b = &u->batches[started];
            const struct client_stream request = request_of(b, url);

            (void)streams_add(streams, cluster->client, &request, &b->outcome, &b->outcome);
        }
        streams_turn(streams, 1000);
        done = 0;
        for (size_t i = 0; i < started; i++) {
            done += u->batches[i].outcome.code == 0;
            has_failed |= u->batches[i].outcome.code < 0;
        }
        has_failed |= sw_mono_ns() - u->sent_ns >= SILENCE_NS;
    }
    streams_free(streams);
    return done == u->n ? 0 : sw_err_set(err, SW_E_UNAVAILABLE, "a request has failed");
}

/* An ordinary request needs no new connection, and can fail over. */
static int send_in_turn(const struct deploy_cluster *cluster, struct upload *u, const char *url,
                        struct sw_err *err)
{
    int r = 0;

    for (struct batch *b = u->batches; r == 0 && b < u->batches + u->n; b++) {
        const struct client_stream request = request_of(b, url);

        client_set_timeout(cluster->client, stack_send_ms(b->streams.len));
        r = client_stream(cluster->client, &request, err);
    }
    client_set_timeout(cluster->client, 0);
    return r;
}

/* Until this deploy is submitted, nothing refers to its indexes. */
static int refuse_for_room(const struct deploy_cluster *cluster, const struct deploy_files *files,
                           size_t needed_bytes, size_t room_bytes, struct sw_err *err)
{
    const json_t *index;
    size_t i;

    json_array_foreach(files->parts, i, index)
    {
        SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
        struct sw_err ignored; /* the leader removes it after an hour */

        url_path(&url, "/secrets/", js_str(index, "Name"), "");
        (void)client_call(cluster->client, "DELETE", sw_buf_str(&url), nullptr, nullptr, &ignored);
    }
    return sw_err_set(err, SW_E_INVALID,
                      "the new ones take %zu MiB, and beside the mounted files of all stacks the "
                      "managers have room for %zu MiB. Build large content into an image, or "
                      "remove a stack",
                      (needed_bytes >> 20) + 1, room_bytes >> 20);
}

static int send_chunks(const struct deploy_cluster *cluster, const struct deploy_files *files,
                       const json_t *plan, bool is_first, struct sw_err *err)
{
    SW_CLEANUP(upload_fini) struct upload u = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    const size_t room_bytes = (size_t)js_int(plan, "Room");

    url_path(&url, "/stacks/", cluster->command->stack, "/chunks");
    compress_missing(files->chunks, js_get(plan, "Missing"), &u);
    if (room_bytes != 0 && u.total_bytes > room_bytes)
        return refuse_for_room(cluster, files, u.total_bytes, room_bytes, err);
    progress_init(&u.progress, stdout,
                  args_bool(cluster->command->args, "quiet") || u.total_bytes < PROGRESS_BYTES_MIN);
    show_upload(&u);
    return is_first && u.n > 1 ? send_together(cluster, &u, sw_buf_str(&url), err)
                               : send_in_turn(cluster, &u, sw_buf_str(&url), err);
}

static int send_missing(const struct deploy_cluster *cluster, const struct deploy_files *files,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *body = json_pack("{s:O}", "Secrets", files->parts);
    size_t fewest = SIZE_MAX; /* missing chunks */

    url_path(&url, "/stacks/", cluster->command->stack, "/indexes");
    for (unsigned attempts = 0;;) {
        const bool is_first = fewest == SIZE_MAX;
        json_auto_t *answer = NULL;

        if (stack_send(cluster->command->cli, "POST", sw_buf_str(&url), body, &answer, err) < 0)
            return err->code;
        attempts = js_len(answer, "Missing") < fewest ? 1 : attempts + 1;
        fewest = SW_MIN(fewest, js_len(answer, "Missing"));
        if (send_chunks(cluster, files, answer, is_first, err) == 0)
            return 0;
        if (poll_request_failed(err) != POLL_NO_ANSWER || attempts == ATTEMPTS_MAX)
            return err->code;
    }
}

/* A program can restore the size and the modification time of a file, but not its ctime. */
static char *status_of(const char *path)
{
    struct stat st;

    if (stat(path, &st) < 0)
        return cli_strdup("");
    return cli_printf("%ju %jd %jd.%ld", (uintmax_t)st.st_ino, (intmax_t)st.st_size,
                      (intmax_t)OS_CTIME(&st).tv_sec, (long)OS_CTIME(&st).tv_nsec);
}

static int send_files(const struct deploy_cluster *cluster, const struct deploy_files *files,
                      struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv before = { 0 };

    for (size_t i = 0; i < files->sent.n; i++)
        strv_take(&before, status_of(files->sent.v[i]));
    if (send_missing(cluster, files, err) < 0)
        return sw_err_wrap(err, "failed to send the project's files");
    for (size_t i = 0; i < before.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *now = status_of(files->sent.v[i]);

        if (strcmp(now, before.v[i]) != 0)
            return sw_err_set(err, -EAGAIN, "%s changed while it was sent, so nothing was deployed",
                              files->sent.v[i]);
    }
    return 0;
}

int upload_files(const struct deploy_cluster *cluster, const struct deploy_files *files,
                 struct sw_err *err)
{
    if (files->parts != NULL && send_files(cluster, files, err) < 0)
        return err->code;
    for (size_t i = 0; i < files->permits.n; i++) {
        if (client_call(cluster->client, "POST", files->permits.v[i], NULL, NULL, err) < 0)
            return sw_err_wrap(err, "--upload cannot replace data");
    }
    return 0;
}
