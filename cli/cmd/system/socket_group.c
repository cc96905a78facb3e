/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/cmd/system/socket_group.h"

#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/client/os.h"
#include "cli/client/ssh.h"
#include "common/base/alloc.h"

static bool is_member(const struct group *group)
{
    const struct passwd *user = getpwuid(getuid());

    for (char *const *name = group->gr_mem; user != NULL && *name != NULL; name++)
        if (strcmp(*name, user->pw_name) == 0)
            return true;
    return false;
}

/* sg takes a name, and a local group and one from LDAP may share it.
 * Return: NULL unless the name of group @gid resolves to @gid. */
static const struct group *group_for_sg(gid_t gid)
{
    const struct group *group = getgrgid(gid);
    SW_CLEANUP(sw_free_ptr) char *name = group != NULL ? sw_strdup(group->gr_name) : NULL;

    group = name != NULL ? getgrnam(name) : NULL;
    return group != NULL && group->gr_gid == gid ? group : NULL;
}

void socket_group_exec_dial(const char *path)
{
    SW_CLEANUP(sw_buf_fini) struct sw_buf command = SW_BUF_INIT;
    const struct group *group;
    char program[PATH_MAX];
    struct stat st;

    /* The last condition ends the recursion if the group does not help. */
    if (access(path, W_OK) == 0 || stat(path, &st) < 0 || st.st_gid == getegid())
        return;
    /* sg would ask anybody else for the group's password. */
    group = group_for_sg(st.st_gid);
    if (group == NULL || !is_member(group) || !os_program_path(program))
        return;
    sw_buf_puts(&command, "exec ");
    ssh_quote(&command, program);
    sw_buf_puts(&command, " --host=unix://");
    ssh_quote(&command, path);
    sw_buf_puts(&command, " system dial-stdio");
    if (!sw_buf_failed(&command))
        (void)execlp("sg", "sg", group->gr_name, "-c", sw_buf_str(&command), (char *)NULL);
}
