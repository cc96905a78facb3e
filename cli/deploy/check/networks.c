/* SPDX-License-Identifier: Apache-2.0
 * networks.c - check the external networks as Docker's client does. Where the leader gets the deploy, it does that. */
#include <string.h>
#include <strings.h>

#include "cli/base/text.h"
#include "cli/deploy/check/check.h"

#define SHORT_ID_CHARS 12

/* Node-local predefined networks are accepted unless the daemon says that services cannot use
 * them. */
static void check_builtin(const struct deploy_source *s, const char *name)
{
    json_auto_t *network = NULL;
    struct sw_err why;

    if (cmd_call(s->command->cli, "GET /networks/{}?scope=swarm", name, NULL, &network, &why) ==
        SW_E_UNSUPPORTED)
        deploy_refuse_at(s->command, "network", name, "%s", why.msg);
}

static int check_network(const struct deploy_source *s, const char *name, struct sw_err *err)
{
    static const char *const builtin[] = { "bridge", "host", "none", "default" };
    json_auto_t *network = NULL;
    int r;

    if (text_prefix(name, "container:"))
        return 0;
    for (size_t k = 0; k < 4; k++) {
        if (strcmp(name, builtin[k]) == 0) {
            check_builtin(s, name);
            return 0;
        }
    }
    r = cmd_get(s->command->cli, "/networks/", name, &network, err);
    if (r < 0 && r != SW_E_NOT_FOUND)
        return r;
    /* A short name such as "db" can be the beginning of the ID of an unrelated network. */
    if (r < 0 || (strlen(name) < SHORT_ID_CHARS && text_prefix(js_str(network, "Id"), name) &&
                  strcasecmp(js_str(network, "Name"), name) != 0))
        deploy_refuse_at(s->command, "network", name,
                         "network \"%s\" is declared as external, but could not be found. You need "
                         "to create a swarm-scoped network before the stack is deployed",
                         name);
    else if (!js_is(network, "Scope", "swarm"))
        deploy_refuse_scope(s->command, name, js_str(network, "Scope"));
    return 0;
}

int check_external_networks(const struct deploy_source *s, struct sw_err *err)
{
    const json_t *name;
    size_t i;

    json_array_foreach(s->external, i, name)
    {
        if (check_network(s, js_text(name), err) < 0)
            return deploy_place_error(s->command, "network", js_text(name), err);
    }
    return 0;
}
