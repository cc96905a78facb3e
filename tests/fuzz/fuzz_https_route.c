// uses: manager_https_policy
/* SPDX-License-Identifier: Apache-2.0
 * Fuzzes a route label and the secret of its option "auth". Whatever is sent to a proxy, even for an
 * invalid label, must be a valid host and path. */
#include <stdlib.h>
#include <string.h>

#include "common/base/text.h"
#include "common/rules/https/password_hash.h"
#include "common/rules/route.h"
#include "manager/https/policy/auth.h"
#include "proto/pb.h"

static void check_name(const char *name)
{
    SW_CLEANUP(sw_free_ptr) char *host = sw_strndup(name, strcspn(name, "/"));

    if (name[0] != '\0' && (!sw_route_is_pattern(host) || !sw_route_is_path(name + strlen(host))))
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    SW_CLEANUP(sw_free_ptr) char *text = sw_strndup(size > 0 ? (const char *)data : "", size);
    SW_CLEANUP(pb_free_ptr)
    Swarm__V1__HttpsRoute *users = pb_new(&swarm__v1__https_route__descriptor);
    struct sw_route route;
    struct sw_err err;

    if (sw_route_parse(text, &route, &err) == 0)
        check_name(route.redirect);
    else if (!sw_text_is_utf8(err.msg))
        abort();
    check_name(route.name);
    if (route_auth_parse(data, size, users, &err) >= 0 && users->n_auth_digests == 0 &&
        users->n_auth_hashes == 0)
        abort();
    for (size_t i = 0; i < users->n_auth_hashes; i++) {
        if (sw_password_hash_check(users->auth_hashes[i]->hash, &err) < 0)
            abort();
    }
    return 0;
}
