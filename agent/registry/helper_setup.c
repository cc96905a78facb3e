/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/registry/helper_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"

static json_t *list_of(const char *const *v, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, json_string(v[i]));
    return list;
}

json_t *setup_json(const struct registry_settings *s, const char *host, json_t *auth)
{
    return json_pack("{s:s, s:s, s:o, s:o, s:o*}", "registry", host, "config", s->config_dir,
                     "mirrors", list_of(s->mirrors, s->n_mirrors), "insecure",
                     list_of(s->insecure, s->n_insecure), "auth", auth);
}

void setup_host(const char *server, char out[IMAGE_NAME_MAX + 1])
{
    const char *scheme = strstr(server, "://");
    const char *host = scheme != NULL ? scheme + 3 : server;

    (void)snprintf(out, IMAGE_NAME_MAX + 1, "%.*s", (int)strcspn(host, "/"), host);
    if (out[0] == '\0' || strcmp(out, "index.docker.io") == 0 ||
        strcmp(out, "registry-1.docker.io") == 0)
        (void)snprintf(out, IMAGE_NAME_MAX + 1, "docker.io");
}

/* Clients without credentials send "{}". */
int setup_auth(const char *text, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *json = NULL;
    size_t len = 0;
    int r;

    if (text == NULL || *text == '\0')
        return 0;
    r = sw_base64_decode(text, &json, &len, err);
    if (r == 0)
        *out = json_loadb((const char *)json, len, 0, NULL);
    if (json != NULL)
        explicit_bzero(json, len);
    if (r == 0 && json_is_object(*out))
        return 0;
    json_decref(*out);
    *out = NULL;
    return sw_err_set(err, SW_E_INVALID, "invalid X-Registry-Auth header");
}

char *registry_auth_of(const char *config, const char *reference)
{
    char host[IMAGE_NAME_MAX + 1];
    struct image_ref ref;
    struct sw_err ignored;
    json_t *all = NULL, *login;
    const char *server;
    char *out = NULL;

    if (image_ref_parse(&ref, reference, &ignored) < 0 || setup_auth(config, &all, &ignored) < 0)
        return NULL;
    json_object_foreach(all, server, login)
    {
        char *text;

        setup_host(server, host);
        if (out != NULL || strlen(host) != strcspn(ref.name, "/") ||
            strncmp(host, ref.name, strlen(host)) != 0)
            continue;
        text = json_dumps(login, JSON_COMPACT);
        if (text == NULL)
            continue;
        out = sw_base64_encode((const uint8_t *)text, strlen(text));
        explicit_bzero(text, strlen(text));
        free(text); /* jansson's */
    }
    json_decref(all);
    return out;
}
