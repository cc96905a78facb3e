/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-acme: one step of obtaining a TLS certificate, without privileges. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <sys/resource.h>
#include <unistd.h>

#include "agent/https/acme/helper/network.h"
#include "agent/https/acme/helper/steps.h"
#include "agent/https/acme/protocol.h"
#include "common/base/macro.h"
#include "common/base/version.h"
#include "common/confine/confine.h"
#include "proto/pb.h"

static const char usage[] = "Usage: swarm-acme [OPTION]\n\n"
                            "Runs one step of obtaining a TLS certificate, without privileges. It "
                            "is started by swarmd, which\n"
                            "passes the request on standard input.\n\n"
                            "Options:\n"
                            "  -h, --help                  Print this help and exit\n"
                            "      --version               Print the version and exit\n";

static int confine(struct sw_err *err)
{
    const struct sw_privileges p = { .change_user = geteuid() == 0,
                                     .uid = SW_NOBODY,
                                     .gid = SW_NOBODY,
                                     .no_ptrace = !SW_SANITIZED,
                                     .parent = getppid() };

    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGXFSZ, SIG_IGN);
    if (!SW_SANITIZED)
        (void)setrlimit(RLIMIT_FSIZE,
                        &(struct rlimit){ ACME_REPLY_MAX_BYTES, ACME_REPLY_MAX_BYTES });
    if (sw_confine_privileges(&p, err) < 0)
        return err->code;
    return sw_confine_calls((const struct sw_calls *[]){ sw_calls_network_client, NULL }, EPERM,
                            err);
}

static int serve(const uint8_t *bytes, size_t len, struct sw_err *err)
{
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeRequest *request = NULL;
    SW_CLEANUP(pb_free_ptr) Swarm__V1__AcmeReply *reply = NULL;
    SW_CLEANUP(sw_buf_fini) struct sw_buf out = SW_BUF_INIT;

    if (confine(err) < 0 ||
        pb_unpack(&swarm__v1__acme_request__descriptor, bytes, len, &request, err) < 0)
        return err->code;
    reply = acme_step_run(request);
    network_close();
    if (pb_pack(reply, &out) < 0 || write(ACME_REPLY_FD, out.data, out.len) != (ssize_t)out.len)
        return sw_err_set(err, -EIO, "cannot write the reply");
    return 0;
}

static int usage_error(const char *text)
{
    (void)fprintf(stderr, "swarm-acme: %s\nSee 'swarm-acme --help'.\n", text);
    return 2;
}

int main(int argc, char **argv)
{
    static uint8_t request[ACME_REQUEST_MAX_BYTES];
    struct sw_err err;
    ssize_t len;

    if (argc == 2 && strcmp(argv[1], "--version") == 0)
        return printf("swarm-acme %s\n", sw_version) < 0;
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0))
        return fputs(usage, stdout) < 0;
    if (argc > 1)
        return usage_error("takes no arguments");
    len = pread(STDIN_FILENO, request, sizeof(request), 0);
    if (len <= 0)
        return usage_error("standard input is not a request: swarmd starts this program");
    json_set_alloc_funcs(sw_malloc, sw_free);
    if (serve(request, (size_t)len, &err) == 0)
        return 0;
    (void)fprintf(stderr, "swarm-acme: %s\n", err.msg);
    return 1;
}
