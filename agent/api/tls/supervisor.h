/* SPDX-License-Identifier: Apache-2.0
 * supervisor.h - start and supervise swarm-tls from swarmd.
 *
 * A process that exits is restarted with exponential backoff, while new connections wait in the
 * listen queues. When the certificate files change, a new process is started. Only after it has
 * loaded them does the old one stop accepting; it exits when its last connection closes. */
#ifndef SWARM_AGENT_API_TLS_SUPERVISOR_H
#define SWARM_AGENT_API_TLS_SUPERVISOR_H

#include <stdbool.h>
#include <stddef.h>

#include "agent/api/tls/protocol.h"
#include "common/base/err.h"

struct tls_supervisor; /* opaque */
struct uv_loop_s;

struct tls_client {
    const char *address; /* IP address */
    const char *name;    /* common name of its certificate; "" if that has none */
    bool read_only;
};

struct tls_supervisor_options {
    struct uv_loop_s *loop;   /* borrowed */
    const char *program;      /* copied */
    const char *ca;           /* this and the following strings are borrowed */
    const char *read_only_ca; /* may be NULL */
    const char *cert;
    const char *key;
    const char *log_level;
    /** on_client() - a client has authenticated. @fd is a Unix stream socket that carries its
     * plaintext; the callee owns it. @client is borrowed for the call. */
    void (*on_client)(void *arg, int fd, const struct tls_client *client);
    void *arg;
};

/**
 * tls_supervisor_start() - start swarm-tls, and block until it has loaded its files
 * @out:     returned; release with tls_supervisor_stop()
 * @sockets: non-blocking listening sockets; ownership is taken even on failure
 * @n:       1 to TLS_SOCKETS_MAX
 *
 * Return: 0; SW_E_INVALID for a bad file, which the message names; -errno.
 */
[[nodiscard]] int tls_supervisor_start(struct tls_supervisor **out,
                                       const struct tls_supervisor_options *o, const int *sockets,
                                       size_t n, struct sw_err *err);
/** tls_supervisor_renew() - reload the certificate files now. Errors are logged. */
void tls_supervisor_renew(struct tls_supervisor *d);
/** tls_supervisor_validity() - Return: the validity of @file as the serving process has loaded it; zeros
 * if the file is not used, no process is serving, or @d is NULL. */
struct tls_validity tls_supervisor_validity(const struct tls_supervisor *d,
                                            enum tls_cert_file file);
/** tls_supervisor_pid() - Return: the serving process; 0 if there is none, or @d is NULL. */
int tls_supervisor_pid(const struct tls_supervisor *d);
/** tls_supervisor_stop() - stop swarm-tls, which closes all its connections, and free @d. */
void tls_supervisor_stop(struct tls_supervisor *d);

#endif
