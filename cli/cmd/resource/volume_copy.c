/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/resource/volume_copy.h"

#include <string.h>

#include "cli/client/poll.h"
#include "cli/render/escape.h"
#include "cli/render/gojson.h"
#include "common/base/time.h"

#define POLL_MS           100
#define REMOVAL_REPORT_MS 10000
#define IMPORT_REPORT_MS  60000
#define CONTENT_REPORT_MS 5000

/* Return: the NAME of @ref; NULL with @err. */
static const char *name_of(const char *ref, struct sw_err *err)
{
    const char *slash = strchr(ref, '/');

    /* The HTTP client would resolve "." and ".." in the path. */
    if (slash != NULL && strchr("./", ref[0]) == NULL && slash[1] != '\0' && slash[1] != '.' &&
        strchr(slash + 1, '/') == NULL)
        return slash + 1;
    (void)sw_err_set(err, SW_E_INVALID, "invalid volume \"%s\": expected NODE/NAME", ref);
    return NULL;
}

int volume_copies_get(struct cli *cli, const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/nodes/volumes/copies");
    if (name != NULL)
        url_query(&url, "name", name);
    return cli_get(cli, sw_buf_str(&url), out, err);
}

/* ---- rm, inspect ----------------------------------------------------------------------------- */

/* @out: returned; it has "NodeID", "Node" and "Name". */
static int locate(struct cli *cli, const char *ref, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (name_of(ref, err) == NULL)
        return err->code;
    sw_buf_puts(&url, "/nodes/volumes/locate");
    url_query(&url, "name", ref);
    return cli_get(cli, sw_buf_str(&url), out, err);
}

struct report {
    struct cli *cli;
    const char *ref;
    bool (*is_awaited)(const json_t *found, const json_t *before);
    const json_t *before;
};

static int check_report(void *arg, struct sw_err *err)
{
    const struct report *r = arg;
    json_auto_t *found = NULL;

    if (locate(r->cli, r->ref, &found, err) < 0)
        return poll_request_failed(err);
    return r->is_awaited(found, r->before) ? 0 : POLL_PENDING;
}

/* A node reports its volumes a moment after a change. Return: false if it has not. */
static bool wait_for_report(struct report r, unsigned timeout_ms)
{
    const struct poll_options poll = { .client = r.cli->client,
                                       .check = check_report,
                                       .arg = &r,
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = poll_deadline(timeout_ms * SW_NS_PER_MS) };
    struct sw_err ignored;

    return poll_until(&poll, &ignored) == 0;
}

static bool is_removed(const json_t *found, const json_t *before)
{
    (void)before;
    return !js_bool(found, "Reported");
}

static const char *path_of(const json_t *found, const char *query, struct sw_buf *url)
{
    url_path(url, "/nodes/", js_str(found, "NodeID"), "");
    url_path(url, "/volumes/", js_str(found, "Name"), query);
    return sw_buf_str(url);
}

int volume_copy_delete(struct cli *cli, const char *ref, bool force, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *found = NULL;

    if (locate(cli, ref, &found, err) < 0 ||
        cli_call(cli, "DELETE", path_of(found, force ? "?force=1" : "", &url), NULL, NULL, err) < 0)
        return err->code;
    /* A move to that node is refused until then. */
    (void)wait_for_report((struct report){ cli, ref, is_removed, NULL }, REMOVAL_REPORT_MS);
    return 0;
}

int volume_copy_remove(struct cli *cli, const char *ref, bool force, struct sw_err *err)
{
    if (volume_copy_delete(cli, ref, force, err) < 0)
        return err->code;
    printf("%s\n", ref);
    return 0;
}

/* @out: returned. For a node that cannot be reached, it has only what the leader knows. */
static int inspect_on_node(struct cli *cli, const json_t *found, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (cli_call(cli, "GET", path_of(found, "", &url), NULL, out, err) == 0)
        return 0;
    if (err->code != SW_E_UNAVAILABLE || !js_bool(found, "Reported"))
        return err->code;
    escape_printf(stderr,
                  "WARNING: node %s cannot be reached, so only the recorded state is shown\n",
                  js_str(found, "Node"));
    *out = json_pack("{s:s,s:s,s:s}", "Name", js_str(found, "Name"), "Driver", "local", "Scope",
                     "local");
    return 0;
}

