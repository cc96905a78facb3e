/* SPDX-License-Identifier: Apache-2.0 */
#include "manager/view/description.h"

#include <string.h>

#include "common/base/alloc.h"

#define IMAGE_BYTES_MAX 512 /* of one reference */

static size_t size_of(const Swarm__V1__NodeDescription *d)
{
    return d != NULL ? protobuf_c_message_get_packed_size(&d->base) : 0;
}

int description_fit(Swarm__V1__NodeDescription *d, struct sw_err *err)
{
    size_t size = size_of(d);

    while (size > DESCRIPTION_BYTES_MAX && d->n_images > 0) {
        char *image = d->images[--d->n_images];
        size_t len = strlen(image);

        size -= len + (len < 128 ? 2 : 3); /* with its tag and length */
        sw_free(image);
    }
    if (size > DESCRIPTION_BYTES_MAX)
        return sw_err_set(err, SW_E_INVALID, "the node's description has %zu bytes, more than %d",
                          size, DESCRIPTION_BYTES_MAX);
    return 0;
}

bool description_is_full(const Swarm__V1__NodeDescription *d)
{
    return size_of(d) > DESCRIPTION_BYTES_MAX - IMAGE_BYTES_MAX;
}
