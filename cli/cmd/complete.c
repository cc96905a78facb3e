/* SPDX-License-Identifier: Apache-2.0
 * complete.c - find completion candidates, and print the scripts for bash, zsh and fish. */
#include "cli/cmd/complete.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/client/context.h"
#include "cli/cmd/common.h"
#include "cli/cmd/endpoint.h"
#include "cli/cmd/root.h"
#include "cli/cmd/stack/short_names.h"
#include "cli/stackfile/compose.h"
#include "common/base/macro.h"

#define DAEMON_TIMEOUT_S 3 /* after this, SIGALRM ends the process; earlier output is kept */

struct complete {
    struct cli *cli;
    const char *word; /* the prefix typed so far */
    bool files;       /* file names are valid here */
    bool local;       /* SERVICE means a compose service, not a swarm service */
};

static void offer(const struct complete *c, const char *value, const char *text)
{
    if (*value != '\0' && text_prefix(value, c->word))
        printf("%s%s%s\n", value, *text != '\0' ? "\t" : "", text);
}

static void offer_commands(const struct complete *c, const struct command *table)
{
    for (; table->name != NULL; table++)
        if (!table->hidden)
            offer(c, table->name, table->summary);
}

static void offer_options(const struct complete *c, const struct option *options, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("--%s", options[i].name);

        if (!options[i].hidden && strcmp(name, "--help") != 0)
            offer(c, name, options[i].help);
    }
    offer(c, "--help", "Print usage");
}

/* ------------------------------------------------------------------ names */

/* Maps a placeholder of a usage line to the API path that lists such objects and to the field that
 * has their name, which is a string or an array of strings. */
static const struct kind {
    const char *name;
    const char *path;
    const char *list; /* the member of the response that has the list; "": the response */
    const char *field;
} kinds[] = {
    { "CONFIG", "/configs", "", "Spec.Name" },
    { "CONTAINER", "/containers/json?all=1", "", "Names" },
    { "IMAGE", "/images/json", "", "RepoTags" },
    { "NETWORK", "/networks", "", "Name" },
    { "NODE", "/nodes", "", "Description.Hostname" },
    { "PLUGIN", "/plugins", "", "Name" },
    { "SECRET", "/secrets", "", "Spec.Name" },
    { "SERVICE", "/services", "", "Spec.Name" },
    { "STACK", "/services", "", "Spec.Labels" },
    { "VOLUME", "/volumes", "Volumes", "Name" },
    { "CERTIFICATE", "/certificates", "", "Name" },
    { "ADDRESS", "/addresses", "", "Address" },
    { "WEBHOOK", "/alerts", "", "Name" },
};

static void add_names(struct strv *names, const json_t *value)
{
    const char *stack = json_string_value(json_object_get(value, STACK_LABEL));
    const json_t *one;
    size_t i;

    if (json_is_string(value))
        stack = json_string_value(value);
    json_array_foreach((json_t *)(uintptr_t)value, i, one) add_names(names, one);
    if (stack != NULL && !strv_has(names, stack))
        strv_add(names, stack + (*stack == '/'));
}

/* @names has the full names of @services. */
static void add_short_names(const struct complete *c, const json_t *services, struct strv *names)
{
    json_auto_t *stacks = NULL;
    struct sw_err ignored;
    const json_t *each;
    const char *stack;
    size_t i;

    if (short_names_stacks(c->cli, "", &stacks, &ignored) < 0 || json_array_size(stacks) != 1)
        return;
    stack = js_str(json_array_get(stacks, 0), "Name");
    json_array_foreach(services, i, each)
    {
        const char *name = js_str(each, "Spec.Name");

        if (strcmp(cmd_label(js_get(each, "Spec"), STACK_LABEL), stack) == 0 &&
            text_prefix(name, stack) && name[strlen(stack)] == '_' &&
            !strv_has(names, name + strlen(stack) + 1))
            strv_add(names, name + strlen(stack) + 1);
    }
}

/* @after is appended to each name. */
static void offer_names(const struct complete *c, const struct kind *k, const char *after)
{
    SW_CLEANUP(strv_fini) struct strv names = { 0 };
    json_t *answer = NULL;
    const json_t *list;
    const json_t *one;
    struct sw_err err;
    size_t i;

    (void)fflush(stdout);
    (void)alarm(DAEMON_TIMEOUT_S);
    if (cli_get(c->cli, k->path, &answer, &err) < 0)
        return; /* without a daemon, offer no names */
    list = *k->list != '\0' ? js_get(answer, k->list) : answer;
    json_array_foreach((json_t *)(uintptr_t)list, i, one) add_names(&names, js_get(one, k->field));
    if (strcmp(k->name, "SERVICE") == 0 && strcmp(c->cli->program, "swarm") == 0)
        add_short_names(c, list, &names);
    (void)alarm(0);
    strv_sort(&names);
    for (i = 0; i < names.n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = cli_printf("%s%s", names.v[i], after);

        offer(c, name, "");
    }
    json_decref(answer);
}

