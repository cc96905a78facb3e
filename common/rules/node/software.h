/* SPDX-License-Identifier: Apache-2.0
 * software.h - the versions of the optional programs that swarm needs. Pure. */
#ifndef SWARM_COMMON_RULES_NODE_SOFTWARE_H
#define SWARM_COMMON_RULES_NODE_SOFTWARE_H

#include <stdbool.h>

/* deploy/install has these too. */
#define SW_HAPROXY_MIN "2.6"
#define SW_RESTIC_MIN  "0.14"
#define SW_DRBD_SERIES "8.4" /* the module that Linux includes; version 9 has another interface */

#define SW_INSTALL_COMMAND "swarm node install --all"
#define SW_RHEL_LACKS_DRBD                                                                         \
    "replicated volumes do not work with the kernel of RHEL, Rocky Linux and AlmaLinux, which "    \
    "has no DRBD"

/** sw_version_is_older() - compare two versions of numbers and dots, such as "2.10.1". An absent number
 * counts as 0. Return: false also if @version is not known, that is, does not begin with a digit. */
bool sw_version_is_older(const char *version, const char *than);
/** sw_kernel_is_rhel() - whether @release, as "uname -r" prints it, is a kernel of RHEL or of a rebuild.
 * Those of ELRepo and Oracle's UEK are configured differently, and do not count. */
bool sw_kernel_is_rhel(const char *release);

#endif
