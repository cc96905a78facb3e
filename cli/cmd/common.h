/* SPDX-License-Identifier: Apache-2.0
 * common.h - what most commands do: list, inspect, remove, look a name up. */
#ifndef SWARM_CLI_CMD_COMMON_H
#define SWARM_CLI_CMD_COMMON_H

#include "cli/cmd/command.h"
#include "cli/render/table.h"

#define FORMAT_HELP                                                                                \
    "Format output using a custom template:\n"                                                     \
    "'table':            Print output in table format with column headers (default)\n"             \
    "'table TEMPLATE':   Print output in table format using the given Go template\n"               \
    "'json':             Print in JSON format\n"                                                   \
    "'TEMPLATE':         Print output using the given Go template.\n"                              \
    "Refer to https://docs.docker.com/go/formatting/ for more information about formatting "       \
    "output with templates"
#define INSPECT_FORMAT_HELP                                                                        \
    "Format output using a custom template:\n"                                                     \
    "'json':             Print in JSON format\n"                                                   \
    "'TEMPLATE':         Print output using the given Go template.\n"                              \
    "Refer to https://docs.docker.com/go/formatting/ for more information about formatting "       \
    "output with templates"

#define OPTION_FILTER                                                                              \
    {                                                                                              \
        "filter", 'f', OPT_LIST, "filter", "Filter output based on conditions provided", NULL,     \
            filters_check, false                                                                   \
    }
#define OPTION_FORMAT         OPTION_STRING("format", 0, FORMAT_HELP)
#define OPTION_QUIET_IDS      OPTION_BOOL("quiet", 'q', "Only display IDs")
#define OPTION_NO_TRUNC       OPTION_BOOL("no-trunc", 0, "Do not truncate output")
#define OPTION_INSPECT_FORMAT OPTION_STRING("format", 'f', INSPECT_FORMAT_HELP)
#define OPTION_PRETTY         OPTION_BOOL("pretty", 0, "Print the information in a human friendly format")

/* Option tables that many commands have. */
extern const struct option cmd_format_options[];  /* --format of a list */
extern const struct option cmd_inspect_options[]; /* --format of "inspect" */
extern const struct option cmd_pretty_options[];  /* the same and --pretty */
extern const struct option cmd_ls_options[];      /* --filter, --format and --quiet */
extern const struct option cmd_ids_options[];     /* --format and --quiet */
extern const struct option cmd_names_options[];   /* the same for objects without an ID */

/** cmd_check_timeout() - an option.check that refuses a negative duration. */
[[nodiscard]] int cmd_check_timeout(const char *value, struct sw_err *err);
/** cmd_filters() - the --filter options as the API's object. Returned. */
[[nodiscard]] int cmd_filters(const struct args *args, json_t **out, struct sw_err *err);
/** cmd_list() - GET @path with @filters. */
[[nodiscard]] int cmd_list(struct cli *cli, const char *path, const json_t *filters, json_t **out,
                           struct sw_err *err);
/** cmd_table() - print @rows with the options --format and --quiet. */
[[nodiscard]] int cmd_table(const struct table *t, const json_t *rows, const struct args *args,
                            struct sw_err *err);
/** cmd_format() - the option --format. Without it and without --quiet, the key @setting of
 * config.json, such as "psFormat", or "". Release with sw_free(). */
char *cmd_format(const struct args *args, const char *setting);
/** cmd_table_configured() - like cmd_table(), with the format of cmd_format(). */
[[nodiscard]] int cmd_table_configured(const struct table *t, const json_t *rows,
                                       const struct args *args, const char *setting,
                                       struct sw_err *err);
struct cmd_listing {
    const char *path;
    const struct table *table;
    json_t *(*row_of)(const json_t *object, bool full); /* returns a new row. @full: --no-trunc */
    const char *sort_by; /* a field of the rows; NULL keeps the daemon's order */
    const char *setting; /* as for cmd_format(); may be NULL */
};

/** cmd_ls() - list the objects that match --filter, and print a row for each. */
[[nodiscard]] int cmd_ls(struct cli *cli, const struct args *args, const struct cmd_listing *l,
                         struct sw_err *err);

/** cmd_call() - cli_call() for a @route such as "POST /services/{}/run", with the escaped @name for "{}". */
[[nodiscard]] int cmd_call(struct cli *cli, const char *route, const char *name, const json_t *body,
                           json_t **out, struct sw_err *err);
/** cmd_query_flag() - append "@key=1" to the query of @url if the switch @option is on. */
void cmd_query_flag(struct sw_buf *url, const char *key, const struct args *args,
                    const char *option);
/** cmd_query_value() - append @key with the value of @option to the query of @url if that was given. */
void cmd_query_value(struct sw_buf *url, const char *key, const struct args *args,
                     const char *option);
/** cmd_upload_buffer() - a client_stream.on_upload that consumes the struct sw_buf @buffer. */
[[nodiscard]] ssize_t cmd_upload_buffer(void *buffer, char *out, size_t room);

/** cmd_get() - GET <before><name>. @before: "/nodes/" */
[[nodiscard]] int cmd_get(struct cli *cli, const char *before, const char *name, json_t **out,
                          struct sw_err *err);
