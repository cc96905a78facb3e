/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/command.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/complete.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/failover_rules.h"
#include "cli/cmd/hints.h"
#include "cli/cmd/root.h"
#include "cli/cmd/service/run_result.h"
#include "cli/cmd/service/service.h"
#include "cli/cmd/stack/short_names.h"
#include "cli/cmd/system/context_managers.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/base/path.h"
#include "common/base/version.h"

#define EXIT_USAGE 125 /* docker's status for a wrong option */

static const struct option global_options[] = {
    OPTION_STRING("config", 0, "Location of client config files"),
    OPTION_STRING(
        "context", 'c',
        "Name of the context to use to connect to the daemon (overrides DOCKER_HOST env var and "
        "default "
        "context set with \"docker context use\")"),
    OPTION_BOOL("debug", 'D', "Enable debug mode"),
    { "host", 'H', OPT_LIST, "string", "Daemon socket to connect to", NULL, NULL, false },
    { "log-level", 'l', OPT_STRING, NULL, "Accepted for compatibility", NULL, NULL, true },
    OPTION_BOOL("tls", 0, "Use TLS; implied by --tlsverify"),
    OPTION_STRING("tlscacert", 0, "Trust certs signed only by this CA"),
    OPTION_STRING("tlscert", 0, "Path to TLS certificate file"),
    OPTION_STRING("tlskey", 0, "Path to TLS key file"),
    OPTION_BOOL("tlsverify", 0, "Use TLS and verify the remote"),
    OPTION_BOOL("version", 'v', "Print version information and quit"),
};

const struct option *root_options(size_t *n)
{
    *n = SW_ARRAY_LEN(global_options);
    return global_options;
}

char *command_say(const struct cli *cli, const char *words)
{
    bool swarm = strcmp(cli->program, "swarm") == 0;

    if (swarm && strcmp(words, "swarm") == 0)
        return cli_strdup("swarm");
    if (swarm && text_prefix(words, "swarm "))
        return cli_strdup(words);
    return cli_printf("%s %s", cli->program, words);
}

/* "docker service ls": the words from the root to the command. */
struct path {
    const struct command *step[4];
    size_t n;
};

static char *path_text(const struct cli *cli, const struct path *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf b = SW_BUF_INIT;

    sw_buf_puts(&b, cli->program);
    for (size_t i = 0; i < p->n; i++)
        sw_buf_printf(&b, " %s", p->step[i]->name);
    return cli_take(&b);
}

static const struct command *leaf(const struct path *p)
{
    return p->step[p->n - 1];
}

static bool is_dockers(const struct cli *cli, const struct command *c)
{
    return c->docker_usage != NULL && strcmp(cli->program, "docker") == 0;
}

static const char *usage_of(const struct cli *cli, const struct command *c)
{
    return is_dockers(cli, c) ? c->docker_usage : c->usage != NULL ? c->usage : "";
}

static void help_aliases(struct sw_buf *out, const struct cli *cli, const struct path *p)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    struct path parent = { .n = p->n - 1 };
    SW_CLEANUP(sw_free_ptr) char *before = NULL;
    const struct command *c = leaf(p);

    if (c->aliases == NULL && c->top == NULL)
        return;
    memcpy(parent.step, p->step, sizeof(parent.step));
    before = path_text(cli, &parent);
    if (c->top != NULL) {
        sw_free(before);
        before = cli_printf("%s container", cli->program);
        c = root_find_in(cmd_container, c->name);
    }
    if (c->aliases != NULL)
        text_split(c->aliases, ' ', &names);
    sw_buf_printf(out, "\nAliases:\n  %s %s", before, c->name);
    for (size_t i = 0; i < names.n; i++)
        sw_buf_printf(out, ", %s %s", before, names.v[i]);
    if (c->top != NULL)
        sw_buf_printf(out, ", %s %s", cli->program, c->top);
    sw_buf_putc(out, '\n');
}

static void help_subs(struct sw_buf *out, const struct command *subs, const char *title)
{
    size_t longest = 0;

    for (const struct command *c = subs; c->name != NULL; c++)
        longest = SW_MAX(longest, strlen(c->name));
    longest = SW_MAX(longest, (size_t)11);
    sw_buf_printf(out, "\n%s:\n", title);
    for (const struct command *c = subs; c->name != NULL; c++) {
        if (!c->hidden)
            sw_buf_printf(out, "  %-*s %s\n", (int)longest, c->name, c->summary);
    }
}

