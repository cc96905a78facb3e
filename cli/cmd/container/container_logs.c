/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/client/frames.h"
#include "cli/cmd/container/container.h"
#include "cli/cmd/since.h"

static int put_frame(void *arg, enum frame_stream stream, const char *data, size_t n,
                     struct sw_err *err)
{
    FILE *out = stream == FRAME_STDERR ? stderr : stdout;

    (void)arg;
    (void)err;
    fwrite(data, 1, n, out);
    fflush(out);
    return 0;
}

static int put_framed(void *arg, const char *data, size_t n, struct sw_err *err)
{
    return frames_push(arg, data, n, err);
}

static int put_raw(void *arg, const char *data, size_t n, struct sw_err *err)
{
    return put_frame(arg, FRAME_STDOUT, data, n, err);
}

int container_print_logs(struct cli *cli, const char *before, const char *name, bool tty,
                         const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(frames_fini) struct frames frames = { .on_frame = put_frame };
    struct client_stream s = { .method = "GET", .upload_fd = -1, .arg = &frames };

    url_path(&url, before, name, "/logs?stderr=1&stdout=1");
    cmd_query_flag(&url, "details", args, "details");
    cmd_query_flag(&url, "follow", args, "follow");
    cmd_query_flag(&url, "timestamps", args, "timestamps");
    url_query(&url, "tail", args_set(args, "tail") ? args_str(args, "tail") : "all");
    if (since_query(&url, args, err) < 0)
        return err->code;
    s.path = sw_buf_str(&url);
    s.on_data = tty ? put_raw : put_framed;
    return cli_stream(cli, &s, err);
}

int container_run_logs(struct cli *cli, const struct args *args, struct sw_err *err)
{
    json_auto_t *container = NULL;

    if (container_get(cli, args->pos.v[0], &container, err) < 0)
        return err->code;
    return container_print_logs(cli, "/containers/", js_str(container, "Id"),
                                js_bool(container, "Config.Tty"), args, err);
}

const struct option container_logs_options[] = {
    OPTION_BOOL("details", 0, "Show extra details provided to logs"),
    OPTION_BOOL("follow", 'f', "Follow log output"),
    LOG_TIME_OPTIONS,
    OPTION_END,
};
