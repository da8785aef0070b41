/** A role: selectors under a name, which users have in addition to their own. */
import { type FaultyRule, faultsOf, Rights } from './rights.js';

/** A role does not change once users have it: ACL SETROLE gives them a changed copy. */
export class Role extends Rights {
  /** Applies the valid rules, and returns the others. */
  changeEach(rules: readonly string[]): FaultyRule[] {
    return faultsOf(rules, (rule) => this.applyToSelectors(rule));
  }

  copy(): Role {
    const copy = new Role(this.name, this.settings);
    copy.copySelectorsOf(this);
    return copy;
  }
}

/** By name. */
export type Roles = Pick<ReadonlyMap<string, Role>, 'get'>;

/** Why a name could not be read back from `role=a,b` or a file; undefined if it could. */
export function faultOfRoleName(name: string): string | undefined {
  if (name === '') return "Role names can't be empty";
  if (/[^!-~]/.test(name)) return 'Role names can only contain printable ASCII characters';
  if (name.includes(',')) return "Role names can't contain commas";
  return /["'\\]/.test(name) ? "Role names can't contain quotes or backslashes" : undefined;
}
