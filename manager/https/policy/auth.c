/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/https/policy/auth.h"

#include <stdio.h>
#include <string.h>

#include "common/base/array.h"
#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/base/text.h"
#include "common/crypto/secret.h"
#include "common/rules/https/password_hash.h"
#include "common/rules/label.h"
#include "proto/pb.h"

#define LINE_MAX_BYTES 1024

/* Return: the length of the blank or quote at @s, which is valid UTF-8; or 0. Word processors and web
 * pages also use guillemets, the acute accent, and the punctuation from U+2000 to U+203F. */
static size_t wrapping_len(const char *s)
{
    if (*s != '\0' && strchr(" \t\r\"'`", *s) != NULL)
        return 1;
    if (*s == '\xc2' && strchr("\xa0\xab\xbb\xb4", s[1]) != NULL)
        return 2;
    return strncmp(s, "\xe2\x80", 2) == 0 || strncmp(s, "\ufeff", 3) == 0 ? 3 : 0;
}

/* A hash is often copied with the quotes or the escapes of a shell or a stack file.
 * Return: @password without the escapes, and with a space for each quote or blank; for sw_free(). */
static char *unwrap(const char *password)
{
    char *out = sw_strdup(password);
    size_t len = 0;

    for (const char *c = password; *c != '\0'; c += SW_MAX(wrapping_len(c), (size_t)1)) {
        if (wrapping_len(c) > 0)
            out[len++] = ' ';
        else if ((*c != '$' && *c != '\\') || c[1] != '$')
            out[len++] = *c;
    }
    out[len] = '\0';
    return out;
}

static const char *check_line(const char *line)
{
    const char *colon = strchr(line, ':');

    if (colon == NULL || colon == line || colon[1] == '\0')
        return "expected user:password";
    if (strlen(line) > LINE_MAX_BYTES)
        return "it is longer than 1024 bytes";
    return sw_text_is_utf8(line) ? NULL : SW_TEXT_NOT_UTF8;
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
    sw_array_grow(route->auth_digests, route->n_auth_digests, 1);
    route->auth_digests[route->n_auth_digests++] = (ProtobufCBinaryData){ SW_SHA256_BYTES, digest };
}

static void add_hash(Swarm__V1__HttpsRoute *route, const char *user, const char *hash)
{
    Swarm__V1__HttpsPasswordHash *h = pb_new(&swarm__v1__https_password_hash__descriptor);

    pb_set_string(&h->user, user);
    pb_set_string(&h->hash, hash);
    pb_add(&route->n_auth_hashes, &route->auth_hashes, h);
}

/* Other users are checked against a locked copy of the first hash, which takes as long. */
static void add_hash_of_others(Swarm__V1__HttpsRoute *route)
{
    const char *first = route->auth_hashes[0]->hash;
    SW_CLEANUP(sw_free_ptr)
    char *locked =
        sw_asprintf("%c%s", SW_PASSWORD_HASH_LOCK, first + (first[0] == SW_PASSWORD_HASH_LOCK));

    add_hash(route, "", locked);
}

/* True if @user comes from a line of YAML or TOML, or from a label of Traefik. */
static bool has_pasted_syntax(const char *user)
{
    return strchr(user, '"') != NULL || wrapping_len(user) > 0 || strncmp(user, "- ", 2) == 0 ||
           strcasestr(user, "users=") != NULL;
}

/* @hashed is the set of the users with a hash so far, which borrows from @line. @route may be NULL. */
static int add_user(Swarm__V1__HttpsRoute *route, char *line, struct sw_map *hashed,
                    struct sw_err *err)
{
    const char *why = check_line(line);
    SW_CLEANUP(sw_free_ptr) char *value = NULL;
    char *hash;

    if (why != NULL)
        return sw_err_set(err, SW_E_INVALID, "%s", why);
    value = unwrap(strchr(line, ':') + 1);
    hash = sw_text_trim(value);
    if (!sw_password_is_hash(hash)) {
        /* Taken literally, a hash would itself become the password. */
        if (sw_password_contains_hash(hash))
            return sw_err_set(err, SW_E_INVALID,
                              "there is other text before the hash: write only user:hash, with one "
                              "user on each line");
        if (route != NULL)
            add_digest(route, line);
        return 0;
    }
    hash[strcspn(hash, ": ")] = '\0'; /* nginx allows a comment after it */
    line[strcspn(line, ":")] = '\0';
    if (has_pasted_syntax(line))
        return sw_err_set(err, SW_E_INVALID,
                          "the name has a part of a list or a label: write only user:hash, with "
                          "one user on each line");
    if (sw_password_hash_check(hash, err) < 0)
        return err->code;
    if (strlen(line) > SW_PASSWORD_USER_MAX)
        return sw_err_set(err, SW_E_INVALID, "the name is longer than %d bytes",
                          SW_PASSWORD_USER_MAX);
    /* Apache would take the first hash and Traefik the last. */
    if (sw_strmap_get(hashed, line) != NULL)
        return sw_err_set(err, SW_E_INVALID, "the user has a hash on an earlier line too");
    sw_strmap_set(hashed, line, line);
    if (route != NULL)
        add_hash(route, line, hash);
    return 0;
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
    SW_CLEANUP(sw_map_fini) struct sw_map hashed = { 0 };
    size_t users = 0;
    char *rest;

    sw_buf_add(&text, data, len);
    if (sw_text_clean_stored(&text, err) < 0)
        return err->code;
    rest = (char *)text.data;
    for (size_t number = 1; rest != NULL; number++) {
        char *line = unquote(sw_text_trim_stored(strsep(&rest, "\n")));

        if (line[0] == '\0' || line[0] == '#')
            continue;
        if (add_user(route, line, &hashed, err) < 0)
            return sw_err_wrap(err, "line %zu", number);
        if (++users > ROUTE_AUTH_USERS_MAX)
            return sw_err_set(err, SW_E_INVALID, "it has more than %d users", ROUTE_AUTH_USERS_MAX);
    }
    if (route != NULL && route->n_auth_hashes > 0)
        add_hash_of_others(route);
    return users > 0 ? 0 : sw_err_set(err, SW_E_INVALID, "it has no line user:password");
}

/* The secret's id is random and the same for every leader. */
static void set_salt(Swarm__V1__HttpsRoute *route, const Swarm__V1__Secret *secret)
{
    char salt[2 * SW_ID_BYTES + 1];

    sw_hex(secret->meta->id.data, SW_ID_BYTES, salt);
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
    int r;

    if (o == NULL)
        return sw_err_set(
            err, SW_E_NOT_FOUND,
            "the secret %s does not exist: create it with lines of the form user:password", name);
    secret = o->msg;
    if (route != NULL)
        set_salt(route, secret);
    r = route_auth_parse(secret->spec->data.data, secret->spec->data.len, route, err);
    return r < 0 ? sw_err_wrap(err, "secret %s", secret->spec->annotations->name) : r;
}
