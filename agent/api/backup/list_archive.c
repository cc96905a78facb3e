/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/api/backup/list_archive.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agent/container/copy.h"
#include "agent/image/unpack/unpack.h"
#include "common/backup/files.h"
#include "common/base/alloc.h"
#include "common/base/fd.h"
#include "common/io/file.h"

#define INPUT_HIGH_BYTES ((size_t)512 << 10) /* reading from the client pauses above this */

struct listing {
    struct http_request *req;
    struct copy *copy;
    int output; /* a memfd that cannot grow */
};

static void listing_free(struct listing *l)
{
    if (l->copy != NULL)
        copy_cancel(l->copy);
    sw_close_ptr(&l->output);
    sw_free(l);
}

/* swarm-unpack is not trusted. The rest of the file is zeros, so its offset tells the length. */
static json_t *read_list(int fd)
{
    SW_CLEANUP(sw_free_ptr) char *data = sw_malloc(UNPACK_LIST_MAX_BYTES);
    const off_t end = lseek(fd, 0, SEEK_CUR);
    const ssize_t len =
        end >= 0 && end <= UNPACK_LIST_MAX_BYTES ? pread(fd, data, (size_t)end, 0) : -1;
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__BackupFiles *list = pb_new(&swarm__v1__backup_files__descriptor);
    struct unpack_listed e;

    if (len < 0)
        return NULL;
    for (size_t at = 0; at + sizeof(e) <= (size_t)len; at += e.path_len) {
        SW_CLEANUP(sw_free_ptr) char *path = NULL;

        memcpy(&e, data + at, sizeof(e));
        at += sizeof(e);
        if (e.path_len == 0 || e.path_len > (size_t)len - at) {
            list->truncated = true;
            break;
        }
        path = sw_strndup(data + at, e.path_len);
        if (!backup_files_add(
                list, &(struct backup_file){ path, e.mode, e.uid, e.gid, e.size, e.mtime_s }))
            break;
    }
    return codec_write(&backup_files_codec, list);
}

static void on_done(void *arg, const struct sw_err *failed)
{
    struct listing *l = arg;
    json_t *list = failed == NULL ? read_list(l->output) : NULL;

    l->copy = NULL;
    http_on_body(l->req, NULL, NULL); /* the request outlives @l, and its body may not have ended */
    if (failed != NULL)
        http_reply_err(l->req, failed);
    else if (list == NULL)
        http_reply_error(l->req, 500, "the list of the archive cannot be read");
    else
        http_reply_json(l->req, 200, list);
    listing_free(l);
}

static void on_drained(void *arg)
{
    http_body_resume(((struct listing *)arg)->req);
}

static void on_body(struct http_request *req, const void *data, size_t len, void *arg)
{
    struct listing *l = arg;

    if (len == 0)
        copy_write_end(l->copy);
    else if (copy_write(l->copy, data, len) > INPUT_HIGH_BYTES)
        http_body_pause(req);
}

static void on_client_gone(struct http_request *req, void *arg)
{
    listing_free(arg);
    http_abort(req);
}

static int start(struct listing *l, const struct agent_api *a, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *root = sw_asprintf("%s/snapshot/empty", a->state_dir);
    const struct copy_events events = { .drained = on_drained, .done = on_done, .arg = l };
    struct copy_options o = {
        .loop = a->loop,
        .unpackers = image_unpackers(a->images),
        .in = true,
        .root = -1,
        .volume = root,
        .name = http_query(l->req, "path"),
        .flags = http_query_bool(l->req, "recursive", false) ? UNPACK_RECURSIVE : 0,
    };

    if (http_body_length(l->req) == 0)
        return sw_err_set(err, SW_E_INVALID, "the request has no archive");
    if (sw_dir_make_for(root, 0700, err) < 0 || sw_dir_make(root, 0700, err) < 0)
        return err->code;
    l->output = memfd_create("list", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (l->output < 0 || ftruncate(l->output, UNPACK_LIST_MAX_BYTES) < 0 ||
        fcntl(l->output, F_ADD_SEALS, F_SEAL_GROW) < 0 ||
        (o.dir = fcntl(l->output, F_DUPFD_CLOEXEC, 0)) < 0)
        return sw_err_errno(err, errno, "create a file for the list");
    return copy_start(&l->copy, &o, &events, err);
}

void backup_on_list_archive(struct http_request *req, void *arg)
{
    struct listing *l = sw_malloc(sizeof(*l));
    struct sw_err err;

    *l = (struct listing){ .req = req, .output = -1 };
    if (start(l, arg, &err) < 0) {
        http_reply_err(req, &err);
        listing_free(l);
        return;
    }
    http_on_close(req, on_client_gone, l);
    http_on_body(req, on_body, l);
}
