/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/storage/backup/helper/diagnostics.h"

#include <errno.h>
#include <string.h>

#include "common/backup/key.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/map.h"
#include "common/base/text.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"

#define FATAL    "Fatal: "
#define RETRYING " returned error, retrying after"
/* Object stores fail single requests all the time. The fourth failure comes after 2 to 7 seconds. */
#define FAILURES_MIN 4

#define ANY_OF(...) ((const char *const[]){ __VA_ARGS__, NULL })

static bool contains(const char *text, const char *const *phrases)
{
    while (*phrases != NULL && strcasestr(text, *phrases) == NULL)
        phrases++;
    return *phrases != NULL;
}

static bool says_full(const char *text)
{
    return (sw_text_starts(text, "Save(") || sw_text_starts(text, FATAL)) &&
           contains(text, ANY_OF("no space left", "quota exceeded", "507 Insufficient Storage",
                                 "minimum free drive threshold", "cap exceeded"));
}

/* An append-only server does delete locks. */
static bool says_append_only(const char *text)
{
    return sw_text_starts(text, "Remove(") && !sw_text_starts(text, "Remove(<lock/") &&
           contains(text, ANY_OF("403 Forbidden", "Access Denied"));
}

/* Only the first requests count. Later, "Access Denied" is also the response of an append-only bucket. */
static bool says_s3_key_is_refused(const char *text)
{
    return contains(text, ANY_OF("Stat: ", "client.BucketExists: ", "client.MakeBucket: ")) &&
           contains(text, ANY_OF("Access Denied", "Access Key Id", "request signature"));
}

/* restic 0.14 fails at once in these cases, whereas 0.18 keeps repeating the request. */
static bool says_bucket_is_unusable(const char *text)
{
    return sw_text_starts(text, "Stat(<config/>)") &&
           (says_s3_key_is_refused(text) || contains(text, ANY_OF("bucket does not exist")));
}

bool diagnostics_says_undecodable(const char *line)
{
    return contains(line, ANY_OF("ciphertext verification failed", "nonce is invalid",
                                 "decompressing blob", "returned invalid hash",
                                 "invalid data returned", "wrong data returned"));
}

/* Only a missing pack counts. Without its configuration, the repository may just not be mounted. */
static bool says_damaged(const char *text)
{
    return diagnostics_says_undecodable(text) ||
           contains(text, ANY_OF("wrong length returned", "not found in repository",
                                 "not found in index", "not found in the index")) ||
           (strstr(text, "(<data/") != NULL &&
            contains(text, ANY_OF("does not exist", "no such file", "file is too short")));
}

/* @len: of the request's description at @text, such as "Load(<data/0123456789>, 0, 0)". */
static unsigned count_failure(struct diagnostics *d, const char *text, size_t len)
{
    const uint64_t hash = sw_hash_bytes(text, len);

    for (size_t i = 0; i < SW_MIN(d->n_failed, DIAGNOSTICS_REQUESTS); i++) {
        if (d->failed[i].hash == hash)
            return ++d->failed[i].failures;
    }
    d->failed[d->n_failed++ % DIAGNOSTICS_REQUESTS] = (struct diagnostics_request){ hash, 1 };
    return 1;
}

/* Return: true if @text is the cause of the failure. */
static bool classify(struct diagnostics *d, const char *text)
{
    const char *retrying = strstr(text, RETRYING);

    if (retrying != NULL && count_failure(d, text, (size_t)(retrying - text)) >= FAILURES_MIN)
        d->retrying = true;
    if (d->permanent)
        return false;
    if (strstr(text, "already locked") != NULL)
        d->code = -EBUSY;
    if (strstr(text, "wrong password") != NULL)
        d->code = SW_E_PERMISSION;
    if (strstr(text, "-tmp-") != NULL && strstr(text, "no such file") != NULL)
        d->mkdir_failed = true;
    else if (d->code == 0 && says_damaged(text))
        d->code = SW_E_CORRUPT;
    if (says_full(text) || says_append_only(text)) {
        d->code = says_full(text) ? -ENOSPC : SW_E_FORBIDDEN;
        d->permanent = true;
    }
    d->permanent |= says_bucket_is_unusable(text);
    return d->permanent;
}