static void help_options(struct sw_buf *out, const struct cli *cli, const struct command *c)
{
    size_t n = options_count(c->options);
    SW_CLEANUP(sw_free_ptr) struct option *shown = cli_alloc((n + 1) * sizeof(*shown));

    if (c->options == NULL || n == 0)
        return;
    /* Called as "docker", the help leaves out these additions to Docker's commands. */
    for (size_t i = 0; i < n; i++) {
        shown[i] = c->options[i];
        shown[i].hidden |=
            strcmp(cli->program, "docker") == 0 &&
            (strcmp(shown[i].name, "all-nodes") == 0 ||
             (c->options == service_logs_options && strcmp(shown[i].name, "until") == 0));
    }
    sw_buf_puts(out, "\nOptions:\n");
    options_help(out, shown, n, cli->width - 1);
}

static void help_leaf(const struct cli *cli, const struct path *p)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;
    SW_CLEANUP(sw_free_ptr) char *path = path_text(cli, p);
    const struct command *c = leaf(p);

    if (c->subs != NULL) {
        sw_buf_printf(&out, "Usage:  %s %sCOMMAND\n\n%s\n", path,
                      c->options != NULL ? "[OPTIONS] " : "", c->summary);
        help_options(&out, cli, c);
        help_subs(&out, c->subs, "Commands");
        sw_buf_printf(&out, "\nRun '%s COMMAND --help' for more information on a command.\n", path);
    } else {
        sw_buf_printf(&out, "Usage:  %s%s%s\n\n%s\n", path, *c->usage != '\0' ? " " : "",
                      usage_of(cli, c), c->summary);
        if (c->more != NULL)
            sw_buf_printf(&out, "\n%s\n", c->more);
        help_aliases(&out, cli, p);
        help_options(&out, cli, c);
    }
    fputs(sw_buf_str(&out), stdout);
}

static const char first_steps[] =
    "\nFirst Steps:\n"
    "  swarm init USER@HOST...              Create a cluster on your machines, over SSH\n"
    "  swarm deploy                         Run the Compose project of this directory\n"
    "  swarm status                         Show what runs and what is wrong\n"
    "  swarm service logs SERVICE           Read the output of a service\n"
    "  swarm service why SERVICE            Explain why a service does not run\n"
    "  swarm service exec SERVICE sh        Open a shell in a service\n"
    "  swarm service forward SERVICE PORT   Reach a private port from this computer\n"
    "  swarm visualizer                     Open the web view of the cluster\n";

static void help_root(const struct cli *cli)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    sw_buf_printf(&out, "Usage:  %s [OPTIONS] COMMAND\n\n" ROOT_SUMMARY "\n", cli->program);
    if (strcmp(cli->program, "swarm") == 0)
        sw_buf_puts(&out, first_steps);
    help_subs(&out, root_groups, "Management Commands");
    if (strcmp(cli->program, "swarm") == 0)
        help_subs(&out, cmd_swarm, "Swarm Commands");
    help_subs(&out, root_commands(cli->program), "Commands");
    sw_buf_puts(&out, "\nGlobal Options:\n");
    options_help(&out, global_options, SW_ARRAY_LEN(global_options), cli->width - 1);
    sw_buf_printf(&out, "\nRun '%s COMMAND --help' for more information on a command.\n",
                  cli->program);
    fputs(sw_buf_str(&out), stdout);
}

static bool is_named(const struct command *c, const char *word)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };

    if (strcmp(c->name, word) == 0)
        return true;
    if (c->aliases != NULL)
        text_split(c->aliases, ' ', &names);
    return strv_has(&names, word);
}

const struct command *root_find_in(const struct command *table, const char *word)
{
    for (const struct command *c = table; c->name != NULL; c++) {
        if (is_named(c, word))
            return c;
    }
    return NULL;
}

const struct command *root_find(const struct cli *cli, const char *word)
{
    const struct command *c = root_find_in(root_groups, word);

    if (c == NULL && strcmp(cli->program, "swarm") == 0)
        c = root_find_in(cmd_swarm, word);
    return c != NULL ? c : root_find_in(root_commands(cli->program), word);
}

