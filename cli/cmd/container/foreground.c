/* SPDX-License-Identifier: Apache-2.0
 * foreground.c - attach to a container, start it and wait for its exit status.
 *
 * The order matters. The attach and wait requests are both made before the start, so that no output
 * is lost and the exit status is available even if the container exits and is removed at once. */
#include "cli/cmd/container/foreground.h"

#include "cli/cmd/terminal.h"

static void attach_url(const struct foreground *f, struct sw_buf *url)
{
    url_path(url, "/containers/", f->id, "/attach?stream=1");
    if (*f->keys != '\0')
        url_query(url, "detachKeys", f->keys);
    if (f->in)
        url_query(url, "stdin", "1");
    if (f->out)
        url_query(url, "stdout", "1");
    if (f->err)
        url_query(url, "stderr", "1");
}

static int start(struct client *c, const char *id, struct later *end, bool auto_remove,
                 struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("/containers/%s/start", id);
    json_auto_t *ignored = NULL;
    struct sw_err later;
    int r = client_call(c, "POST", path, NULL, NULL, err);

    if (r < 0 && auto_remove)
        (void)later_get(end, &ignored, &later);
    return r;
}

static int get_status(struct later *end, int *status, struct sw_err *err)
{
    json_auto_t *answer = NULL;

    if (later_get(end, &answer, err) < 0)
        return sw_err_wrap(err, "error waiting for container");
    if (*js_str(answer, "Error.Message") != '\0')
        return sw_err_set(err, SW_E_INTERNAL, "Error waiting for container: %s",
                          js_str(answer, "Error.Message"));
    *status = (int)js_int(answer, "StatusCode");
    return 0;
}

int foreground(struct cli *cli, const struct foreground *f, int *status, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(later_free_ptr) struct later *end = NULL;
    SW_CLEANUP(sw_free_ptr)
    char *wait = cli_printf("/containers/%s/wait%s", f->id,
                            f->runs          ? ""
                            : f->auto_remove ? "?condition=removed"
                                             : "?condition=next-exit");
    SW_CLEANUP(sw_free_ptr) char *resize = cli_printf("/containers/%s/resize", f->id);
    SW_CLEANUP(sw_free_ptr) char *kill = cli_printf("/containers/%s/kill", f->id);
    struct terminal s = { .in = f->in,
                          .tty = f->tty,
                          .resize = resize,
                          .kill = f->signals ? kill : NULL,
                          .keys = f->keys,
                          .redraw = f->runs };
    struct client *c = NULL;
    int r = cli_client(cli, &c, err);

    if (r < 0)
        return r;
    terminal_hold_signals(&s);
    attach_url(f, &url);
    if (hijack_open(&s.h, c, sw_buf_str(&url), NULL, err) < 0)
        return err->code;
    r = client_later(&end, c, "POST", wait, err);
    if (r == 0 && !f->runs)
        r = start(c, f->id, end, f->auto_remove, err);
    if (r == 0)
        r = terminal_run(cli, &s, err);
    hijack_close(s.h);
    return r == 0 ? get_status(end, status, err) : r;
}
