/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/common.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/config.h"
#include "cli/cmd/natural.h"
#include "cli/cmd/output_file.h"
#include "cli/cmd/watch.h"
#include "cli/render/escape.h"
#include "cli/render/human.h"
#include "cli/spec/parts.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/base/time.h"

const struct option cmd_format_options[] = { OPTION_FORMAT, OPTION_END };
const struct option cmd_inspect_options[] = { OPTION_INSPECT_FORMAT, OPTION_END };
const struct option cmd_pretty_options[] = { OPTION_INSPECT_FORMAT, OPTION_PRETTY, OPTION_END };
const struct option cmd_ls_options[] = { OPTION_FILTER, OPTION_FORMAT, OPTION_QUIET_IDS,
                                         OPTION_END };
const struct option cmd_names_options[] = { OPTION_FORMAT,
                                            OPTION_BOOL("quiet", 'q', "Only display names"),
                                            OPTION_END };
const struct option cmd_ids_options[] = { OPTION_FORMAT, OPTION_QUIET_IDS, OPTION_END };

int cmd_check_timeout(const char *value, struct sw_err *err)
{
    return value[0] == '-' ? sw_err_set(err, SW_E_INVALID, "must not be negative") : 0;
}

int cmd_filters(const struct args *args, json_t **out, struct sw_err *err)
{
    const struct strv *given = args_list(args, "filter");
    json_auto_t *filters = json_object();

    for (size_t i = 0; i < given->n; i++) {
        if (filters_add(filters, given->v[i], err) < 0)
            return err->code;
    }
    *out = json_incref(filters);
    return 0;
}

int cmd_list(struct cli *cli, const char *path, const json_t *filters, json_t **out,
             struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    sw_buf_puts(&url, path);
    url_filters(&url, filters);
    if (watch_get(cli, sw_buf_str(&url), out, err) < 0)
        return err->code;
    if (json_is_null(*out)) { /* Go servers say null for an empty list */
        json_decref(*out);
        *out = json_array();
    }
    return 0;
}

char *cmd_format(const struct args *args, const char *setting)
{
    const char *given = args_str(args, "format");

    return *given != '\0' || args_bool(args, "quiet") ? cli_strdup(given) : config_string(setting);
}

static int print_table(const struct table *t, const json_t *rows, const char *format, bool quiet,
                       struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    json_auto_t *escaped = NULL;

    /* A program gets the exact values of --quiet and --format. JSON has escapes of its own. */
    if (isatty(STDOUT_FILENO) && strstr(format, "json") == NULL)
        escaped = escape_json((json_t *)(uintptr_t)rows);
    if (table_print(&out, t, escaped != NULL ? escaped : rows, format, quiet, err) < 0)
        return err->code;
    fwrite(sw_buf_str(&out), 1, out.len, stdout);
    return 0;
}

int cmd_table(const struct table *t, const json_t *rows, const struct args *args,
              struct sw_err *err)
{
    return print_table(t, rows, args_str(args, "format"), args_bool(args, "quiet"), err);
}

int cmd_table_configured(const struct table *t, const json_t *rows, const struct args *args,
                         const char *setting, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *format = cmd_format(args, setting);

    return print_table(t, rows, format, args_bool(args, "quiet"), err);
}

int cmd_ls(struct cli *cli, const struct args *args, const struct cmd_listing *l,
           struct sw_err *err)
{
    json_auto_t *filters = NULL;
    json_auto_t *objects = NULL;
    json_auto_t *rows = json_array();

    if (cmd_filters(args, &filters, err) < 0 || cmd_list(cli, l->path, filters, &objects, err) < 0)
        return err->code;
    for (size_t i = 0; i < json_array_size(objects); i++)
        json_array_append_new(rows,
                              l->row_of(json_array_get(objects, i), args_bool(args, "no-trunc")));
    if (l->sort_by != NULL)
        natural_sort(rows, l->sort_by);
    return l->setting != NULL ? cmd_table_configured(l->table, rows, args, l->setting, err)
                              : cmd_table(l->table, rows, args, err);
}

void cmd_expand(struct sw_buf *url, const char *path, const char *name)
{
    const char *mark = strstr(path, "{}");

    sw_buf_add(url, path, mark != NULL ? (size_t)(mark - path) : strlen(path));
    if (mark != NULL)
        url_path(url, "", name, mark + 2);
}

int cmd_call(struct cli *cli, const char *route, const char *name, const json_t *body, json_t **out,
             struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *method = NULL;

    cmd_expand(&url, text_cut(route, ' ', &method), name);
    return cli_call(cli, method, sw_buf_str(&url), body, out, err);
}

