/** The name of the C library for `dlopen` on Linux. It is glibc's, and the loader of musl takes it for itself, too. */
export const LIBC = "libc.so.6";
