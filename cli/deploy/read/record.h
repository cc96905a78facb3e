/* SPDX-License-Identifier: Apache-2.0
 * record.h - which revision a stack runs. @record is the response to GET /stacks/{name}, or NULL. Pure. */
#ifndef SWARM_CLI_DEPLOY_READ_RECORD_H
#define SWARM_CLI_DEPLOY_READ_RECORD_H

#include "cli/base/js.h"

/** record_commit() - the commit that it runs, or has run before its removal, without "-dirty". "" if that is not
 * known. Release with sw_free(). */
char *record_commit(const json_t *record);
/** record_deployed() - the number of the revision that a deploy has made, and that the stack runs. After a
 * rollback, that is the restored one. 0 if there is none. */
int64_t record_deployed(const json_t *record);
/** record_is_withdrawn() - whether the last request has failed, and the stack has gone back to an earlier revision. */
bool record_is_withdrawn(const json_t *record);

#endif
