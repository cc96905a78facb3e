/* SPDX-License-Identifier: Apache-2.0
 * programs.h - find the optional programs, and ask them for their versions.
 *
 * These block, so call them on a thread. @root is the prefix of all paths: "" on a real machine. */
#ifndef SWARM_AGENT_BASE_SOFTWARE_PROGRAMS_H
#define SWARM_AGENT_BASE_SOFTWARE_PROGRAMS_H

#include "swarm/v1/objects.pb-c.h"

enum program_id { PROGRAM_HAPROXY, PROGRAM_RESTIC, PROGRAM_DRBDADM, PROGRAM_MODINFO, PROGRAM_IDS };

/** programs_find() - the file that swarm would run. Return: NULL if there is none; otherwise release it with
 * sw_free(). */
char *programs_find(const char *root, enum program_id id);
/** programs_describe() - run the program for at most ten seconds. PROGRAM_MODINFO tells the version of the module
 * drbd, not its own. Release the result with pb_free(). */
Swarm__V1__NodeProgram *programs_describe(const char *root, enum program_id id);
/** programs_version_in() - the first version in @text after @prefix, such as "2.6.12".
 * Return: NULL if there is none; otherwise release it with sw_free(). */
char *programs_version_in(const char *text, const char *prefix);

#endif