void cmd_query_flag(struct sw_buf *url, const char *key, const struct args *args,
                    const char *option)
{
    if (args_bool(args, option))
        url_query(url, key, "1");
}

void cmd_query_value(struct sw_buf *url, const char *key, const struct args *args,
                     const char *option)
{
    if (args_set(args, option))
        url_query(url, key, args_str(args, option));
}

ssize_t cmd_upload_buffer(void *buffer, char *out, size_t room)
{
    struct sw_buf *b = buffer;
    const size_t n = SW_MIN(room, b->len);

    memcpy(out, sw_buf_str(b), n);
    sw_buf_consume(b, n);
    return (ssize_t)n;
}

int cmd_get(struct cli *cli, const char *before, const char *name, json_t **out, struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;

    url_path(&url, before, name, "");
    return watch_get(cli, sw_buf_str(&url), out, err);
}

int cmd_post(struct cli *cli, const char *path, const json_t *body, struct sw_err *err)
{
    return cli_call(cli, "POST", path, body, NULL, err);
}

int cmd_delete(struct cli *cli, const char *before, const char *name, const char *after,
               struct sw_err *err)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf url = SW_BUF_INIT;
    json_auto_t *answer = NULL;

    url_path(&url, before, name, after);
    if (cli_call(cli, "DELETE", sw_buf_str(&url), NULL, &answer, err) < 0)
        return err->code;
    cmd_warnings(answer);
    printf("%s\n", name);
    return 0;
}

static const char *interrupt_text;

static void on_interrupt(int signal)
{
    (void)!write(STDERR_FILENO, interrupt_text, strlen(interrupt_text));
    _exit(128 + signal);
}

void cmd_exit_on_interrupt(const char *text)
{
    interrupt_text = text;
    (void)signal(SIGINT, on_interrupt);
}

bool cmd_lost_race(int r, const struct sw_err *err, unsigned *tries)
{
    return r < 0 && strstr(err->msg, "update out of sequence") != NULL && ++*tries < CMD_TRIES;
}

char *cmd_id(const char *id, bool full)
{
    const char *hex = strncmp(id, "sha256:", 7) == 0 ? id + 7 : id;

    return full ? cli_strdup(id) : cli_strndup(hex, 12);
}

int64_t cmd_time(const json_t *object, const char *path)
{
    const char *s = js_str(object, path);
    int64_t ns;

    if (strncmp(s, "0001-01-01T00:00:00", 19) == 0 || !sw_rfc3339_parse(s, &ns))
        return 0;
    return ns;
}

char *cmd_ago(int64_t then_ns)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    human_ago(&b, sw_now_ns(), then_ns);
    return cli_take(&b);
}

char *cmd_size(double bytes, int digits)
{
    struct sw_buf b = SW_BUF_INIT;

    human_size(&b, bytes, digits);
    return cli_take(&b);
}

char *cmd_join(const json_t *array, const char *between)
{
    SW_CLEANUP(strv_fini) struct strv texts = { 0 };

    cmd_append_texts(&texts, array);
    return strv_join(&texts, between);
}

void row_take(json_t *row, const char *path, char *text)
{
    js_set_str(row, path, text);
    sw_free(text);
}

void cmd_append(struct strv *out, const struct strv *list)
{
    for (size_t i = 0; i < list->n; i++)
        strv_add(out, list->v[i]);
}

void cmd_append_texts(struct strv *out, const json_t *array)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        strv_add(out, js_text(json_array_get(array, i)));
}

const char *cmd_label(const json_t *object, const char *key)
{
    return js_text(json_object_get(js_get(object, "Labels"), key));
}

char *cmd_labels(const json_t *labels)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;
    SW_CLEANUP(strv_fini) struct strv keys = { 0 };

    js_sorted_keys(labels, &keys);
    for (size_t i = 0; i < keys.n; i++)
        sw_buf_printf(&b, i > 0 ? ",%s=%s" : "%s=%s", keys.v[i],
                      json_string_value(json_object_get(labels, keys.v[i])));
    return cli_take(&b);
}

int cmd_write(const char *path, const char *text, struct sw_err *err)
{
    return output_file_save(path, 0, text, strlen(text), err);
}

/* Prefers $PWD, so that symbolic links are kept. Return: NULL on failure; release with free(). */
static char *current_directory(void)
{
    const char *pwd = getenv("PWD");
    struct stat named, actual;

    if (pwd != NULL && *pwd == '/' && stat(pwd, &named) == 0 && stat(".", &actual) == 0 &&
        named.st_dev == actual.st_dev && named.st_ino == actual.st_ino)
        return strdup(pwd);
    return realpath(".", NULL);
}

