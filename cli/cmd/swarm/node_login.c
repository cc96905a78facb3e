/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/swarm/node_login.h"

#include <string.h>

#include "cli/base/text.h"
#include "cli/client/process.h"
#include "cli/cmd/names.h"
#include "cli/provision/destination.h"
#include "cli/render/escape.h"
#include "common/base/fd.h"

const char *node_hostname(const json_t *node)
{
    return js_str(node, "Description.Hostname");
}

int node_login_select(struct cli *cli, const struct args *args, const struct strv *names,
                      struct strv *ids, struct sw_err *err)
{
    json_auto_t *all = NULL;

    if (args_bool(args, "all") && names->n > 0)
        return sw_err_set(err, SW_E_INVALID, "--all cannot be used with the name of a node");
    if (setup_limit_requests(cli, err) < 0 ||
        (args_bool(args, "all") && cli_get(cli, "/nodes", &all, err) < 0))
        return err->code;
    for (size_t i = 0; i < json_array_size(all); i++)
        strv_add(ids, js_str(json_array_get(all, i), "ID"));
    for (size_t i = 0; i < names->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *name = NULL;
        json_auto_t *node = NULL;

        if (names_self(cli, names->v[i], &name, err) < 0 ||
            cmd_get(cli, "/nodes/", name, &node, err) < 0)
            return err->code;
        if (!strv_has(ids, js_str(node, "ID")))
            strv_add(ids, js_str(node, "ID"));
    }
    sw_fd_allow((unsigned)(PROCESS_FDS * ids->n + 64));
    return 0;
}

/* It is asked each time, because the client may have gone on to another manager.
 * Return: 1 if @node is the one at cli->host; 0; < 0. */
static int is_self(struct cli *cli, const json_t *node, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *self = NULL;

    if (names_node_in_use(cli, &self, err) < 0)
        return err->code;
    return js_is(node, "ID", self);
}

int node_login_destinations(struct cli *cli, const struct args *args, const json_t *node,
                            struct strv *list, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *context = NULL;
    SW_CLEANUP(sw_free_ptr) char *labeled = NULL;
    SW_CLEANUP(sw_free_ptr) char *own = NULL;
    const char *user = args_str(args, "ssh-user");
    json_auto_t *self = NULL;

    if (setup_node_in_use(cli, &self, err) < 0)
        return err->code;
    context = destination_of_url(cli->host);
    if (destination_of_node(node, user, context, js_is(node, "ID", js_str(self, "ID")), &labeled,
                            err) < 0)
        return err->code;
    own = destination_own_user(context, self);
    if (*user == '\0' && *own != '\0' && *destination_label(self) != '\0')
        strv_take(list, destination_with_user(labeled, own));
    if (!strv_has(list, labeled))
        strv_add(list, labeled);
    return 0;
}

/* A manager rarely has an SSH key for itself. Return: NULL unless this computer is @node. */
static struct machine *open_local(struct cli *cli, struct setup *s, const json_t *node)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    struct sw_err ignored;
    struct facts facts;

    if (!text_prefix(cli->host, "unix://") || is_self(cli, node, &ignored) <= 0 ||
        machine_open(&m, NULL, node_hostname(node), &s->login, &ignored) < 0 ||
        machine_facts(m, &facts, &ignored) < 0 || strcmp(facts.node, js_str(node, "ID")) != 0)
        return NULL;
    return sw_steal(m);
}

/* @m: may also be set after a failure */
static int open_node(struct cli *cli, const struct args *args, struct setup *s, const json_t *node,
                     struct machine **m, struct sw_err *err)
{
    SW_CLEANUP(strv_fini) struct strv destinations = { 0 };

    *m = open_local(cli, s, node);
    if (*m != NULL) {
        machine_say(*m, "connecting to this computer");
        return machine_become_root(*m, err);
    }
    if (node_login_destinations(cli, args, node, &destinations, err) < 0)
        return err->code;
    for (size_t i = 0; i < destinations.n; i++) {
        if (i > 0)
            escape_print_line(stderr, "%s: warning: %s", node_hostname(node), err->msg);
        escape_print_line(stdout, "%s: connecting to %s", node_hostname(node), destinations.v[i]);
        (void)fflush(stdout);
        if (machine_open(m, destinations.v[i], node_hostname(node), &s->login, err) == 0 &&
            machine_become_root(*m, err) == 0)
            return 0;
        machine_free(sw_steal(*m));
    }
    return err->code;
}

int node_login_open(struct cli *cli, const struct args *args, struct setup *s, const json_t *node,
                    struct machine **out, struct facts *facts, struct sw_err *err)
{
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;

    if (open_node(cli, args, s, node, &m, err) < 0 || machine_facts(m, facts, err) < 0 ||
        facts_check_identity(facts, js_str(node, "ID"), node_hostname(node), err) < 0) {
        fprintf(stderr,
                "To change where the command logs in, use --ssh-user, or run '%s node update "
                "--label-add " DESTINATION_LABEL "=USER@HOST %s'.\n",
                cli->program, js_str(node, "ID"));
        return err->code;
    }
    *out = sw_steal(m);
    return 0;
}