/* Offers one alternative of an operand such as "self|NODE": object names, file names or a literal
 * word. For "CONTAINER:SRC_PATH" the container names are offered. */
static void offer_alternative(struct complete *c, const char *alt, bool is_new)
{
    const char *after = strchr(alt, ':') != NULL ? ":" : "";
    size_t n = strcspn(alt, ":");

    if (c->local && text_prefix(alt, "SERVICE"))
        return;
    if (strcmp(alt, "file") == 0 || strcmp(alt, "PACKAGE") == 0 ||
        (*after == '\0' && text_suffix(alt, "_PATH")))
        c->files = true;
    else if (islower((unsigned char)*alt))
        offer(c, alt, "");
    else if (strcmp(alt, "CONTEXT") == 0 && !is_new) {
        json_auto_t *all = context_all();
        const json_t *one;
        size_t i;

        offer(c, CONTEXT_DEFAULT, "");
        json_array_foreach(all, i, one)
            offer(c, js_str(one, "Name"), js_str(one, "Metadata.Description"));
    }
    for (size_t i = 0; i < SW_ARRAY_LEN(kinds); i++)
        if (strlen(kinds[i].name) == n && strncmp(alt, kinds[i].name, n) == 0 &&
            (!is_new || strcmp(alt, "IMAGE") == 0))
            offer_names(c, &kinds[i], after);
}

/* Offers all alternatives of an operand such as "self|NODE". */
static void offer_choice(struct complete *c, const char *choice, bool is_new)
{
    SW_CLEANUP(strv_fini) struct strv alt = { 0 };

    text_split(choice, '|', &alt);
    for (size_t i = 0; i < alt.n; i++)
        offer_alternative(c, alt.v[i], is_new);
}

