/* SPDX-License-Identifier: Apache-2.0
 * metadata.h - the addresses of clouds' metadata services, which hand out a machine's credentials. Pure. */
#ifndef SWARM_COMMON_RULES_NODE_METADATA_H
#define SWARM_COMMON_RULES_NODE_METADATA_H

#include "common/base/ip.h"

/* Alibaba Cloud, Azure's WireServer, and all others. These are also the elements of nftables sets. */
#define SW_METADATA_IP4 "100.100.100.200, 168.63.129.16, 169.254.0.0/16"
/* Scaleway, Oracle, Amazon, Akamai and Google. Link-local IPv6 addresses are never forwarded. */
#define SW_METADATA_IP6                                                                            \
    "fd00:42::42, fd00:c1::a9fe:a9fe, fd00:ec2::254, fd00:a9fe:a9fe::1, fd20:ce::254"

/** sw_is_metadata() - whether @ip is one of them, link-local, or IPv4-mapped, which could hide one. */
bool sw_is_metadata(struct sw_ip ip);

#endif
