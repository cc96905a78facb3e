/* SPDX-License-Identifier: Apache-2.0 */
#include "agent/cluster/member/role.h"

enum role_step role_by_certificate(const struct sw_cert *cert, bool manager)
{
    bool should = cert->role == SW_ROLE_MANAGER;

    if (should == manager)
        return ROLE_STAYS;
    return should ? ROLE_MANAGER_BEGINS : ROLE_MANAGER_ENDS;
}

struct role_news role_by_leader(const struct sw_cert *cert, bool manager,
                                const Swarm__V1__SessionInfo *i)
{
    bool should = i->role == SWARM__V1__NODE_ROLE__MANAGER;
    bool outdated = cert->serial < i->min_serial;

    return (struct role_news){ .manager_ends = outdated && manager,
                               .renew = i->renew || outdated ||
                                        should != (cert->role == SW_ROLE_MANAGER) };
}
