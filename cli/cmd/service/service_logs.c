/* SPDX-License-Identifier: Apache-2.0
 *
 * service logs and stack logs. Each line begins with who said it, as attributes; they become
 * "web.1.sfnhq1d4v0a7@node1    | " in front of the text. */
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/client/frames.h"
#include "cli/cmd/names.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/since.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"
#include "common/base/time.h"

struct logs {
    struct cli *cli;
    const struct args *args;
    struct names names;
    struct frames frames;
    json_t *filters;  /* that select the tasks */
    json_t *tasks;    /* ID -> task, of those that existed at the start */
    json_t *speakers; /* attributes -> formatted name */
    size_t pad;       /* digits of the largest slot */
    size_t name_pad;  /* length of the longest service name of a stack */
    bool tty;
};

static void logs_fini(struct logs *l)
{
    names_fini(&l->names);
    frames_fini(&l->frames);
    json_decref(l->filters);
    json_decref(l->tasks);
    json_decref(l->speakers);
}

static size_t digits(int64_t n)
{
    size_t d = 1;

    for (; n >= 10; n /= 10)
        d++;
    return d;
}

static size_t shortfall(size_t len, size_t width)
{
    return width > len ? width - len : 0;
}

/* "a=b,c=d" split into the three ids and the rest. */
struct origin {
    char *node, *service, *task;
    struct strv rest;
};

static void origin_fini(struct origin *o)
{
    sw_free(o->node);
    sw_free(o->service);
    sw_free(o->task);
    strv_fini(&o->rest);
}

static void parse_origin(const char *attributes, struct origin *o)
{
    SW_CLEANUP(strv_fini) struct strv all = { 0 };

    text_split(attributes, ',', &all);
    for (size_t i = 0; i < all.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = NULL;
        const char *value = text_cut(all.v[i], '=', &key);
        char **into = strcmp(key, "com.docker.swarm.node.id") == 0      ? &o->node
                      : strcmp(key, "com.docker.swarm.service.id") == 0 ? &o->service
                      : strcmp(key, "com.docker.swarm.task.id") == 0    ? &o->task
                                                                        : NULL;

        if (into == NULL) {
            url_unescape(all.v[i]);
            strv_add(&o->rest, all.v[i]);
        } else {
            sw_free(*into);
            *into = cli_strdup(value);
        }
    }
    strv_sort(&o->rest);
}

static char *speaker(struct logs *l, const struct origin *o)
{
    SW_CLEANUP(sw_free_ptr) char *key = cli_printf("%s/%s/%s", o->node, o->service, o->task);
    SW_CLEANUP(sw_free_ptr) char *short_id = cmd_id(o->task, args_bool(l->args, "no-trunc"));
    bool ids = !args_bool(l->args, "no-task-ids");
    json_auto_t *task = NULL;
    struct sw_err err;
    const char *service;
    size_t spaces;
    char *text;

    if (json_object_get(l->speakers, key) != NULL)
        return cli_strdup(json_string_value(json_object_get(l->speakers, key)));
    task = json_incref(json_object_get(l->tasks, o->task));
    if (task == NULL && cmd_get(l->cli, "/tasks/", o->task, &task, &err) < 0)
        task = NULL; /* gone meanwhile: slot 0 */
    service = names_service(&l->names, o->service);
    spaces =
        shortfall(digits(js_int(task, "Slot")), l->pad) + shortfall(strlen(service), l->name_pad);
    text = cli_printf("%s.%lld%s%s@%s%*s", service, (long long)js_int(task, "Slot"), ids ? "." : "",
                      ids ? short_id : "", names_node(&l->names, o->node), (int)spaces, "");
    json_object_set_new(l->speakers, key, js_string(text));
    return text;
}

static int on_frame(void *arg, enum frame_stream stream, const char *data, size_t n,
                    struct sw_err *err)
{
    struct logs *l = arg;
    FILE *out = stream == FRAME_STDERR ? stderr : stdout;
    SW_CLEANUP(sw_free_ptr) char *line = NULL;
    SW_CLEANUP(sw_free_ptr) char *attributes = NULL;
    SW_CLEANUP(sw_free_ptr) char *who = NULL;
    SW_CLEANUP(origin_fini) struct origin o = { 0 };
    size_t skip;
    char *p;

