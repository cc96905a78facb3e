/* SPDX-License-Identifier: Apache-2.0
 * logins.c - registry credentials in config.json and in credential helpers. */
#include "cli/client/logins.h"

#include <stdio.h>
#include <string.h>

#include "cli/base/base64.h"
#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/client/process.h"
#include "cli/render/gojson.h"
#include "common/base/macro.h"

#define TOKEN_USER        "<token>" /* user name that marks a helper's secret as an identity token */
#define NOT_FOUND_MESSAGE "credentials not found in native keychain"

char *logins_server(const char *address)
{
    static const char *const hub[] = { "", "docker.io", "index.docker.io", "registry-1.docker.io" };
    const char *scheme = strstr(address, "://");
    const char *start = scheme != NULL ? scheme + 3 : address;
    SW_CLEANUP(sw_free_ptr) char *host = cli_strndup(start, strcspn(start, "/"));

    for (size_t i = 0; i < SW_ARRAY_LEN(hub); i++) {
        if (strcmp(host, hub[i]) == 0)
            return cli_strdup(LOGINS_HUB);
    }
    return sw_steal(host);
}

/* Returns the key for @server in @map (borrowed), or NULL. Keys are normalized for the comparison,
 * because older clients included the scheme and path. */
static const char *key_of(json_t *map, const char *server)
{
    const char *key;
    json_t *each;

    if (json_object_get(map, server) != NULL)
        return server;
    json_object_foreach(map, key, each)
    {
        SW_CLEANUP(sw_free_ptr) char *normalized = logins_server(key);

        if (strcmp(normalized, server) == 0 &&
            !text_prefix(key, LOGINS_HUB)) /* keys under it hold Docker Hub's web tokens */
            return key;
    }
    return NULL;
}

static json_t *login_new(const char *server, const char *user, const char *password,
                         const char *token)
{
    json_t *login = json_object();

    js_set_str(login, "username", user);
    js_set_str(login, "password", password);
    js_set_str(login, "serveraddress", server);
    if (*token != '\0')
        js_set_str(login, "identitytoken", token);
    return login;
}

/* ---- helpers --------------------------------------------------------------------------------- */

/* Returns the name of the credential helper for @server, or "" if config.json holds the login. */
static const char *helper_of(const json_t *config, const char *server)
{
    json_t *helpers = js_get(config, "credHelpers");
    const char *own = json_string_value(json_object_get(helpers, key_of(helpers, server)));

    return own != NULL ? own : js_str(config, "credsStore");
}

/* Runs "docker-credential-HELPER VERB". @answer may be NULL; otherwise it receives the parsed
 * output, and is left unchanged if the helper has no credentials. */
static int helper_run(const char *helper, const char *verb, const char *input, json_t **answer,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *program = cli_printf("docker-credential-%s", helper);
    const char *argv[] = { program, verb, NULL };
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    int r = process_ask(argv, NULL, input, &output, err);
    const char *text = sw_buf_str(&output);

    if (r < 0)
        return r;
    if (r == PROCESS_ABSENT)
        return sw_err_set(err, SW_E_INVALID,
                          "%s is configured in config.json but not found in $PATH", program);
    if (r > 0 && text_prefix(text, NOT_FOUND_MESSAGE) && strcmp(verb, "store") != 0)
        return 0;
    if (r > 0)
        return sw_err_set(err, SW_E_INVALID, "%s %s: exit status %d: %.*s", program, verb, r,
                          (int)strcspn(text, "\n"), text);
    if (answer == NULL)
        return 0;
    *answer = json_loads(text, 0, NULL);
    return *answer != NULL ? 0
                           : sw_err_set(err, SW_E_INVALID, "%s %s: the output is not valid JSON",
                                        program, verb);
}

static json_t *helper_read(const char *helper, const char *verb, const char *input)
{
    json_t *answer = NULL;
    struct sw_err why;

    if (helper_run(helper, verb, input, &answer, &why) < 0)
        fprintf(stderr, "WARNING: error getting credentials: %s\n", why.msg);
    return answer;
}

static json_t *helper_get(const char *helper, const char *server)
{
    json_auto_t *answer = helper_read(helper, "get", server);
    const char *user = js_str(answer, "Username");
    const char *secret = js_str(answer, "Secret");

    if (*secret == '\0')
        return NULL;
    return strcmp(user, TOKEN_USER) == 0 ? login_new(server, "", "", secret)
                                         : login_new(server, user, secret, "");
}

