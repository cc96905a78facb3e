/* SPDX-License-Identifier: Apache-2.0
 * file_update.c - "secret update" and "config update". */
#include "cli/cmd/resource/file_update.h"

#include <errno.h>
#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/cmd/service/wait.h"
#include "cli/render/escape.h"
#include "common/base/bytes.h"
#include "common/rules/limit.h"

const struct option file_update_options[] = {
    OPTION_BOOL("detach", 'd', "Exit immediately instead of waiting for the services to converge"),
    OPTION_BOOL("quiet", 'q', "Suppress progress output"),
    OPTION_STRING("signal", 's',
                  "Replace the file in the running tasks and send them this signal, instead of "
                  "replacing them"),
    OPTION_END,
};

static bool is_secret(const char *kind)
{
    return strcmp(kind, "secret") == 0;
}

int file_read(const char *kind, const char *path, json_t *spec, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *text = NULL;
    int r = cmd_read(path, is_secret(kind) ? SW_SECRET_BYTES_MAX : SW_CONFIG_BYTES_MAX, &data, err);

    if (r == -EFBIG)
        r = is_secret(kind) ? sw_limit_secret(data.len, err) : sw_limit_config(data.len, err);
    if (r == 0 && data.len == 0)
        r = sw_err_set(err, SW_E_INVALID, "data is empty");
    if (r < 0)
        return sw_err_wrap(err, "error reading from %s", strcmp(path, "-") == 0 ? "STDIN" : path);
    text = base64_encode(data.data, data.len, false);
    sw_explicit_bzero(data.data, data.len);
    js_set_str(spec, "Data", text);
    return 0;
}

static const char *base_of(const char *kind)
{
    return is_secret(kind) ? "/secrets/" : "/configs/";
}

int file_post(struct cli *cli, const struct file_post *p, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *now = NULL;

    url_path(&url, base_of(p->kind), js_str(p->old, "ID"), "/update");
    sw_buf_printf(&url, "?version=%lld", (long long)js_int(p->old, "Version.Index"));
    url_query(&url, "users", p->all_users ? "all" : "others");
    if (p->signal != NULL)
        url_query(&url, "signal", p->signal);
    if (cli_call(cli, "POST", sw_buf_str(&url), p->spec, NULL, err) < 0 ||
        cmd_get(cli, base_of(p->kind), js_str(p->old, "ID"), &now, err) < 0)
        return err->code;
    return js_int(now, "Revision") != js_int(p->old, "Revision") ? FILE_NEW_CONTENT : 0;
}

/* Fills @out with the services that use the object: service name -> revision that it has. */
static int users_of(struct cli *cli, const struct file_post *p, json_t *out, struct sw_err *err)
{
    bool secret = is_secret(p->kind);
    json_auto_t *services = NULL;
    json_t *service, *ref;
    size_t i, k;

    if (cli_get(cli, "/services", &services, err) < 0)
        return err->code;
    json_array_foreach(services, i, service)
    {
        const json_t *c = js_get(service, "Spec.TaskTemplate.ContainerSpec");

        if (js_get(service, "JobStatus") != NULL)
            continue; /* a job gets the new content on its next run */
        json_array_foreach(js_get(c, secret ? "Secrets" : "Configs"), k, ref)
        {
            if (js_is(ref, secret ? "SecretID" : "ConfigID", js_str(p->old, "ID")))
                json_object_set_new(out, js_str(service, "Spec.Name"),
                                    json_integer(js_int(ref, "Revision")));
        }
    }
    return 0;
}

/* Converging is not enough, because a service that was rolled back also converges. */
static int wait_for_content(struct cli *cli, const char *service, bool quiet, struct sw_err *err)
{
    json_auto_t *now = NULL;

    if (wait_service(cli, service, quiet, err) < 0 ||
        cmd_get(cli, "/services/", service, &now, err) < 0)
        return err->code;
    if (text_prefix(js_str(now, "UpdateStatus.State"), "rollback"))
        return sw_err_set(err, SW_E_INTERNAL,
                          "service rolled back: it still uses the previous content");
    return 0;
}

/* Reports the update of @service and waits for it if necessary. Returns false if it failed. */
static bool follow(struct cli *cli, const struct args *args, const char *service)
{
    bool quiet = args_bool(args, "quiet");
    struct sw_err err;

    if (!quiet)
        printf("%s service %s\n", args_set(args, "signal") ? "Signaling" : "Updating", service);
    fflush(stdout);
    if (args_set(args, "signal") || args_bool(args, "detach") ||
        wait_for_content(cli, service, quiet, &err) == 0)
        return true;
    fflush(stdout);
    escape_printf(stderr, "%s: %s\n", service, err.msg);
    return false;
}

int file_update(struct cli *cli, const struct args *args, const char *kind, struct sw_err *err)
{
    struct file_post p = { .kind = kind, .all_users = true };
    json_auto_t *before = json_object();
    json_auto_t *old = NULL;
    const char *service;
    json_t *revision;
    int status = 0;
    int r;

    if (cmd_get(cli, base_of(kind), args->pos.v[0], &old, err) < 0)
        return err->code;
    p.old = old;
    p.spec = js_obj(old, "Spec");
    p.signal = args_set(args, "signal") ? args_str(args, "signal") : NULL;
    if (file_read(kind, args->pos.v[1], p.spec, err) < 0 || users_of(cli, &p, before, err) < 0)
        return err->code;
    r = file_post(cli, &p, err);
    if (r < 0)
        return r;
    printf("%s\n", args->pos.v[0]);
    json_object_foreach(before, service, revision)
    {
        bool behind =
            r == FILE_NEW_CONTENT || json_integer_value(revision) != js_int(old, "Revision");

        if (behind && !follow(cli, args, service))
            status = 1;
    }
    return status;
}