int volume_copy_inspect(struct cli *cli, const char *ref, struct sw_buf *raw, struct sw_err *err)
{
    json_auto_t *found = NULL;
    json_auto_t *volume = NULL;
    json_auto_t *copies = NULL;
    json_t *copy;
    size_t i;

    if (locate(cli, ref, &found, err) < 0 || inspect_on_node(cli, found, &volume, err) < 0 ||
        volume_copies_get(cli, js_str(found, "Name"), &copies, err) < 0)
        return err->code;
    json_object_del(volume, "Status"); /* only the leader knows it */
    json_array_foreach(copies, i, copy)
    {
        if (js_is(copy, "NodeID", js_str(found, "NodeID")))
            json_object_set(volume, "Status", copy);
    }
    gojson_compact(raw, volume, false);
    return 0;
}

/* ---- use ------------------------------------------------------------------------------------- */

/* @shown: the copy in the output; NULL prints nothing. */
static int use(struct cli *cli, const char *ref, const char *shown, const char *from, bool empty,
               struct sw_err *err)
{
    const char *slash = strchr(ref, '/');
    const char *name = slash != NULL && slash[1] == '/' ? slash + 1 : name_of(ref, err);
    json_auto_t *body = json_object();
    json_auto_t *answer = NULL;
    const json_t *change;
    size_t i;

    js_set_str(body, "Volume", ref);
    js_set_str(body, "From", from);
    if (empty)
        json_object_set_new(body, "Empty", json_true());
    if (name == NULL || cli_call(cli, "POST", "/nodes/volumes/use", body, &answer, err) < 0)
        return err->code;
    if (shown == NULL)
        return 0;
    escape_printf(stdout, "%s is the current copy\n", shown);
    json_array_foreach(js_get(answer, "Warnings"), i, change)
        escape_printf(stdout, "%s\n", js_text(change));
    return 0;
}

int volume_use_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *ref = args->pos.v[0];

    return use(cli, ref, ref, args_str(args, "from"), args_bool(args, "empty"), err);
}

/* ---- import ---------------------------------------------------------------------------------- */

int volume_use_check(struct cli *cli, const char *ref, struct sw_err *err)
{
    const char *name = name_of(ref, err);
    json_auto_t *copies = NULL;

    return name != NULL ? volume_copies_get(cli, name, &copies, err) : err->code;
}

int volume_import_locate(struct cli *cli, const char *ref, const struct args *args, json_t **out,
                         struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, "/nodes/volumes/locate");
    url_query(&url, "name", ref);
    url_query(&url, "create", "1");
    cmd_query_flag(&url, "use", args, "use");
    cmd_query_value(&url, "from", args, "from");
    return cli_get(cli, sw_buf_str(&url), out, err);
}

static bool is_imported(const json_t *found, const json_t *before)
{
    return *js_str(found, "ImportedAt") != '\0' &&
           !js_is(found, "ImportedAt", js_str(before, "ImportedAt"));
}

void volume_await_import(struct cli *cli, const json_t *before)
{
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(before, "NodeID"), js_str(before, "Name"));

    (void)wait_for_report((struct report){ cli, ref, is_imported, before }, CONTENT_REPORT_MS);
}

static bool has_data(const json_t *found, const json_t *before)
{
    (void)before;
    return !js_bool(found, "NoData");
}

int volume_await_report(struct cli *cli, const json_t *before, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(before, "NodeID"), js_str(before, "Name"));

    if (!wait_for_report((struct report){ cli, ref, is_imported, before }, IMPORT_REPORT_MS))
        return sw_err_set(err, SW_E_DEADLINE, "the managers have not got the node's report");
    /* The node examines the files afterwards, and the archive may have none. */
    (void)wait_for_report((struct report){ cli, ref, has_data, NULL }, CONTENT_REPORT_MS);
    return 0;
}

static int use_imported(struct cli *cli, const struct args *args, const json_t *before,
                        struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *ref = cli_printf("%s/%s", js_str(before, "NodeID"), js_str(before, "Name"));
    const bool asked = args_bool(args, "use");
    json_auto_t *found = NULL;

    if (volume_await_report(cli, before, err) < 0)
        return err->code;
    /* A task may have written during the upload, and then only the user may choose. */
    if (!asked && volume_import_locate(cli, ref, args, &found, err) < 0)
        return err->code;
    return use(cli, ref, asked ? args->pos.v[0] : NULL, args_str(args, "from"), false, err);
}

int volume_use_imported(struct cli *cli, const struct args *args, const json_t *before,
                        struct sw_err *err)
{
    if (use_imported(cli, args, before, err) == 0)
        return 0;
    escape_printf(stderr,
                  "%1$s/%2$s was imported, but is not the current copy, and the volume's tasks may "
                  "wait for your choice.\nResolve the error below, and repeat only "
                  "\"%3$s volume use %1$s/%2$s\", not the import.\n",
                  js_str(before, "Node"), js_str(before, "Name"), cli->program);
    return err->code;
}
