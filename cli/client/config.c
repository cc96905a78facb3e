/* SPDX-License-Identifier: Apache-2.0
 * config.c - the client's configuration file, ~/.docker/config.json. */
#include "cli/client/config.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/render/gojson.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/base/text.h"
#include "common/io/file.h"

#define CONFIG_MAX  (4u << 20)
#define OWN_CONTEXT "swarm-context"

/* Returns NULL if the file cannot be opened or parsed. */
static json_t *load_file(const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    FILE *f = fopen(path, "re");
    json_error_t why = { .text = "" };
    json_t *config = NULL;
    struct sw_err err;
    char part[4096];
    size_t n;

    if (f == NULL)
        return NULL;
    while ((n = fread(part, 1, sizeof(part), f)) > 0)
        sw_buf_add(&text, part, n);
    (void)fclose(f);
    if (sw_text_clean(&text, &err) < 0)
        (void)snprintf(why.text, sizeof(why.text), "%.100s", err.msg);
    else
        config = json_loadb(sw_buf_str(&text), text.len, 0, &why);
    if (config == NULL)
        fprintf(stderr, "WARNING: no credentials are sent: %s:%d: %s\n", path, SW_MAX(why.line, 1),
                why.text);
    if (text.len > 0)
        sw_explicit_bzero(text.data, text.len);
    return config;
}

char *config_path(const char *name)
{
    const char *dir = getenv("DOCKER_CONFIG");
    const char *home = getenv("HOME");

    if (dir != NULL && *dir != '\0')
        return cli_printf("%s/%s", dir, name);
    return cli_printf("%s/.docker/%s", home != NULL ? home : "", name);
}

json_t *config_load(void)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path("config.json");

    return load_file(path);
}

json_t *config_edit(struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path("config.json");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_error_t why = { .text = "" };
    json_t *config;
    int r = sw_file_read(path, CONFIG_MAX, &text, err);

    if (r == SW_FILE_ABSENT || (r == 0 && text.len == 0))
        return json_object();
    if (r < 0 || sw_text_clean(&text, err) < 0)
        return NULL;
    config = json_loadb(sw_buf_str(&text), text.len, 0, &why);
    sw_explicit_bzero(text.data, text.len); /* the file may contain passwords */
    if (config == NULL)
        (void)sw_err_set(err, SW_E_INVALID, "%s:%d: %s", path, SW_MAX(why.line, 1), why.text);
    if (json_is_array(config)) {
        json_decref(sw_steal(config));
        (void)sw_err_set(err, SW_E_INVALID, "%s:1: not a JSON object", path);
    }
    return config;
}

char *config_string(const char *key)
{
    struct sw_err ignored;
    json_auto_t *config = config_edit(&ignored);

    return cli_strdup(js_str(config, key));
}

char *config_context(void)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path(OWN_CONTEXT);
    SW_CLEANUP(sw_buf_fini) struct sw_buf name = SW_BUF_INIT;
    struct sw_err ignored;

    if (sw_file_read(path, CONFIG_MAX, &name, &ignored) != 0)
        return config_string("currentContext");
    return cli_strndup(sw_buf_str(&name), strcspn(sw_buf_str(&name), "\r\n"));
}

bool config_has_own_context(void)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path(OWN_CONTEXT);

    return access(path, F_OK) == 0;
}

static int set_shared_context(const char *name, struct sw_err *err)
{
    json_auto_t *config = config_edit(err);

    if (config == NULL)
        return err->code;
    if (strcmp(js_str(config, "currentContext"), name) == 0)
        return 0;
    if (js_get(config, "auths") == NULL)
        js_set(config, "auths", json_object());
    if (*name != '\0')
        js_set_str(config, "currentContext", name);
    else
        js_del(config, "currentContext");
    return config_save(config, err);
}

int config_set_context(const char *name, bool own, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path(OWN_CONTEXT);

    if (own)
        return sw_file_write(path, name, strlen(name), 0600, err);
    if (set_shared_context(name, err) < 0)
        return err->code;
    if (config_has_own_context() && unlink(path) < 0)
        return sw_err_errno(err, errno, "remove %s", path);
    return 0;
}

int config_deselect_context(const char *name, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *shared = config_string("currentContext");
    SW_CLEANUP(sw_free_ptr) char *ours = config_context();

    if (strcmp(shared, name) == 0 && set_shared_context("", err) < 0)
        return err->code;
    return strcmp(ours, name) == 0 ? config_set_context("", config_has_own_context(), err) : 0;
}

int config_save(const json_t *config, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = config_path("config.json");
    SW_CLEANUP(sw_buf_fini) struct sw_buf raw = SW_BUF_INIT;
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char real[PATH_MAX]; /* if config.json is a symbolic link, replace its target */
    int r;

    gojson_compact(&raw, config, false);
    gojson_indent(&text, sw_buf_str(&raw), raw.len, "", "\t");
    r = sw_dir_make_for(path, 0700, err);
    if (r == 0)
        r = sw_file_write(realpath(path, real) != NULL ? real : path, text.data, text.len, 0600,
                          err);
    sw_explicit_bzero(raw.data, raw.len);
    sw_explicit_bzero(text.data, text.len);
    return r;
}

static bool has_name(const struct strv *env, const char *name)
{
    size_t n = strlen(name);

    for (size_t i = 0; i < env->n; i++) {
        if (strncmp(env->v[i], name, n) == 0 && (env->v[i][n] == '=' || env->v[i][n] == '\0'))
            return true;
    }
    return false;
}

void config_proxies(const json_t *config, const char *host, struct strv *env)
{
    static const char *const known[][2] = { { "HTTP_PROXY", "httpProxy" },
                                            { "HTTPS_PROXY", "httpsProxy" },
                                            { "NO_PROXY", "noProxy" },
                                            { "FTP_PROXY", "ftpProxy" },
                                            { "ALL_PROXY", "allProxy" } };
    const json_t *proxies = js_get(config, "proxies");
    const json_t *mine = json_object_get(proxies, host);

    if (mine == NULL)
        mine = json_object_get(proxies, "default");
    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        SW_CLEANUP(sw_free_ptr) char *lower = text_lower(known[i][0]);
        const char *value = js_str(mine, known[i][1]);

        if (*value != '\0' && !has_name(env, known[i][0]))
            strv_take(env, cli_printf("%s=%s", known[i][0], value));
        if (*value != '\0' && !has_name(env, lower))
            strv_take(env, cli_printf("%s=%s", lower, value));
    }
}
