/* SPDX-License-Identifier: Apache-2.0
 * plugin_transfer.c - plugin install, upgrade, push and create. The output is that of docker. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/auth.h"
#include "cli/cmd/image/image.h"
#include "cli/cmd/pack.h"
#include "cli/cmd/plugin/plugin.h"
#include "cli/cmd/stream.h"
#include "cli/render/escape.h"
#include "cli/spec/imageref.h"
#include "common/rules/shown_text.h"

/* The values come from a registry. Control characters in them could hide a privilege. */
static void print_privilege(const json_t *privilege)
{
    const json_t *values = js_get(privilege, "Value");

    escape_printf(stdout, " - %s: [", js_str(privilege, "Name"));
    for (size_t i = 0; i < json_array_size(values); i++) {
        SW_CLEANUP(sw_free_ptr) char *shown = sw_shown_copy(js_text(json_array_get(values, i)));

        printf("%s%s", i > 0 ? " " : "", shown);
    }
    printf("]\n");
}

static bool user_grants(const struct args *args, const char *remote, const json_t *privileges)
{
    if (args_bool(args, "grant-all-permissions") || json_array_size(privileges) == 0)
        return true;
    printf("Plugin \"%s\" is requesting the following privileges:\n", remote);
    for (size_t i = 0; i < json_array_size(privileges); i++)
        print_privilege(json_array_get(privileges, i));
    return cmd_confirm("Do you grant the above permissions?");
}

/* Asks the user for the privileges of @remote, and posts them to @url. */
static int pull(struct cli *cli, const struct args *args, const char *remote, struct sw_buf *url,
                struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *auth = auth_header(remote);
    SW_CLEANUP(sw_buf_fini) struct sw_buf query = SW_BUF_INIT;
    struct client_stream s = { .method = "GET", .upload_fd = -1, .registry_auth = auth };
    json_auto_t *privileges = NULL;
    struct client *c = NULL;

    sw_buf_puts(&query, "/plugins/privileges");
    url_query(&query, "remote", remote);
    s.path = sw_buf_str(&query);
    if (cli_client(cli, &c, err) < 0 || client_call_auth(c, &s, &privileges, err) < 0)
        return err->code;
    if (!user_grants(args, remote, privileges))
        return sw_err_set(err, SW_E_PERMISSION, "permission denied while installing plugin %s",
                          remote);
    if (!json_is_array(privileges)) { /* dockerd sends null */
        json_decref(privileges);
        privileges = json_array();
    }
    url_query(url, "remote", remote);
    s.method = "POST";
    s.path = sw_buf_str(url);
    s.json = privileges;
    return stream_request(cli, &s, stdout, false, err);
}

int plugin_run_install(struct cli *cli, const struct args *args, struct sw_err *err)
{
    const char *remote = args->pos.v[0];
    SW_CLEANUP(sw_free_ptr) char *undigested = cli_strndup(remote, strcspn(remote, "@"));
    const char *given = args_str(args, "alias")[0] != '\0' ? args_str(args, "alias") : undigested;
    SW_CLEANUP(sw_free_ptr) char *name = imageref_tagged(given);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    if (name == NULL)
        return image_bad_name(given, err);
    sw_buf_puts(&url, "/plugins/pull");
    url_query(&url, "name", name);
    if (pull(cli, args, remote, &url, err) < 0)
        return err->code;
    if ((args->pos.n > 1 && plugin_set(cli, name, args, err) < 0) ||
        (!args_bool(args, "disable") &&
         cmd_call(cli, "POST /plugins/{}/enable?timeout=0", name, NULL, NULL, err) < 0)) {
        /* The plugin is removed, so that the corrected command can be repeated. */
        cli_report(cli, err);
        return cmd_call(cli, "DELETE /plugins/{}", name, NULL, NULL, err) < 0 ? err->code : 1;
    }
    printf("Installed plugin %s\n", remote);
    return 0;
}

