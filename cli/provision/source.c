/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/provision/source.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "cli/provision/package.h"
#include "common/base/bytes.h"
#include "common/io/file.h"

#define PACKAGE_MAX  (256u << 20)
#define DEB_MAGIC    "!<arch>\n" /* deb(5) */
#define SOURCE_OTHER 1           /* the machine has no package, or a different one */

/* @version: of the packages; NULL for any */
static void add_directory(struct strv *files, const char *dir, const char *version)
{
    DIR *d = opendir(dir);
    const struct dirent *e;
    struct package_name name;

    while (d != NULL && (e = readdir(d)) != NULL)
        if (package_name_parse(e->d_name, &name) &&
            (version == NULL || strcmp(name.version, version) == 0))
            strv_take(files, cli_printf("%s/%s", dir, e->d_name));
    if (d != NULL)
        (void)closedir(d);
}

int source_add_named(struct strv *files, const char *path, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *copy = cli_strdup(path);
    size_t before = files->n;
    struct package_name name;
    struct stat st;

    if (stat(path, &st) < 0 || access(path, R_OK) < 0)
        return sw_err_errno(err, errno, "package '%s'", path);
    if (S_ISDIR(st.st_mode)) {
        add_directory(files, path, NULL);
    } else if (package_name_parse(path, &name)) {
        strv_add(files, path);
        add_directory(files, dirname(copy), name.version);
    }
    if (files->n == before)
        return sw_err_set(err, SW_E_INVALID, "'%s' %s file named swarmd_VERSION_ARCH.deb", path,
                          S_ISDIR(st.st_mode) ? "contains no" : "is not a");
    return 0;
}

static bool is_supported(const char *arch)
{
    return strcmp(arch, "amd64") == 0 || strcmp(arch, "arm64") == 0;
}

static int unsupported(const char *arch, struct sw_err *err)
{
    return sw_err_set(
        err, SW_E_NOT_FOUND,
        "the machine's architecture is %s, but packages exist only for amd64 and arm64", arch);
}

int source_choose_named(const struct strv *files, const char *arch, const char **out,
                        struct sw_err *err)
{
    const char *path = package_choose(files, arch, NULL);

    if (path == NULL && !is_supported(arch))
        return unsupported(arch, err);
    if (path == NULL)
        return sw_err_set(err, SW_E_NOT_FOUND,
                          "the machine needs a package for %s: build it with 'deploy/package --on "
                          "USER@HOST' on that machine, and put it beside the other one",
                          arch);
    *out = path;
    return 0;
}

int source_read(const char *path, struct sw_buf *out, struct sw_err *err)
{
    int r = sw_file_read(path, PACKAGE_MAX, out, err);

    return r == SW_FILE_ABSENT ? sw_err_errno(err, ENOENT, "package '%s'", path) : r;
}

/* The packages of "deploy/package --on". */
static void add_cache(struct strv *files)
{
    const char *cache = getenv("XDG_CACHE_HOME"), *home = getenv("HOME");
    SW_CLEANUP(sw_free_ptr) char *dir = NULL;

    if (cache != NULL && *cache != '\0')
        dir = cli_printf("%s/swarm/packages", cache);
    else if (home != NULL)
        dir = cli_printf("%s/.cache/swarm/packages", home);
    if (dir != NULL)
        add_directory(files, dir, NULL);
}

/* Return: the path, to release with sw_free(); NULL if there is none. */
static char *find_file(const struct source_query *q)
{
    SW_CLEANUP(strv_fini) struct strv files = { 0 };
    char program[PATH_MAX];
    const char *path;
    struct stat st;

    add_directory(&files, ".", NULL);
    add_cache(&files);
    if (os_program_path(program)) {
        /* deploy/package writes build/package/bin/swarm, and the packages into build/package. */
        const char *build = dirname(dirname(program));
        SW_CLEANUP(sw_free_ptr) char *below = cli_printf("%s/package", build);

        add_directory(&files, build, NULL);
        add_directory(&files, below, NULL);
    }
    /* In a shared directory such as /tmp, another user could offer a package that runs as root. */
    for (size_t i = files.n; i-- > 0;)
        if (lstat(files.v[i], &st) < 0 || (st.st_uid != 0 && st.st_uid != geteuid()))
            strv_remove(&files, i);
    path = package_choose(&files, q->arch, q->version);
    return path != NULL ? cli_strdup(path) : NULL;
}

/* @destination: NULL for this computer. Return: 0; SOURCE_OTHER; < 0 on errors. */
static int export_from(const struct source_query *q, const char *destination, struct sw_buf *out,
                       struct sw_err *err)
{
    const char *name = destination != NULL ? destination : "this computer";
    SW_CLEANUP(sw_buf_fini) struct sw_buf output = SW_BUF_INIT;
    SW_CLEANUP(machine_free_ptr) struct machine *m = NULL;
    const uint8_t *start;
    struct facts f;

    if (machine_open(&m, destination, name, q->login, err) < 0 || machine_facts(m, &f, err) < 0)
        return sw_err_wrap(err, "look for the package on %s", name);
    if (strcmp(f.format, "deb") != 0 || strcmp(f.arch, q->arch) != 0 ||
        !package_has_program(f.package, q->version))
        return SOURCE_OTHER;
    machine_say(q->target, "using the package %s that is installed on %s", f.package, name);
    if (machine_step(m, MACHINE_WORDS("export"), NULL, &output, err) < 0)
        return sw_err_wrap(err, "get the package from %s", name);
    /* A login script may have printed something before it. */
    start = sw_memmem(sw_buf_str(&output), output.len, DEB_MAGIC, strlen(DEB_MAGIC));
    if (start == NULL)
        return sw_err_set(err, SW_E_PROTOCOL, "%s sent no package", name);
    sw_buf_add(out, start, output.len - (size_t)(start - output.data));
    return sw_buf_failed(out) ? sw_err_set(err, -ENOMEM, "out of memory") : 0;
}

int source_find(const struct source_query *q, struct sw_buf *out, struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *path = find_file(q);
    int r = SOURCE_OTHER;

    if (path != NULL) {
        machine_say(q->target, "using %s", path);
        return source_read(path, out, err);
    }
    if (access("/usr/bin/swarmd", F_OK) == 0)
        r = export_from(q, NULL, out, err);
    if (r == SOURCE_OTHER && q->manager != NULL)
        r = export_from(q, q->manager, out, err);
    if (r != SOURCE_OTHER)
        return r;
    if (!is_supported(q->arch))
        return unsupported(q->arch, err);
    return sw_err_set(err, SW_E_NOT_FOUND,
                      "found no package swarmd_%s_%s.deb: in a clone at that commit, build it with "
                      "'deploy/package --on USER@HOST' on a machine with %s, "
                      "or name a package with --package or a release directory with --release",
                      q->version, q->arch, q->arch);
}
