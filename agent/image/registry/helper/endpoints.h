/* SPDX-License-Identifier: Apache-2.0
 * endpoints.h - the endpoints of a registry (mirrors, HTTPS, plain HTTP), their TLS settings, and
 * the credentials.
 *
 * The settings come from swarmd's setup message and from Docker's configuration directory ("config"
 * in that message, normally /etc/docker): "registry-mirrors", "insecure-registries" and "proxies"
 * in daemon.json, and certs.d/HOST:PORT/{*.crt,*.cert,*.key}. They are read once, as root, and
 * never change afterwards, so all lanes share them. */
#ifndef SWARM_AGENT_IMAGE_REGISTRY_HELPER_ENDPOINTS_H
#define SWARM_AGENT_IMAGE_REGISTRY_HELPER_ENDPOINTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "common/base/buf.h"
#include "common/base/err.h"

#define ENDPOINTS_MAX      16
#define ENDPOINTS_HOST_MAX 280

struct endpoint {
    char url[512];      /* "https://registry.example:5000", without a trailing slash */
    bool mirror;        /* gets no credentials, and is skipped after any failure */
    bool insecure;      /* its certificate is not verified */
    char ca_file[32];   /* path for CURLOPT_CAINFO; empty if certs.d has no CA for it */
    struct sw_buf cert; /* PEM client certificate; may be empty */
    struct sw_buf key;
};

struct endpoints {
    char host[ENDPOINTS_HOST_MAX];       /* as in image references: "docker.io" */
    struct endpoint ends[ENDPOINTS_MAX]; /* tried in this order */
    size_t n_ends;
    struct sw_buf insecure; /* "10.0.0.0/8\n", "host:5000\n" */
    char *user;             /* NULL: anonymous */
    char *password;
    char *identity;       /* a refresh token, instead of a password */
    char *token;          /* a bearer token to send directly to the registry */
    const char *no_proxy; /* see no_proxy.h */
    int64_t timeout_ms;   /* how long the server may take to respond */
    bool web_server;      /* an ordinary web server, not a registry */
    bool plugins;         /* the repository holds a plugin */
    bool no_metadata;     /* refuse to connect to a cloud's metadata service */
};

/** endpoints_open() - read the settings. @s is never freed; it lasts as long as the process.
 * Return: 0; SW_E_INVALID for invalid settings; -errno. */
[[nodiscard]] int endpoints_open(struct endpoints *s, const json_t *setup, struct sw_err *err);
/** endpoints_settle() - decide which endpoints are insecure, and add the plain HTTP fallback. This
 * needs DNS, so call it after dropping privileges. */
void endpoints_settle(struct endpoints *s);

#endif
