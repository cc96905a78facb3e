// uses: swarm_rules
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes the warnings about labels. Each line is KEY=VALUE. A key of one byte selects a row of the
 * table, and "swarm." is put before a key of odd length. */
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/strs.h"
#include "common/base/text.h"
#include "common/rules/settings/mistakes.h"

static void check(void *labels, const char *key, const char *text)
{
    if (sw_label_get(labels, key) == NULL || !sw_text_is_utf8(text) || strchr(text, 0x1b) != NULL)
        abort();
}

static char *key_of(const char *text)
{
    const struct sw_setting *s = sw_settings;

    if (strlen(text) != 1)
        return sw_asprintf("%s%s", strlen(text) % 2 != 0 ? SW_SETTING_PREFIX : "", text);
    for (unsigned i = 0; i < (unsigned char)*text; i++)
        s = s[1].key != NULL ? s + 1 : sw_settings;
    return sw_strdup(s->key);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = size > 0 ? sw_strndup((const char *)data, size) : NULL;
    SW_CLEANUP(sw_strs_fini) struct sw_strs keys = { 0 };
    struct sw_label v[8] = { 0 };
    struct sw_labels l = sw_labels_of_array("web", (enum sw_service_mode)(size % 4), v, 0);

    for (char *rest = text; rest != NULL && l.n < SW_ARRAY_LEN(v); l.n++) {
        char *value = strsep(&rest, "\n");

        sw_strs_take(&keys, key_of(strsep(&value, "=")));
        v[l.n] = (struct sw_label){ keys.v[l.n], value != NULL ? value : "" };
    }
    sw_labels_check(&l, SW_ON_SERVICE, &(struct sw_label_check){ .report = check, .arg = &l });
    sw_labels_check(&l, SW_ON_CONTAINER, &(struct sw_label_check){ .report = check, .arg = &l });
    return 0;
}
