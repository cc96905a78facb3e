/* SPDX-License-Identifier: Apache-2.0
 * endpoints.h - a registry: where it may answer, whom to trust there, who we are.
 *
 * Settings are Docker's own, in "config" of the first order (/etc/docker): daemon.json's
 * "registry-mirrors", "insecure-registries" and "proxies", certs.d/HOST:PORT/{*.crt,*.cert,*.key};
 * and swarmd's. Read once, as root, then never changed: all lanes share it. */
#ifndef SWARM_AGENT_REGISTRY_HELPER_ENDPOINTS_H
#define SWARM_AGENT_REGISTRY_HELPER_ENDPOINTS_H

#include <stdbool.h>
#include <stddef.h>

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define ENDPOINTS_MAX      16
#define ENDPOINTS_HOST_MAX 280

struct endpoint {
    char url[512];      /* "https://registry.example:5000", no slash at its end */
    bool mirror;        /* of others: gets no credentials, and may fail in any way */
    bool insecure;      /* its certificate may be anybody's */
    struct sw_buf ca;   /* PEM, beside the system's; empty: none */
    struct sw_buf cert; /* PEM, for those who want to know their clients; empty: none */
    struct sw_buf key;
};

struct endpoints {
    char host[ENDPOINTS_HOST_MAX];       /* as names have it: "docker.io" */
    struct endpoint ends[ENDPOINTS_MAX]; /* tried in this order */
    size_t n_ends;
    struct sw_buf insecure; /* "10.0.0.0/8\n", "host:5000\n" */
    char *user;             /* NULL: nobody */
    char *password;
    char *identity; /* a refresh token, instead of a password */
    char *token;    /* for the registry itself */
    char *no_proxy;
    bool http_client; /* it is no registry */
};

/** endpoints_open() - Return: 0; SW_E_INVALID for settings that are none; -errno; -ENOMEM. The process
 * ends with what was made. */
int endpoints_open(struct endpoints *s, const json_t *setup, struct sw_err *err);
/** endpoints_settle() - what needs the network: may it be spoken to without certificate, or in clear?
 * After the rights are gone. */
int endpoints_settle(struct endpoints *s, struct sw_err *err);

#endif
