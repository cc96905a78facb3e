/* SPDX-License-Identifier: Apache-2.0 */
#include "common/rules/service/program.h"

#include <string.h>

#include "common/base/alloc.h"
#include "common/rules/image_ref.h"

char *sw_program_image_name(const char *image)
{
    const char *name = sw_image_name_familiar(image);
    char *copy = sw_strndup(name, strcspn(name, "@"));
    char *colon = strrchr(copy, ':');

    if (colon != NULL && strchr(colon, '/') == NULL) /* otherwise it precedes a port */
        *colon = '\0';
    return copy;
}

static bool has_same_words(char *const *a, size_t n_a, char *const *b, size_t n_b)
{
    for (size_t i = 0; i < n_a && n_a == n_b; i++) {
        if (strcmp(a[i], b[i]) != 0)
            return false;
    }
    return n_a == n_b;
}

bool sw_program_is_same(const struct sw_program *a, const struct sw_program *b)
{
    SW_CLEANUP(sw_free_ptr) char *a_image = sw_program_image_name(a->image);
    SW_CLEANUP(sw_free_ptr) char *b_image = sw_program_image_name(b->image);

    return strcmp(a_image, b_image) == 0 &&
           has_same_words(a->command, a->n_command, b->command, b->n_command) &&
           has_same_words(a->args, a->n_args, b->args, b->n_args);
}
