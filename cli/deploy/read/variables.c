/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/variables.h"

#include <string.h>
#include <sys/stat.h>

#include "cli/base/base64.h"
#include "cli/deploy/read/values.h"
#include "cli/project/path.h"
#include "cli/yaml/unset.h"
#include "common/base/bytes.h"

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

/* With an empty variable, `echo "$KEY" >key` writes a newline. */
static bool is_blank(const char *base64)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf data = SW_BUF_INIT;
    bool blank;

    (void)base64_decode(base64, &data);
    blank = strspn(sw_buf_str(&data), " \t\r\n") == data.len;
    sw_explicit_bzero(data.data, data.len);
    return blank;
}

json_t *variables_uses(const struct deploy_source *s, const struct stack_files *files)
{
    json_t *uses = json_object(), *each;
    const char *path;
    size_t i;

    (void)json_object_set(uses, VALUES_VARIABLES, unset_uses(files->unset));
    json_array_foreach(s->secrets, i, each)
    {
        const char *name = js_str(each, "Name");

        if (js_get(each, "Data") != nullptr)
            (void)json_object_set_new(
                js_obj(uses, VALUES_SECRETS), name,
                is_blank(js_str(each, "Data"))
                    ? js_string(deploy_position(s->command, "secret", name, ""))
                    : json_true());
    }
    json_object_foreach(unset_file_uses(files->unset), path, each)
    {
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, path);

        (void)json_object_set(uses, relative, each);
    }
    return uses;
}
