/* SPDX-License-Identifier: Apache-2.0
 * build.c - "build" with the classic builder: upload the context to POST /build and print its
 * output. */
#include "cli/cmd/builder/build.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/auth.h"
#include "cli/cmd/common.h"
#include "cli/cmd/option_map.h"
#include "cli/cmd/stream.h"
#include "cli/render/human.h"

struct building {
    struct context *context;
    struct json_lines lines;
    char *image; /* ID of the built image */
    bool quiet, size_printed;
};

static ssize_t on_upload(void *arg, char *out, size_t room)
{
    return context_read(((struct building *)arg)->context, out, room);
}

static void print_context_size(struct building *b)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf size = SW_BUF_INIT;

    if (b->context == NULL || b->size_printed || b->quiet)
        return;
    b->size_printed = true;
    human_size(&size, (double)context_size(b->context), 4);
    printf("Sending build context to daemon  %s\n", sw_buf_str(&size));
}

static int on_object(void *arg, const json_t *o, struct sw_err *err)
{
    struct building *b = arg;

    (void)err;
    if (*js_str(o, "aux.ID") != '\0') {
        sw_free(b->image);
        b->image = cli_strdup(js_str(o, "aux.ID"));
    } else {
        fputs(js_str(o, "stream"), stdout);
        (void)fflush(stdout);
    }
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct building *b = arg;

    print_context_size(b);
    return json_lines_push(&b->lines, data, n, err);
}

static void add_json(struct sw_buf *url, const char *key, const json_t *value)
{
    char *text = json_dumps(value, JSON_COMPACT);

    url_query(url, key, text);
    sw_free(text); /* js_setup() makes jansson use our allocator */
}

static void add_pairs(struct sw_buf *url, const char *key, const struct strv *list)
{
    json_auto_t *o = json_object();

    add_json(url, key, option_map_pairs(o, list));
}

static int add_limits(struct sw_buf *url, const struct args *args, struct sw_err *err)
{
    json_auto_t *limits = json_object();
    json_auto_t *ulimits = json_array();
    const char *key;
    json_t *value;

    if (build_limits(args, false, limits, err) < 0 || build_ulimits(args, ulimits, err) < 0)
        return err->code;
    json_object_foreach(limits, key, value) url_query(url, key, js_text(value));
    if (json_array_size(ulimits) > 0)
        add_json(url, "ulimits", ulimits);
    return 0;
}

static void add_cache_sources(struct sw_buf *url, const struct args *args)
{
    SW_CLEANUP(strv_fini) struct strv images = { 0 };
    json_auto_t *list = NULL;

    build_cache_sources(args, &images);
    list = js_strings(&images);
    if (images.n > 0)
        add_json(url, "cachefrom", list);
}

/* Unless the classic builder was asked for, the result is to be that of a current "docker build",
 * which also leaves no container behind. */
static void add_behavior(struct sw_buf *url, const struct args *args)
{
    const bool classic = build_is_classic();

    if (!classic)
        url_query(url, "buildkitrules", "1");
    if (!args_bool(args, "rm"))
        url_query(url, "rm", "0");
    if (args_bool(args, "force-rm") || (!classic && !args_set(args, "rm")))
        url_query(url, "forcerm", "1");
}

static void write_query(struct sw_buf *url, const struct args *args, const char *file)
{
    const struct strv *tags = args_list(args, "tag");
    const struct strv *hosts = args_list(args, "add-host");

    sw_buf_puts(url, "/build");
    for (size_t i = 0; i < tags->n; i++)
        url_query(url, "t", tags->v[i]);
    for (size_t i = 0; i < hosts->n; i++)
        url_query(url, "extrahosts", hosts->v[i]);
    add_pairs(url, "labels", args_list(args, "label"));
    url_query(url, "dockerfile", file);
    url_query(url, "networkmode", args_str(args, "network"));
    url_query(url, "target", args_str(args, "target"));
    url_query(url, "platform", args_str(args, "platform"));
    url_query(url, "version", "1");
    sw_buf_printf(url, "&memory=%lld&shmsize=%lld", (long long)args_bytes(args, "memory"),
                  (long long)args_bytes(args, "shm-size"));
    cmd_query_flag(url, "nocache", args, "no-cache");
    cmd_query_flag(url, "pull", args, "pull");
    cmd_query_flag(url, "q", args, "quiet");
    cmd_query_flag(url, "squash", args, "squash");
}

int build_run_classic(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(context_close_ptr) struct context *context = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *logins = auth_headers();
    struct building b = { .quiet = args_bool(args, "quiet") };
    struct client_stream s = { .method = "POST",
                               .upload_fd = -1,
                               .content_type = "application/x-tar",
                               .registry_config = logins,
                               .on_upload = on_upload,
                               .on_data = on_data,
                               .arg = &b };
    struct client *c = NULL;
    SW_CLEANUP(strv_fini) struct strv variables = { 0 };
    const char *where = args->pos.v[0];
    int r = build_refuse(args, false, err);

    if (r == 0 && !text_is_remote(where))
        r = context_open(&context, where, args_str(args, "file"), err);
    if (r < 0 || cli_client(cli, &c, err) < 0)
        return err->code;
    b.context = context;
    write_query(&url, args, context != NULL ? context_file(context) : args_str(args, "file"));
    if (add_limits(&url, args, err) < 0)
        return err->code;
    add_cache_sources(&url, args);
    add_behavior(&url, args);
    build_variables(cli, args, &variables);
    add_pairs(&url, "buildargs", &variables);
    if (context == NULL) {
        url_query(&url, "remote", where);
        s.on_upload = NULL;
    }
    s.path = sw_buf_str(&url);
    json_lines_init(&b.lines, stdout, b.quiet);
    b.lines.on_object = on_object;
    b.lines.arg = &b;
    r = client_stream(c, &s, err);
    if (context != NULL && context_failed(context) != NULL) {
        *err = *context_failed(context);
        r = err->code;
    }
    if (r == 0)
        r = json_lines_end(&b.lines, err);
    if (r == 0 && args_set(args, "iidfile") && b.image != NULL)
        r = cmd_write(args_str(args, "iidfile"), b.image, err);
    if (r < 0 && b.lines.code != 0) {
        (void)fflush(stdout);
        cli_report(cli, err);
        r = b.lines.code;
    }
    json_lines_fini(&b.lines);
    sw_free(b.image);
    return r;
}