static void usage_hint(const struct cli *cli, const struct path *p, const char *verb)
{
    SW_CLEANUP(sw_free_ptr) char *path = path_text(cli, p);
    const struct command *c = leaf(p);

    fprintf(stderr, "\nUsage:  %s%s%s\n\n%s '%s --help' for more information\n", path,
            *usage_of(cli, c) != '\0' ? " " : "", usage_of(cli, c), verb, path);
}

static void count_operands(const char *usage, size_t *min, size_t *max)
{
    int depth = 0;

    *min = *max = 0;
    for (const char *word = usage, *p = usage; *p != '\0'; p++) {
        depth += (*p == '[') - (*p == ']');
        if (depth > 0 || (p[1] != ' ' && p[1] != '\0'))
            continue;
        *min += *word != '[' || *p != ']';
        *max += !text_prefix(word, "[OPTIONS]");
        word = p[1] == ' ' ? p + 2 : p;
    }
    if (strstr(usage, "...") != NULL)
        *max = SIZE_MAX;
}

/* Return: an exit status when the number of operands is wrong, 0 when it is right. */
static int check_count(const struct cli *cli, const struct path *p, size_t n)
{
    const struct command *c = leaf(p);
    size_t min = (size_t)c->min, max = c->max == CMD_ANY ? SIZE_MAX : (size_t)c->max;
    SW_CLEANUP(sw_free_ptr) char *path = path_text(cli, p);
    const char *verb = "Run";

    if (is_dockers(cli, c))
        min = max = 1;
    else if (max == 0)
        count_operands(c->usage, &min, &max);
    if (n >= min && n <= max)
        return 0;
    fprintf(stderr, "%s: '%s' ", cli->program, path);
    if (max == 0) {
        fputs("accepts no arguments\n", stderr);
    } else if (min == max) {
        fprintf(stderr, "requires %zu argument%s\n", min, min == 1 ? "" : "s");
    } else if (max == SIZE_MAX) {
        fprintf(stderr, "requires at least %zu argument%s\n", min, min == 1 ? "" : "s");
        verb = "See";
    } else if (min == 0) {
        fprintf(stderr, "requires at most %zu argument%s\n", max, max == 1 ? "" : "s");
    } else {
        fprintf(stderr, "requires at least %zu and at most %zu arguments\n", min, max);
    }
    usage_hint(cli, p, verb);
    return 1;
}

const char *cli_error(const struct cli *cli, const struct sw_err *err)
{
    const char *full = cli->client != NULL ? client_message(cli->client) : "";

    return strlen(err->msg) + 1 >= SW_ERR_MSG_MAX && text_prefix(full, err->msg) ? full : err->msg;
}

void cli_report(const struct cli *cli, const struct sw_err *err)
{
    hint_note_error(err);
    if (*err->msg != '\0')
        escape_printf(stderr, "%s\n", cli_error(cli, err));
}

/* Return: as command.run. */
static int complete_operands(struct cli *cli, const struct path *p, struct args *args,
                             struct sw_err *err)
{
    const struct command *group =
        p->n > 1 && strcmp(cli->program, "swarm") == 0 ? p->step[0]->subs : NULL;
    SW_CLEANUP(sw_free_ptr) char *command = cli_printf("stack %s", leaf(p)->name);
    int r;

    if (group == cmd_stack && args->pos.n == 0 && text_suffix(leaf(p)->usage, "[STACK]"))
        return short_names_only_stack(cli, command, &args->pos, err);
    r = group == cmd_service ? short_names_expand(cli, leaf(p)->usage, &args->pos, err) : 0;
    if (r == 0 || leaf(p)->run != service_run_job)
        return r;
    if (r < 0)
        cli_report(cli, err);
    return RUN_EXIT_ERROR; /* any other status is the command's */
}

static int run_each(struct cli *cli, const struct command *c, const struct args *args)
{
    int status = 0;

    for (size_t i = 0; i < args->pos.n; i++) {
        struct sw_err err = { 0 };

        if (c->run_each(cli, args, args->pos.v[i], &err) < 0) {
            fflush(stdout);
            cli_report(cli, &err);
            status = 1;
        }
    }
    return status;
}

static int run_command(struct cli *cli, const struct path *p, struct args *args, struct sw_err *err)
{
    const struct command *c = leaf(p);
    enum failover_rule rule = failover_rule_of(p->n > 1 ? p->step[0]->name : NULL, c);
    int r;

    if (cli->client == NULL)
        cli->without_failover = rule == FAILOVER_NEVER;
    r = complete_operands(cli, p, args, err);
    if (r == 0)
        r = c->run != NULL ? c->run(cli, args, err) : run_each(cli, c, args);
    if (r == 0 && (rule == FAILOVER_CHANGES_MANAGERS || rule == FAILOVER_ADDS_MACHINES))
        context_managers_refresh(cli, rule == FAILOVER_ADDS_MACHINES);
    return r;
}

