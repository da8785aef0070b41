/** CONFIG SET of all parameters to valid values, and a disk that is sometimes full. */
import { oneOf } from '../../helpers/one-of.js';
import type { Attacker, Means } from '../attackers.js';
import { ask, event, type Step } from '../step.js';

export function settingAttacker({ random, client, settable }: Means): Attacker {
  const changeable = settable.filter(({ isChangeable }) => isChangeable);
  const pair = () => {
    const { name, values } = oneOf(random, changeable);
    return [name, oneOf(random, values)];
  };
  const next = (): Step => {
    switch (random.int(30)) {
      case 0:
        return ask(client(), ['CONFIG', 'REWRITE']);
      case 1:
        return ask(client(), ['CONFIG', 'RESETSTAT'], ['CONFIG', 'GET', '*']);
      case 2:
        return event('disk', oneOf(random, ['full', 'free']));
      case 3:
        return ask(client(), ['CONFIG', 'SET', ...pair(), ...pair(), ...pair()]);
      default:
        return ask(client(), ['CONFIG', 'SET', ...pair()]);
    }
  };
  return { next: () => [next()] };
}
