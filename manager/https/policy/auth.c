/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/auth.h"

#include <stdio.h>
#include <string.h>

#include "common/base/base64.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/rules/label.h"
#include "proto/pb.h"

#define LINE_MAX_BYTES 1024

/* Taken literally, a hash from htpasswd would itself become the password. */
static bool is_hash(const char *password)
{
    static const char *const prefixes[] = { "$apr1$", "$2a$", "$2b$", "$2y$",
                                            "$1$",    "$5$",  "$6$",  "{SHA}" };

    if (strncmp(password, "$$", 2) == 0) /* as escaped in a stack file */
        password++;
    for (size_t i = 0; i < SW_ARRAY_LEN(prefixes); i++) {
        if (strncmp(password, prefixes[i], strlen(prefixes[i])) == 0)
            return true;
    }
    return false;
}

static const char *check_line(const char *line)
{
    const char *colon = strchr(line, ':');

    if (colon == NULL || colon == line || colon[1] == '\0')
        return "expected user:password";
    if (strlen(line) > LINE_MAX_BYTES)
        return "it is longer than 1024 bytes";
    if (!sw_text_is_utf8(line))
        return SW_TEXT_NOT_UTF8;
    return is_hash(colon + 1) ? "it has a password hash, but must have the password itself" : NULL;
}

static void add_digest(Swarm__V1__HttpsRoute *route, const char *line)
{
    char encoded[SW_BASE64_SIZE(LINE_MAX_BYTES)];
    uint8_t *digest = sw_malloc(SW_SHA256_BYTES);
    struct sw_sha256 sha;

    sw_base64_format((const uint8_t *)line, strlen(line), encoded);
    sw_sha256_init(&sha);
    sw_sha256_add(&sha, route->auth_salt, strlen(route->auth_salt));
    sw_sha256_add(&sha, encoded, strlen(encoded));
    sw_sha256_final(&sha, digest);
    route->auth_digests =
        sw_realloc(route->auth_digests, (route->n_auth_digests + 1) * sizeof(*route->auth_digests));
    route->auth_digests[route->n_auth_digests++] = (ProtobufCBinaryData){ SW_SHA256_BYTES, digest };
}

/* "echo" of cmd.exe keeps the quotes around its argument. */
static char *unquote(char *line)
{
    size_t n = strlen(line);

    if (n < 2 || (line[0] != '"' && line[0] != '\'') || line[n - 1] != line[0])
        return line;
    line[n - 1] = '\0';
    return line + 1;
}

int route_auth_parse(const uint8_t *data, size_t len, Swarm__V1__HttpsRoute *route,
                     struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    size_t users = 0;
    char *rest;

    sw_buf_add(&text, data, len);
    if (sw_text_clean(&text, err) < 0)
        return err->code;
    rest = (char *)text.data;
    for (size_t number = 1; rest != NULL; number++) {
        const char *line = unquote(sw_text_trim(strsep(&rest, "\n")));
        const char *why = check_line(line);

        if (line[0] == '\0' || line[0] == '#')
            continue;
        if (why != NULL)
            return sw_err_set(err, SW_E_INVALID, "line %zu: %s", number, why);
        if (++users > ROUTE_AUTH_USERS_MAX)
            return sw_err_set(err, SW_E_INVALID, "it has more than %d users", ROUTE_AUTH_USERS_MAX);
        if (route != NULL)
            add_digest(route, line);
    }
    return users > 0 ? 0 : sw_err_set(err, SW_E_INVALID, "it has no line user:password");
}

/* The secret's id is random and the same for every leader. */
static void set_salt(Swarm__V1__HttpsRoute *route, const Swarm__V1__Secret *secret)
{
    char salt[2 * SW_ID_BYTES + 1];

    for (size_t i = 0; i < SW_ID_BYTES; i++)
        (void)snprintf(salt + 2 * i, 3, "%02x", secret->meta->id.data[i]);
    pb_set_string(&route->auth_salt, salt);
}

const struct view_object *route_auth_secret(const struct view *v,
                                            const Swarm__V1__ServiceSpec *spec, const char *name)
{
    const char *stack = view_label(spec->annotations, SW_LABEL_STACK);
    SW_CLEANUP(sw_free_ptr) char *scoped = stack != NULL ? sw_asprintf("%s_%s", stack, name) : NULL;
    const struct view_object *o = scoped != NULL ? view_by_name(v, VIEW_SECRET, scoped) : NULL;

    return o != NULL ? o : view_by_name(v, VIEW_SECRET, name);
}

int route_auth_read(const struct view *v, const Swarm__V1__ServiceSpec *spec, const char *name,
                    Swarm__V1__HttpsRoute *route, struct sw_err *err)
{
    const struct view_object *o = route_auth_secret(v, spec, name);
    const Swarm__V1__Secret *secret;

    if (o == NULL)
        return sw_err_set(
            err, SW_E_NOT_FOUND,
            "the secret %s does not exist: create it with lines of the form user:password", name);
    secret = o->msg;
    if (route != NULL)
        set_salt(route, secret);
    if (route_auth_parse(secret->spec->data.data, secret->spec->data.len, route, err) < 0)
        return sw_err_wrap(err, "secret %s", secret->spec->annotations->name);
    return 0;
}
