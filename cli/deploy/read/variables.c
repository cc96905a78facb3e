/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/variables.h"

#include <sys/stat.h>

#include "cli/yaml/unset.h"

#define VARIABLES_MAX 100 /* named in one refusal */

static bool reads_replaced_dotenv(const struct stack_files *files)
{
    SW_CLEANUP(sw_free_ptr)
    char *dotenv = files->dir != NULL ? normalize_path(".env", files->dir) : NULL;
    struct stat own, given;

    if (files->env_files.n == 0 || dotenv == NULL ||
        !strv_has(&files->read, stack_shown_path(dotenv)) || stat(dotenv, &own) < 0)
        return false;
    for (size_t i = 0; i < files->env_files.n; i++) { /* one may be a link to the other */
        if (stat(files->env_files.v[i], &given) == 0 && given.st_dev == own.st_dev &&
            given.st_ino == own.st_ino)
            return false;
    }
    return true;
}

void variables_check(const struct deploy_command *c, const struct stack_files *files, bool loaded)
{
    const struct strv *given = &files->env_files;
    const char *file = given->n > 0 ? stack_shown_path(given->v[given->n - 1]) : ".env";
    json_t *found = unset_found(files->unset, loaded);
    SW_CLEANUP(sw_buf_fini) struct sw_buf list = SW_BUF_INIT;
    const char *name;
    json_t *place;
    size_t n = 0;

    json_object_foreach(found, name, place)
    {
        if (n++ < VARIABLES_MAX)
            sw_buf_printf(&list, "  %s: %s\n", stack_shown_path(js_text(place)), name);
    }
    if (n > 0)
        deploy_refuse(
            c,
            "%zu variable%s not set:\n%s"
            "  To give X a value, set it in %s or in the environment.\n"
            "  If X is meant to be empty, set X= there, or write ${X:-}.\n"
            "  If the \"$\" is meant literally, as for a shell in the container, write \"$$\".",
            n, n > 1 ? "s are" : " is", sw_buf_str(&list), file);
    if (reads_replaced_dotenv(files))
        deploy_refuse(
            c,
            "env_file or include reads .env, although %s replaces it\n"
            "  To use only the new file, write env_file: ${ENV_FILE:-.env} there, and set "
            "ENV_FILE in %s to its own path.\n"
            "  To use both, pass --env-file for .env first, and then for the other.",
            args_set(c->args, "env-file") ? "--env-file" : "COMPOSE_ENV_FILES", file);
}
