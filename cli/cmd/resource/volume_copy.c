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

static int call(struct cli *cli, const char *method, const char *path, const json_t *body,
                json_t **out, struct sw_err *err)
{
    struct client *c = NULL;

    return cli_client(cli, &c, err) < 0 ? err->code : client_call(c, method, path, body, out, err);
}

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
    return call(cli, "GET", sw_buf_str(&url), NULL, out, err);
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
    return call(cli, "GET", sw_buf_str(&url), NULL, out, err);
}

struct report {
    struct cli *cli;
    const char *ref;
    bool exists;
};

static int check_report(void *arg, struct sw_err *err)
{
    const struct report *r = arg;
    json_auto_t *found = NULL;

    if (locate(r->cli, r->ref, &found, err) < 0)
        return poll_request_failed(err);
    return js_bool(found, "Reported") == r->exists ? 0 : POLL_PENDING;
}

/* A node reports its volumes a moment after a change. Errors are left to the next request. */
static void wait_for_report(struct cli *cli, const char *ref, bool exists, unsigned timeout_ms)
{
    const struct poll_options poll = { .client = cli->client,
                                       .check = check_report,
                                       .arg = &(struct report){ cli, ref, exists },
                                       .interval_ms = POLL_MS,
                                       .deadline_ns = poll_deadline(timeout_ms * SW_NS_PER_MS) };
    struct sw_err ignored;

    (void)poll_until(&poll, &ignored);
}

static const char *path_of(const json_t *found, const char *query, struct sw_buf *url)
{
    url_path(url, "/nodes/", js_str(found, "NodeID"), "");
    url_path(url, "/volumes/", js_str(found, "Name"), query);
    return sw_buf_str(url);
}

int volume_copy_remove(struct cli *cli, const char *ref, bool force, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *found = NULL;

    if (locate(cli, ref, &found, err) < 0 ||
        call(cli, "DELETE", path_of(found, force ? "?force=1" : "", &url), NULL, NULL, err) < 0)
        return err->code;
    /* A move to that node is refused until then. */
    wait_for_report(cli, ref, false, REMOVAL_REPORT_MS);
    printf("%s\n", ref);
    return 0;
}

/* @out: returned. For a node that cannot be reached, it has only what the leader knows. */
static int inspect_on_node(struct cli *cli, const json_t *found, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (call(cli, "GET", path_of(found, "", &url), NULL, out, err) == 0)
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
        if (strcmp(js_str(copy, "NodeID"), js_str(found, "NodeID")) == 0)
            json_object_set(volume, "Status", copy);
    }
    gojson_compact(raw, volume, false);
    return 0;
}

/* ---- use ------------------------------------------------------------------------------------- */

static int use(struct cli *cli, const char *ref, const char *from, struct sw_err *err)
{
    const char *slash = strchr(ref, '/');
    const char *name = slash != NULL && slash[1] == '/' ? slash + 1 : name_of(ref, err);
    json_auto_t *body = json_object();
    json_auto_t *answer = NULL;
    const json_t *change;
    size_t i;

    js_set_str(body, "Volume", ref);
    js_set_str(body, "From", from);
    if (name == NULL || call(cli, "POST", "/nodes/volumes/use", body, &answer, err) < 0)
        return err->code;
    escape_printf(stdout, "%s is the current copy\n", ref);
    json_array_foreach(js_get(answer, "Warnings"), i, change)
        escape_printf(stdout, "%s\n", js_text(change));
    return 0;
}

int volume_use_run(struct cli *cli, const struct args *args, struct sw_err *err)
{
    return use(cli, args->pos.v[0], args_str(args, "from"), err);
}

int volume_use_check(struct cli *cli, const char *ref, struct sw_err *err)
{
    const char *name = name_of(ref, err);
    json_auto_t *copies = NULL;

    return name != NULL ? volume_copies_get(cli, name, &copies, err) : err->code;
}

int volume_use_imported(struct cli *cli, const char *ref, struct sw_err *err)
{
    wait_for_report(cli, ref, true, IMPORT_REPORT_MS);
    if (use(cli, ref, "", err) < 0)
        return sw_err_wrap(err,
                           "%s was imported, but \"volume use\" failed (repeat only \"%s volume "
                           "use %s\", not the import)",
                           ref, cli->program, ref);
    return 0;
}
