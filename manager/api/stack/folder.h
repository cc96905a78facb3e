/* SPDX-License-Identifier: Apache-2.0
 * folder.h - GET /stacks/folders/{digest}?services=A,B: the stacks that were deployed from a folder, and for
 * each those short names that mean one of its services. The client thus resolves all its operands in one round trip. */
#ifndef SWARM_MANAGER_API_STACK_FOLDER_H
#define SWARM_MANAGER_API_STACK_FOLDER_H

#include "common/http/http.h"

/** stack_on_folder() - the handler; its argument is the struct api. */
http_handler stack_on_folder;

#endif
