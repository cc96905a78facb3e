/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/service/service.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/port_forward.h"
#include "cli/client/process.h"
#include "cli/cmd/common.h"
#include "cli/cmd/service/task_select.h"
#include "cli/render/escape.h"
#include "common/base/fd.h"
#include "common/base/id.h"
#include "common/base/parse.h"
#include "common/base/time.h"
#include "common/io/tcp_owner.h"

#define REQUEST_MS  15000
#define DESCRIPTORS (8 * PORT_FORWARD_CONNECTIONS) /* libcurl has several for each connection */

struct forward {
    struct port_forward relay;
    struct cli *cli;
    const char *operand;
    uint16_t local[PORT_FORWARD_PORTS], remote[PORT_FORWARD_PORTS];
    char *container;     /* of the task that was last found */
    int64_t selected_ns; /* monotonic */
    struct sw_err selection;
};

static void forward_fini(struct forward *f)
{
    for (size_t i = 0; i < f->relay.n_listeners; i++)
        (void)close(f->relay.listeners[i]);
    sw_free(f->container);
}

static int parse_port(const char *text, uint64_t min, uint16_t *out, struct sw_err *err)
{
    uint64_t n;

    if (sw_uint_parse(text, UINT16_MAX, &n) < 0 || n < min)
        return sw_err_set(err, SW_E_INVALID, "invalid port \"%s\": give the number of a TCP port",
                          text);
    *out = (uint16_t)n;
    return 0;
}

static int add_listener(struct forward *f, struct sw_err *err)
{
    int fd = port_forward_listen(&f->local[f->relay.n_listeners], err);
    struct sw_tcp_owner owner;

    if (fd < 0)
        return fd;
    f->relay.own_user = sw_tcp_owner(fd, &owner) == 0;
    f->relay.listeners[f->relay.n_listeners++] = fd;
    return 0;
}

/* A missing permission fails the command, and not each later connection. */
static int check_access(struct forward *f, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;
    int r;

    sw_fd_allow(DESCRIPTORS); /* before the SSH proxy inherits the limit */
    if (cli_client(f->cli, &f->relay.client, err) < 0 || f->relay.path(f, 0, false, &path, err) < 0)
        return err->code;
    url_query(&path, "check", "1");
    r = cmd_post(f->cli, sw_buf_str(&path), NULL, err);
    client_set_timeout(f->relay.client, REQUEST_MS);
    return r;
}

/* ---- service forward ------------------------------------------------------------------------- */

static int select_task(struct forward *f, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *previous = NULL;
    json_auto_t *tasks = json_array();
    struct names names;

    if (task_select_some(f->cli, f->operand, tasks, err) < 0)
        return err->code;
    previous = f->container;
    names_init(&names, f->cli, false);
    f->container = task_container(&names, json_array_get(tasks, 0));
    names_fini(&names);
    if (previous != NULL && strcmp(previous, f->container) != 0)
        escape_printf(stderr, "New connections go to %s\n", f->container);
    return 0;
}

/* A task is used until a request fails. A burst of failures needs only one selection. */
static int task_path(void *arg, size_t index, bool failed, struct sw_buf *out, struct sw_err *err)
{
    struct forward *f = arg;

    if (f->container == NULL || (failed && sw_mono_ns() - f->selected_ns >= SW_NS_PER_S)) {
        f->selection.code = select_task(f, &f->selection);
        f->selected_ns = sw_mono_ns();
    }
    if (f->selection.code < 0) {
        *err = f->selection;
        return err->code;
    }
    url_path(out, "/containers/", f->container, "/forward");
    sw_buf_printf(out, "?port=%u", f->remote[index]);
    return 0;
}

/* @text: "[LOCAL_PORT:]PORT" */
static int add_port(struct forward *f, const char *text, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *local = NULL;
    const char *remote = text_cut(text, ':', &local);
    const size_t i = f->relay.n_listeners;
    struct sw_err why;

    if (parse_port(remote != NULL ? remote : text, 1, &f->remote[i], err) < 0 ||
        (*local != '\0' && parse_port(local, 0, &f->local[i], err) < 0))
        return err->code;
    if (add_listener(f, &why) < 0)
        return sw_err_set(err, why.code,
                          "%s; write LOCAL_PORT:%u for another port, or 0:%u for any free one",
                          why.msg, f->remote[i], f->remote[i]);
    return 0;
}

int service_run_forward(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(forward_fini)
    struct forward f = { .relay = { .path = task_path, .arg = &f },
                         .cli = cli,
                         .operand = args->pos.v[0] };

    for (size_t i = 1; i < args->pos.n; i++) {
        if (add_port(&f, args->pos.v[i], err) < 0)
            return err->code;
    }
    if (check_access(&f, err) < 0)
        return err->code;
    for (size_t i = 0; i < f.relay.n_listeners; i++)
        printf("Forwarding 127.0.0.1:%u to port %u of %s\n", f.local[i], f.remote[i], f.operand);
    fflush(stdout);
    fputs("Press Ctrl-C to stop.\n", stderr);
    return port_forward_run(&f.relay, err);
}

/* ---- visualizer ------------------------------------------------------------------------------ */

static int visualizer_path(void *arg, size_t index, bool failed, struct sw_buf *out,
                           struct sw_err *err)
{
    (void)arg;
    (void)index;
    (void)failed;
    (void)err;
    sw_buf_puts(out, "/visualizer/forward?full=1");
    return 0;
}

/* As a background job of a shell, the browser ignores the Ctrl-C that ends this command. Without a
 * display, xdg-open would start a text browser. A failure is ignored, because the URL was printed. */
static void open_browser(const char *url)
{
    static const char script[] = "exec >/dev/null 2>&1\n"
                                 "if [ -n \"$BROWSER\" ]; then $BROWSER \"$1\"\n"
                                 "elif [ \"$(uname)\" = Darwin ]; then open \"$1\"\n"
                                 "elif [ -n \"$DISPLAY$WAYLAND_DISPLAY\" ]; then xdg-open \"$1\"\n"
                                 "fi &";
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    const char *const argv[] = { "sh", "-c", script, "sh", url, NULL };
    struct sw_err ignored;

    (void)process_ask(argv, NULL, "", &output, &ignored);
}

int visualizer_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(forward_fini) struct forward f = { .relay.path = visualizer_path, .cli = cli };
    SW_CLEANUP(sw_free_ptr) char *url = NULL;
    uint8_t random[16];
    char secret[2 + 2 * sizeof(random)] = "/";

    if ((args_set(args, "port") && parse_port(args_str(args, "port"), 0, &f.local[0], err) < 0) ||
        add_listener(&f, err) < 0 || check_access(&f, err) < 0)
        return err->code;
    /* A secret in the URL is the second choice, because the browser's arguments are public. */
    if (!f.relay.own_user) {
        sw_random(random, sizeof(random));
        sw_hex(random, sizeof(random), secret + 1);
        f.relay.secret_path = secret;
    }
    url = cli_printf("http://127.0.0.1:%u%s/", f.local[0], f.relay.own_user ? "" : secret);
    printf("The visualizer is at %s\n", url);
    fflush(stdout);
    fputs("Press Ctrl-C to stop.\n", stderr);
    if (!args_bool(args, "no-browser") && isatty(STDOUT_FILENO))
        open_browser(url);
    return port_forward_run(&f.relay, err);
}

const struct option visualizer_options[] = {
    OPTION_BOOL("no-browser", 0, "Only print the address of the page"),
    { "port", 'p', OPT_STRING, "port", "Local port to listen on (default: any free one)", NULL,
      NULL, false },
    OPTION_END,
};
