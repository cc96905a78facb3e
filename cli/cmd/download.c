/* SPDX-License-Identifier: Apache-2.0
 * download.c - stream a response body into a file. */
#include "cli/cmd/download.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "common/base/fd.h"

static int put(void *arg, const char *data, size_t n, struct sw_err *err)
{
    int r = sw_write_all(*(const int *)arg, data, n);

    return r < 0 ? sw_err_errno(err, -r, "write") : 0;
}

int download_fd(struct cli *cli, const char *path, int fd, struct sw_err *err)
{
    struct client_stream s = {
        .method = "GET", .path = path, .upload_fd = -1, .on_data = put, .arg = &fd
    };
    struct client *c = NULL;

    (void)fflush(stdout);
    return cli_client(cli, &c, err) < 0 ? err->code : client_stream(c, &s, err);
}

int download(struct cli *cli, const char *path, const char *file, const char *failed,
             struct sw_err *err)
{
    SW_CLEANUP(sw_free_ptr) char *partial = NULL;
    SW_CLEANUP(sw_close_ptr) int fd = -1;
    int r;

    if (*file == '\0' && isatty(STDOUT_FILENO))
        return sw_err_set(err, SW_E_INVALID,
                          "cowardly refusing to save to a terminal. Use the -o flag or redirect");
    if (*file == '\0')
        return download_fd(cli, path, STDOUT_FILENO, err);
    /* Write to a temporary name, so that an incomplete archive never appears as @file. */
    partial = cli_printf("%s.part-%ld", file, (long)getpid());
    fd = open(partial, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return sw_err_errno(err, errno, "%s: open %s", failed, partial);
    r = download_fd(cli, path, fd, err);
    if (r == 0 && rename(partial, file) < 0)
        r = sw_err_errno(err, errno, "%s: rename %s", failed, partial);
    if (r < 0)
        (void)unlink(partial);
    return r;
}
