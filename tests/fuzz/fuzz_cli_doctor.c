// uses: cli_doctor
/* SPDX-License-Identifier: Apache-2.0
 * The facts that nodes report to "swarm doctor". Whatever they are, the output is printable ASCII. */
#include <assert.h>
#include <stddef.h>
#include <stdint.h>

#include "cli/doctor/doctor.h"
#include "cli/doctor/fault_report.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    json_auto_t *facts = NULL;
    json_auto_t *report = NULL;

    js_setup();
    facts = json_loadb((const char *)data, size, 0, NULL);
    json_decref(doctor_plan(js_get(facts, "Nodes")));
    if (js_get(facts, "Client") != NULL) /* loading the word list is slow */
        json_decref(fault_report_new(facts));
    report = doctor_judge(facts);
    doctor_print(&text, report);
    for (size_t i = 0; i < text.len; i++)
        assert(text.data[i] == '\n' || (text.data[i] >= 0x20 && text.data[i] <= 0x7e));
    return 0;
}
