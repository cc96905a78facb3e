/* SPDX-License-Identifier: Apache-2.0
 * project.h - compose files as one project. Messages about a place begin with "file:line: ". */
#ifndef SWARM_CLI_COMPOSEFILE_PROJECT_H
#define SWARM_CLI_COMPOSEFILE_PROJECT_H

#include "cli/schema/normalize.h"

#define PROJECT_REPLICAS_MAX 1000

struct project_options {
    const char *name; /* "": as the environment or the files say, else the folder's */
    const char *dir;  /* absolute; what relative paths mean */
    struct strv files;
    struct strv profiles; /* "*": all */
    struct strv services; /* named by the user: their profiles count, too */
    const struct compose_world *world;
};

/**
 * project_load() - read, merge and check
 * @model:   returned, release with json_decref(): what "compose config --format json" prints, without
 *           its doubled '$'. It has the services of the profiles, and what these use
 * @dormant: returned likewise: the other services, {name: [profiles]}
 *
 * Return: 0; SW_E_INVALID; what the world's read() says.
 */
int project_load(const struct project_options *o, json_t **model, json_t **dormant,
                 struct sw_err *err);
/** project_dotenv() - append the variables of the file @path, if @needed or there. */
int project_dotenv(const struct compose_world *w, const char *path, bool needed, struct strv *out,
                   struct sw_err *err);
/** project_yaml() - @model as a compose file, but for the doubling of '$'. */
void project_yaml(const json_t *model, struct sw_buf *out);
/** project_get() - one of a @section such as "services". Borrowed; NULL: there is none. */
json_t *project_get(const json_t *model, const char *section, const char *name);
/** project_order() - append @service behind all that it depends on; each only once. */
void project_order(const json_t *model, const char *service, struct strv *out);

#endif
