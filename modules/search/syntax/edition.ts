/** Which release of Search a server stands for. Valkey 9.2 comes with Search 1.3, and older versions with 1.2. */
import type { ModuleHost } from '../../module.js';

/** The features of Search 1.3. Unless one says otherwise, all versions of Redis have it. */
export const SEARCH_1_3 = { actualSince: '9.2.0', redisSince: '6.0.0' };

export class Edition {
  /** Whether FT.SEARCH ranks its results even if no scores are requested. Redis' dialect always does. */
  readonly alwaysRanks: boolean;
  private readonly emulation: ModuleHost['emulation'];

  constructor({ emulation }: ModuleHost<unknown>) {
    this.emulation = emulation;
    this.alwaysRanks = emulation.release !== null && emulation.has(SEARCH_1_3);
  }

  /**
   * Whether a request may use a feature of Search 1.3. If not, the log says why, and the caller must treat the request
   * as the older release does.
   *
   * @param feature - It must not contain user data.
   */
  offers(feature: string, redisSince = SEARCH_1_3.redisSince): boolean {
    const versions = { ...SEARCH_1_3, redisSince };
    if (this.emulation.has(versions)) return true;
    this.emulation.reportMissing(`${feature} in Search`, versions);
    return false;
  }
}