static int refuse_option(const struct cli *cli, const struct path *p, const struct sw_err *err)
{
    fprintf(stderr, "%s\n", err->msg);
    hint_option(cli, leaf(p)->options, options_count(leaf(p)->options), err);
    usage_hint(cli, p, "Run");
    return EXIT_USAGE;
}

static int run_leaf(struct cli *cli, const struct path *p, char **argv, size_t argc)
{
    const struct command *c = leaf(p);
    struct args args;
    struct sw_err err = { 0 };
    int r = args_parse(&args, c->options, options_count(c->options), argv, argc, !c->options_first,
                       &err);

    if (r == ARGS_HELP) {
        help_leaf(cli, p);
        r = 0;
    } else if (r < 0) {
        r = refuse_option(cli, p, &err);
    } else {
        r = check_count(cli, p, args.pos.n);
        if (r == 0)
            r = run_command(cli, p, &args, &err);
        if (r == CMD_HELP) {
            help_leaf(cli, p);
            r = 0;
        }
        fflush(stdout);
        if (r < 0) {
            cli_report(cli, &err);
            r = 1;
        }
        hint_after_command(cli, p->n > 1 ? p->step[0] : NULL, c, &args, r);
    }
    args_fini(&args);
    return r;
}

static int unknown(const struct cli *cli, const struct path *p, const char *word)
{
    SW_CLEANUP(sw_free_ptr) char *path = path_text(cli, p);

    fprintf(stderr, "%s: unknown command: %s %s\n", cli->program, path, word);
    hint_command(cli, p->n > 0 ? leaf(p) : NULL, word);
    fputc('\n', stderr);
    if (p->n > 0)
        fprintf(stderr, "Usage:  %s\n\n", path);
    fprintf(stderr, "Run '%s --help' for more information\n", path);
    return 1;
}

/* "help service ls" is "service ls --help". */
static int help_topic(struct cli *cli, char **argv, size_t argc)
{
    struct path p = { .n = 0 };
    const struct command *c = root_find(cli, argv[0]);
    size_t i = 0;

    while (c != NULL) {
        p.step[p.n++] = c;
        i++;
        c = i < argc && c->subs != NULL ? root_find_in(c->subs, argv[i]) : NULL;
    }
    if (i == argc) {
        help_leaf(cli, &p);
        return 0;
    }
    fprintf(stderr, "unknown help topic: %s", argv[i]);
    while (++i < argc)
        fprintf(stderr, " %s", argv[i]);
    fputc('\n', stderr);
    return 1;
}

static int enter(struct cli *cli, struct path *p, const struct command *c, char **argv,
                 size_t argc);

static int run_group(struct cli *cli, struct path *p, char **argv, size_t argc)
{
    const struct command *c = leaf(p);
    const struct args *outer = cli->group;
    struct sw_err err = { 0 };
    struct args args;
    int r = args_parse(&args, c->options, options_count(c->options), argv, argc, false, &err);

    if (r < 0) {
        r = refuse_option(cli, p, &err);
    } else if (r == ARGS_HELP || args.pos.n == 0) {
        help_leaf(cli, p);
        r = 0;
    } else {
        cli->group = &args;
        r = enter(cli, p, root_find_in(c->subs, args.pos.v[0]), args.pos.v, args.pos.n);
        cli->group = outer;
    }
    args_fini(&args);
    return r;
}

/* Runs the command @c, which argv[0] names. @c is NULL if there is no such command. */
static int enter(struct cli *cli, struct path *p, const struct command *c, char **argv, size_t argc)
{
    SW_CLEANUP(sw_free_ptr) char *path = NULL;

    if (c == NULL)
        return unknown(cli, p, argv[0]);
    p->step[p->n++] = c;
    if (c->subs != NULL)
        return run_group(cli, p, argv + 1, argc - 1);
    if (c->run != NULL || c->run_each != NULL)
        return run_leaf(cli, p, argv + 1, argc - 1);
    path = path_text(cli, p);
    fprintf(stderr, "'%s' is not supported: %s\n", path, c->summary);
    return 1;
}

