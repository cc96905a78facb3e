/* SPDX-License-Identifier: Apache-2.0 */
#include "common/base/loaded.h"

#include <fcntl.h>
#include <link.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

/* /proc/self/pagemap has 8 bytes per page, and bit 63 means "present". See proc(5). */
static bool is_mapped(int pagemap, off_t page)
{
    uint64_t entry = 0;

    return pread(pagemap, &entry, sizeof(entry), page * 8) != sizeof(entry) || entry >> 63;
}

static int find_cmocka(struct dl_phdr_info *lib, size_t size, void *out)
{
    (void)size;
    /* The position of the text segment in the table depends on the architecture. */
    for (const ElfW(Phdr) *p = lib->dlpi_phdr; p < lib->dlpi_phdr + lib->dlpi_phnum; p++) {
        if (p->p_type == PT_LOAD && (p->p_flags & PF_X) != 0)
            *(const char **)out = (const char *)(lib->dlpi_addr + p->p_vaddr);
    }
    return strstr(lib->dlpi_name, "libcmocka") != NULL;
}

static void library_page_is_released_and_faulted_back_in(void **state)
{
    const int pagemap = open("/proc/self/pagemap", O_RDONLY | O_CLOEXEC);
    const char *code = NULL;
    char before[64];
    off_t page;

    (void)state;
    assert_true(dl_iterate_phdr(find_cmocka, &code));
    page = (uintptr_t)code / sysconf(_SC_PAGESIZE);
    memcpy(before, code, sizeof(before));
    assert_true(is_mapped(pagemap, page));
    sw_loaded_release();
    assert_false(is_mapped(pagemap, page));
    assert_memory_equal(before, code, sizeof(before));
    close(pagemap);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(
        library_page_is_released_and_faulted_back_in) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
