/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/snapshot/call.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/yaml/dotenv.h"
#include "common/backup/key.h"
#include "common/backup/line.h"
#include "common/base/text.h"
#include "common/json/member.h"
#include "common/rules/shown_text.h"

#define ENV_FILE_MAX_BYTES (4 * BACKUP_KEY_VALUE_MAX)

struct response {
    struct progress *progress;
    struct sw_buf pending; /* an incomplete line */
    json_t *result;
    bool in_progress; /* lines have arrived, and none was an error */
};

static void response_fini(struct response *r)
{
    sw_buf_fini(&r->pending);
    json_decref(r->result);
}

/* Parts of these texts come from workers and from the repository's server. */
static int on_line(struct response *r, struct backup_line line, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *error = sw_shown_copy(line.error != NULL ? line.error : "");
    SW_CLEANUP(sw_free_ptr) char *status = sw_shown_copy(line.status != NULL ? line.status : "");
    SW_CLEANUP(sw_free_ptr) char *id = sw_shown_copy(line.id != NULL ? line.id : "");

    r->in_progress = *error == '\0';
    if (*error != '\0')
        return sw_err_set(err, line.code != 0 ? line.code : SW_E_INTERNAL, "%s", error);
    if (r->result == NULL)
        r->result = json_incref(line.result);
    if (*status != '\0' && r->progress != NULL)
        progress_put(r->progress, id, status, line.current, line.total);
    return 0;
}

static int on_data(void *arg, const char *data, size_t n, struct sw_err *err)
{
    struct response *r = arg;
    const char *end;

    while ((end = memchr(data, '\n', n)) != NULL) {
        size_t len = (size_t)(end - data) + 1;
        json_auto_t *line = NULL;

        sw_buf_add(&r->pending, data, len);
        line = json_loads(sw_buf_str(&r->pending), 0, NULL);
        sw_buf_clear(&r->pending);
        if (line == NULL)
            return sw_err_set(err, SW_E_PROTOCOL, "the daemon's response is not JSON");
        if (on_line(r, backup_line_read(line), err) < 0)
            return err->code;
        data += len;
        n -= len;
    }
    sw_buf_add(&r->pending, data, n);
    return 0;
}

int snapshot_call_path(struct client *c, const char *path, const json_t *body,
                       struct progress *progress, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(response_fini) struct response r = { .progress = progress };
    const struct client_stream s = {
        .method = "POST", .path = path, .upload_fd = -1, .json = body, .on_data = on_data, .arg = &r
    };

    if (client_stream(c, &s, err) < 0 && !r.in_progress)
        return err->code;
    if (r.result == NULL)
        return sw_err_set(err, SW_E_UNAVAILABLE,
                          "the operation was interrupted: the leader has changed, or the "
                          "connection to the daemon was lost");
    if (result != NULL)
        *result = sw_steal(r.result);
    return 0;
}

int snapshot_call(struct client *c, const char *operation, const json_t *body,
                  struct progress *progress, json_t **result, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr)
    char *path =
        cli_printf("/snapshots/%s%s", js_get(body, "Key") != NULL ? "local/" : "", operation);

    return snapshot_call_path(c, path, body, progress, result, err);
}

static int parse_env(struct sw_buf *text, const char *path, json_t *key, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv pairs = { 0 };

    if (dotenv_parse(text, path, cmd_getenv, NULL, &pairs, err) < 0)
        return err->code;
    for (size_t i = 0; i < pairs.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        const char *value = text_cut(pairs.v[i], '=', &name);

        /* Most AWS tools read AWS_REGION, but restic does not. */
        js_put(key, strcmp(name, "AWS_REGION") == 0 ? "AWS_DEFAULT_REGION" : name, value);
    }
    return 0;
}

/* Mail programs and password managers wrap or join the lines of a recovery key. */
static int check_lines(const char *text, const char *path, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };

    text_split(text, '\n', &lines);
    for (size_t i = 0; i < lines.n; i++) {
        const char *line = sw_text_trim(lines.v[i]);
        const char *equals = strchr(line, '=');
        bool broken;

        if (*line == '#')
            broken = equals != NULL && strstr(line, "--key-file FILE") != NULL;
        else if (equals == NULL)
            broken = strchr(line, ' ') != NULL && strchr(line, ':') == NULL &&
                     !text_prefix(line, "export ");
        else
            broken =
                (equals[1] == '\'' || equals[1] == '"') && strchr(equals + 2, equals[1]) == NULL;
        if (broken)
            return sw_err_set(err, SW_E_INVALID,
                              "%s:%zu: the line is wrapped, joined or incomplete: put each "
                              "NAME='value' and each comment on one line",
                              path, i + 1);
    }
    return 0;
}

int snapshot_env_read(const char *path, json_t *key, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv unexpanded = { 0 };
    int r;

    if (cmd_read(path, ENV_FILE_MAX_BYTES, &text, err) < 0)
        return err->code;
    r = parse_env(&text, path, key, err);
    if (check_lines(sw_buf_str(&text), path, err) < 0 || r < 0)
        return err->code;
    dotenv_find_unexpanded(&text, cmd_getenv, NULL, &unexpanded);
    /* The name of the unset variable is not shown, because it may be most of a password. */
    for (size_t i = 0; i < unexpanded.n; i++)
        fprintf(stderr,
                "WARNING: %s: %s has an unset variable, which is left out, or \"$(\", which is not "
                "run; a literal \"$\" needs single quotes\n",
                path, unexpanded.v[i]);
    return strv_has(&unexpanded, BACKUP_KEY_PASSWORD) ? SNAPSHOT_PASSWORD_UNEXPANDED : 0;
}

int snapshot_key_read(const char *path, json_t **out, struct sw_err *err)
{
    json_auto_t *key = json_object();

    if (snapshot_env_read(path, key, err) < 0)
        return sw_err_wrap(err, "read the recovery key");
    if (*sw_json_text(key, BACKUP_KEY_REPOSITORY) == '\0')
        return sw_err_set(err, SW_E_INVALID,
                          "%s is not a recovery key: it has no " BACKUP_KEY_REPOSITORY
                          ". While the cluster exists, \"swarm snapshot key\" prints the key",
                          path);
    if (backup_key_check(key, err) < 0)
        return sw_err_wrap(err, "%s", path);
    *out = json_incref(key);
    return 0;
}
