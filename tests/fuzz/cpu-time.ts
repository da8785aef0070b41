/** Measures CPU time, which does not depend on how busy the machine is. */

/** CPU time of the whole process, in ms. */
export function cpuTimeMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
