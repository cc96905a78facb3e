/* SPDX-License-Identifier: Apache-2.0 */
#include "common/backup/key.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/base/bytes.h"
#include "common/base/macro.h"
#include "common/json/member.h"
#include "common/rules/recovery_key.h"

#define S3   SW_BIT(BACKUP_S3)
#define SFTP SW_BIT(BACKUP_SFTP)
#define REST SW_BIT(BACKUP_REST)
#define ANY  (SW_BIT(BACKUP_DIRECTORY) | S3 | SFTP | REST)

static const struct variable {
    const char *name;
    unsigned backends;
    const char *required; /* how users supply it; NULL if it is optional */
} variables[] = {
    { BACKUP_KEY_REPOSITORY, ANY, "it is part of the recovery key" },
    { BACKUP_KEY_PASSWORD, ANY, "it is part of the recovery key" },
    { "AWS_ACCESS_KEY_ID", S3, "S3 needs both keys in --env-file" },
    { "AWS_SECRET_ACCESS_KEY", S3, "S3 needs both keys in --env-file" },
    { "AWS_SESSION_TOKEN", S3, NULL },
    { "AWS_DEFAULT_REGION", S3, NULL },
    { BACKUP_KEY_BUCKET_LOOKUP, S3, NULL },
    { BACKUP_KEY_REST_USER, REST, NULL },
    { BACKUP_KEY_REST_PASSWORD, REST, NULL },
    { "HTTP_PROXY", S3 | REST, NULL },
    { "HTTPS_PROXY", S3 | REST, NULL },
    { "NO_PROXY", S3 | REST, NULL },
    { "RESTIC_COMPRESSION", ANY, NULL },
    { "RESTIC_PACK_SIZE", ANY, NULL },
    { BACKUP_KEY_CA_CERT, S3 | REST, NULL },
    { BACKUP_KEY_SSH_KEY, SFTP, "SFTP needs --ssh-key" },
    { BACKUP_KEY_KNOWN_HOSTS, SFTP, "SFTP needs --ssh-known-hosts" },
};

/* The first match counts. */
static const struct scheme {
    const char *prefix;
    enum backup_backend backend;
} schemes[] = {
    { "/", BACKUP_DIRECTORY },        { "s3:https://", BACKUP_S3 },
    { "s3:http://", BACKUP_S3 },      { "s3:", BACKUP_S3 },
    { "sftp://", BACKUP_SFTP },       { "sftp:", BACKUP_SFTP },
    { "rest:https://", BACKUP_REST }, { "rest:http://", BACKUP_REST },
    { "", BACKUP_UNSUPPORTED },
};

static const struct scheme *scheme_of(const json_t *key)
{
    const char *repository = sw_json_text(key, BACKUP_KEY_REPOSITORY);
    const struct scheme *s = schemes;

    while (strncmp(repository, s->prefix, strlen(s->prefix)) != 0)
        s++;
    return s;
}

enum backup_backend backup_key_backend(const json_t *key)
{
    return scheme_of(key)->backend;
}

bool backup_key_allows(enum backup_backend backend, const char *name)
{
    for (size_t i = 0; i < SW_ARRAY_LEN(variables); i++) {
        if (strcmp(variables[i].name, name) == 0)
            return (variables[i].backends & SW_BIT(backend)) != 0;
    }
    return false;
}

size_t backup_url_userinfo_len(const char *s, size_t len)
{
    const char *slash = memchr(s, '/', len);
    const size_t authority = slash != NULL ? (size_t)(slash - s) : len;
    const char *at = sw_memrchr(s, '@', authority);
    const char *colon = sw_memrchr(s, ':', authority);

    /* What follows the colon is no port, so it is a password with a slash that was not encoded. */
    if (at == NULL && colon != NULL && s[authority - 1] != ']' &&
        (colon + 1 == s + authority || colon + 1 + strspn(colon + 1, "0123456789") < s + authority))
        at = sw_memrchr(s, '@', len);
    return at != NULL ? (size_t)(at - s) + 1 : 0;
}

/* The part of the repository after the scheme and the user information. */
static const char *host_and_path(const json_t *key)
{
    const struct scheme *s = scheme_of(key);
    const char *rest = sw_json_text(key, BACKUP_KEY_REPOSITORY) + strlen(s->prefix);
    const char *at = sw_memrchr(rest, '@', strcspn(rest, ":"));

    if (s->backend == BACKUP_DIRECTORY)
        return rest;
    if (strcmp(s->prefix, "sftp:") == 0) /* the path begins after the first colon */
        return at != NULL ? at + 1 : rest;
    return rest + backup_url_userinfo_len(rest, strlen(rest));
}