static int helper_store(const char *helper, const json_t *login, struct sw_err *err)
{
    const char *token = js_str(login, "identitytoken");
    json_auto_t *o = json_object();
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    js_set_str(o, "ServerURL", js_str(login, "serveraddress"));
    js_set_str(o, "Username", *token != '\0' ? TOKEN_USER : js_str(login, "username"));
    js_set_str(o, "Secret", *token != '\0' ? token : js_str(login, "password"));
    gojson_compact(&text, o, false);
    return helper_run(helper, "store", sw_buf_str(&text), NULL, err);
}

/* ---- reading --------------------------------------------------------------------------------- */

static json_t *file_get(json_t *auths, const char *server)
{
    const json_t *entry = json_object_get(auths, key_of(auths, server));
    const char *token = js_str(entry, "identitytoken");
    SW_CLEANUP(sw_buf_fini) struct sw_buf pair = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *user = NULL;
    const char *password;

    if (*js_str(entry, "auth") == '\0') /* a manually edited entry */
        sw_buf_printf(&pair, "%s:%s", js_str(entry, "username"), js_str(entry, "password"));
    else if (!base64_decode(js_str(entry, "auth"), &pair))
        return NULL;
    password = text_cut(sw_buf_str(&pair), ':', &user);
    if (*token == '\0' && (password == NULL || *user == '\0'))
        return NULL;
    return login_new(server, user, password != NULL ? password : "", token);
}

static json_t *get(const json_t *config, const char *server)
{
    const char *helper = helper_of(config, server);
    json_t *login = *helper != '\0' ? helper_get(helper, server) : NULL;

    return login != NULL ? login : file_get(js_get(config, "auths"), server);
}

json_t *logins_get(const char *server)
{
    json_auto_t *config = config_load();

    return get(config, server);
}

json_t *logins_all(void)
{
    json_auto_t *config = config_load();
    const char *store = js_str(config, "credsStore");
    json_auto_t *servers = *store != '\0' ? helper_read(store, "list", "") : NULL;
    json_t *const lists[] = { servers, js_get(config, "auths"), js_get(config, "credHelpers") };
    json_t *all = json_object();
    const char *server;
    json_t *each;

    for (size_t i = 0; i < SW_ARRAY_LEN(lists); i++) {
        json_object_foreach(lists[i], server, each)
        {
            json_t *login = json_object_get(all, server) == NULL ? get(config, server) : NULL;

            if (login != NULL)
                json_object_set_new(all, server, login);
        }
    }
    return all;
}

/* ---- writing --------------------------------------------------------------------------------- */

int logins_store(const json_t *login, struct sw_err *err)
{
    const char *server = js_str(login, "serveraddress");
    json_auto_t *config = config_edit(err);
    json_auto_t *entry = json_object();
    const char *helper = helper_of(config, server);

    if (config == NULL || (*helper != '\0' && helper_store(helper, login, err) < 0))
        return err->code;
    if (*helper == '\0') {
        SW_CLEANUP(sw_free_ptr)
        char *pair = cli_printf("%s:%s", js_str(login, "username"), js_str(login, "password"));
        SW_CLEANUP(sw_free_ptr) char *coded = base64_encode(pair, strlen(pair), false);

        js_set_str(entry, "auth", coded);
        if (*js_str(login, "identitytoken") != '\0')
            js_set_str(entry, "identitytoken", js_str(login, "identitytoken"));
    }
    json_object_set(js_obj(config, "auths"), server, entry);
    if (config_save(config, err) < 0)
        return err->code;
    return *helper == '\0' ? LOGINS_PLAIN : 0;
}

int logins_erase(const char *server, struct sw_err *err)
{
    json_auto_t *config = config_edit(err);
    json_t *auths = js_get(config, "auths");
    const char *helper = helper_of(config, server);
    const char *key = key_of(auths, server);

    if (config == NULL || (*helper != '\0' && helper_run(helper, "erase", server, NULL, err) < 0))
        return err->code;
    if (key == NULL)
        return 0;
    for (; key != NULL; key = key_of(auths, server))
        json_object_del(auths, key);
    return config_save(config, err);
}
