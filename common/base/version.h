/* SPDX-License-Identifier: Apache-2.0
 * version.h - the version string of this build. It is derived from the commit at each build
 * (.cmake/version) and has its own object file, so that nothing else is recompiled when it
 * changes. */
#ifndef SWARM_COMMON_BASE_VERSION_H
#define SWARM_COMMON_BASE_VERSION_H

extern const char sw_version[]; /* "1.6.0+git20261218231820.387.5c23a00" */

#endif
