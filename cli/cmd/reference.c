/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/reference.h"

#include <string.h>

#include "cli/cmd/root.h"

/* Within a table, "|" needs its backslash even in a code span. */
static void put_escaped(struct sw_buf *out, const char *text, const char *special)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (strchr(special, *c) != NULL)
            sw_buf_putc(out, '\\');
        sw_buf_putc(out, *c == '\n' ? ' ' : *c);
    }
}

static void put_option_names(struct sw_buf *out, const struct option *options, size_t n)
{
    const char *separator = "";

    for (size_t i = 0; i < n; i++) {
        if (options[i].hidden)
            continue;
        sw_buf_printf(out, "%s`", separator);
        if (options[i].letter != '\0')
            sw_buf_printf(out, "-%c/", options[i].letter);
        sw_buf_printf(out, "--%s`", options[i].name);
        separator = " ";
    }
}

static void put_row(struct sw_buf *out, const struct command *c, const char *shortcut)
{
    const char *operands = c->usage != NULL ? c->usage : "";

    if (strncmp(operands, "[OPTIONS]", strlen("[OPTIONS]")) == 0)
        operands += strlen("[OPTIONS]");
    operands += strspn(operands, " ");
    sw_buf_printf(out, "| `%s%s", c->name, operands[0] != '\0' ? " " : "");
    put_escaped(out, operands, "|");
    sw_buf_puts(out, "` | ");
    put_escaped(out, c->summary, "|*<\\");
    sw_buf_putc(out, '.');
    if (shortcut != NULL)
        sw_buf_printf(out, " Also `swarm %s`.", shortcut);
    sw_buf_puts(out, " | ");
    put_option_names(out, c->options, options_count(c->options));
    sw_buf_puts(out, " |\n");
}

/* The shortcut "swarm update" belongs to the cluster, not to "container update". */
static const char *shortcut_of(const struct command *c)
{
    return c->top != NULL && root_find_in(cmd_swarm, c->top) == NULL ? c->top : NULL;
}

static bool is_shortcut(const struct command *top)
{
    for (const struct command *group = root_groups; group->name != NULL; group++)
        for (const struct command *c = group->subs; c->name != NULL; c++)
            if (c->top != NULL && strcmp(c->top, top->name) == 0)
                return true;
    return false;
}

static void put_head(struct sw_buf *out, const struct option *options, size_t n)
{
    if (n > 0) {
        sw_buf_puts(out, "Before the command: ");
        put_option_names(out, options, n);
        sw_buf_puts(out, "\n\n");
    }
    sw_buf_puts(out, "| Command | Effect | Options |\n|---|---|---|\n");
}

void reference_commands(struct sw_buf *out)
{
    size_t n;
    const struct option *global = root_options(&n);

    sw_buf_puts(out, "\n## swarm\n\n");
    put_head(out, global, n);
    for (const struct command *c = cmd_swarm; c->name != NULL; c++)
        if (!c->hidden)
            put_row(out, c, NULL);
    for (const struct command *c = root_commands("swarm"); c->name != NULL; c++)
        if (!c->hidden && !is_shortcut(c))
            put_row(out, c, NULL);
    for (const struct command *group = root_groups; group->name != NULL; group++) {
        if (group->hidden || group->subs == cmd_swarm)
            continue;
        sw_buf_printf(out, "\n## swarm %s\n\n", group->name);
        put_head(out, group->options, options_count(group->options));
        for (const struct command *c = group->subs; c->name != NULL; c++)
            if (!c->hidden)
                put_row(out, c, shortcut_of(c));
    }
    sw_buf_putc(out, '\n');
}
