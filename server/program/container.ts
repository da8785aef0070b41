/** Whether the program runs in the image of docs/deploy/Dockerfile, which sets this variable. */
export function isInContainer(): boolean {
  return process.env.VALKEY_TS_CONTAINER === '1';
}
