/* SPDX-License-Identifier: Apache-2.0 */
#include "cli/base/order.h"

#include <ctype.h>
#include <string.h>

int natural_compare(const char *a, const char *b)
{
    while (*a != '\0' && *b != '\0') {
        if (isdigit((unsigned char)*a) && isdigit((unsigned char)*b)) {
            size_t na, nb;
            int r;

            while (*a == '0' && isdigit((unsigned char)a[1]))
                a++;
            while (*b == '0' && isdigit((unsigned char)b[1]))
                b++;
            na = strspn(a, "0123456789");
            nb = strspn(b, "0123456789");
            r = na != nb ? (na < nb ? -1 : 1) : strncmp(a, b, na);
            if (r != 0)
                return r;
            a += na;
            b += nb;
            continue;
        }
        if (*a != *b)
            return (unsigned char)*a < (unsigned char)*b ? -1 : 1;
        a++;
        b++;
    }
    return (*a != '\0') - (*b != '\0');
}
