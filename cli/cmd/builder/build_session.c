/* SPDX-License-Identifier: Apache-2.0
 * build_session.c - "build" with BuildKit: convert the options, run the build, report the
 * result. */
#include "cli/cmd/builder/build_session.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/image/image.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"
#include "common/base/text.h"

#define EXIT_INTERRUPTED 130

int build_fields(const char *text, const char *const *known, json_t *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv fields = { 0 };

    if (text_csv(text, &fields, err) < 0)
        return err->code;
    for (size_t i = 0; i < fields.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *key = NULL;
        const char *value = text_cut(fields.v[i], '=', &key);
        const char *const *k = known;

        if (value == NULL)
            return sw_err_set(err, SW_E_INVALID, "invalid field '%s' must be a key=value pair",
                              key);
        while (*k != NULL && strcasecmp(*k, sw_text_trim(key)) != 0)
            k++;
        if (*k == NULL)
            return sw_err_set(err, SW_E_INVALID, "the key '%s' is not supported", key);
        js_put(out, *k, value);
    }
    return 0;
}

static void put_pairs(json_t *attrs, const char *prefix, const struct strv *pairs)
{
    for (size_t i = 0; i < pairs->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *pair = cli_printf("%s%s", prefix, pairs->v[i]);

        js_map_set(attrs, pair);
    }
}

static int put_hosts(json_t *attrs, const struct strv *hosts, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;

    for (size_t i = 0; i < hosts->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *line = NULL;
        SW_CLEANUP(sw_free_ptr) char *address = NULL;
        const char *name;

        if (host_parse(hosts->v[i], &line, err) < 0)
            return err->code;
        name = text_cut(line, ' ', &address);
        sw_buf_printf(&all, "%s%s=%s", i > 0 ? "," : "", name, address);
    }
    if (all.len > 0)
        js_put(attrs, "add-hosts", sw_buf_str(&all));
    return 0;
}

static int put_ulimits(json_t *attrs, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf all = SW_BUF_INIT;
    json_auto_t *list = json_array();
    const json_t *one;
    size_t i;

    if (build_ulimits(args, list, err) < 0)
        return err->code;
    json_array_foreach(list, i, one)
    {
        sw_buf_printf(&all, "%s%s=%lld:%lld", i > 0 ? "," : "", js_str(one, "Name"),
                      (long long)js_int(one, "Soft"), (long long)js_int(one, "Hard"));
    }
    if (all.len > 0)
        js_put(attrs, "ulimit", sw_buf_str(&all));
    return 0;
}

static void put_cache_sources(json_t *attrs, const struct args *args)
{
    SW_CLEANUP(strv_fini) struct strv images = { 0 };
    SW_CLEANUP(sw_free_ptr) char *all = NULL;

    build_cache_sources(args, &images);
    all = strv_join(&images, ",");
    if (images.n > 0)
        js_put(attrs, "cache-from", all);
}

static int put_attrs(const struct cli *cli, const struct args *args, json_t *attrs,
                     struct sw_err *err)
{
    static const char *const texts[] = { "target", "platform" };
    static const char *const sizes[] = { "memory", "shm-size" };
    const char *network = args_str(args, "network");
    SW_CLEANUP(sw_free_ptr) char *stages = strv_join(args_list(args, "no-cache-filter"), ",");
    SW_CLEANUP(strv_fini) struct strv variables = { 0 };

    build_variables(cli, args, &variables);
    put_pairs(attrs, "build-arg:", &variables);
    put_pairs(attrs, "label:", args_list(args, "label"));
    for (size_t i = 0; i < SW_ARRAY_LEN(texts); i++) {
        if (args_set(args, texts[i]))
            js_put(attrs, texts[i], args_str(args, texts[i]));
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(sizes); i++) {
        if (args_set(args, sizes[i]))
            js_set(attrs, sizes[i], json_sprintf("%lld", (long long)args_bytes(args, sizes[i])));
    }
    if (*network != '\0' && strcmp(network, "default") != 0 && strcmp(network, "bridge") != 0)
        js_put(attrs, "force-network-mode", network);
    if (args_bool(args, "no-cache") || *stages != '\0')
        js_put(attrs, "no-cache", args_bool(args, "no-cache") ? "" : stages);
    if (args_bool(args, "pull"))
        js_put(attrs, "image-resolve-mode", "pull");
    put_cache_sources(attrs, args);
    if (build_limits(args, true, attrs, err) < 0 || put_ulimits(attrs, args, err) < 0)
        return err->code;
    return put_hosts(attrs, args_list(args, "add-host"), err);
}