/* Offers the values of @option. */
static void offer_value(struct complete *c, const char *option)
{
    static const struct {
        const char *option, *choice;
    } known[] = {
        { "--link", "CONTAINER" },
        { "--network", "NETWORK" },
        { "--pull", "always|missing|never" },
        { "--restart", "always|no|on-failure|unless-stopped" },
        { "--volumes-from", "CONTAINER" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(known); i++) {
        if (strcmp(option, known[i].option) == 0) {
            offer_choice(c, known[i].choice, false);
            return;
        }
    }
    c->files = true;
}

/* Offers operand number @at, according to a usage line like "[OPTIONS] SERVICE [SERVICE...]". */
static void offer_operand(struct complete *c, const struct command *command, size_t at)
{
    SW_CLEANUP(strv_fini) struct strv tokens = { 0 };
    SW_CLEANUP(sw_free_ptr) char *token = NULL;
    bool repeated;
    size_t n = 0;

    text_split(command->usage, ' ', &tokens);
    if (tokens.n > 0 && strcmp(tokens.v[0], "[OPTIONS]") == 0)
        strv_remove(&tokens, 0);
    repeated = tokens.n > 0 && strstr(tokens.v[tokens.n - 1], "...") != NULL;
    if (tokens.n == 0 || (at >= tokens.n && !repeated))
        return;
    token = cli_strdup(tokens.v[SW_MIN(at, tokens.n - 1)]);
    for (const char *p = token; *p != '\0'; p++)
        if (strchr("[]().", *p) == NULL)
            token[n++] = *p;
    token[n] = '\0';
    offer_choice(c, token, strcmp(command->name, "create") == 0);
}

/* ------------------------------------------------------------------ words */

static void complete_leaf(struct complete *c, const struct command *command, char *const *argv,
                          size_t argc)
{
    size_t n = options_count(command->options);
    struct args args;
    struct sw_err err;
    int r = args_parse(&args, command->options, n, argv, argc, !command->options_first, &err);

    if (r < 0) /* the preceding option needs a value */
        offer_value(c, argv[argc - 1]);
    else if (c->word[0] == '-' && (!command->options_first || args.pos.n == 0))
        offer_options(c, command->options, n);
    else
        offer_operand(c, command, args.pos.n);
    args_fini(&args);
}

/* @argv holds the words after the command's name. @command is NULL if the name is unknown. */
static void complete_command(struct complete *c, const struct command *command, char *const *argv,
                             size_t argc)
{
    struct sw_err err;
    struct args args;
    size_t n;

    if (command == NULL)
        return;
    if (command->subs == NULL) {
        complete_leaf(c, command, argv, argc);
        return;
    }
    n = options_count(command->options);
    c->local = c->local || strcmp(command->name, "compose") == 0;
    if (args_parse(&args, command->options, n, argv, argc, false, &err) < 0)
        c->files = true;
    else if (args.pos.n > 0)
        complete_command(c, root_find_in(command->subs, args.pos.v[0]), args.pos.v + 1,
                         args.pos.n - 1);
    else if (c->word[0] == '-')
        offer_options(c, command->options, n);
    else
        offer_commands(c, command->subs);
    args_fini(&args);
}

static void complete_root(struct complete *c)
{
    size_t n;
    const struct option *options = root_options(&n);

    if (c->word[0] == '-') {
        offer_options(c, options, n);
        return;
    }
    offer_commands(c, root_groups);
    if (strcmp(c->cli->program, "swarm") == 0)
        offer_commands(c, cmd_swarm);
    offer_commands(c, root_commands(c->cli->program));
}

int complete_words(struct cli *cli, char *const *argv, size_t argc)
{
    struct complete c = { .cli = cli, .word = argc > 0 ? argv[argc - 1] : "" };
    struct args global;
    struct sw_err err;
    size_t n;
    const struct option *options = root_options(&n);

    if (args_parse(&global, options, n, argv, argc > 0 ? argc - 1 : 0, false, &err) < 0) {
        c.files = true;
    } else if (global.pos.n == 0) {
        complete_root(&c);
    } else {
        (void)endpoint_find(cli, &global, &err);
        complete_command(&c, root_find(cli, global.pos.v[0]), global.pos.v + 1, global.pos.n - 1);
    }
    puts(c.files ? ":0" : ":4");
    args_fini(&global);
    return 0;
}

/* ------------------------------------------------------------------ scripts */

static const char bash[] =
    "# bash completion for swarm: swarm completion bash\n"
    "_swarm_complete() {\n"
    "    local words value line=${COMP_LINE:0:COMP_POINT}\n"
    "    read -ra words <<<\"$line\"\n"
    "    [[ $line != *[[:space:]] ]] || words+=(\"\")\n"
    "    # Bash replaces only what follows the last of these.\n"
    "    local last=${words[${#words[@]}-1]}\n" /* Bash 3.2 of macOS has no negative subscripts */
    "    local done=${last%\"${last##*[:=]}\"}\n"
    "    COMPREPLY=()\n"
    "    while IFS=$'\\t' read -r value _; do\n"
    "        case $value in\n"
    "            :0) ;;\n"
    "            :*) compopt +o default 2>/dev/null ;;\n"
    "            *) COMPREPLY+=(\"${value#\"$done\"}\") ;;\n"
    "        esac\n"
    "    done < <(\"${words[0]}\" __complete \"${words[@]:1}\" 2>/dev/null)\n"
    "}\n"
    "complete -o default -F _swarm_complete swarm\n";

static const char zsh[] =
    "#compdef swarm\n"
    "# zsh completion for swarm: swarm completion zsh\n"
    "_swarm() {\n"
    "    local value text files\n"
    "    local -a found\n"
    "    while IFS=$'\\t' read -r value text; do\n"
    "        case $value in\n"
    "            :0) files=1 ;;\n"
    "            :*) ;;\n"
    "            *) found+=(\"${value//:/\\\\:}${text:+:$text}\") ;;\n"
    "        esac\n"
    "    done < <(\"${words[1]}\" __complete \"${(@)words[2,CURRENT]}\" 2>/dev/null)\n"
    "    (( $#found )) && _describe swarm found\n"
    "    [[ -z $files ]] || _files\n"
    "}\n"
    "if [[ $funcstack[1] = _swarm ]]; then _swarm; else compdef _swarm swarm; fi\n";

static const char fish[] =
    "# fish completion for swarm: swarm completion fish\n"
    "function __swarm_complete\n"
    "    set -l words (commandline -opc)\n"
    "    set -l word (commandline -ct)\n"
    "    set -l found ($words[1] __complete $words[2..-1] \"$word\" 2>/dev/null)\n"
    "    string match -v -r '^:[0-9]$' -- $found\n"
    "    if contains -- :0 $found\n"
    "        __fish_complete_path \"$word\"\n"
    "    end\n"
    "end\n"
    "complete -c swarm -f -a '(__swarm_complete)'\n";

/* Prints @script with "swarm" replaced by the name under which the program was called. */
static void put_script(const char *script, const char *program)
{
    const char *next;

    for (; (next = strstr(script, "swarm")) != NULL; script = next + strlen("swarm"))
        printf("%.*s%s", (int)(next - script), script, program);
    (void)fputs(script, stdout);
}

int complete_run_script(struct cli *cli, const struct args *args, struct sw_err *err)
{
    static const struct {
        const char *shell;
        const char *script;
    } scripts[] = { { "bash", bash }, { "fish", fish }, { "zsh", zsh } };

    for (size_t i = 0; i < SW_ARRAY_LEN(scripts); i++) {
        if (strcmp(args->pos.v[0], scripts[i].shell) == 0) {
            put_script(scripts[i].script, cli->program);
            return 0;
        }
    }
    return sw_err_set(err, SW_E_INVALID, "no completion for \"%s\": use bash, fish or zsh",
                      args->pos.v[0]);
}
