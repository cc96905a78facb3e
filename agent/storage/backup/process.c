/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/process.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

#include <uv.h>

#include "common/base/alloc.h"
#include "common/base/buf.h"
#include "common/io/helper.h"

#define READ_BYTES 65536
#define SILENCE_MS 120000 /* it sends a line every 5 s unless it hangs, as on a dead NFS mount */

struct backup_process {
    uv_pipe_t pipe;
    struct sw_timer watchdog;
    struct sw_helper *helper;
    struct sw_buf pending; /* an incomplete line */
    void (*on_line)(void *arg, const char *line, size_t len);
    void (*on_end)(void *arg);
    void *arg;
};

static void on_closed(uv_handle_t *handle)
{
    struct backup_process *p = handle->data;

    sw_buf_fini(&p->pending);
    sw_free(p);
}

void backup_process_cancel(struct backup_process *p)
{
    sw_helper_detach(p->helper);
    sw_timer_fini(&p->watchdog);
    uv_close((uv_handle_t *)&p->pipe, on_closed);
}

void backup_process_stop(struct backup_process *p)
{
    uv_os_fd_t fd;

    if (uv_fileno((uv_handle_t *)&p->pipe, &fd) == 0)
        (void)shutdown(fd, SHUT_WR);
}

static void finish(struct backup_process *p)
{
    backup_process_cancel(p);
    p->on_end(p->arg);
}

static void on_silence(void *arg)
{
    static const char line[] =
        "{\"error\":\"swarm-snapshot does not respond; a file system may hang\"}\n";
    struct backup_process *p = arg;

    if (p->helper != NULL)
        sw_helper_kill(p->helper, SIGKILL);
    p->on_line(p->arg, line, strlen(line));
    finish(p);
}

static void on_alloc(uv_handle_t *handle, size_t suggested, uv_buf_t *buf)
{
    struct backup_process *p = handle->data;

    (void)suggested;
    *buf = uv_buf_init((char *)sw_buf_reserve(&p->pending, READ_BYTES), READ_BYTES);
}

static void on_read(uv_stream_t *stream, ssize_t n, const uv_buf_t *buf)
{
    struct backup_process *p = stream->data;
    const uint8_t *end;

    if (n < 0) {
        finish(p);
        return;
    }
    sw_timer_start(&p->watchdog, SILENCE_MS);
    sw_buf_commit(&p->pending, (size_t)n);
    for (end = memchr(buf->base, '\n', (size_t)n); end != NULL;
         end = memchr(sw_buf_str(&p->pending), '\n', p->pending.len)) {
        size_t len = (size_t)(end - p->pending.data) + 1;

        p->on_line(p->arg, sw_buf_str(&p->pending), len);
        sw_buf_consume(&p->pending, len);
    }
}

/* The outcome is the last line of the output, which may still be unread. */
static void on_helper_exit(void *arg, int64_t status, int signo)
{
    (void)arg;
    (void)status;
    (void)signo;
}

/* The request contains the key, so it is neither an argument nor a file on a disk. */
static int spawn(struct backup_process *p, const struct backup_process_options *o, int output,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *program = sw_asprintf("%s/swarm-snapshot", o->libexec_dir);
    SW_CLEANUP(sw_free_ptr) char *work_dir = sw_asprintf("%s/snapshot", o->state_dir);
    SW_CLEANUP(sw_close_ptr) int input = memfd_create("request", MFD_CLOEXEC);
    const char *const argv[] = { program, o->api_socket, work_dir, NULL };
    const struct sw_helper_options helper = { .loop = o->loop,
                                              .argv = argv,
                                              .stdin_fd = input,
                                              .fds = &output,
                                              .n_fds = 1,
                                              .on_exit = on_helper_exit };

    if (input < 0 || json_dumpfd(o->request, input, JSON_COMPACT) < 0 ||
        lseek(input, 0, SEEK_SET) < 0)
        return sw_err_errno(err, errno, "pass the request to swarm-snapshot");
    return sw_helper_spawn(&p->helper, &helper, err);
}

int backup_process_start(struct backup_process **out, const struct backup_process_options *o,
                         struct sw_err *err)
{
    struct backup_process *p;
    int ends[2];
    int r;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) < 0)
        return sw_err_errno(err, errno, "create a socket for swarm-snapshot");
    p = sw_calloc(1, sizeof(*p));
    *p = (struct backup_process){ .on_line = o->on_line, .on_end = o->on_end, .arg = o->arg };
    (void)uv_pipe_init(o->loop, &p->pipe, 0);
    (void)uv_pipe_open(&p->pipe, ends[0]);
    p->pipe.data = p;
    sw_timer_init(&p->watchdog, o->loop, on_silence, p);
    r = spawn(p, o, ends[1], err);
    (void)close(ends[1]);
    if (r < 0) {
        backup_process_cancel(p);
        return r;
    }
    (void)uv_read_start((uv_stream_t *)&p->pipe, on_alloc, on_read);
    sw_timer_start(&p->watchdog, SILENCE_MS);
    *out = p;
    return 0;
}
