/* SPDX-License-Identifier: Apache-2.0
 * man.c - the texts that are made from the option table: --help and the manual pages. */
#include "common/conf/man.h"

#include <stdio.h>
#include <string.h>

#include "common/base/path.h"
#include "common/base/roff.h"

#define HELP_COLUMN 30u /* where explanations begin */
#define HELP_WIDTH  100u

static const char *value_name(const struct sw_opt *row)
{
    if (row->type == SW_OPT_FLAG)
        return "";
    return row->arg != NULL ? row->arg : "VALUE";
}

/* Return: the help text of @row with its choices, unit and default. A failure is noted in @out. */
static struct sw_buf describe(const struct sw_opt *row, struct sw_buf *out)
{
    const char *quote = row->type == SW_OPT_STRING ? "\"" : "";
    struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, row->help);
    for (size_t i = 0; row->choices != NULL && row->choices[i] != NULL; i++)
        sw_buf_printf(&text, "%s%s", i == 0 ? ": " : ", ", row->choices[i]);
    if (row->unit != NULL)
        sw_buf_printf(&text, ", in %s", row->unit);
    if (row->def != NULL && row->type != SW_OPT_FLAG)
        sw_buf_printf(&text, " (default %s%s%s)", quote, row->def, quote);
    out->failed |= sw_buf_failed(&text);
    return text;
}

/* ---- --help ---------------------------------------------------------------------------------- */

/* Words of @text from column @column on, lines at most HELP_WIDTH long. */
static void put_wrapped(struct sw_buf *out, const char *text, size_t column)
{
    size_t at = column;

    while (*text != '\0') {
        size_t n = strcspn(text, " ");

        if (at > column && at + 1 + n > HELP_WIDTH) {
            sw_buf_printf(out, "\n%*s", (int)column, "");
            at = column;
        } else if (at > column) {
            sw_buf_putc(out, ' ');
            at++;
        }
        sw_buf_add(out, text, n);
        at += n;
        text += n;
        while (*text == ' ')
            text++;
    }
    sw_buf_putc(out, '\n');
}

static void put_row(struct sw_buf *out, const struct sw_opt *row)
{
    char left[80];
    char letter[8] = "    ";
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = describe(row, out);
    int n;

    if (row->letter != 0)
        (void)snprintf(letter, sizeof(letter), "-%c, ", row->letter);
    n = snprintf(left, sizeof(left), "  %s--%s%s%s", letter, row->name,
                 row->type == SW_OPT_FLAG ? "" : " ", value_name(row));
    sw_buf_puts(out, left);
    if ((size_t)n + 2 > HELP_COLUMN)
        sw_buf_printf(out, "\n%*s", (int)HELP_COLUMN, "");
    else
        sw_buf_printf(out, "%*s", (int)HELP_COLUMN - n, "");
    put_wrapped(out, sw_buf_str(&text), HELP_COLUMN);
}

void sw_conf_help(const struct sw_conf *conf, struct sw_buf *out)
{
    static const struct sw_opt own[] = {
        { .name = "help", .letter = 'h', .help = "Print this help and exit" },
        { .name = "version", .help = "Print the version and exit" },
    };

    sw_buf_printf(out, "Usage: %s %s\n\n", conf->program, conf->usage);
    if (conf->summary != NULL) {
        put_wrapped(out, conf->summary, 0);
        sw_buf_putc(out, '\n');
    }
    sw_buf_puts(out, "Options:\n");
    for (size_t i = 0; i < conf->n_rows; i++)
        if (!conf->rows[i].hidden)
            put_row(out, &conf->rows[i]);
    for (size_t i = 0; i < 2; i++)
        if (sw_conf_find(conf, own[i].name) == NULL)
            put_row(out, &own[i]);
    if (conf->env_prefix != NULL) {
        char note[200];

        (void)snprintf(note, sizeof(note),
                       "Each option can also be set by a variable (%sLOG_LEVEL for --log-level). "
                       "The command line goes before the environment, that before the file.",
                       conf->env_prefix);
        sw_buf_putc(out, '\n');
        put_wrapped(out, note, 0);
    }
}

/* ---- manual pages ---------------------------------------------------------------------------- */

static void put_help(struct sw_buf *out, const struct sw_opt *row)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = describe(row, out);

    sw_roff_text(out, sw_buf_str(&text));
    sw_buf_putc(out, '\n');
}

static const char *config_path(const struct sw_conf *conf)
{
    const struct sw_opt *row = sw_conf_find(conf, "config");

    return row != NULL ? row->def : NULL;
}

static void put_see_also(struct sw_buf *out)
{
    sw_buf_puts(out, ".SH SEE ALSO\n.BR swarm (1),\n.BR swarmd (8),\n.BR swarmd.conf (5),\n"
                     ".BR swarm\\-manager (8),\n.BR swarm\\-netd (8)\n");
}

void sw_conf_man(const struct sw_conf *conf, const char *version, struct sw_buf *out)
{
    const char *path = config_path(conf);

    sw_roff_head(out, conf->program, "8", conf->summary, version);
    sw_buf_puts(out, ".SH SYNOPSIS\n.B ");
    sw_roff_text(out, conf->program);
    sw_buf_printf(out, "\n%s\n.SH DESCRIPTION\n", conf->usage);
    sw_roff_text(out, conf->summary);
    sw_buf_puts(out, "\n.SH OPTIONS\n");
    for (size_t i = 0; i < conf->n_rows; i++) {
        const struct sw_opt *row = &conf->rows[i];

        if (row->hidden)
            continue;
        sw_roff_option(out, row->letter, row->name, value_name(row));
        put_help(out, row);
    }
    if (conf->env_prefix != NULL)
        sw_buf_printf(out,
                      ".SH ENVIRONMENT\nEach option can also be set by an environment variable:\n"
                      ".B %sLOG_LEVEL\nfor\n.BR \\-\\-log\\-level .\n"
                      "The command line overrides the environment, which overrides the file.\n",
                      conf->env_prefix);
    if (path != NULL)
        sw_buf_printf(out, ".SH FILES\n.TP\n.I %s\nOptions, one per line: name = value.\n", path);
    put_see_also(out);
}

void sw_conf_man_file(const struct sw_conf *conf, const char *version, struct sw_buf *out)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf brief = SW_BUF_INIT;
    const char *path = config_path(conf);

    if (path == NULL)
        return;
    sw_buf_printf(&brief, "options of %s", conf->program);
    sw_roff_head(out, sw_path_base(path), "5", sw_buf_str(&brief), version);
    sw_buf_printf(out,
                  ".SH SYNOPSIS\n.I %s\n.SH DESCRIPTION\nLines of the form\n.PP\n.RS\n"
                  "name = value\n.RE\n.PP\nA value may be quoted. A # at the start of a line or "
                  "after a blank starts a comment. The environment and the command line override "
                  "this file. Changes take effect when\n.B %s\nis restarted.\n"
                  ".SH OPTIONS\n",
                  path, conf->program);
    for (size_t i = 0; i < conf->n_rows; i++) {
        const struct sw_opt *row = &conf->rows[i];

        if (row->hidden || strcmp(row->name, "config") == 0)
            continue;
        sw_buf_puts(out, ".TP\n\\fB");
        sw_roff_text(out, row->name);
        sw_buf_printf(out, "\\fR = \\fI%s\\fR\n",
                      row->type == SW_OPT_FLAG ? "true" : value_name(row));
        put_help(out, row);
    }
    put_see_also(out);
}
