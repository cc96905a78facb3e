/* SPDX-License-Identifier: Apache-2.0
 * project.h - loads the compose files of a project into its model, for "swarm compose".
 *
 * A message about a position in a file starts with "file:line: ". */
#ifndef SWARM_CLI_COMPOSEFILE_PROJECT_H
#define SWARM_CLI_COMPOSEFILE_PROJECT_H

#include "cli/schema/normalize.h"

#define PROJECT_REPLICAS_MAX 1000 /* containers of a service that "swarm compose" creates */

struct project_options {
    const char *name; /* "": from the environment, the files or the name of @dir */
    const char *dir;  /* absolute; relative paths are resolved against it */
    struct strv files;
    struct strv profiles; /* the active profiles; "*" activates all */
    struct strv services; /* named on the command line; their profiles become active */
    bool for_stack;       /* keep the secrets that no service lists, and ignore "expose" */
    const struct compose_world *world;
    /* If set, receives the sources of the writable bind mounts of services in inactive profiles. */
    struct strv *inactive_writable;
    struct strv *inactive; /* if set, receives the keys of those services */
    /* If set, it receives the items of each "expose" that is ignored, joined by commas, under the key of the service. */
    json_t *exposed;
};

/**
 * project_load() - read, merge and check the files
 * @model:    returned, release with json_decref(): the output of "compose config --format json",
 *            before '$' is escaped. It has the active services and the objects that they use.
 * @inactive: returned likewise: the services that no active profile selects, as {name: [profiles]}
 *
 * Return: 0; SW_E_INVALID; an error of o->world->read().
 */
[[nodiscard]] int project_load(const struct project_options *o, json_t **model, json_t **inactive,
                               struct sw_err *err);
/** project_load_tree() - like project_load(), but the result keeps its positions. @out: returned; it
 * borrows the file names that are added to @paths. */
[[nodiscard]] int project_load_tree(const struct project_options *o, struct strv *paths,
                                    struct yn **out, struct sw_err *err);
/** project_name() - the name that project_load() would give the project. @out: release with sw_free(),
 * also on failure. Return: as project_load(). */
[[nodiscard]] int project_name(const struct project_options *o, char **out, struct sw_err *err);
/** project_build_section() - the "build" of a service in a stack file, read as in a compose file.
 * @dir: absolute, for relative paths. @out: returned, as in the model. Return: 0; SW_E_INVALID. */
[[nodiscard]] int project_build_section(const struct yn *build, const char *dir,
                                        const struct compose_world *w, json_t **out,
                                        struct sw_err *err);
/** project_dotenv() - append the variables of the file @path to @out. A missing file is an error
 * only if @required. Return: 0; an error of read() or dotenv_parse(). */
[[nodiscard]] int project_dotenv(const struct compose_world *w, const char *path, bool required,
                                 struct strv *out, struct sw_err *err);
/** project_yaml() - append @model to @out as a compose file. The caller escapes '$' as "$$". */
void project_yaml(const json_t *model, struct sw_buf *out);
/** project_get() - the entry @name of a @section such as "services". Borrowed; NULL if absent. */
json_t *project_get(const json_t *model, const char *section, const char *name);
/** project_order() - append @service to @out after all its dependencies. No name is added twice. */
void project_order(const json_t *model, const char *service, struct strv *out);

#endif
