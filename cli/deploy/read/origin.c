/* SPDX-License-Identifier: Apache-2.0
 * origin.c - collect the facts for identity.c and ancestry.c.
 *
 * Usually the last deploy was of HEAD or of one of its nearest ancestors, and checkout_read() has answered everything. */
#include "cli/deploy/read/origin.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/client/digest.h"
#include "cli/cmd/compose/compose.h"
#include "cli/deploy/read/ancestry.h"
#include "cli/deploy/read/record.h"
#include "cli/project/path.h"

#define MACHINE_ID_MAX 4096

/* Return: the digest of this machine and @dir, for sw_free(). */
static char *directory_digest(const char *dir)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char real[PATH_MAX], host[256] = "";
    struct sw_err ignored;

    if (cmd_read("/etc/machine-id", MACHINE_ID_MAX, &text, &ignored) < 0 || text.len == 0)
        (void)gethostname(host, sizeof(host) - 1);
    sw_buf_printf(&text, "%s\n%s", host, realpath(dir, real) != NULL ? real : dir);
    return digest_hex(sw_buf_str(&text));
}

/* A stack whose first file is in a subdirectory belongs to the same folder as the project's other stacks. Otherwise
 * a rollback without a name would see only those. */
char *stack_folder(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *found = compose_default_dir();
    SW_CLEANUP(sw_free_ptr) char *top = found != NULL ? sw_steal(found) : cmd_absolute("");

    return directory_digest(project_below(top, dir) != NULL ? top : dir);
}

/* @known: the commits of "Ancestry". */
static bool shares_commit(const json_t *known, const struct project_checkout *c, const char *dir)
{
    const char *last = js_text(json_array_get(known, 0));

    if (c->commits.n == 0)
        return false;
    if (ancestry_has(c, last) || js_array_has(known, c->commits.v[0]) ||
        checkout_has_commit(dir, last))
        return true;
    for (size_t i = 0; i < c->local_remotes.n; i++) {
        if (checkout_has_commit(c->local_remotes.v[i], last))
            return true;
    }
    return false;
}

/* Git does not have an untracked project, and the work tree of a sparse checkout may lack a tracked one. */
static bool has_path(const struct project_checkout *c, const char *dir, const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf absolute = SW_BUF_INIT;

    sw_buf_printf(&absolute, "%s/", dir);
    for (const char *at = c->path; (at = strchr(at, '/')) != nullptr; at++)
        sw_buf_puts(&absolute, "../");
    sw_buf_puts(&absolute, path);
    return access(sw_buf_str(&absolute), F_OK) == 0 || checkout_has_path(dir, "HEAD", path);
}

static bool was_moved(const json_t *inputs, const struct project_checkout *c, const char *dir)
{
    const json_t *paths = js_get(inputs, "Project.Paths"), *path;
    const char *last = js_text(json_array_get(js_get(inputs, "Ancestry.Commits"), 0));
    size_t i;

    if (*c->commit == '\0' || paths == nullptr || js_array_has(paths, c->path))
        return false;
    json_array_foreach(paths, i, path)
    {
        if (has_path(c, dir, js_text(path)))
            return false;
    }
    return !checkout_has_path(dir, last, c->path);
}

static enum ancestry_answer ask_git(const json_t *record, const struct project_checkout *c,
                                    const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *running = record_commit(record);

    if (*c->commit == '\0' || ancestry_has(c, running) || !checkout_has_commit(dir, running))
        return ANCESTRY_UNKNOWN;
    if (checkout_is_before(dir, running))
        return ANCESTRY_OLDER;
    return c->is_shallow ? ANCESTRY_UNKNOWN : ANCESTRY_NOT_OLDER;
}

struct deploy_origin origin_read(const struct deploy_cluster *cluster, const char *dir)
{
    if (!cluster->uses_leader || cluster->command->mode->speaks_as_docker)
        return (struct deploy_origin){ 0 };

    const json_t *inputs = js_get(cluster->record, "Inputs");
    const json_t *project = js_get(inputs, "Project"), *ancestry = js_get(inputs, "Ancestry");
    SW_CLEANUP(checkout_fini) struct project_checkout c = checkout_read(dir);
    SW_CLEANUP(sw_free_ptr) char *directory = directory_digest(dir);
    struct identity_facts f = { .checkout = &c,
                                .directory = directory,
                                .shares_commit =
                                    shares_commit(js_get(ancestry, "Commits"), &c, dir),
                                .was_moved = was_moved(inputs, &c, dir) };
    struct deploy_origin o = { .commit = cli_strdup(c.commit), .folder = stack_folder(dir) };

    if (*c.commit != '\0' && !c.is_shallow &&
        (!f.shares_commit || js_len(project, "Roots") == 0 ||
         identity_replaces(identity_compare(project, &f))))
        checkout_roots(dir, &f.roots);
    o.identity = identity_compare(project, &f);
    o.is_older = ancestry_is_older(cluster->record, &c, ask_git(cluster->record, &c, dir));
    o.project = identity_remember(project, &f);
    o.ancestry = ancestry_remember(identity_replaces(o.identity) ? nullptr : ancestry, &c);
    strv_fini(&f.roots);
    return o;
}

void origin_fini(struct deploy_origin *o)
{
    sw_free(o->commit);
    sw_free(o->folder);
    json_decref(o->project);
    json_decref(o->ancestry);
}
