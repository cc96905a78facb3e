// uses: swarm_rules
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a crontab schedule, followed by "|" and a POSIX TZ string. Whatever is accepted must have
 * a next firing. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/calendar/tzif.h"
#include "common/rules/service/cron.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = size > 0 ? sw_strndup((const char *)data, size) : NULL;
    char *rule = text != NULL ? strchr(text, '|') : NULL;
    struct sw_zone zone = { 0 };
    const struct sw_label label = { SW_CRON, text };
    const struct sw_labels labels = sw_labels_of_array("job", SW_SERVICE_GLOBAL_JOB, &label, 1);
    struct sw_label_err err;
    struct sw_cron cron;
    int64_t time_s = 1800000000;

    if (rule != NULL) {
        *rule++ = '\0';
        (void)sw_tzif_is_name(rule);
        (void)sw_zone_rule_parse(rule, &zone.rule);
    }
    if (text == NULL || sw_cron_parse(&labels, &cron, &err) < 0)
        return 0;
    for (int i = 0; i < 3; i++) {
        int64_t next_s = sw_schedule_next(&cron.schedule, &zone, time_s);

        if (next_s <= time_s)
            abort();
        time_s = next_s;
    }
    return 0;
}