    (void)err;
    if (args_bool(l->args, "raw")) {
        fwrite(data, 1, n, out);
        fflush(out);
        return 0;
    }
    line = cli_strndup(data, n);
    p = line;
    skip = args_bool(l->args, "timestamps") ? strcspn(p, " ") : 0;
    if (skip > 0 && p[skip] == ' ')
        p += skip + 1;
    attributes = cli_strndup(p, strcspn(p, " "));
    parse_origin(attributes, &o);
    if (o.node == NULL || o.service == NULL || o.task == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "invalid context in log message: %.100s", line);
    p += strlen(attributes);
    p += *p == ' ';
    who = speaker(l, &o);
    if (skip > 0)
        fprintf(out, "%.*s ", (int)skip, line);
    fprintf(out, "%s    | ", who);
    if (args_bool(l->args, "details")) {
        for (size_t i = 0; i < o.rest.n; i++)
            fprintf(out, i > 0 ? ",%s" : "%s", o.rest.v[i]);
        fputc(' ', out);
    }
    /* From @data: the copy ends at a zero byte, the text may go on. */
    fwrite(data + (p - line), 1, n - (size_t)(p - line), out);
    if (n == 0 || data[n - 1] != '\n')
        fputc('\n', out);
    fflush(out);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct logs *l = arg;

    if (l->tty) {
        fwrite(data, 1, n, stdout);
        fflush(stdout);
        return 0;
    }
    return frames_push(&l->frames, data, n, err);
}

/* Where the logs are: a service of that name, else a task. */
static int find(struct logs *l, const char *name, struct sw_buf *url, struct sw_err *err)
{
    json_auto_t *object = NULL;
    int r = cmd_get(l->cli, "/services/", name, &object, err);
    int64_t replicas = 1;

    if (r == 0) {
        l->tty = js_bool(object, "Spec.TaskTemplate.ContainerSpec.TTY");
        replicas = js_int(object, "Spec.Mode.Replicated.Replicas");
        url_path(url, "/services/", name, "/logs");
        l->pad = digits(replicas);
        filters_set(l->filters, "service", js_str(object, "ID"));
        return 0;
    }
    if (r != SW_E_NOT_FOUND)
        return r;
    r = cmd_get(l->cli, "/tasks/", name, &object, err);
    if (r == SW_E_NOT_FOUND)
        return sw_err_set(err, SW_E_NOT_FOUND, "no such task or service: %s", name);
    if (r < 0)
        return r;
    l->tty = js_bool(object, "Spec.ContainerSpec.TTY");
    l->pad = digits(js_int(object, "Slot"));
    url_path(url, "/tasks/", name, "/logs");
    filters_set(l->filters, "id", js_str(object, "ID"));
    return 0;
}

static int build_query(struct sw_buf *url, const struct args *args, struct sw_err *err)
{
    if (args_bool(args, "details") || !args_bool(args, "raw"))
        url_query(url, "details", "1");
    cmd_query_flag(url, "follow", args, "follow");
    if (since_query(url, args, err) < 0)
        return err->code;
    url_query(url, "stderr", "1");
    url_query(url, "stdout", "1");
    url_query(url, "tail", args_set(args, "tail") ? args_str(args, "tail") : "all");
    cmd_query_flag(url, "timestamps", args, "timestamps");
    return 0;
}

/* dockerd accepts "until" and ignores it. It refuses this request, which selects no stream. */
static int check_until(struct cli *cli, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *url = cli_printf("%.*s?check-until=1", (int)strcspn(path, "?"), path);
    const int r = cli_get(cli, url, NULL, err);

    if (r == SW_E_INVALID)
        return sw_err_set(err, SW_E_UNSUPPORTED, "this daemon does not support --until");
    return r;
}

