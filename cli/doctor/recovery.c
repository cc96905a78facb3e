/* SPDX-License-Identifier: Apache-2.0
 * recovery.c - floating addresses, and the holds of a restored cluster. */
#include "cli/doctor/judge.h"

void judge_recovery(struct judge *j)
{
    static const struct finding failing = { SEVERITY_WARNING, "addresses",
                                            "A floating address has a problem",
                                            .inspect = "swarm address ls" };
    static const struct finding held = { SEVERITY_WARNING, "restore",
                                         "The restored cluster is not fully in service",
                                         .inspect = "swarm snapshot release --help" };
    json_t *address;
    size_t i;

    json_array_foreach(js_get(j->facts, "Addresses"), i, address)
    {
        if (*js_str(address, "Problem") != '\0')
            report_add(j, &failing, NULL, "%s: %s", js_str(address, "Address"),
                       js_str(address, "Problem"));
    }
    if (*js_str(j->facts, "Restore.Problem") != '\0')
        report_add(j, &held, NULL, "%s", js_str(j->facts, "Restore.Problem"));
}
