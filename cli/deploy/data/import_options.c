/* SPDX-License-Identifier: Apache-2.0
 * import_options.c - what the values of --import mean in a project. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/text.h"
#include "cli/deploy/data/import.h"
#include "cli/deploy/read/inputs.h"
#include "common/base/array.h"

bool import_is_directory(const char *path)
{
    struct stat st;

    return stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

/* Return: NULL; or why @given is refused. */
static const char *parse(const struct deploy_source *s, const struct project_plan *plan,
                         const char *given, struct deploy_import *im)
{
    SW_CLEANUP(sw_free_ptr) char *target = NULL;
    SW_CLEANUP(sw_free_ptr) char *whole = inputs_path(s->dir, given);
    const char *source = text_cut(given, access(whole, F_OK) == 0 ? '\0' : '=', &target);
    SW_CLEANUP(sw_free_ptr) char *path = inputs_path(s->dir, target);
    SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, path);
    SW_CLEANUP(sw_free_ptr) char *name = project_volume_name(s->command->stack, relative);
    const json_t *declared = json_object_get(s->volume_names, target);
    const bool has_source = strcmp(target, given) != 0;

    if (*target == '\0' || (has_source && *source == '\0')) /* as from an unset variable */
        return "expected PATH, PATH=SOURCE or VOLUME=SOURCE";
    if (has_source && *target != '.' && strchr(target, '/') == NULL) {
        if (declared == NULL)
            return "no service mounts a declared volume with this name; a path begins with \"./\"";
        im->name = cli_strdup(js_text(declared));
        im->shown = cli_strdup(target);
    } else if (project_plan_mounts(plan, path)) {
        im->name = cli_strdup(name);
        im->shown = cli_strdup(relative);
        im->path = cli_strdup(path);
    } else {
        return declared != NULL ? "a volume needs a source, as in VOLUME=FILE or VOLUME=-"
                                : "no service mounts this path of the project";
    }
    im->source = cli_strdup(has_source ? source : path);
    im->is_tree = !has_source || (strcmp(source, "-") != 0 && import_is_directory(source));
    return NULL;
}

static void import_fini(struct deploy_import *im)
{
    sw_free(im->name);
    sw_free(im->shown);
    sw_free(im->path);
    sw_free(im->source);
    strv_fini(&im->skip);
    sw_free(im->strip);
    sw_free(im->filled);
    sw_free(im->state);
}

void imports_fini(struct deploy_imports *all)
{
    for (size_t i = 0; i < all->n; i++)
        import_fini(&all->v[i]);
    sw_free(all->v);
}

bool imports_have(const struct deploy_imports *all, const char *name)
{
    for (size_t i = 0; i < all->n; i++) {
        if (strcmp(all->v[i].name, name) == 0)
            return true;
    }
    return false;
}

static void read_strip(const struct deploy_source *s, const char *given, struct deploy_imports *all)
{
    const char *equals = strrchr(given, '=');
    const char *number = equals != nullptr ? equals + 1 : "";
    SW_CLEANUP(sw_free_ptr)
    char *name = cli_strndup(given, equals != nullptr ? (size_t)(equals - given) : 0);
    SW_CLEANUP(sw_free_ptr) char *path = inputs_path(s->dir, name);

    if (*name == '\0' || *number == '\0' || number[strspn(number, "0123456789")] != '\0') {
        deploy_refuse(s->command,
                      "--strip-components \"%s\": expected VOLUME=NUMBER or PATH=NUMBER", given);
        return;
    }
    for (size_t i = 0; i < all->n; i++) {
        struct deploy_import *im = &all->v[i];

        if (!im->is_tree &&
            (im->path != nullptr ? strcmp(im->path, path) : strcmp(im->shown, name)) == 0) {
            sw_free(im->strip);
            im->strip = cli_strdup(number);
            return;
        }
    }
    deploy_refuse(s->command, "--strip-components \"%s\": no --import has an archive for %s", given,
                  name);
}

void imports_read(const struct deploy_source *s, struct project_plan *plan,
                  struct deploy_imports *out)
{
    const struct strv *given = args_list(s->command->args, "import");
    bool reads_stdin = strv_has(args_list(s->command->args, "file"), "-");

    for (size_t i = 0; i < given->n; i++) {
        struct deploy_import im = { 0 };
        const char *why = parse(s, plan, given->v[i], &im);

        if (why == NULL && imports_have(out, im.name))
            why = "another --import fills the same volume";
        if (why == NULL && reads_stdin && strcmp(im.source, "-") == 0)
            why = "another option reads standard input";
        if (why != NULL) {
            deploy_refuse(s->command, "--import \"%s\": %s", given->v[i], why);
            import_fini(&im);
            continue;
        }
        reads_stdin |= strcmp(im.source, "-") == 0;
        if (im.path != NULL)
            strv_add(&plan->imported, im.path);
        sw_array_grow(out->v, out->n, 1);
        out->v[out->n++] = im;
    }
    given = args_list(s->command->args, "strip-components");
    for (size_t i = 0; i < given->n; i++)
        read_strip(s, given->v[i], out);
}

static void skip(struct deploy_import *im, const char *path)
{
    const char *rest = project_below(im->path, path);

    if (rest == NULL || *rest == '\0' || !im->is_tree)
        return;
    SW_CLEANUP(sw_free_ptr) char *in_source = cli_printf("%s%s", im->source, rest);

    /* An entry in a directory that only root can search counts too, because of put_sudo(). */
    if (access(in_source, F_OK) == 0 || errno == EACCES)
        strv_add(&im->skip, rest + 1);
}

static void relate(const struct deploy_source *s, const struct project_plan *plan,
                   struct deploy_import *im)
{
    const char *path = im->path;
    SW_CLEANUP(sw_free_ptr) char *git = project_join(s->dir, ".git");
    SW_CLEANUP(sw_free_ptr) char *dotenv = project_join(s->dir, ".env");

    for (size_t i = 0; i < plan->volumes.n; i++) {
        const char *other = plan->volumes.v[i];
        SW_CLEANUP(sw_free_ptr) char *relative = project_relative(s->dir, other);

        skip(im, other);
        if (strv_has(&plan->imported, other))
            continue;
        if (project_below(other, path) != NULL && strv_has(&plan->written, other))
            deploy_refuse(s->command, "--import %s: it is in the volume of %s, which has data",
                          im->shown, relative);
        else if (project_below(path, other) != NULL && !strv_has(&plan->written, other))
            deploy_refuse(s->command,
                          "--import %s: %s has its own volume, so it needs its own --import",
                          im->shown, relative);
    }
    for (size_t i = 0; i < s->project.private_files.n; i++)
        skip(im, s->project.private_files.v[i]);
    /* That of another source is not among the project's private files. */
    if (strcmp(im->source, path) != 0 && !strv_has(&s->project.private_files, dotenv))
        skip(im, dotenv);
    skip(im, git);
}

void imports_relate(const struct deploy_source *s, const struct project_plan *plan,
                    struct deploy_imports *all)
{
    for (size_t i = 0; i < all->n; i++) {
        if (all->v[i].path != NULL)
            relate(s, plan, &all->v[i]);
    }
}
