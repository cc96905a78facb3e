/* SPDX-License-Identifier: Apache-2.0
 * main.c - swarm-registry: the HTTP client for one pull, push or query of one registry.
 *
 * It reads its settings as root, because client keys may be readable only by root. It then drops
 * all privileges before it uses the network, so untrusted responses are parsed as the user
 * nobody. */
#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <curl/curl.h>
#include <jansson.h>

#include "agent/image/registry/helper/clone.h"
#include "agent/image/registry/helper/confine.h"
#include "agent/image/registry/helper/serve.h"
#include "agent/image/registry/protocol.h"
#include "agent/image/unpack/frame.h"
#include "common/base/alloc.h"
#include "common/base/macro.h"
#include "common/base/version.h"
#include "common/confine/confine.h"
#include "common/io/unixsock.h"

static const char usage[] = "Usage: swarm-registry [OPTION]\n\n"
                            "Connects to a registry, without privileges, while an image is pulled "
                            "or pushed. It is started by\n"
                            "swarmd, which sends requests over a socket on standard input.\n\n"
                            "Options:\n"
                            "  -h, --help                  Print this help and exit\n"
                            "      --version               Print the version and exit\n";

static struct endpoints endpoints;
static struct sw_err setup_err; /* an error in the settings; returned for every request */

static void refuse_all(int socket)
{
    char text[64];
    int fds[SW_UNIX_FDS_MAX];
    char words[SW_ERR_MSG_MAX + 16];
    size_t n = 0;

    (void)snprintf(words, sizeof(words), "%d %s", setup_err.code, setup_err.msg);
    while (sw_unix_recv(socket, text, sizeof(text), fds, &n) > 0) {
        if (n > 0)
            (void)frame_write(fds[0], FRAME_ERROR, words, strlen(words));
        for (size_t i = 0; i < n; i++)
            (void)close(fds[i]);
    }
    (void)close(socket);
}

static void *on_lane(void *arg)
{
    int socket = (int)(intptr_t)arg;

    if (setup_err.code != 0)
        refuse_all(socket);
    else
        serve_lane(&endpoints, socket);
    return NULL;
}

static int start_lane(int socket)
{
    pthread_t thread;

    if (pthread_create(&thread, NULL, on_lane, (void *)(intptr_t)socket) != 0)
        return -1;
    return pthread_detach(thread);
}

static int set_up(const char *text, size_t n)
{
    json_t *setup = json_loadb(text, n, 0, NULL);
    const char *folder = json_string_value(json_object_get(setup, "clone"));
    struct sw_err err;
    bool git;

    if (setup == NULL)
        return -1;
    if (endpoints_open(&endpoints, setup, &setup_err) == 0 && folder != NULL)
        (void)clone_prepare(folder, SW_NOBODY, &setup_err);
    git = folder != NULL;
    json_decref(setup);
    if (registry_confine(git ? CLONE_FILE_BYTES : 0, &err) < 0)
        return -1;
    if (setup_err.code == 0)
        endpoints_settle(&endpoints);
    return 0;
}

static int serve(void)
{
    static char text[REGISTRY_REQUEST_MAX];
    int fds[SW_UNIX_FDS_MAX];
    size_t n;
    ssize_t r = sw_unix_recv(0, text, sizeof(text), fds, &n);

    if (r == -ENOTSOCK)
        (void)fputs("swarm-registry: standard input is not a socket: swarmd starts this program\n"
                    "See 'swarm-registry --help'.\n",
                    stderr);
    if (r <= 0)
        return r < 0 ? 2 : 0;
    (void)signal(SIGPIPE, SIG_IGN);
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != 0 || set_up(text, (size_t)r) < 0)
        return 1;
    explicit_bzero(text, sizeof(text));
    while (sw_unix_recv(0, text, sizeof(text), fds, &n) > 0)
        for (size_t i = 0; i < n; i++)
            if (start_lane(fds[i]) < 0)
                return 1;
    return 0; /* exiting also ends the lanes; swarmd is not waiting for them */
}

int main(int argc, char **argv)
{
    if (argc == 2 && strcmp(argv[1], "--version") == 0) {
        (void)fputs("swarm-registry ", stdout);
        (void)puts(sw_version);
        return 0;
    }
    if (argc == 2 && (strcmp(argv[1], "--help") == 0 || strcmp(argv[1], "-h") == 0)) {
        (void)fputs(usage, stdout);
        return 0;
    }
    if (argc > 1) {
        (void)fputs("swarm-registry: takes no arguments\n"
                    "See 'swarm-registry --help'.\n",
                    stderr);
        return 2;
    }
    json_set_alloc_funcs(sw_malloc, sw_free);
    return serve();
}
