/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper_setup.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/json/member.h"

static json_t *list_of(const char *const *v, size_t n)
{
    json_t *list = json_array();

    for (size_t i = 0; i < n; i++)
        (void)json_array_append_new(list, json_string(v[i]));
    return list;
}

/* A service keeps its login when an update or a rollback changes the registry of its image. */
static bool is_for_other_registry(const json_t *auth, const char *host)
{
    const char *server = docker_json_str(auth, "serveraddress");
    char own[IMAGE_NAME_MAX + 1], wanted[IMAGE_NAME_MAX + 1];

    if (server == NULL || *server == '\0')
        return false;
    setup_host(server, own);
    setup_host(host, wanted);
    return strcasecmp(own, wanted) != 0;
}

/* Go matches JSON keys in any case. docker-py relies on that for what a credential store
 * returns. */
static json_t *credentials_of(const json_t *auth, const char *host)
{
    if (is_for_other_registry(auth, host))
        return json_object();
    return json_pack("{s:s*, s:s*, s:s*, s:s*}", "username", docker_json_str(auth, "username"),
                     "password", docker_json_str(auth, "password"), "identitytoken",
                     docker_json_str(auth, "identitytoken"), "registrytoken",
                     docker_json_str(auth, "registrytoken"));
}

json_t *setup_json(const struct registry_settings *s, const char *host, json_t *auth)
{
    json_t *setup = json_pack("{s:s, s:s, s:o, s:o, s:o, s:I}", "registry", host, "config",
                              s->config_dir, "mirrors", list_of(s->mirrors, s->n_mirrors),
                              "insecure", list_of(s->insecure, s->n_insecure), "auth",
                              credentials_of(auth, host), "timeout_ms", (json_int_t)s->timeout_ms);

    if (s->plugins)
        (void)json_object_set_new(setup, "plugins", json_true());
    json_decref(auth);
    return setup;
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

json_t *setup_auth(const char *text)
{
    SW_CLEANUP(sw_free_ptr) uint8_t *json = NULL;
    struct sw_err ignored;
    size_t len = 0;
    json_t *auth;

    if (text == NULL || sw_base64_decode(text, &json, &len, &ignored) < 0 || json == NULL)
        return NULL;
    auth = json_loadb((const char *)json, len, JSON_DISABLE_EOF_CHECK, NULL);
    explicit_bzero(json, len);
    if (json_is_object(auth))
        return auth;
    json_decref(auth);
    return NULL;
}

char *registry_auth_of(const char *config, const char *reference)
{
    char host[IMAGE_NAME_MAX + 1];
    struct image_ref ref;
    struct sw_err ignored;
    json_t *all, *login;
    const char *server;
    char *out = NULL;

    if (image_ref_parse(&ref, reference, &ignored) < 0)
        return NULL;
    all = setup_auth(config);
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