/* speaker() asks for each task and name that this has not found. */
static void read_tasks(struct logs *l)
{
    json_auto_t *tasks = NULL;
    struct sw_err ignored;
    json_t *task;
    size_t i;

    l->tasks = json_object();
    if (args_bool(l->args, "raw") || cmd_list(l->cli, "/tasks", l->filters, &tasks, &ignored) < 0)
        return;
    json_array_foreach(tasks, i, task) json_object_set(l->tasks, js_str(task, "ID"), task);
    names_read(&l->names, tasks);
}

/* @url has the path, and gets the query. */
static int print_logs(struct logs *l, struct sw_buf *url, struct sw_err *err)
{
    struct client_stream s = { .method = "GET", .upload_fd = -1, .on_data = on_data, .arg = l };
    SW_CLEANUP(client_free_ptr) struct client *side = NULL; /* names may be needed meanwhile */
    struct client *c = NULL;

    if (args_set(l->args, "until") && check_until(l->cli, sw_buf_str(url), err) < 0)
        return err->code;
    if (build_query(url, l->args, err) < 0)
        return err->code;
    if (l->tty && !args_bool(l->args, "raw"))
        return sw_err_set(err, SW_E_INVALID, "tty service logs only supported with --raw");
    names_init(&l->names, l->cli, args_bool(l->args, "no-resolve"));
    read_tasks(l);
    if (cli_client(l->cli, &c, err) < 0 || client_clone(&side, c, err) < 0)
        return err->code;
    l->speakers = json_object();
    l->frames = (struct frames){ .on_frame = on_frame, .arg = l };
    s.path = sw_buf_str(url);
    return client_stream(side, &s, err);
}

static void widen_for(struct logs *l, const json_t *service)
{
    l->pad = SW_MAX(l->pad, digits(js_int(service, "Spec.Mode.Replicated.Replicas")));
    l->name_pad =
        SW_MAX(l->name_pad,
               strlen(js_str(service, args_bool(l->args, "no-resolve") ? "ID" : "Spec.Name")));
}

/* dockerd would ignore all but the first. */
static int find_several(struct logs *l, const struct strv *names, struct sw_buf *url,
                        struct sw_err *err)
{
    json_auto_t *info = NULL;
    struct client *c;

    if (cli_client(l->cli, &c, err) < 0)
        return err->code;
    client_prefetch(c, "/info");
    for (size_t i = 0; i < names->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf path = SW_BUF_INIT;

        url_path(&path, "/services/", names->v[i], "");
        client_prefetch(c, sw_buf_str(&path));
    }
    if (cli_get(l->cli, "/info", &info, err) < 0)
        return err->code;
    if (!cmd_is_swarmd(info))
        return sw_err_set(err, SW_E_UNSUPPORTED, "this daemon shows the logs of only one service");
    url_path(url, "/services/", names->v[0], "/logs");
    for (size_t i = 0; i < names->n; i++) {
        json_auto_t *service = NULL;

        if (cmd_get(l->cli, "/services/", names->v[i], &service, err) < 0)
            return err->code;
        url_query(url, "with", js_str(service, "ID"));
        filters_set(l->filters, "service", js_str(service, "ID"));
        widen_for(l, service);
    }
    return 0;
}

int service_run_logs(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(logs_fini) struct logs l = { .cli = cli, .args = args, .filters = json_object() };

    if ((args->pos.n > 1 ? find_several(&l, &args->pos, &url, err)
                         : find(&l, args->pos.v[0], &url, err)) < 0)
        return err->code;
    return print_logs(&l, &url, err);
}

int service_print_stack_logs(struct cli *cli, const struct args *args, const json_t *services,
                             struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *label = cli_printf(STACK_LABEL "=%s", args->pos.v[0]);
    SW_CLEANUP(logs_fini) struct logs l = { .cli = cli, .args = args, .filters = json_object() };

    filters_set(l.filters, "label", label);
    for (size_t i = 0; i < json_array_size(services); i++)
        widen_for(&l, json_array_get(services, i));
    url_path(&url, "/stacks/", args->pos.v[0], "/logs");
    return print_logs(&l, &url, err);
}
