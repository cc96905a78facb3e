/* SPDX-License-Identifier: Apache-2.0
 *
 * Names in a spec become ids, the image its digest: what a client has to find out beforehand. */
#include <stdlib.h>
#include <string.h>

#include "cli/base/text.h"
#include "cli/client/auth.h"
#include "cli/client/concurrent/prefetch.h"
#include "cli/cmd/service/service.h"
#include "cli/provision/skew.h"
#include "cli/spec/imageref.h"
#include "cli/spec/platform.h"
#include "cli/spec/ports.h"
#include "common/rules/label.h"

#define IMAGE "TaskTemplate.ContainerSpec.Image"
#define CONCURRENT_LOOKUPS_MAX                                                                     \
    32 /* each takes a process on the manager, and a connection to a registry */

char *service_network_url(const char *name)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/networks/", name, "?scope=swarm");
    return cli_take(&url);
}

int service_network_id(struct cli *cli, const char *name, char **id, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *url = service_network_url(name);
    json_auto_t *network = NULL;

    if (cli_get(cli, url, &network, err) < 0)
        return err->code;
    *id =
        cli_strdup(*js_str(network, "Id") != '\0' ? js_str(network, "Id") : js_str(network, "ID"));
    return 0;
}

int service_refs(struct cli *cli, const char *kind, json_t *refs, struct sw_err *err)
{
    bool secret = strcmp(kind, "Secret") == 0;
    const char *name_key = secret ? "SecretName" : "ConfigName";
    json_auto_t *filters = json_object();
    json_auto_t *list = NULL;
    json_auto_t *ids = json_object();
    size_t i;
    json_t *each;

    if (json_array_size(refs) == 0)
        return 0;
    json_array_foreach(refs, i, each)
    {
        filters_set(filters, "name", js_str(each, name_key));
    }
    if (cmd_list(cli, secret ? "/secrets" : "/configs", filters, &list, err) < 0)
        return err->code;
    json_array_foreach(list, i, each)
    {
        json_object_set(ids, js_str(each, "Spec.Name"), js_get(each, "ID"));
    }
    json_array_foreach(refs, i, each)
    {
        json_t *id = json_object_get(ids, js_str(each, name_key));

        if (id == NULL)
            return sw_err_set(err, SW_E_NOT_FOUND, "%s not found: %s", secret ? "secret" : "config",
                              js_str(each, name_key));
        json_object_set(each, secret ? "SecretID" : "ConfigID", id);
    }
    return 0;
}

static json_t *platforms(const json_t *distribution)
{
    json_t *out = json_array();
    size_t i;
    json_t *p;

    json_array_foreach(js_get(distribution, "Platforms"), i, p)
    {
        json_array_append_new(out, platform_of_service(js_str(p, "os"), js_str(p, "architecture")));
    }
    return out;
}

static char *distribution_url(const char *image)
{
    struct sw_buf url = SW_BUF_INIT;

    url_path(&url, "/distribution/", image, "/json");
    return cli_take(&url);
}

void service_prefetch_image(struct client *c, const char *image, bool with_auth)
{
    SW_CLEANUP(sw_free_ptr) char *url = distribution_url(image);
    SW_CLEANUP(sw_free_ptr) char *auth = with_auth ? auth_header(image) : NULL;

    client_prefetch_request(c,
                            &(struct prefetch_request){ .method = "GET",
                                                        .path = url,
                                                        .registry_auth = auth,
                                                        .concurrent_max = CONCURRENT_LOOKUPS_MAX });
}