char *cmd_cwd(void)
{
    char *cwd = getcwd(NULL, 0); /* it may be longer than PATH_MAX */
    char *copy = cli_strdup(cwd != NULL ? cwd : "/");

    free(cwd);
    return copy;
}

char *cmd_absolute(const char *path)
{
    char *cwd = *path != '/' ? current_directory() : NULL;
    SW_CLEANUP(sw_free_ptr) char *joined = cli_printf("%s/%s", cwd != NULL ? cwd : "", path);

    free(cwd);
    return sw_path_clean(joined);
}

int cmd_read(const char *path, size_t max, struct sw_buf *out, struct sw_err *err)
{
    bool is_stdin = strcmp(path, "-") == 0;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    ssize_t n;

    if (!is_stdin && (fd = open(path, O_RDONLY | O_CLOEXEC)) < 0)
        return sw_err_set(err, -errno, "open %s: %s", path,
                          errno == ENOENT ? "no such file or directory" : strerror(errno));
    do {
        uint8_t *p = sw_buf_reserve(out, 65536);

        if (p == NULL)
            return sw_err_set(err, -ENOMEM, "read %s", path);
        n = read(is_stdin ? STDIN_FILENO : fd, p, 65536);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            return sw_err_errno(err, errno, "read %s", path);
        sw_buf_commit(out, (size_t)n);
        if (out->len > max && max % (1u << 20) == 0)
            return sw_err_set(err, -EFBIG, "%s is larger than the limit of %zu MiB", path,
                              max >> 20);
        if (out->len > max)
            return sw_err_set(err, -EFBIG, "%s is larger than %zu bytes", path, max);
    } while (n != 0);
    return 0;
}

bool cmd_confirm(const char *question)
{
    char answer[16];

    printf("%s [y/N] ", question);
    (void)fflush(stdout);
    return fgets(answer, sizeof(answer), stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}

const char *cmd_getenv(void *unused, const char *name)
{
    (void)unused;
    return getenv(name);
}

bool cmd_is_swarmd(const json_t *info)
{
    return strcmp(js_str(info, "DefaultRuntime"), "swarm-shim") == 0;
}

void cmd_warnings(const json_t *answer)
{
    size_t i;
    json_t *w;

    json_array_foreach(js_get(answer, "Warnings"), i, w)
    {
        escape_printf(stderr, "%s\n", json_string_value(w));
    }
}

void cmd_warn_each(const json_t *answer)
{
    const json_t *warnings = js_get(answer, "Warnings");

    for (size_t i = 0; i < json_array_size(warnings); i++)
        escape_printf(stderr, "WARNING: %s\n", js_text(json_array_get(warnings, i)));
}

static void warn_pairs(void *unused, const char *text)
{
    (void)unused;
    fprintf(stderr, "WARNING: %s\n", text);
}

/* Reads the files named by the option @files, then the values of the option @values. */
static int read_pairs(const struct cli *cli, const struct args *args, const char *files,
                      const char *values, env_lookup lookup, struct strv *out, struct sw_err *err)
{
    /* Docker's client prints no warnings here, so neither do we when called as "docker". */
    const struct env_source from = { lookup, strcmp(cli->program, "swarm") == 0 ? warn_pairs : NULL,
                                     NULL };
    const struct strv *names = args_list(args, files);
    const struct strv *given = args_list(args, values);

    for (size_t i = 0; i < names->n; i++) {
        SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

        if (cmd_read(names->v[i], 1u << 20, &text, err) < 0 ||
            env_file_parse(&text, names->v[i], &from, out, err) < 0)
            return err->code;
    }
    for (size_t i = 0; i < given->n; i++)
        strv_take(out, env_resolve(given->v[i], lookup, NULL));
    return 0;
}

int cmd_env(const struct cli *cli, const struct args *args, struct strv *out, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv all = { 0 };

    if (read_pairs(cli, args, "env-file", "env", cmd_getenv, &all, err) < 0)
        return err->code;
    for (size_t i = 0; i < all.n; i++)
        env_merge(out, all.v[i]);
    return 0;
}

static const char *no_value(void *unused, const char *name)
{
    (void)unused;
    (void)name;
    return "";
}

int cmd_label_options(const struct cli *cli, const struct args *args, json_t *labels,
                      struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv all = { 0 };

    if (read_pairs(cli, args, "label-file", "label", no_value, &all, err) < 0)
        return err->code;
    for (size_t i = 0; i < all.n; i++)
        js_map_set(labels, all.v[i]);
    return 0;
}
