/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/hints.h"

#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/common.h"
#include "cli/cmd/resource/volume_copy.h"
#include "cli/cmd/root.h"
#include "cli/render/escape.h"
#include "common/base/macro.h"
#include "common/rules/settings/spelling.h"

#define SUGGESTIONS_MAX 4
#define REQUEST_MS      2000
#define UNKNOWN_FLAG    "unknown flag: --"

static bool something_not_found;

static bool gives_hints(const struct cli *cli)
{
    return strcmp(cli->program, "swarm") == 0;
}

/* ---- typing errors --------------------------------------------------------------------------- */

struct search {
    const char *word;
    size_t distance; /* of those in @found; at first, the largest that is accepted */
    struct strv found;
};

static struct search search_for(const char *word)
{
    return (struct search){ .word = word, .distance = strlen(word) < 6 ? 1 : 2 };
}

static bool has_swapped_letters(const char *a, const char *b)
{
    for (; *a != '\0' && *a == *b; a++)
        b++;
    return *a != '\0' && *b != '\0' && a[0] == b[1] && a[1] == b[0] && strcmp(a + 2, b + 2) == 0;
}

/* Suggests @prefix followed by @name, unless something else is closer. */
static void offer(struct search *s, size_t distance, const char *prefix, const char *name)
{
    if (distance < s->distance) {
        strv_fini(&s->found);
        *s = (struct search){ .word = s->word, .distance = distance };
    }
    if (distance == s->distance && s->found.n < SUGGESTIONS_MAX)
        strv_take(&s->found, cli_printf("'%s%s'", prefix, name));
}

static void compare(struct search *s, const char *prefix, const char *name)
{
    size_t distance = has_swapped_letters(s->word, name) ? 0 : sw_spelling_distance(s->word, name);

    if (distance > 1 && strlen(s->word) >= 3 && text_prefix(name, s->word))
        distance = 1;
    offer(s, distance, prefix, name);
}

static void print_and_free(struct search *s)
{
    SW_CLEANUP(sw_free_ptr) char *all = strv_join(&s->found, " or ");

    if (s->found.n > 0)
        escape_printf(stderr, "Did you mean %s?\n", all);
    strv_fini(&s->found);
}

static void compare_commands(struct search *s, const char *prefix, const struct command *table)
{
    for (const struct command *c = table; c->name != NULL; c++) {
        if (!c->hidden)
            compare(s, prefix, c->name);
    }
}

static void search_top_level(struct search *s)
{
    static const char *const of_other_tools[][2] = {
        { "up", "deploy" },
        { "apply", "deploy" },
        { "down", "stack rm" },
        { "port-forward", "service forward" },
        { "dashboard", "visualizer" },
    };

    for (size_t i = 0; i < SW_ARRAY_LEN(of_other_tools); i++) {
        if (strcmp(s->word, of_other_tools[i][0]) == 0)
            offer(s, 0, "swarm ", of_other_tools[i][1]);
    }
    if (root_find_in(cmd_service, s->word) != NULL)
        offer(s, 0, "swarm service ", s->word);
    if (root_find_in(cmd_node, s->word) != NULL)
        offer(s, 0, "swarm node ", s->word);
    compare_commands(s, "swarm ", root_groups);
    compare_commands(s, "swarm ", cmd_swarm);
    compare_commands(s, "swarm ", root_commands("swarm"));
}

void hint_command(const struct cli *cli, const struct command *group, const char *word)
{
    struct search s = search_for(word);

    if (!gives_hints(cli))
        return;
    if (group != NULL) {
        SW_CLEANUP(sw_free_ptr) char *prefix = cli_printf("swarm %s ", group->name);

        compare_commands(&s, prefix, group->subs);
    } else {
        search_top_level(&s);
    }
    print_and_free(&s);
}

void hint_option(const struct cli *cli, const struct option *options, size_t n,
                 const struct sw_err *err)
{
    struct search s;

    if (!gives_hints(cli) || !text_prefix(err->msg, UNKNOWN_FLAG))
        return;
    s = search_for(err->msg + strlen(UNKNOWN_FLAG));
    for (size_t i = 0; i < n; i++) {
        if (!options[i].hidden)
            compare(&s, "--", options[i].name);
    }
    print_and_free(&s);
}

/* ---- commands that see one node -------------------------------------------------------------- */

/* Only exact names and those without the stack's prefix match, because the advice may stop a service.
 * @of_container: the user has given @operand to a container command. */
