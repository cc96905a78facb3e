/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/image/registry/helper/confine.h"

#include <errno.h>
#include <sys/resource.h>
#include <unistd.h>

#include "common/base/macro.h"
#include "common/confine/confine.h"

int registry_confine(uint64_t git_file_bytes, struct sw_err *err)
{
    const struct sw_privileges p = {
        .change_user = geteuid() == 0, .uid = SW_NOBODY, .gid = SW_NOBODY, .parent = getppid()
    };
    int r;

    if (!SW_SANITIZED)
        (void)setrlimit(RLIMIT_FSIZE, &(struct rlimit){ git_file_bytes, git_file_bytes });
    r = sw_confine_privileges(&p, err);
    if (r < 0 || git_file_bytes != 0)
        return r;
    return sw_confine_calls((const struct sw_calls *[]){ sw_calls_network_client, NULL }, EPERM,
                            err);
}
