/* SPDX-License-Identifier: Apache-2.0
 * setup_firewall.c - the firewall commands that "init HOST" and "node add" show.
 *
 * They are not run, because only the administrator knows from which addresses the ports should be
 * reachable and where the rules are saved. */

#include "cli/cmd/swarm/setup.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/setup_advice.h"
#include "cli/provision/rollout.h"

/* Diagnoses the node @id and the few that test it, which fit into one request.
 * Return: the facts for cli/doctor, to release with json_decref(); NULL if a request fails. */
static json_t *diagnose(struct cli *cli, const char *id)
{
    json_auto_t *answer = NULL;
    json_auto_t *nodes = NULL;
    json_auto_t *body = NULL;
    struct sw_err ignored;
    json_t *node, *entry;
    size_t i, k;

    if (cli_get(cli, "/nodes", &nodes, &ignored) < 0)
        return NULL;
    json_array_foreach(nodes, i, node) js_set_bool(node, "Selected", js_is(node, "ID", id));
    body = json_pack("{s:o}", "Nodes", doctor_plan(nodes));
    if (client_call(cli->client, "POST", "/nodes/diagnose", body, &answer, &ignored) < 0)
        return NULL;
    json_array_foreach(js_get(body, "Nodes"), k, entry)
    {
        json_array_foreach(nodes, i, node)
        {
            if (json_equal(js_get(node, "ID"), js_get(entry, "ID")))
                json_object_update_missing(node, json_array_get(js_get(answer, "Nodes"), k));
        }
    }
    return json_pack("{s:O}", "Nodes", nodes);
}

void setup_show_manager_ports(struct cli *cli, const char *id)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *facts = diagnose(cli, id);

    doctor_print_manager_ports(&text, rollout_find(js_get(facts, "Nodes"), id));
    fputs(sw_buf_str(&text), stderr);
}

void setup_show_blocked_ports(struct cli *cli, const char *id)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *facts = diagnose(cli, id);

    if (facts != NULL)
        doctor_print_blocked_ports(&text, facts);
    fputs(sw_buf_str(&text), stderr);
}
