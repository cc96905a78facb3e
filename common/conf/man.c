/* SPDX-License-Identifier: Apache-2.0 */
#include "common/conf/man.h"

#include <string.h>

#include "common/base/path.h"
#include "common/base/roff.h"
#include "common/conf/source.h"

static void put_help(struct sw_buf *out, const struct sw_opt *row)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;

    sw_buf_puts(&text, row->help);
    conf_put_extra(&text, row);
    if (sw_buf_failed(&text))
        out->failed = true;
    sw_roff_text(out, sw_buf_str(&text));
    sw_buf_putc(out, '\n');
}

static const char *value_name(const struct sw_opt *row)
{
    if (row->type == SW_OPT_FLAG)
        return "";
    return row->arg != NULL ? row->arg : "VALUE";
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