bool backup_key_has_userinfo(const json_t *key)
{
    return host_and_path(key) !=
           sw_json_text(key, BACKUP_KEY_REPOSITORY) + strlen(scheme_of(key)->prefix);
}

static int check_repository(const json_t *key, struct sw_err *err)
{
    const struct scheme *s = scheme_of(key);
    const char *repository = sw_json_text(key, BACKUP_KEY_REPOSITORY);

    /* ssh would take a host or user that starts with '-' for an option. */
    if (s->backend == BACKUP_UNSUPPORTED || strchr("/:-", *host_and_path(key)) != NULL ||
        repository[strlen(s->prefix)] == '-')
        return sw_err_set(err, SW_E_INVALID,
                          "the repository must be s3:https://HOST/BUCKET, sftp:USER@HOST:PATH, "
                          "rest:https://HOST/PATH or the absolute path of a directory");
    if (strlen(repository) > 1024)
        return sw_err_set(err, SW_E_INVALID, "the repository is longer than 1024 bytes");
    return 0;
}

static bool needs_double_quotes(const char *value)
{
    return strpbrk(value, "'\\") != NULL;
}

static int check_value(const char *name, const json_t *value, struct sw_err *err)
{
    const char *s = json_string_value(value);

    if (s == NULL || json_string_length(value) > BACKUP_KEY_VALUE_MAX)
        return sw_err_set(err, SW_E_INVALID, "%s must be a string of at most %d bytes", name,
                          BACKUP_KEY_VALUE_MAX);
    for (size_t i = 0; i < json_string_length(value); i++) {
        if ((unsigned char)s[i] < ' ')
            return sw_err_set(err, SW_E_INVALID, "%s contains a control character", name);
    }
    /* Shells and env files have no common way to quote this combination. */
    if (needs_double_quotes(s) && strchr(s, '`') != NULL)
        return sw_err_set(err, SW_E_INVALID, "%s cannot contain ` together with ' or \\", name);
    return 0;
}

static int check_bucket_lookup(const char *style, struct sw_err *err)
{
    if (*style != '\0' && strcmp(style, "auto") != 0 && strcmp(style, "dns") != 0 &&
        strcmp(style, "path") != 0)
        return sw_err_set(err, SW_E_INVALID, BACKUP_KEY_BUCKET_LOOKUP " must be auto, dns or path");
    return 0;
}

int backup_key_check(const json_t *key, struct sw_err *err)
{
    enum backup_backend backend = backup_key_backend(key);
    const json_t *value;
    const char *name;

    if (check_repository(key, err) < 0)
        return err->code;
    json_object_foreach((json_t *)(uintptr_t)key, name, value)
    {
        if (!backup_key_allows(backend, name))
            return sw_err_set(err, SW_E_INVALID,
                              "%.64s is not supported for this kind of repository", name);
        if (check_value(name, value, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(variables); i++) {
        const struct variable *v = &variables[i];

        if (v->required != NULL && (v->backends & SW_BIT(backend)) &&
            *sw_json_text(key, v->name) == '\0')
            return sw_err_set(err, SW_E_INVALID, "%s is missing: %s", v->name, v->required);
    }
    return check_bucket_lookup(sw_json_text(key, BACKUP_KEY_BUCKET_LOOKUP), err);
}

char *backup_key_location(const json_t *key)
{
    return sw_asprintf("%s%s", scheme_of(key)->prefix, host_and_path(key));
}

static void format_variable(const char *name, const char *value, struct sw_buf *out)
{
    if (!needs_double_quotes(value)) {
        sw_buf_printf(out, "export %s='%s'\n", name, value);
        return;
    }
    sw_buf_printf(out, "export %s=\"", name);
    for (; *value != '\0'; value++) {
        if (strchr("\"\\$", *value) != NULL)
            sw_buf_putc(out, '\\');
        sw_buf_putc(out, *value);
    }
    sw_buf_puts(out, "\"\n");
}

void backup_key_format(const json_t *key, struct sw_buf *out)
{
    sw_buf_puts(out,
                SW_RECOVERY_KEY_HEADING " It gives access to all data and secrets "
                                        "in the backups.\n"
                                        "# Use it with: swarm snapshot restore --key-file FILE\n");
    for (size_t i = 0; i < SW_ARRAY_LEN(variables); i++) {
        const char *value = sw_json_text(key, variables[i].name);

        if (*value != '\0')
            format_variable(variables[i].name, value, out);
    }
}
