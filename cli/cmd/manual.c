/* SPDX-License-Identifier: Apache-2.0
 * manual.c - format the command tables as roff. */
#include "cli/cmd/manual.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/cmd/root.h"
#include "common/base/macro.h"
#include "common/base/roff.h"
#include "common/base/version.h"

static void put_options(struct sw_buf *out, const struct option *options, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        const struct option *o = &options[i];

        if (o->hidden)
            continue;
        sw_roff_option(out, o->letter, o->name, option_arg_name(o));
        sw_roff_text(out, o->help);
        if (o->standard != NULL) {
            sw_buf_puts(out, " (default ");
            sw_roff_text(out, o->standard);
            sw_buf_putc(out, ')');
        }
        sw_buf_putc(out, '\n');
    }
}

/* Writes the usage line, description and options of one command. */
static void put_command(struct sw_buf *out, const char *before, const struct command *c)
{
    sw_buf_puts(out, ".SS ");
    sw_roff_text(out, before);
    sw_buf_puts(out, " ");
    sw_roff_text(out, c->name);
    if (c->usage != NULL && c->usage[0] != '\0') {
        sw_buf_putc(out, ' ');
        sw_roff_text(out, c->usage);
    }
    sw_buf_putc(out, '\n');
    sw_roff_text(out, c->summary);
    sw_buf_puts(out, ".\n");
    if (c->more != NULL) {
        sw_roff_text(out, c->more);
        sw_buf_putc(out, '\n');
    }
    if (c->aliases != NULL) {
        sw_buf_puts(out, "Aliases: ");
        sw_roff_text(out, c->aliases);
        sw_buf_puts(out, ".\n");
    }
    put_options(out, c->options, options_count(c->options));
}

static void put_commands(struct sw_buf *out, const char *before, const struct command *table)
{
    for (const struct command *c = table; c->name != NULL; c++)
        if (!c->hidden)
            put_command(out, before, c);
}

static void put_group(struct sw_buf *out, const char *page, const struct command *group)
{
    SW_CLEANUP(sw_free_ptr) char *before = cli_printf("swarm %s", group->name);

    sw_roff_head(out, page, "1", group->summary, sw_version);
    sw_buf_printf(out, ".SH SYNOPSIS\n.B %s\nCOMMAND [OPTIONS]\n", before);
    if (group->options != NULL) {
        sw_buf_puts(out, ".SH OPTIONS\n");
        put_options(out, group->options, options_count(group->options));
    }
    sw_buf_puts(out, ".SH COMMANDS\n");
    put_commands(out, before, group->subs);
    sw_buf_puts(out, ".SH SEE ALSO\n.BR swarm (1),\n.BR swarmd (8)\n");
}

static void put_root(struct sw_buf *out)
{
    size_t n;
    const struct option *global = root_options(&n);

    sw_roff_head(out, "swarm", "1", ROOT_SUMMARY, sw_version);
    sw_buf_puts(
        out,
        ".SH SYNOPSIS\n.B swarm\n[OPTIONS] COMMAND\n.SH DESCRIPTION\n" ROOT_SUMMARY
        ". Commands and options are the same as those of docker. The daemon is\n.BR swarmd (8).\n"
        ".SH OPTIONS\n");
    put_options(out, global, n);
    sw_buf_puts(out, ".SH MANAGEMENT COMMANDS\n");
    for (const struct command *c = root_groups; c->name != NULL; c++) {
        if (c->subs != cmd_swarm)
            sw_buf_printf(out, ".TP\n.BR swarm\\-%s (1)\n%s\n", c->name, c->summary);
    }
    sw_buf_puts(out, ".SH SWARM COMMANDS\n");
    put_commands(out, "swarm", cmd_swarm);
    sw_buf_puts(out, ".SH OTHER COMMANDS\n");
    put_commands(out, "swarm", root_commands("swarm"));
    sw_buf_puts(out, ".SH ENVIRONMENT\n.TP\n.B SWARM_HOST\nThe address of the daemon, as for\n"
                     ".BR \\-\\-host :\n.IR unix:///PATH ,\n.I tcp://HOST:PORT\nor\n"
                     ".IR ssh://USER@HOST .\nIf it is not set,\n.B DOCKER_HOST\nis used, then the "
                     "context selected by\n.B DOCKER_CONTEXT\nor\n.BR \"swarm context use\" ,\n"
                     "and finally\n.I /run/swarm/swarm.sock\nor\n.IR /var/run/docker.sock .\n"
                     ".TP\n.B DOCKER_TLS_VERIFY\nIf set, use TLS for tcp:// addresses and verify "
                     "the daemon's certificate.\n"
                     ".TP\n.B DOCKER_CERT_PATH\nThe directory that contains ca.pem, cert.pem and "
                     "key.pem. The default is\n.IR ~/.docker .\n"
                     ".SH SEE ALSO\n.BR swarmd (8),\n.BR swarmd.conf (5)\n");
}

bool manual_page(const char *name, struct sw_buf *out)
{
    if (strcmp(name, "swarm") == 0) {
        put_root(out);
        return true;
    }
    if (!text_prefix(name, "swarm-"))
        return false;
    for (const struct command *c = root_groups; c->name != NULL; c++) {
        if (strcmp(c->name, name + strlen("swarm-")) == 0 && c->subs != cmd_swarm) {
            put_group(out, name, c);
            return true;
        }
    }
    return false;
}