static void suggest_services(struct cli *cli, const char *verb, const char *operand,
                             bool of_container)
{
    SW_CLEANUP(sw_free_ptr) char *prefix = cli_printf("swarm service %s ", verb);
    SW_CLEANUP(sw_free_ptr) char *suffix = cli_printf("_%s", operand);
    struct search s = { .distance = 1 };
    json_auto_t *services = NULL;
    struct sw_err ignored;

    if (cli_get(cli, "/services", &services, &ignored) < 0)
        return;
    for (size_t i = 0; i < json_array_size(services); i++) {
        const char *name = js_str(json_array_get(services, i), "Spec.Name");

        if (strcmp(name, operand) == 0)
            offer(&s, 0, prefix, name);
        else if (text_suffix(name, suffix))
            offer(&s, 1, prefix, name);
    }
    if (s.distance == 0 && !of_container) /* something else was not found */
        strv_fini(&s.found);
    else
        print_and_free(&s);
}

static void suggest_copies(struct cli *cli, const char *volume)
{
    SW_CLEANUP(sw_free_ptr) char *suffix = cli_printf("/%s", volume);
    json_auto_t *copies = NULL;
    struct search s = { 0 };
    struct sw_err ignored;

    if (volume_copies_get(cli, volume, &copies, &ignored) < 0)
        return;
    for (size_t i = 0; i < json_array_size(copies); i++) {
        SW_CLEANUP(sw_free_ptr)
        char *prefix =
            cli_printf("swarm volume inspect %s", js_str(json_array_get(copies, i), "Hostname"));

        offer(&s, 0, prefix, suffix);
    }
    print_and_free(&s);
}

/* It suggests no command, because the user may not know of the data that this would delete. */
static void note_copies(struct cli *cli, const char *volume)
{
    json_auto_t *copies = NULL;
    struct sw_err ignored;

    if (volume_copies_get(cli, volume, &copies, &ignored) == 0 && json_array_size(copies) > 0)
        escape_printf(
            stderr, "This command sees only one node. 'swarm volume ls --all-nodes' lists %s/%s.\n",
            js_str(json_array_get(copies, 0), "Hostname"), volume);
}

/* After a success, only a person gets the note: cron would mail it. */
static void note_single_node(struct cli *cli, const struct args *args, const char *objects,
                             const char *command)
{
    json_auto_t *info = NULL;
    struct sw_err ignored;

    if (!isatty(STDERR_FILENO) || args_bool(args, "quiet") || args_set(args, "format") ||
        cli_get(cli, "/info", &info, &ignored) < 0 || js_int(info, "Swarm.Nodes") < 2)
        return;
    escape_printf(stderr, "This command sees only the %s of %s. For all nodes, run 'swarm %s'.\n",
                  objects, js_str(info, "Name"), command);
}

static bool is_one_of(const struct command *c, const char *names)
{
    SW_CLEANUP(sw_free_ptr) char *word = cli_printf(" %s ", c->name);

    return strstr(names, word) != NULL;
}

void hint_note_error(const struct sw_err *err)
{
    something_not_found |= err->code == SW_E_NOT_FOUND;
}

void hint_after_command(struct cli *cli, const struct command *group, const struct command *c,
                        const struct args *args, int status)
{
    const struct command *table = group != NULL    ? group->subs
                                  : c->top != NULL ? cmd_container
                                                   : NULL;
    /* With several objects, it is not known which one is missing. */
    const bool missing =
        status != 0 && something_not_found && (args->pos.n == 1 || is_one_of(c, " exec forward "));

    if (!gives_hints(cli) || cli->client == NULL || (status != 0 && !missing))
        return;
    client_set_timeout(cli->client, REQUEST_MS);
    if (missing && (table == cmd_container || table == cmd_service) &&
        is_one_of(c, " exec forward history inspect logs ps restart start stats stop why "))
        suggest_services(cli, c->name, args->pos.v[0], table == cmd_container);
    if (missing && table == cmd_volume && is_one_of(c, " inspect "))
        suggest_copies(cli, args->pos.v[0]);
    if (missing && table == cmd_volume && is_one_of(c, " rm "))
        note_copies(cli, args->pos.v[0]);
    if (table == cmd_container && is_one_of(c, " ls ps "))
        note_single_node(cli, args, "containers", "service ps SERVICE");
    if (table == cmd_volume && is_one_of(c, " inspect ls ") && !args_bool(args, "all-nodes") &&
        (args->pos.n == 0 || strchr(args->pos.v[0], '/') == NULL))
        note_single_node(cli, args, "volumes", "volume ls --all-nodes");
    client_set_timeout(cli->client, 0);
}
