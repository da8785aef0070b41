/** What a server and the code that leads connections to it both know of a connection. */

/** The address of clients inside the process. */
export const LOOPBACK_ADDRESS = '127.0.0.1';
