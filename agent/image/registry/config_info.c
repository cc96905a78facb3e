/* SPDX-License-Identifier: Apache-2.0
 * config_info.c - the registry settings as GET /info shows them.
 *
 * Source: Docker Engine API, RegistryServiceConfig. */
#include <string.h>

#include "agent/image/registry/registry.h"
#include "common/base/alloc.h"
#include "common/base/ip.h"
#include "common/base/text.h"
#include "common/io/file.h"

#define DAEMON_JSON_MAX ((size_t)1 << 20)

/* Errors in the file are reported by the operations that need it. */
static json_t *read_daemon_json(const char *dir)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = sw_asprintf("%s/daemon.json", dir);
    struct sw_err ignored;

    if (sw_file_read(path, DAEMON_JSON_MAX, &text, &ignored) != 0 ||
        sw_text_clean(&text, &ignored) < 0)
        return NULL;
    return json_loadb(sw_buf_str(&text), text.len, 0, NULL);
}

/* @value is owned. */
static void append_once(json_t *list, json_t *value)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (json_equal(json_array_get(list, i), value)) {
            json_decref(value);
            return;
        }
    }
    (void)json_array_append_new(list, value);
}

static void add_mirror(json_t *mirrors, const char *url)
{
    if (url != NULL && *url != '\0')
        append_once(mirrors, json_sprintf("%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/"));
}

static void add_insecure(json_t *subnets, json_t *indexes, const char *entry)
{
    struct sw_prefix subnet;

    if (entry == NULL)
        return;
    if (sw_prefix_parse(entry, &subnet))
        append_once(subnets, json_string(entry));
    else
        (void)json_object_set_new(indexes, entry,
                                  json_pack("{s:s, s:[], s:b, s:b}", "Name", entry, "Mirrors",
                                            "Secure", 0, "Official", 0));
}

json_t *registry_config_info(const struct registry_settings *s)
{
    json_t *daemon = read_daemon_json(s->config_dir);
    const json_t *more_mirrors = json_object_get(daemon, "registry-mirrors");
    const json_t *more_insecure = json_object_get(daemon, "insecure-registries");
    json_t *subnets = json_pack("[s]", "127.0.0.0/8");
    json_t *mirrors = json_array();
    json_t *indexes = json_object();

    for (size_t i = 0; i < s->n_mirrors; i++)
        add_mirror(mirrors, s->mirrors[i]);
    for (size_t i = 0; i < json_array_size(more_mirrors); i++)
        add_mirror(mirrors, json_string_value(json_array_get(more_mirrors, i)));
    for (size_t i = 0; i < s->n_insecure; i++)
        add_insecure(subnets, indexes, s->insecure[i]);
    for (size_t i = 0; i < json_array_size(more_insecure); i++)
        add_insecure(subnets, indexes, json_string_value(json_array_get(more_insecure, i)));
    json_decref(daemon);
    (void)json_object_set_new(indexes, "docker.io",
                              json_pack("{s:s, s:O, s:b, s:b}", "Name", "docker.io", "Mirrors",
                                        mirrors, "Secure", 1, "Official", 1));
    return json_pack("{s:[], s:[], s:o, s:o, s:o}", "AllowNondistributableArtifactsCIDRs",
                     "AllowNondistributableArtifactsHostnames", "InsecureRegistryCIDRs", subnets,
                     "IndexConfigs", indexes, "Mirrors", mirrors);
}
