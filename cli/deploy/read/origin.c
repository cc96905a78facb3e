/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/deploy/read/origin.h"

#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/client/digest.h"
#include "cli/cmd/compose/compose.h"
#include "cli/project/git.h"
#include "cli/project/path.h"

#define MACHINE_ID_MAX 4096

/* A stack whose first file is in a subdirectory belongs to the same folder as the project's other stacks. Otherwise
 * a rollback without a name would see only those. */
char *stack_folder(const char *dir)
{
    SW_CLEANUP(sw_free_ptr) char *found = compose_default_dir();
    SW_CLEANUP(sw_free_ptr) char *top = found != NULL ? sw_steal(found) : cmd_absolute("");
    SW_CLEANUP(sw_buf_fini) struct sw_buf text = SW_BUF_INIT;
    char real[PATH_MAX], host[256] = "";
    struct sw_err ignored;

    if (project_below(top, dir) != NULL)
        dir = top;
    if (cmd_read("/etc/machine-id", MACHINE_ID_MAX, &text, &ignored) < 0 || text.len == 0)
        (void)gethostname(host, sizeof(host) - 1);
    sw_buf_printf(&text, "%s\n%s", host, realpath(dir, real) != NULL ? real : dir);
    return digest_hex(sw_buf_str(&text));
}

struct deploy_origin origin_read(const struct deploy_source *source,
                                 const struct deploy_cluster *cluster)
{
    if (!cluster->uses_leader || source->command->is_preview)
        return (struct deploy_origin){ 0 };
    return (struct deploy_origin){ project_git_commit(source->dir), stack_folder(source->dir) };
}

void origin_fini(struct deploy_origin *o)
{
    sw_free(o->commit);
    sw_free(o->folder);
}
