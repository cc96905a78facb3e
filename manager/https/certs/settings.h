/* SPDX-License-Identifier: Apache-2.0
 * settings.h - the ACME settings, and the choice of an issuer for a name. Pure. */
#ifndef SWARM_MANAGER_HTTPS_CERTS_SETTINGS_H
#define SWARM_MANAGER_HTTPS_CERTS_SETTINGS_H

#include <jansson.h>

#include "manager/view/view.h"
#include "swarm/v1/certificate.pb-c.h"

#define CERT_DEFAULT_DIRECTORY "https://acme-v02.api.letsencrypt.org/directory"

/**
 * cert_settings_read() - apply the members of a request to @s, and validate the result
 * @body: has any of the strings Email, URL, CA, EABKeyID, EABKey, Profile and DNS; may be NULL. An
 *        absent member keeps its value, and an empty one clears it.
 *
 * Return: 0; SW_E_INVALID, and @s is then partly changed.
 */
[[nodiscard]] int cert_settings_read(const struct view *v, const json_t *body,
                                     Swarm__V1__AcmeSettings *s, struct sw_err *err);
/** cert_settings_json() - the same members except for EABKey. @s may be NULL. Release the result with
 * json_decref(). */
json_t *cert_settings_json(const Swarm__V1__AcmeSettings *s);

/** cert_settings_load() - the stored settings, or empty ones; for pb_free(). */
Swarm__V1__AcmeSettings *cert_settings_load(const struct view *v);
/** cert_directory() - the URL of the ACME directory, borrowed; "" if ACME is not used. */
const char *cert_directory(const Swarm__V1__AcmeSettings *s);
/** cert_uses_acme() - true if @name gets its certificate by ACME, and not from the cluster's CA. */
bool cert_uses_acme(const Swarm__V1__AcmeSettings *s, const char *name);

/** cert_dns_secret() - the name of the secret with the DNS provider's token, borrowed; NULL if none is
 * needed. @s may be NULL. */
const char *cert_dns_secret(const Swarm__V1__AcmeSettings *s);
/** cert_check_secret_removal() - Return: 0; SW_E_PRECONDITION if @o is that secret and HTTPS is on. */
[[nodiscard]] int cert_check_secret_removal(const struct view *v, const struct view_object *o,
                                            struct sw_err *err);
/** cert_dns_token() - set @out to that token, or to "" if none is needed; release it with sw_free().
 * Return: 0; SW_E_INVALID if the secret is missing or holds no token. */
[[nodiscard]] int cert_dns_token(const struct view *v, const Swarm__V1__AcmeSettings *s, char **out,
                                 struct sw_err *err);

#endif
