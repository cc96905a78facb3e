/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node_programs.h"

#include <stdio.h>
#include <string.h>

#include "cli/client/poll.h"
#include "cli/render/escape.h"
#include "common/base/time.h"
#include "common/rules/node/software.h"
#include "common/rules/route.h"
#include "common/rules/settings/settings.h"

#define RECORD_DELAY_NS (8 * SW_NS_PER_S) /* a node checks its programs every five seconds */
#define WARNINGS_MAX    10

static const char *const steps[SOFTWARE_COUNT] = { "install-haproxy", "install-restic",
                                                   "install-replication" };

int node_programs_check_option(const char *value, struct sw_err *err)
{
    unsigned set = 0;

    return software_parse(value, &set, err);
}

unsigned node_programs_wanted(const struct args *args)
{
    const struct strv *values = args_list(args, "without");
    struct sw_err ignored; /* the option was checked when it was parsed */
    unsigned without = 0;

    for (size_t i = 0; i < values->n; i++)
        (void)software_parse(values->v[i], &without, &ignored);
    return SOFTWARE_ALL & ~without;
}

/* ---- installation ---- */

int node_programs_install_set(struct machine *m, unsigned set, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv failed = { 0 };
    SW_CLEANUP(sw_free_ptr) char *names = NULL;

    for (enum software program = 0; program < SOFTWARE_COUNT; program++) {
        if ((set & 1u << program) == 0 ||
            machine_step(m, MACHINE_WORDS(steps[program]), NULL, NULL, err) == 0)
            continue;
        if (err->code != SW_E_PRECONDITION)
            return err->code;
        machine_say(m, "warning: %s", err->msg);
        strv_add(&failed, software_name(program));
    }
    if (failed.n == 0)
        return 0;
    names = strv_join(&failed, ", ");
    return sw_err_set(err, SW_E_PRECONDITION, "could not install %s", names);
}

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

unsigned node_programs_needed(struct cli *cli, bool manager, const struct strv *labels)
{
    unsigned set = 0;

    if (has_https_label(labels) || (manager && uses_https(cli)))
        set |= 1u << SOFTWARE_HAPROXY;
    if (manager && uses_backups(cli))
        set |= 1u << SOFTWARE_RESTIC;
    return set;
}

void node_programs_install(struct machine *m, unsigned set)
{
    struct sw_err err;

    for (enum software program = 0; program < SOFTWARE_COUNT; program++) {
        if ((set & 1u << program) != 0 &&
            machine_step(m, MACHINE_WORDS(steps[program]), NULL, NULL, &err) < 0)
            escape_print_line(stderr, "WARNING: %s", err.msg);
    }
}

/* ---- the nodes' records ---- */

struct listing {
    struct cli *cli;
    const struct strv *ids;
    unsigned set;
    int64_t final_ns; /* monotonic */
    json_t **nodes;
};

static int try_list(void *arg, struct sw_err *err)
{
    const struct listing *l = arg;
    const bool final = sw_mono_ns() >= l->final_ns;
    json_auto_t *nodes = NULL;

    if (cli_get(l->cli, "/nodes?software=1", &nodes, err) < 0)
        return poll_request_failed(err);
    for (size_t i = 0; !final && i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);

        if (strv_has(l->ids, js_str(node, "ID")) && software_lacking(node, l->set) != 0)
            return POLL_PENDING;
    }
    *l->nodes = sw_steal(nodes);
    return 0;
}

int node_programs_list(struct cli *cli, const struct strv *ids, unsigned set, int64_t installed_ns,
                       json_t **out, struct sw_err *err)
{
    struct listing l = { cli, ids, set, installed_ns + RECORD_DELAY_NS, out };
    const struct poll_options poll = { .check = try_list, .arg = &l, .interval_ms = 500 };

    return poll_until(&poll, err);
}

enum software_state node_programs_describe(const json_t *node, enum software program,
                                           struct strv *lines)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf why = SW_BUF_INIT;
    const enum software_state state = software_check(node, program, &why);
    /* There is nothing to do about it on any node, so it is said once. */
    const bool is_general = strcmp(sw_buf_str(&why), SW_RHEL_LACKS_DRBD) == 0;

    if (is_general && !strv_has(lines, SW_RHEL_LACKS_DRBD))
        strv_add(lines, SW_RHEL_LACKS_DRBD);
    if (!is_general && state != SOFTWARE_USABLE)
        strv_take(lines,
                  cli_printf("%s: %s", js_str(node, "Description.Hostname"), sw_buf_str(&why)));
    return state;
}

static bool needs(const json_t *node, enum software program)
{
    const json_t *label = json_object_get(js_get(node, "Spec.Labels"), SW_LABEL_HTTPS);

    return js_is(node, "Spec.Role", "manager") ||
           (program == SOFTWARE_HAPROXY &&
            sw_setting_value(SW_LABEL_HTTPS, json_string_value(label)) != 0);
}

/* Return: true if every node that needs @program is known to have it. */
static bool warn(struct cli *cli, enum software program)
{
    SW_CLEANUP(strv_fini) struct strv lines = { 0 };
    json_auto_t *nodes = NULL;
    bool missing = false, unknown = false;
    struct sw_err ignored;

    if (cli_get(cli, "/nodes?software=1", &nodes, &ignored) < 0)
        return false;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *node = json_array_get(nodes, i);

        if (!needs(node, program))
            continue;
        if (software_check(node, program, NULL) == SOFTWARE_UNKNOWN)
            unknown = true;
        else
            missing |= node_programs_describe(node, program, &lines) == SOFTWARE_MISSING;
    }
    strv_sort(&lines);
    for (size_t i = 0; i < lines.n && i < WARNINGS_MAX; i++)
        escape_print_line(stderr, "WARNING: %s", lines.v[i]);
    if (lines.n > WARNINGS_MAX)
        fprintf(stderr, "WARNING: and %zu more nodes\n", lines.n - WARNINGS_MAX);
    if (missing)
        fprintf(stderr, "To install what is missing, run \"" SW_INSTALL_COMMAND "\".\n");
    return lines.n == 0 && !unknown;
}

void node_programs_warn(struct cli *cli, enum software program)
{
    (void)warn(cli, program);
}

void node_programs_remind(struct cli *cli)
{
    if (uses_https(cli) && !warn(cli, SOFTWARE_HAPROXY))
        fprintf(stderr, "The swarm serves HTTPS, so each manager needs the package haproxy.\n");
    if (uses_backups(cli) && !warn(cli, SOFTWARE_RESTIC))
        fprintf(stderr,
                "The swarm has scheduled backups, so each manager needs the package restic.\n");
}