static int read_progress(const struct args *args, enum solve_progress *out, struct sw_err *err)
{
    const char *mode =
        args_set(args, "progress") ? args_str(args, "progress") : getenv("BUILDKIT_PROGRESS");

    if (args_bool(args, "quiet"))
        mode = "quiet";
    if (mode == NULL || *mode == '\0' || strcmp(mode, "auto") == 0 || strcmp(mode, "tty") == 0)
        *out = isatty(STDERR_FILENO) ? SOLVE_TERMINAL : SOLVE_PLAIN;
    else if (strcmp(mode, "plain") == 0)
        *out = SOLVE_PLAIN;
    else if (strcmp(mode, "quiet") == 0 || strcmp(mode, "none") == 0)
        *out = SOLVE_QUIET;
    else
        return sw_err_set(err, SW_E_UNSUPPORTED,
                          "--progress %s is not supported: use auto, plain, tty or quiet", mode);
    return 0;
}

static int report_result(const struct args *args, const json_t *result, struct sw_err *err)
{
    const char *id = js_text(json_object_get(result, "containerimage.digest"));
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    gojson_compact(&text, result, true);
    if (args_bool(args, "quiet") && *id != '\0')
        puts(id);
    if (args_set(args, "iidfile") && cmd_write(args_str(args, "iidfile"), id, err) < 0)
        return err->code;
    return args_set(args, "metadata-file")
               ? cmd_write(args_str(args, "metadata-file"), sw_buf_str(&text), err)
               : 0;
}

int build_job_open(struct build_job *job, struct cli *cli, const struct args *args,
                   const char *dockerfile, struct sw_err *err)
{
    struct solve_request *o = &job->request;

    solve_request_init(o);
    if (build_refuse(args, true, err) < 0 || read_progress(args, &o->progress, err) < 0 ||
        put_attrs(cli, args, o->attrs, err) < 0 ||
        build_output_open(&job->output, o, args, err) < 0 ||
        build_sources(o, args, dockerfile, err) < 0)
        return err->code;
    return build_secrets(o, args, &job->agents, err);
}

void build_job_fini(struct build_job *job)
{
    build_output_fini(&job->output);
    build_agents_fini(&job->agents);
    solve_request_fini(&job->request);
    *job = (struct build_job){ 0 };
}

static int run_alone(struct client *c, const struct solve_request *o, json_t **result,
                     struct sw_err *err)
{
    SW_CLEANUP(solver_free_ptr) struct solver *solver = NULL;

    if (solver_new(&solver, err) < 0 || solver_start(solver, c, o, err) < 0)
        return err->code;
    return solver_wait(solver, &o, result, err);
}

int build_session(struct cli *cli, const struct args *args, const char *dockerfile,
                  struct sw_err *err)
{
    SW_CLEANUP(build_job_fini) struct build_job job = { 0 };
    const struct solve_request *o = &job.request;
    json_auto_t *result = NULL;
    struct client *c = NULL;

    if (cli_client(cli, &c, err) < 0 || build_job_open(&job, cli, args, dockerfile, err) < 0)
        return err->code;
    if (run_alone(c, o, &result, err) < 0 || build_output_end(&job.output, err) < 0)
        return sw_err_wrap(err, "failed to build");
    for (size_t i = 0; job.output.push && i < o->tags.n; i++) {
        if (image_push(cli, o->tags.v[i], stderr, o->progress == SOLVE_QUIET, err) < 0)
            return err->code;
    }
    return report_result(args, result, err);
}

int build_run_session(struct cli *cli, const struct args *args, struct sw_err *err)
{
    if (build_session(cli, args, NULL, err) == 0)
        return 0;
    escape_printf(stderr, "ERROR: %s\n", err->msg);
    return err->code == SW_E_CANCELED ? EXIT_INTERRUPTED : 1;
}
