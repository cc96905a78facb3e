/* SPDX-License-Identifier: Apache-2.0
 * socket.c - opens the API's Unix socket and sets its group. */
#include <errno.h>
#include <grp.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agent/api/api.h"
#include "agent/api/socket/holder.h"
#include "common/http/server.h"
#include "common/log/log.h"

/* Reads /etc/group directly. getgrnam() would load the NSS modules permanently, about a third of a
 * megabyte, just to find that the default group does not exist. That group is either local or
 * absent. */
static gid_t local_group(const char *name)
{
    const struct group *g;
    gid_t gid = (gid_t)-1;
    FILE *f = fopen("/etc/group", "re");

    while (f != NULL && (g = fgetgrent(f)) != NULL) {
        if (strcmp(g->gr_name, name) == 0)
            gid = g->gr_gid;
    }
    if (f != NULL)
        (void)fclose(f);
    return gid;
}

/* Return: 0 with (gid_t)-1 if no group is wanted or the default group does not exist. */
static int find_group(const char *name, const char *path, gid_t *out, struct sw_err *err)
{
    const struct group *g;

    *out = (gid_t)-1;
    if (name == NULL || name[0] == '\0')
        return 0;
    if (strcmp(name, AGENT_API_GROUP) == 0) {
        *out = local_group(name);
        if (*out == (gid_t)-1)
            log_info("only root may use the API: there is no group " AGENT_API_GROUP " socket=%s",
                     path);
        return 0;
    }
    errno = 0;
    g = getgrnam(name);
    if (g != NULL)
        *out = g->gr_gid;
    else
        return sw_err_set(err, SW_E_INVALID, "socket-group: there is no group '%s'%s%s", name,
                          errno != 0 ? ": " : "", errno != 0 ? strerror(errno) : "");
    return 0;
}

int agent_api_listen(struct http_server *s, struct socket_holder *holder, const char *path,
                     const char *group, struct sw_err *err)
{
    gid_t gid;
    int fd;

    if (find_group(group, path, &gid, err) < 0)
        return err->code;
    /* A socket that is taken over may still have the group of an earlier configuration. */
    fd = socket_holder_listen(holder, path, gid != (gid_t)-1 ? gid : getegid(), err);
    return fd < 0 ? fd : http_server_listen_fd(s, fd, err);
}
