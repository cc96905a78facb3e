/* SPDX-License-Identifier: Apache-2.0
 * page.h - swarmd's options for the page, as its manager is told them. The manager cannot read the
 * password's file: it is not root. */
#ifndef SWARM_AGENT_MEMBER_PAGE_H
#define SWARM_AGENT_MEMBER_PAGE_H

#include <stdbool.h>
#include <stddef.h>

#include "common/base/err.h"
#include "swarm/v1/local.pb-c.h"

#define PAGE_PASSWORD_MIN 8 /* bytes */
#define PAGE_PASSWORD_MAX 256

struct page_options { /* all borrowed */
    bool output;
    const char *const *hosts; /* each one name or several with commas; a port does not count */
    size_t n_hosts;
    const char *password_file; /* NULL or "": no password */
};

/**
 * page_setup() - check the options and read the password
 * @out: returned, pb_free()
 *
 * Return: 0; SW_E_INVALID, naming option and cause; errno of reading the file; -ENOMEM.
 */
int page_setup(Swarm__V1__VisualizerSetup **out, const struct page_options *o, struct sw_err *err);

#endif