int command_call(struct cli *cli, const struct strv *words)
{
    struct path p = { .n = 0 };

    return enter(cli, &p, root_find(cli, words->v[0]), words->v, words->n);
}

static size_t terminal_width(void)
{
    struct winsize ws;

    if (ioctl(STDIN_FILENO, TIOCGWINSZ, &ws) == 0 && ws.ws_col > 0)
        return ws.ws_col;
    return 80;
}

int cli_client(struct cli *cli, struct client **out, struct sw_err *err)
{
    struct client_options opt = { cli->host, cli->program, getenv("DOCKER_API_VERSION"), cli->tls };

    if (cli->endpoint_error.code != 0) {
        *err = cli->endpoint_error;
        return err->code;
    }
    if (cli->client == NULL &&
        (cli->managers != NULL && !cli->without_failover ? context_managers_connect(cli, &opt, err)
                                                         : client_new(&cli->client, &opt, err)) < 0)
        return err->code;
    *out = cli->client;
    return 0;
}

int cli_call(struct cli *cli, const char *method, const char *path, const json_t *body,
             json_t **out, struct sw_err *err)
{
    struct client *c = NULL;

    return cli_client(cli, &c, err) < 0 ? err->code : client_call(c, method, path, body, out, err);
}

int cli_get(struct cli *cli, const char *path, json_t **out, struct sw_err *err)
{
    return cli_call(cli, "GET", path, NULL, out, err);
}

int cli_stream(struct cli *cli, const struct client_stream *s, struct sw_err *err)
{
    struct client *c = NULL;

    return cli_client(cli, &c, err) < 0 ? err->code : client_stream(c, s, err);
}

static const char *program_name(const char *argv0)
{
    return strcmp(sw_path_base(argv0), "docker") == 0 ? "docker" : "swarm";
}

int command_main(int argc, char **argv)
{
    struct cli cli = { .program = program_name(argc > 0 ? argv[0] : "swarm"),
                       .width = terminal_width() };
    struct args global;
    struct sw_err err = { 0 };
    int r;

    js_setup();
    /* Restore SIGPIPE in case the parent ignores it, so that "service logs | head" ends when head
     * does. */
    (void)signal(SIGPIPE, SIG_DFL);
    if (argc > 1 && strcmp(argv[1], COMPLETE_WORD) == 0) {
        r = complete_words(&cli, argv + 2, (size_t)argc - 2);
        client_free(cli.client);
        endpoint_fini(&cli);
        return r;
    }
    r = args_parse(&global, global_options, SW_ARRAY_LEN(global_options), argv + 1,
                   argc > 0 ? (size_t)argc - 1 : 0, false, &err);
    if (r < 0) {
        fprintf(stderr, "%s\n", err.msg);
        hint_option(&cli, global_options, SW_ARRAY_LEN(global_options), &err);
        fprintf(stderr, "\nUsage:  %s [OPTIONS] COMMAND\n\nRun '%s --help' for more information\n",
                cli.program, cli.program);
        r = EXIT_USAGE;
    } else if (args_bool(&global, "version")) {
        printf("swarm version %s, API %s\n", sw_version, CLIENT_API_VERSION);
        r = 0;
    } else if (argc == 1 && strcmp(cli.program, "swarm") == 0 && isatty(STDOUT_FILENO)) {
        printf(ROOT_SUMMARY "\n%s\nRun 'swarm --help' for all commands.\n", first_steps);
    } else if (r == ARGS_HELP || global.pos.n == 0 ||
               (global.pos.n == 1 && strcmp(global.pos.v[0], "help") == 0)) {
        help_root(&cli);
        r = 0;
    } else if (strcmp(global.pos.v[0], "help") == 0) {
        r = help_topic(&cli, global.pos.v + 1, global.pos.n - 1);
    } else {
        if (args_set(&global, "config"))
            setenv("DOCKER_CONFIG", args_str(&global, "config"), 1);
        r = endpoint_find(&cli, &global, &err);
        cli.global = &global;
        if (r < 0)
            cli_report(&cli, &err);
        r = r < 0 ? 1 : command_call(&cli, &global.pos);
        if (r != 0)
            context_managers_explain_failure(&cli);
    }
    if (fflush(stdout) != 0 && r == 0)
        r = 1;
    client_free(cli.client);
    endpoint_fini(&cli);
    args_fini(&global);
    return r;
}
