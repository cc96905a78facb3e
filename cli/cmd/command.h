/* SPDX-License-Identifier: Apache-2.0
 * command.h - the tree of commands and what a command is given.
 *
 * A group (service) has subs, a leaf (service ls) has run. To add a command: write its row in the
 * group's table; help, option parsing and argument counts come from the row. */
#ifndef SWARM_CLI_CMD_COMMAND_H
#define SWARM_CLI_CMD_COMMAND_H

#include "cli/base/js.h"
#include "cli/client/client.h"
#include "cli/client/url.h"
#include "cli/cmd/option.h"

#define CMD_ANY  (-1) /* no upper bound */
#define CMD_HELP 256  /* returned by run: show the command's help, exit with 0 */

struct cli {
    const char *program; /* "swarm" or "docker", as called */
    struct client *client;
    char *context; /* context name; endpoint_find() sets this and the next three */
    char *host;
    struct client_tls tls;
    json_t *managers;             /* the context's list (cli/client/failover.h), or NULL */
    struct strv former_hosts;     /* a failover changes @host; its earlier strings stay valid */
    bool without_failover;        /* the command changes the node that it is sent to */
    struct sw_err endpoint_error; /* why no host could be determined; code 0 if one was */
    const struct args *global;    /* options before the command name */
    const struct args *group;     /* options between the group name and the subcommand */
    size_t width;                 /* columns of the terminal, 80 when there is none */
};

struct command {
    const char *name;
    const char *aliases; /* separated by blanks, NULL: none */
    const char *usage;   /* behind the command's path: "[OPTIONS] SERVICE [SERVICE...]" */
    const char *summary;
    const struct option *options; /* ends with OPTION_END, NULL: none */
    /* The number of operands. If @max is 0, both are taken from the words of @usage: one in brackets
     * is optional, and "..." removes the upper bound. */
    int min, max;
    bool options_first;
    /* Return: 0; > 0 an exit status, everything was said already; < 0 with @err filled. */
    int (*run)(struct cli *cli, const struct args *args, struct sw_err *err);
    /* Instead of @run: called for each operand, and prints what it did. An error does not stop the rest. */
    int (*run_each)(struct cli *cli, const struct args *args, const char *name, struct sw_err *err);
    const struct command *subs; /* ends with a row without name */
    bool hidden;
    const char *top; /* top-level shortcut, such as "ps" for "container ls"; or NULL */
    /* Docker's usage line, if that has exactly one operand and ours has not. It applies when called as "docker". */
    const char *docker_usage;
    const char *more; /* long description that --help prints below the summary; or NULL */
};

/* A Docker command that is not supported. It has no run function, and fails with @why whatever its
 * arguments are. */
#define COMMAND_REFUSED(word, why)                                                                 \
    {                                                                                              \
        .name = (word), .usage = "", .summary = (why), .hidden = true                              \
    }

/** command_main() - find the command, parse, run, report. Return: the exit status. */
[[nodiscard]] int command_main(int argc, char **argv);
/** command_call() - run another command from within a command. @words is its command line without
 * the program name. Return: its exit status; errors have already been printed. */
[[nodiscard]] int command_call(struct cli *cli, const struct strv *words);

/** command_path() - "docker service" or, for the swarm program, "swarm service". For the group
 * "swarm" itself the swarm program says "swarm" once. Returned, release with sw_free(). */
char *command_say(const struct cli *cli, const char *words);

/** cli_client() - the connection, made at the first call. */
[[nodiscard]] int cli_client(struct cli *cli, struct client **out, struct sw_err *err);
/** cli_error() - the full text of an error, even if it was truncated in @err. Borrowed. */
const char *cli_error(const struct cli *cli, const struct sw_err *err);
/** cli_report() - print an error the way docker does, in full. */
void cli_report(const struct cli *cli, const struct sw_err *err);
/** cli_call() - client_call() on the connection of cli_client(). */
[[nodiscard]] int cli_call(struct cli *cli, const char *method, const char *path,
                           const json_t *body, json_t **out, struct sw_err *err);
/** cli_get() - cli_call("GET", path). */
[[nodiscard]] int cli_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err);

/** cli_stream() - client_stream() on the connection of cli_client(). */
[[nodiscard]] int cli_stream(struct cli *cli, const struct client_stream *s, struct sw_err *err);

/* The groups, one per file. */
extern const struct command cmd_swarm[];
extern const struct command cmd_builder[];
extern const struct command cmd_compose[];
extern const struct option compose_options[];
extern const struct command cmd_node[];
extern const struct command cmd_service[];
extern const struct command cmd_network[];
extern const struct command cmd_secret[];
extern const struct command cmd_config[];
extern const struct command cmd_context[];
extern const struct command cmd_stack[];
extern const struct command cmd_image[];
extern const struct command cmd_plugin[];
extern const struct command cmd_volume[];
extern const struct command cmd_system[];
extern const struct command cmd_container[];
extern const struct command cmd_snapshot[];
extern const struct command cmd_cert[];
extern const struct command cmd_https[];
extern const struct command cmd_alert[];
extern const struct command cmd_address[];

#endif
