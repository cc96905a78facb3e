/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/doctor/setup_advice.h"

#include "cli/doctor/doctor.h"
#include "cli/doctor/judge.h"

#define DEFAULT_MANAGER_PORT 2377
#define DEFAULT_PEER_PORT    7946

void doctor_print_manager_ports(struct sw_buf *out, const json_t *node)
{
    unsigned manager_port = addr_port(js_str(node, "ManagerStatus.Addr"));
    int64_t data_port = js_int(node, "Facts.Network.DataPort");
    SW_CLEANUP(strv_fini) struct strv commands = { 0 };
    json_auto_t *name = report_text(node_name(node));

    if (manager_port != 0)
        firewall_open(&commands, node, "input", manager_port, "tcp");
    /* Beside Docker's swarm mode, swarmd chooses another peer port, which only its peers report. */
    if (manager_port == DEFAULT_MANAGER_PORT)
        firewall_open(&commands, node, "input", DEFAULT_PEER_PORT, "tcp");
    if (data_port > 0 && data_port <= UINT16_MAX)
        firewall_open(&commands, node, "input", (unsigned)data_port, "udp");
    if (commands.n == 0)
        return;
    sw_buf_printf(
        out, "%s has a firewall. Unless it already admits the other nodes, run there as root:\n",
        js_text(name));
    for (size_t i = 0; i < commands.n; i++)
        sw_buf_printf(out, "      %s\n", commands.v[i]);
    sw_buf_puts(out, KEEP_RULES "\n");
}

void doctor_print_blocked_ports(struct sw_buf *out, const json_t *facts)
{
    json_auto_t *report = doctor_judge(facts);
    json_t *findings = js_get(report, "Findings");
    json_auto_t *shown = NULL;

    for (size_t i = json_array_size(findings); i-- > 0;) {
        const json_t *f = json_array_get(findings, i);

        if (!js_is(f, "Check", "ports") && !js_is(f, "Check", "firewall"))
            json_array_remove(findings, i);
    }
    if (json_array_size(findings) == 0)
        return;
    shown = json_pack("{s:O,s:O}", "Findings", findings, "NodesChecked",
                      js_get(report, "NodesChecked"));
    doctor_print(out, shown);
}
