/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/stack_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/composefile/project.h"
#include "cli/yaml/dotenv.h"
#include "common/base/path.h"

#define FILE_MAX_BYTES (16u << 20)

static int read_file(void *arg, const char *path, struct sw_buf *out, struct sw_err *err)
{
    (void)arg;
    return cmd_read(path, FILE_MAX_BYTES, out, err);
}

const char *stack_shown_path(const char *path)
{
    SW_CLEANUP(sw_free_ptr) char *here = cmd_absolute("");

    return text_prefix(path, here) && path[strlen(here)] == '/' ? path + strlen(here) + 1 : path;
}

static int read_and_record(void *files, const char *path, struct sw_buf *out, struct sw_err *err)
{
    struct strv *read = &((struct stack_files *)files)->read;
    int r = read_file(NULL, path, out, err);

    if (r == 0 && !strv_has(read, stack_shown_path(path)))
        strv_add(read, stack_shown_path(path));
    return r;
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
    SW_CLEANUP(sw_free_ptr) char *cwd = cmd_cwd();
    const char *slash = strrchr(first, '/');
    SW_CLEANUP(sw_free_ptr)
    char *dir = cli_strndup(first, slash != NULL ? (size_t)(slash - first) : 0);
    SW_CLEANUP(sw_free_ptr) char *joined = NULL;

    if (strcmp(first, "-") == 0 || slash == NULL)
        return cli_strdup(cwd);
    if (*first == '/')
        return sw_path_clean(slash == first ? "/" : dir);
    joined = cli_printf("%s/%s", cwd, dir);
    return sw_path_clean(joined);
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
        strv_add(&files->env_files, given->v[i]);
        if (project_dotenv(&world, given->v[i], true, &files->dotenv, err) < 0)
            return err->code;
    }
    return given->n > 0 || docker ? 0 : project_dotenv(&world, path, false, &files->dotenv, err);
}

int stack_load(const struct cli *cli, const struct args *args, struct stack_files *files,
               struct compose *out, struct sw_err *err)
{
    const struct strv *given = args_list(args, "compose-file");
    /* When called as "docker", behave like Docker's client: do not warn about unset variables, and
     * do not read ".env". */
    bool docker = strcmp(cli->program, "docker") == 0;
    const struct compose_world world = { lookup, read_and_record, warn, docker ? NULL : warn,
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
    return compose_load(out, files->sources, files->n, !args_bool(args, "skip-interpolation"),
                        &world, err);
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
    strv_fini(&files->env_files);
    strv_fini(&files->read);
    json_decref(files->unset);
    *files = (struct stack_files){ 0 };
}
