/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node_programs.h"

#include <stdio.h>
#include <string.h>

#include "common/rules/route.h"
#include "common/rules/settings/settings.h"

static bool uses_https(struct cli *cli)
{
    json_auto_t *settings = NULL;
    struct sw_err ignored;

    return cli_get(cli, "/https", &settings, &ignored) == 0 && js_bool(settings, "Enabled");
}

static bool uses_backups(struct cli *cli)
{
    json_auto_t *schedule = NULL;
    struct sw_err ignored;

    return cli_get(cli, "/snapshots/schedule", &schedule, &ignored) == 0;
}

static bool has_https_label(const struct strv *labels)
{
    static const char prefix[] = SW_LABEL_HTTPS "=";
    const char *value = NULL;

    for (size_t i = 0; i < labels->n; i++) {
        if (strncmp(labels->v[i], prefix, strlen(prefix)) == 0)
            value = labels->v[i] + strlen(prefix);
    }
    return sw_setting_value(SW_LABEL_HTTPS, value) != 0;
}

static void install(struct machine *m, const char *step)
{
    struct sw_err err;

    if (machine_step(m, MACHINE_WORDS(step), NULL, NULL, &err) < 0)
        fprintf(stderr, "WARNING: %s\n", err.msg);
}

void node_programs_install(struct cli *cli, struct machine *m, bool manager,
                           const struct strv *labels)
{
    if (has_https_label(labels) || (manager && uses_https(cli)))
        install(m, "install-haproxy");
    if (manager && uses_backups(cli))
        install(m, "install-restic");
}

void node_programs_remind(struct cli *cli)
{
    if (uses_https(cli))
        fprintf(stderr, "The swarm serves HTTPS, so each manager needs the package haproxy.\n");
    if (uses_backups(cli))
        fprintf(stderr,
                "The swarm has scheduled backups, so each manager needs the package restic.\n");
}
