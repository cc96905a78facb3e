/* SPDX-License-Identifier: Apache-2.0
 * acme_options.h - the options of "https enable" that say how certificates are obtained. */
#ifndef SWARM_CLI_CMD_CERT_ACME_OPTIONS_H
#define SWARM_CLI_CMD_CERT_ACME_OPTIONS_H

#include "cli/cmd/command.h"

/* Rows for a table of options. */
/* clang-format off */
#define ACME_OPTIONS                                                                               \
    { "acme-ca", 0, OPT_STRING, "file", "Root certificate of a private ACME server",               \
      NULL, NULL, false },                                                                         \
    { "acme-url", 0, OPT_STRING, "url", "ACME directory to use instead of Let's Encrypt",          \
      NULL, NULL, false },                                                                         \
    { "dns", 0, OPT_STRING, "provider",                                                            \
      "Validate names by DNS (\"cloudflare:SECRET\", \"hook:NAME\")", NULL, NULL, false },         \
    { "eab-file", 0, OPT_STRING, "file",                                                           \
      "Key ID and HMAC key for external account binding", NULL, NULL, false },                     \
    { "email", 0, OPT_STRING, "address",                                                           \
      "Get certificates by ACME with this contact, and accept the CA's terms",                     \
      NULL, NULL, false },                                                                         \
    OPTION_STRING("profile", 0, "Certificate profile to request from the CA")
/* clang-format on */

/** acme_options_read() - set a member of the object @settings for each of those options that is given.
 * Return: 0; SW_E_INVALID or -errno for a file. */
[[nodiscard]] int acme_options_read(const struct args *args, json_t *settings, struct sw_err *err);

#endif