int plugin_run_upgrade(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *from = NULL;
    SW_CLEANUP(sw_free_ptr) char *to = NULL;
    json_auto_t *plugin = NULL;
    const char *remote;

    if (cmd_call(cli, "GET /plugins/{}/json", args->pos.v[0], NULL, &plugin, err) < 0)
        return err->code;
    if (js_bool(plugin, "Enabled"))
        return sw_err_set(err, SW_E_CONFLICT, "the plugin must be disabled before upgrading");
    remote = args->pos.n > 1 ? args->pos.v[1] : js_str(plugin, "PluginReference");
    from = imageref_tagged(js_str(plugin, "PluginReference"));
    to = imageref_tagged(remote);
    if (from == NULL || to == NULL)
        return image_bad_name(remote, err);
    printf("Upgrading plugin %s from %s to %s\n", js_str(plugin, "Name"), from, to);
    if (strcmp(from, to) != 0 && !args_bool(args, "skip-remote-check") &&
        !cmd_confirm("Plugin images do not match, are you sure?"))
        return sw_err_set(err, SW_E_CANCELED, "plugin upgrade has been cancelled");
    url_path(&url, "/plugins/", js_str(plugin, "Name"), "/upgrade");
    if (pull(cli, args, remote, &url, err) < 0)
        return err->code;
    printf("Upgraded plugin %s to %s\n", js_str(plugin, "Name"), remote);
    return 0;
}

int plugin_run_push(struct cli *cli, const struct args *args, struct sw_err *err)
{
    /* With its tag, the name cannot match the ID of a plugin that belongs to another registry. */
    SW_CLEANUP(sw_free_ptr) char *name = imageref_tagged(args->pos.v[0]);
    SW_CLEANUP(sw_free_ptr) char *auth = name != NULL ? auth_header(name) : NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct client_stream s = { .method = "POST", .upload_fd = -1, .registry_auth = auth };

    if (name == NULL)
        return image_bad_name(args->pos.v[0], err);
    url_path(&url, "/plugins/", name, "/push");
    s.path = sw_buf_str(&url);
    return stream_request(cli, &s, stdout, false, err);
}

static enum pack_skip skip_other_files(void *arg, const char *below)
{
    const bool needed = below[0] == '\0' || strchr(below, '/') != NULL ||
                        strcmp(below, "rootfs") == 0 || strcmp(below, "config.json") == 0;

    (void)arg;
    return needed ? PACK_TAKE : PACK_SKIP_ALL;
}

static int ignore_response(void *arg, const char *data, size_t n, struct sw_err *err)
{
    (void)arg, (void)data, (void)n, (void)err;
    return 0;
}

int plugin_run_create(struct cli *cli, const struct args *args, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *config = cli_printf("%s/config.json", args->pos.v[1]);
    SW_CLEANUP(sw_free_ptr) char *contents = cli_printf("%s/.", args->pos.v[1]);
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    struct client_stream s = { .method = "POST",
                               .upload_fd = -1,
                               .on_upload = pack_read,
                               .on_data = ignore_response,
                               .content_type = "application/x-tar" };
    const struct copy_plan plan = { 0 };
    struct sw_err unreadable = { 0 };
    struct client *c = NULL;
    struct pack *pack = NULL;
    int r;

    if (access(config, R_OK) < 0)
        return sw_err_errno(err, errno, "open %s", config);
    if (cli_client(cli, &c, err) < 0 || pack_open(&pack, contents, &plan, err) < 0)
        return err->code;
    pack_filter(pack, skip_other_files, NULL);
    pack_strict(pack, &unreadable);
    sw_buf_puts(&url, "/plugins/create");
    url_query(&url, "name", args->pos.v[0]);
    s.path = sw_buf_str(&url);
    s.arg = pack;
    r = client_stream(c, &s, err);
    pack_close(pack);
    if (unreadable.code != 0)
        return sw_err_set(err, unreadable.code, "%s", unreadable.msg);
    if (r == 0)
        printf("%s\n", args->pos.v[0]);
    return r;
}