/* Return: true if @text says that a file of a backup has vanished, which is no cause of a failure. */
static bool note_file_error(struct diagnostics *d, const char *text)
{
    const bool about_file = sw_text_starts(text, "error: ") || sw_text_starts(text, "scan: ");

    if (about_file && sw_text_ends(text, ": no such file or directory") &&
        strstr(text, "(<data/") == NULL) {
        d->vanished = true;
        return true;
    }
    d->unreadable |=
        sw_text_starts(text, "error: ") || strstr(text, " does not exist, skipping") != NULL;
    return false;
}

static void end_line(struct diagnostics *d)
{
    json_auto_t *json = json_loadb(d->line, d->len, 0, NULL); /* 0.18 with --json */
    const char *text = json_string_value(json_object_get(json, "message"));

    d->line[d->len] = '\0';
    d->len = 0;
    if (text == NULL)
        text = d->line;
    if (note_file_error(d, text))
        return;
    if (classify(d, text))
        d->first[0] = '\0';
    d->unauthorized |= strstr(text, "401 Unauthorized") != NULL || says_s3_key_is_refused(text);
    d->incomplete |=
        strstr(text, "could not load snapshot") != NULL || strstr(text, "Ignoring \"") != NULL;
    if (strstr(text, "operation successful after") != NULL && !d->permanent) {
        d->retrying = false;
        d->first[0] = '\0';
    } else if (strncmp(text, FATAL, strlen(FATAL)) == 0) {
        text += strlen(FATAL);
        d->unopened =
            contains(text, ANY_OF("unable to open config file", "create repository at")) &&
            contains(text, ANY_OF("429 Too Many", "500 Internal", "502 Bad Gateway", "503 Service",
                                  "504 Gateway"));
        (void)snprintf(d->fatal, sizeof(d->fatal), "%.*s", (int)strcspn(text, "\n"), text);
    } else if (d->first[0] == '\0' && d->fatal[0] == '\0' && strstr(text, "@@@") == NULL) {
        (void)snprintf(d->first, sizeof(d->first), "%.*s", (int)strcspn(text, "\n"), text);
    }
}

void diagnostics_add(struct diagnostics *d, const char *data, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        if (data[i] == '\n' || data[i] == '\r')
            end_line(d);
        else if (d->len < sizeof(d->line) - 1)
            d->line[d->len++] = data[i];
    }
}

/* Return: the length of the secret at @s, which points into @line; 0 if there is none. */
static size_t secret_len(const json_t *key, const char *line, const char *s)
{
    static const char *const secrets[] = { BACKUP_KEY_PASSWORD, BACKUP_KEY_REST_PASSWORD,
                                           "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN" };
    const size_t userinfo = s - line >= 3 && memcmp(s - 3, "://", 3) == 0
                                ? backup_url_userinfo_len(s, strcspn(s, "\""))
                                : 0;

    if (userinfo > 1)
        return userinfo - 1;
    for (size_t i = 0; i < SW_ARRAY_LEN(secrets); i++) {
        const char *value = sw_json_text(key, secrets[i]);

        if (*value != '\0' && strncmp(s, value, strlen(value)) == 0)
            return strlen(value);
    }
    return 0;
}

static void add_redacted(struct sw_buf *out, const json_t *key, const char *line)
{
    if (*line != '\0')
        sw_buf_puts(out, ": ");
    for (const char *s = line; *s != '\0';) {
        size_t len = secret_len(key, line, s);

        sw_buf_add(out, len > 0 ? "***" : s, len > 0 ? 3 : 1);
        s += SW_MAX(len, 1);
    }
}

int diagnostics_error(struct diagnostics *d, const json_t *key, const char *summary,
                      struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    end_line(d);
    /* The hint comes first, because a long message is truncated. */
    if (d->unauthorized && backup_key_backend(key) == BACKUP_REST)
        sw_buf_puts(&text, " (check the REST server's user name and password)");
    if (d->unauthorized && backup_key_backend(key) == BACKUP_S3)
        sw_buf_puts(&text,
                    " (check AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and their permissions)");
    add_redacted(&text, key, d->fatal);
    if (d->fatal[0] == '\0' || strstr(d->first, "retrying after") == NULL)
        add_redacted(&text, key, d->first);
    (void)sw_err_set(err, d->code != 0 ? d->code : -EIO, "%s%s", summary, sw_buf_str(&text));
    sw_shown_text(err->msg, sizeof(err->msg));
    return err->code;
}