bool service_resolve_image(struct cli *cli, json_t *spec, const char *auth)
{
    SW_CLEANUP(sw_free_ptr) char *image = cli_strdup(js_str(spec, IMAGE));
    SW_CLEANUP(sw_free_ptr) char *pinned = NULL;
    SW_CLEANUP(sw_free_ptr) char *url = distribution_url(image);
    struct client_stream s = {
        .method = "GET", .path = url, .upload_fd = -1, .registry_auth = auth
    };
    json_auto_t *answer = NULL;
    struct client *c = NULL;
    struct sw_err err;

    if (cli_client(cli, &c, &err) < 0 || client_call_auth(c, &s, &answer, &err) < 0)
        return false;
    cmd_warnings(answer);
    pinned = imageref_pinned(image, js_str(answer, "Descriptor.digest"));
    if (pinned != NULL)
        js_set_str(spec, IMAGE, pinned);
    if (js_len(answer, "Platforms") > 0)
        js_set(spec, "TaskTemplate.Placement.Platforms", platforms(answer));
    return true;
}

void service_warn_unresolved(const char *image)
{
    fprintf(stderr,
            "image %s could not be accessed on a registry to record\nits digest. Each node will "
            "access %s "
            "independently,\npossibly leading to different nodes running different\nversions of "
            "the image.\n\n",
            image, image);
}

char *service_auth(const json_t *spec)
{
    return auth_header(js_str(spec, IMAGE));
}

/* Such a label overrides the ports' addresses, and may ask for all addresses. */
static bool has_host_ip_label(const json_t *spec)
{
    const char *key;
    json_t *value;

    json_object_foreach(js_get(spec, "Labels"), key, value)
    {
        if (strncmp(key, SW_LABEL_HOST_IP, strlen(SW_LABEL_HOST_IP)) == 0)
            return true;
    }
    return false;
}

/* dockerd ignores host addresses. */
static int confirm_host_ip(struct cli *cli, const char *service, struct sw_err *err)
{
    json_auto_t *stored = NULL;

    if (cmd_get(cli, "/services/", service, &stored, err) < 0)
        return err->code;
    if (ports_have_host_ip(js_get(stored, "Spec")))
        return 0;
    return sw_err_set(err, SW_E_UNSUPPORTED,
                      "the ports of service %s are published on all addresses: this manager does "
                      "not support host addresses",
                      js_str(stored, "Spec.Name"));
}

/* A proxy of the socket may allow only the routes of services. @out then stays NULL. */
static int get_if_allowed(struct cli *cli, const char *path, json_t **out, struct sw_err *err)
{
    const int r = cli_get(cli, path, out, err);

    return r == SW_E_FORBIDDEN ? 0 : r;
}

/* GET /swarm has the number too, but the audit log records it because of the join tokens. */
int service_check_deploy(struct cli *cli, const json_t *info, struct sw_err *err)
{
    json_auto_t *asked = NULL;
    json_auto_t *nodes = NULL;
    struct client *c = NULL;

    if (info == NULL) {
        if (cli_client(cli, &c, err) < 0 || client_negotiate(c, err) < 0 ||
            (client_daemon_is_older(c) && get_if_allowed(cli, "/info", &asked, err) < 0))
            return err->code;
        info = asked;
    }
    if (!cmd_is_swarmd(info) || !js_bool(info, "Swarm.ControlAvailable") ||
        skew_is_over(js_get(info, "Swarm.Cluster")))
        return 0;
    return get_if_allowed(cli, "/nodes", &nodes, err) < 0 ? err->code
                                                          : skew_check_deploy(nodes, err);
}

int service_post(struct cli *cli, const char *path, const json_t *spec, const char *auth,
                 json_t **answer, struct sw_err *err)
{
    struct client_stream s = {
        .method = "POST", .path = path, .upload_fd = -1, .json = spec, .registry_auth = auth
    };
    struct client *c = NULL;

    if (cli_client(cli, &c, err) < 0 || client_call_auth(c, &s, answer, err) < 0)
        return err->code;
    if (!ports_have_host_ip(spec) || has_host_ip_label(spec))
        return 0;
    return confirm_host_ip(
        cli, *js_str(*answer, "ID") != '\0' ? js_str(*answer, "ID") : js_str(spec, "Name"), err);
}

int service_send(struct cli *cli, const char *path, const json_t *spec, const char *auth,
                 json_t **answer, struct sw_err *err)
{
    int r = service_post(cli, path, spec, auth, answer, err);

    cmd_warnings(*answer);
    return r;
}
