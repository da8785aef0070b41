/** Requests of every command, one after the other. */
import type { Attacker, Means } from '../attackers.js';
import { ask } from '../step.js';

const MAX_PIPELINE = 20;

export function requestAttacker({ random, request, client }: Means): Attacker {
  return {
    next() {
      const count = random.int(2) === 0 ? 1 + random.int(MAX_PIPELINE) : 1;
      return [ask(client(), ...Array.from({ length: count }, request))];
    },
  };
}