/** cmd_post() - POST @path with @body; the answer is dropped. */
[[nodiscard]] int cmd_post(struct cli *cli, const char *path, const json_t *body,
                           struct sw_err *err);
/** cmd_delete() - DELETE <before><name><after>, and print the answer's warnings and then @name. */
[[nodiscard]] int cmd_delete(struct cli *cli, const char *before, const char *name,
                             const char *after, struct sw_err *err);
/** cmd_exit_on_interrupt() - from now on, SIGINT prints @text (borrowed) and ends the process. */
void cmd_exit_on_interrupt(const char *text);

/** cmd_lost_race() - somebody else changed the object between reading and writing it: read again.
 * @tries: counted, CMD_TRIES at most. */
#define CMD_TRIES 5
bool cmd_lost_race(int r, const struct sw_err *err, unsigned *tries);

/* Where inspect finds an object: raw JSON text, so that numbers and order stay as they came. */
typedef int (*inspect_get)(struct cli *cli, const char *name, struct sw_buf *raw,
                           struct sw_err *err);
/* Human form of one object. */
typedef void (*inspect_pretty)(struct cli *cli, struct sw_buf *out, const json_t *object);
struct inspection {
    const char *path;      /* of an object, with "{}" for its name */
    inspect_get get;       /* if there is no such path */
    inspect_pretty pretty; /* may be NULL */
};

/** cmd_inspect() - print all operands as one JSON array, or by --format or --pretty. Without operands, it
 * prints the one object at @how.path. */
[[nodiscard]] int cmd_inspect(struct cli *cli, const struct args *args, struct inspection how,
                              struct sw_err *err);
/** cmd_inspect_names() - the same with the names in @names. */
[[nodiscard]] int cmd_inspect_names(struct cli *cli, const struct strv *names, const char *format,
                                    struct inspection how, struct sw_err *err);
/** cmd_expand() - append @path to @url, with the escaped @name for "{}". */
void cmd_expand(struct sw_buf *url, const char *path, const char *name);
/** inspect_path() - GET @path, with @name for "{}", into @raw. */
[[nodiscard]] int inspect_path(struct cli *cli, const char *path, const char *name,
                               struct sw_buf *raw, struct sw_err *err);

/** cmd_id() - 12 characters of an id, or all of it. Returned. */
char *cmd_id(const char *id, bool full);
int64_t cmd_time(const json_t *object, const char *path); /* RFC 3339 in ns since 1970, 0: never */
char *cmd_ago(int64_t then_ns);
/** cmd_size() - human_size() as a string. Returned. */
char *cmd_size(double bytes, int digits);
/** cmd_join() - the strings of @array with the separator @between. Returned. */
char *cmd_join(const json_t *array, const char *between);
/** row_take() - js_set_str() for a @text that is owned. */
void row_take(json_t *row, const char *path, char *text);
/** cmd_append(), cmd_append_texts() - append copies of the strings of a list or of a JSON array to @out. */
void cmd_append(struct strv *out, const struct strv *list);
void cmd_append_texts(struct strv *out, const json_t *array);
/** cmd_label() - the value of @key in the member "Labels" of @object, or "". Borrowed. */
const char *cmd_label(const json_t *object, const char *key);
/** cmd_labels() - "a=b,c=d". Returned. */
char *cmd_labels(const json_t *labels);
/** cmd_read() - a whole file; "-" is standard input. At most @max bytes. */
[[nodiscard]] int cmd_read(const char *path, size_t max, struct sw_buf *out, struct sw_err *err);
/** cmd_write() - save @text with output_file_save(), without flags. Return: 0; -errno. */
[[nodiscard]] int cmd_write(const char *path, const char *text, struct sw_err *err);
/** cmd_cwd() - the working directory, with symbolic links resolved; "/" if it is unknown. Returned. */
char *cmd_cwd(void);
/** cmd_absolute() - @path as an absolute path without "." and ".." components. Symbolic links are
 * not resolved. Release with sw_free(). */
char *cmd_absolute(const char *path);
/** cmd_env() - append the variables of --env-file and --env to @out; --env takes precedence. */
[[nodiscard]] int cmd_env(const struct cli *cli, const struct args *args, struct strv *out,
                          struct sw_err *err);
/** cmd_label_options() - add the labels of --label-file and --label to the object @labels. */
[[nodiscard]] int cmd_label_options(const struct cli *cli, const struct args *args, json_t *labels,
                                    struct sw_err *err);
/** cmd_confirm() - ask on the terminal; no input means no. */
bool cmd_confirm(const char *question);
const char *cmd_getenv(void *unused, const char *name); /* an env_lookup */
/** cmd_warnings() - a JSON string list, one a line, to standard error: warnings of an answer. */
void cmd_warnings(const json_t *answer);
/** cmd_warn_each() - the same, with the prefix "WARNING: ". */
void cmd_warn_each(const json_t *answer);
/** cmd_is_swarmd() - whether @info, the answer to GET /info, is that of swarmd. */
bool cmd_is_swarmd(const json_t *info);

#endif
