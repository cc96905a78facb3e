/* SPDX-License-Identifier: Apache-2.0
 * container_socket.c - --use-api-socket, and uploading a single file to a container. */
#include "cli/cmd/container/container_socket.h"

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/cmd/common.h"
#include "cli/cmd/pack.h"
#include "cli/render/gojson.h"
#include "common/tar/tar.h"

#define FOLDER "/run/secrets/docker"

int socket_prepare(const struct cli *cli, json_t *body, json_t **auths, struct sw_err *err)
{
    json_auto_t *config = config_load();
    const json_t *text;
    size_t i;

    if (!text_prefix(cli->host, "unix://"))
        return sw_err_set(err, SW_E_INVALID,
                          "flag --use-api-socket can only be used with unix sockets: docker "
                          "endpoint %s incompatible",
                          cli->host);
    json_array_append_new(js_arr(body, "HostConfig.Mounts"),
                          json_pack("{s:s,s:s,s:s}", "Type", "bind", "Source", cli->host + 7,
                                    "Target", "/var/run/docker.sock"));
    json_array_foreach(js_get(body, "Env"), i, text)
    {
        if (text_prefix(json_string_value(text), "DOCKER_CONFIG="))
            return 0;
    }
    if (js_len(config, "auths") == 0)
        return 0;
    js_append_str(js_arr(body, "Env"), "DOCKER_CONFIG=" FOLDER);
    *auths = json_incref(js_get(config, "auths"));
    return 0;
}

int container_put_file(struct client *c, const char *id, const struct tar_entry *e,
                       const void *content, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path = cli_printf("/containers/%s/archive?path=%%2F&allowReadOnlyRootfs=1", id);
    SW_CLEANUP(sw_buf_fini) struct sw_buf archive = SW_BUF_INIT;
    struct client_stream s = { .method = "PUT",
                               .path = path,
                               .upload_fd = -1,
                               .on_upload = cmd_upload_buffer,
                               .content_type = "application/x-tar",
                               .arg = &archive };

    pack_put(&archive, e, content);
    tar_put_end(&archive);
    return client_stream(c, &s, err);
}

int socket_put_credentials(struct client *c, const char *id, const json_t *auths,
                           struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *name = cli_strdup(&FOLDER "/config.json"[1]);
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *config = json_pack("{s:O}", "auths", auths);
    struct tar_entry e = { .type = TAR_FILE, .path = name, .mode = 0600 };

    gojson_compact(&text, config, false);
    e.size = text.len;
    return container_put_file(c, id, &e, text.data, err) < 0
               ? sw_err_wrap(err, "injecting docker config.json into container failed")
               : 0;
}
