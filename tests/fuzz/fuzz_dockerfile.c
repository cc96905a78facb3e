/* SPDX-License-Identifier: Apache-2.0 */
// uses: swarm_dockerfile
#include <stddef.h>
#include <stdint.h>

#include "common/base/alloc.h"
#include "common/dockerfile/dockerfile.h"
#include "common/dockerfile/expand.h"
#include "common/dockerfile/lint.h"
#include "common/dockerfile/stage.h"

static void on_note(void *arg, const char *text, unsigned line)
{
    (void)arg, (void)text, (void)line;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_strs_fini) struct sw_strs env = { 0 };
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    struct dockerfile file = { 0 };
    struct stages stages = { 0 };
    struct sw_err err = { 0 };
    unsigned line = 0;

    sw_strs_add(&env, "a=b c");
    sw_strs_add(&env, "path=/x/y");
    sw_buf_add(&text, data, size);
    if (dockerfile_read(&text, &file, &line, &err) == 0 &&
        dockerfile_check(&file, &line, &err) == 0) {
        (void)dockerfile_lint(&file, on_note, NULL, &err);
        (void)stages_plan(&file, NULL, &env, NULL, &stages, &err);
    }
    stages_fini(&stages);
    for (size_t i = 0; i < file.n; i++) {
        const struct expand x = { &env, file.escape, 0, NULL, NULL };

        for (size_t k = 0; k < file.v[i].args.n; k++) {
            SW_CLEANUP(sw_strs_fini) struct sw_strs words = { 0 };

            (void)expand_words(&x, file.v[i].args.v[k], &words, &err);
        }
    }
    dockerfile_fini(&file);
    return 0;
}
