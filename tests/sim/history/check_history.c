/* SPDX-License-Identifier: Apache-2.0
 * check_history.c - checks a history in a file. Exit status: 0 linearizable, 1 not, 2 bad input. */
#include <string.h>

#include "tests/sim/history/history.h"

static bool read_history(FILE *file, const char *name, struct history *h)
{
    struct history_op op;
    char line[512];

    for (size_t number = 1; fgets(line, sizeof(line), file) != NULL; number++) {
        line[strcspn(line, "#\n")] = '\0';
        if (line[strspn(line, " \t")] == '\0')
            continue;
        if (!history_parse(line, &op)) {
            fprintf(stderr, "%s:%zu: malformed operation: %s\n", name, number, line);
            return false;
        }
        history_add(h, &op);
    }
    return !ferror(file);
}

int main(int argc, char **argv)
{
    struct history h = { 0 };
    struct history_op stuck;
    FILE *file;
    int status = 0;

    if (argc != 2) {
        fprintf(stderr, "usage: check_history FILE\n");
        return 2;
    }
    file = fopen(argv[1], "re");
    if (file == NULL) {
        perror(argv[1]);
        return 2;
    }
    if (!read_history(file, argv[1], &h)) {
        status = 2;
    } else if (history_check(&h, &stuck)) {
        printf("linearizable: %zu operations\n", h.n);
    } else {
        history_explain(stdout, &h, &stuck);
        status = 1;
    }
    (void)fclose(file);
    history_fini(&h);
    return status;
}
