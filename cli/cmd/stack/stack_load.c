/* SPDX-License-Identifier: Apache-2.0 */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/cmd/stack/stack.h"
#include "cli/composefile/project.h"
#include "cli/spec/mounts.h"
#include "cli/yaml/dotenv.h"

#define FILE_MAX_BYTES (16u << 20)

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    (void)arg;
    return cmd_read(path, FILE_MAX_BYTES, out, err);
}

static void warn(void *arg, const char *text)
{
    (void)arg;
    fprintf(stderr, "WARNING: %s\n", text);
}

const struct compose_world stack_world = { cmd_getenv, read_file, warn, warn, NULL, NULL };

/* The folder of the first file, absolute: all relative paths start there. */
static char *folder(const char *first)
{
    char cwd[4096];
    const char *slash = strrchr(first, '/');
    SW_CLEANUP(sw_free_ptr)
    char *dir = cli_strndup(first, slash != NULL ? (size_t)(slash - first) : 0);
    SW_CLEANUP(sw_free_ptr) char *joined = NULL;

    if (getcwd(cwd, sizeof(cwd)) == NULL)
        strcpy(cwd, "/");
    if (strcmp(first, "-") == 0 || slash == NULL)
        return cli_strdup(cwd);
    if (*first == '/')
        return mounts_clean_path(slash == first ? "/" : dir);
    joined = cli_printf("%s/%s", cwd, dir);
    return mounts_clean_path(joined);
}

static const char *lookup(void *arg, const char *name)
{
    const struct stack_files *files = arg;
    const char *mine = getenv(name);

    return mine != NULL ? mine : dotenv_get(&files->dotenv, name);
}

struct compose_world stack_files_world(struct stack_files *files)
{
    return (struct compose_world){ lookup, read_file, warn, warn, files, NULL };
}

/* A directory named ".env", such as a Python virtual environment, is ignored. */
static int read_variables(struct stack_files *files, const struct strv *given, bool docker,
                          struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = cli_printf("%s/.env", files->dir);
    struct compose_world world = stack_world;

    world.unset = files->unset;
    for (size_t i = 0; i < given->n; i++) {
        if (project_dotenv(&world, given->v[i], true, &files->dotenv, err) < 0)
            return err->code;
    }
    return given->n > 0 || docker ? 0 : project_dotenv(&world, path, false, &files->dotenv, err);
}

static bool reads_replaced_dotenv(const struct compose *c, const char *dir,
                                  const struct strv *given)
{
    SW_CLEANUP(sw_free_ptr) char *dotenv = normalize_path(".env", dir);
    const struct yn *services = yn_get(c->root, "services");
    bool reads = false;

    for (size_t i = 0; i < yn_count(services); i++) {
        const struct yn *list = yn_get(services->items[i].value, "env_file");

        for (size_t k = 0; k < yn_count(list); k++) {
            SW_CLEANUP(sw_free_ptr) char *path = normalize_path(yn_text(list->items[k].value), dir);

            reads |= strcmp(path, dotenv) == 0;
        }
    }
    for (size_t i = 0; i < given->n; i++) {
        SW_CLEANUP(sw_free_ptr) char *path = cmd_absolute(given->v[i]);

        reads &= strcmp(path, dotenv) != 0;
    }
    return reads && given->n > 0;
}

int stack_load(const struct cli *cli, const struct args *args, struct stack_files *files,
               struct compose *out, struct sw_err *err)
{
    const struct strv *given = args_list(args, "compose-file");
    /* When called as "docker", behave like Docker's client: do not warn about unset variables, and
     * do not read ".env". */
    bool docker = strcmp(cli->program, "docker") == 0;
    const struct compose_world world = { lookup, read_file,   warn, docker ? NULL : warn,
                                         files,  files->unset };

    *out = (struct compose){ 0 };
    for (size_t i = 0; i < given->n; i++)
        text_split(given->v[i], ',', &files->names);
    files->n = files->names.n;
    if (files->n == 0)
        return sw_err_set(err, SW_E_INVALID, "Specify a Compose file (with --compose-file)");
    files->sources = cli_alloc(files->n * sizeof(*files->sources));
    files->texts = cli_alloc(files->n * sizeof(*files->texts));
    files->dir = folder(files->names.v[0]);
    if (read_variables(files, args_list(args, "env-file"), docker, err) < 0)
        return err->code;
    for (size_t i = 0; i < files->n; i++) {
        const char *name = files->names.v[i];

        if (cmd_read(name, FILE_MAX_BYTES, &files->texts[i], err) < 0)
            return err->code;
        files->sources[i] = (struct compose_source){ strcmp(name, "-") == 0 ? "<stdin>" : name,
                                                     files->dir, &files->texts[i] };
    }
    if (compose_load(out, files->sources, files->n, !args_bool(args, "skip-interpolation"), &world,
                     err) < 0)
        return err->code;
    files->reads_dotenv =
        !docker && reads_replaced_dotenv(out, files->dir, args_list(args, "env-file"));
    return 0;
}

void stack_unload(struct stack_files *files, struct compose *c)
{
    compose_fini(c);
    for (size_t i = 0; i < files->n && files->texts != NULL; i++)
        sw_buf_fini(&files->texts[i]);
    sw_free(files->texts);
    sw_free(files->sources);
    sw_free(files->dir);
    strv_fini(&files->names);
    strv_fini(&files->dotenv);
    json_decref(files->unset);
    *files = (struct stack_files){ 0 };
}
