/* SPDX-License-Identifier: Apache-2.0
 * Text forms of common/base: what is taken must come out again the same. */
// uses: swarm_base
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/alloc.h"
#include "common/base/base64.h"
#include "common/base/id.h"
#include "common/base/time.h"
#include "common/base/units.h"

static void check_base64(const char *s, const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_base64_encode(data, size);
    SW_CLEANUP(sw_free_ptr) uint8_t *any = NULL;
    SW_CLEANUP(sw_free_ptr) uint8_t *back = NULL;
    struct sw_err err;
    size_t len;

    (void)sw_base64_decode(s, &any, &len, &err);
    if (sw_base64_decode(text, &back, &len, &err) < 0 || len != size ||
        (len > 0 && memcmp(back, data, len) != 0))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *s = malloc(size + 1);
    char text[SW_DURATION_MAX + SW_RFC3339_MAX];
    struct sw_id id;
    int64_t ns;
    int64_t back;

    memcpy(s, data, size);
    s[size] = '\0';
    if (sw_duration_parse(s, &ns)) {
        sw_duration_format(ns, text);
        if (!sw_duration_parse(text, &back) || back != ns)
            abort();
    }
    (void)sw_timestamp_parse(s, 1700000000 * SW_NS_PER_S, &ns);
    if (sw_rfc3339_parse(s, &ns)) {
        sw_rfc3339(ns, text);
        if (!sw_rfc3339_parse(text, &back) || back != ns)
            abort();
    }
    if (sw_size_parse(s, &back) == 0 && back < 0)
        abort();
    if (sw_id_parse(s, &id)) {
        sw_id_format(&id, text);
        if (strcmp(text, s) != 0)
            abort();
    }
    check_base64(s, data, size);
    free(s);
    return 0;
}
