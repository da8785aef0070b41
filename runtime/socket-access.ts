/**
 * Whether servers may read and write the descriptor of a socket, which is faster than its stream. The clock `skip` forbids it for
 * the thread, because it needs Node's counts of the bytes.
 */
export const socketAccess = { isDirect: true };
